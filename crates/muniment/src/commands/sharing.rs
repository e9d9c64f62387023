//! What the commands that build their records from flags have in common.

pub(super) mod terms;
pub(super) mod words;

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use muniment_client::Client;
use muniment_core::v1::{Record, SharingMode};
use muniment_core::{Flag, LeafIndex, Verdict};
use muniment_io::{UsageError, console};
use muniment_proto::submission::Level;
use muniment_reader::words::time;
use muniment_sharing::{Draft, RefusalKind, Sharing};
use prost::Message as _;
use serde::Serialize;
use serde_json::Value;

use super::long_list::LongList;
use super::record::{Outcome, OutcomeJson, submit_prepared};
use super::stale;
use super::submission::{Origin, guarded};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::proto_json;
use crate::rows::print_one;

/// Names and values, for people.
pub(super) type Lines = Vec<(&'static str, String)>;

/// The options of every command that writes a draft.
#[derive(Debug, Args)]
#[command(next_help_heading = "Output")]
pub(super) struct Writing {
    /// Check and print the record, but write nothing.
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Save the record's receipt to this file.
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct WrittenJson<'a, D> {
    /// `None` in a dry run.
    #[serde(flatten)]
    result: Option<&'a OutcomeJson>,
    dry_run: bool,
    record: Value,
    warnings: &'a [String],
    #[serde(flatten)]
    details: &'a D,
}

impl Writing {
    /// Submits a draft, which `lines` describe. `noun` says what its leaf then stands for, such as `grant`.
    pub(super) async fn write(
        &self,
        sharing: &Sharing<'_>,
        noun: &str,
        draft: Draft,
        lines: Lines,
    ) -> anyhow::Result<Exit> {
        Ok(Box::pin(self.write_leaf(sharing, noun, draft, lines)).await?.0)
    }

    /// As [`Self::write`], with the leaf that was written.
    pub(super) async fn write_leaf(
        &self,
        sharing: &Sharing<'_>,
        noun: &str,
        draft: Draft,
        lines: Lines,
    ) -> anyhow::Result<(Exit, Option<LeafIndex>)> {
        self.write_detailed(sharing, noun, draft, lines, &()).await
    }

    /// As [`Self::write_leaf`], with the fields of `details` added to the JSON.
    pub(super) async fn write_detailed(
        &self,
        sharing: &Sharing<'_>,
        noun: &str,
        draft: Draft,
        mut lines: Lines,
        details: &(impl Serialize + Sync),
    ) -> anyhow::Result<(Exit, Option<LeafIndex>)> {
        let prepared = draft.prepare(sharing.client, sharing.read_point)?;
        let Draft { record, warnings, if_repeated, is_dated } = draft;
        let mut warnings = warnings.into_texts();

        warnings.extend(sharing.caveat());
        if muniment_core::record::is_confidential(&record) {
            lines.push((
                "confidential",
                format!("supervised by {}", sharing.bureaus.label(record.supervisor)),
            ));
        }

        let print = |outcome: String, record: &Record, result: Option<&OutcomeJson>| {
            let record = proto_json::to_json("muniment.v1.Record", record)?;
            let json = WrittenJson { result, dry_run: self.dry_run, record, warnings: &warnings, details };

            let mut all = [&[("recorded", outcome)][..], &lines].concat();
            if let Some(result) = result {
                replace_predicted_flags(&mut all, &result.flags);
            }
            print_one(self.output, &all, &json)?;
            Ok(warnings.iter().try_for_each(|warning| console::note(format_args!("note: {warning}")))?)
        };

        if self.dry_run {
            print("nothing, because this is a dry run".to_owned(), &record, None)?;
            return Ok((Exit::Ok, None));
        }

        let mut leaf = None;
        let print_result = |Outcome { submission, lines: result, json }: &Outcome<'_>| {
            let place = submission.submitted.place;
            leaf = place.map(|place| place.leaf);

            if let Some(refusal) = if_repeated.filter(|_| place.is_none()) {
                return Err(RefusalKind::Conflict.because(refusal).into());
            }

            // The earlier record may have been undone since, so it cannot pass for this command's result.
            if let Some(place) = place.filter(|_| submission.is_repeated) {
                return Err(RefusalKind::Conflict.because(format!(
                    "nothing was written: an earlier run of this command recorded it as leaf {} at {}, without \
                     showing that. For a second record, run the command once more",
                    place.leaf,
                    time(place.accepted_at))).into());
            }

            let flags = result.iter().find(|(name, flags)| *name == "flags" && flags != "none");
            let flagged = flags.map(|(_, flags)| format!(", flagged {flags}")).unwrap_or_default();
            let sent = Record::decode(&submission.prepared.record.bytes[..])?;
            let record = Record { occurred_at: sent.occurred_at, body: sent.body, ..record.clone() };
            print(format!("as {noun} {}{flagged}", Value::from(json.leaf)), &record, Some(json))
        };

        let origin = if is_dated { Origin::Dated } else { Origin::Undated };
        let receipt = self.receipt.as_deref();
        let submit =
            submit_prepared(sharing.client, &prepared, origin, Level::Cosigned, receipt, print_result);
        let exit = guarded(sharing.client, sharing.read_point, &prepared, Box::pin(submit)).await?;
        Ok((exit, leaf))
    }
}

/// Shows the flags of a submission's result. A check cannot predict those that depend on the record's IDs.
fn replace_predicted_flags(lines: &mut Lines, codes: &[String]) {
    let Some((_, text)) = lines.iter_mut().find(|(name, _)| *name == "flags") else { return };

    let flags = codes.iter().filter_map(|code| Flag::from_code(code));
    *text = super::flags_in_words(flags.fold(Verdict::NONE, Verdict::with));
}

/// The options of a command that starts something new.
#[derive(Debug, Args)]
pub(super) struct Starting {
    /// Accept a full SCHEME:VALUE that is on no party list, or whose catalogue entry is withheld.
    #[arg(long)]
    pub(super) unlisted: bool,
    /// Make the record confidential, under this supervising bureau.
    #[arg(long, value_name = "SUPERVISOR")]
    confidential: Option<String>,
}

impl Starting {
    pub(super) fn apply_to(&self, sharing: &Sharing<'_>, draft: &mut Draft) -> anyhow::Result<()> {
        if let Some(supervisor) = &self.confidential {
            sharing.make_confidential(draft, supervisor)?;
        }
        Ok(())
    }
}

/// How data is transferred.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Mode {
    Interface,
    File,
    Database,
    Verification,
}

impl From<Mode> for SharingMode {
    fn from(mode: Mode) -> Self {
        match mode {
            Mode::Interface => Self::Interface,
            Mode::File => Self::File,
            Mode::Database => Self::Database,
            Mode::Verification => Self::Verification,
        }
    }
}

pub(super) async fn open(client: &Client, accepts_unlisted: bool) -> anyhow::Result<Sharing<'_>> {
    let mut sharing = Sharing::open(client, stale::freshness()).await?;
    sharing.accepts_unlisted = accepts_unlisted;
    Ok(sharing)
}

/// Prints a list. In CSV, no other bureau's text becomes a formula.
pub(super) fn print_list<K: Ord + Sync>(
    sharing: &Sharing<'_>,
    columns: &[&'static str],
    list: &LongList<K>,
) -> anyhow::Result<Exit> {
    list.print(columns)?;

    sharing.caveat().map_or(Ok(()), console::note)?;
    Ok(Exit::Ok)
}

/// Fails if something that was chosen by one data set has others, which a decision about it would affect too.
pub(super) fn ensure_single(noun: &str, leaf: LeafIndex, data_sets: &[String]) -> Result<(), UsageError> {
    if data_sets.len() == 1 {
        return Ok(());
    }

    Err(UsageError(format!(
        "{noun} {leaf} is about several data sets: {}. To decide on all, give its number",
        data_sets.join(", ")
    )))
}

/// Reads a pair of flags such as `--onward` and `--no-onward`.
pub(super) fn either_flag(yes: bool, no: bool) -> Option<bool> {
    (yes || no).then_some(yes)
}
