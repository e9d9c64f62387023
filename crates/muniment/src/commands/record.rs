//! `muniment record`: write and read records.

mod correct;
mod disclosures;
pub(super) mod encoded;
mod example;
mod explain;
mod import;
mod read;
mod recovered;
mod stream_blind;
mod write;

use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser as _};
use clap::{Args, Subcommand, ValueEnum};
use data_encoding::HEXLOWER_PERMISSIVE;
use muniment_client::Client;
use muniment_core::{BureauNumber, Flag, Hash, Kind, LeafIndex, RequestId};
use muniment_io::UsageError;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1;
use muniment_reader::Bureaus;

use self::example::ExampleArguments;
use super::period::Period;
use crate::cli::{Connection, RowsFormat};
use crate::exit::Exit;
use crate::options::OutputFormat;
pub(crate) use example::example;
pub(super) use import::{advice as import_advice, read_ledger_inputs};
pub(super) use write::{Outcome, OutcomeJson, submit_prepared};

/// The longest server name that a record accepts.
const TERMINAL_BYTES_MAX: usize = 64;

#[derive(Debug, Subcommand)]
pub(crate) enum RecordCommand {
    /// Print an example record as JSON, and the records that it depends on.
    Example(ExampleArguments),
    /// Encode a JSON record canonically and give it a blind and a request ID, without sending it.
    Encode(EncodeArguments),
    /// Append a record and print its leaf index.
    ///
    /// Without `occurred_at`, the record gets the present time. A record that has a stream, or is historic, must
    /// state its time.
    ///
    /// If the command ends without a result, run it again with the same context: it resends the record that it
    /// saved, which is not appended twice.
    Submit(SubmitArguments),
    /// Correct one field of a record that your bureau submitted.
    ///
    /// The record and its flags stay. Readers see the correction beside it, and findings follow the right value.
    /// The correction of a confidential record is confidential too.
    ///
    /// A correction does not change what is in force. For that, use `muniment authorisation amend`,
    /// `muniment catalogue update` or `muniment licence renew`.
    Correct(correct::CorrectArguments),
    /// Correct a permit's record, because nothing was served under it. That frees its rows.
    NotServed(super::permit::NotServedArguments),
    /// Fetch one record and verify its inclusion proof.
    Get(GetArguments),
    /// List records by kind, flag, submitter or time.
    List(ListArguments),
    /// Stream records as checkpoints cover them.
    Watch(WatchArguments),
    /// Explain a record's flags: the rules, and the version of the authorisation that applied.
    Explain(ExplainArguments),
    /// Import log files through a mapping, skipping rows that are already in the ledger.
    ///
    /// Exit code 0 means that every row is in the ledger. A bad, refused or ambiguous row is reported with
    /// its file and line.
    Import(ImportArguments),
}

#[derive(Debug, Args)]
pub(crate) struct EncodeArguments {
    /// JSON record with the schema's field names, or - for stdin. The ledger ID and submitter may be omitted.
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct SubmitArguments {
    /// JSON record or the output of `muniment record encode`, or - for stdin.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// State to wait for.
    #[arg(long, value_enum, default_value_t = LevelName::Cosigned)]
    wait: LevelName,
    /// Write the receipt to this file.
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct GetArguments {
    /// Leaf index, record digest (64 hexadecimal digits), or `SUBMITTER/REQUEST_ID[/POSITION]`.
    #[arg(value_name = "RECORD", value_parser = record_name)]
    record: RecordName,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// Which records are printed.
#[derive(Debug, Args)]
pub(crate) struct FilterArguments {
    /// Select records of this kind, such as `access_executed`. May be repeated.
    #[arg(long = "kind", value_name = "KIND", value_parser = kind)]
    kinds: Vec<Kind>,
    /// Select records with this flag, such as `A01`. May be repeated to match any of several.
    #[arg(long = "flag", value_name = "FLAG", value_parser = flag)]
    flags: Vec<Flag>,
    /// Select records from this bureau, by name or number (see `muniment bureau list`). 0 is the ledger
    /// itself.
    #[arg(long, value_name = "BUREAU")]
    submitter: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    #[command(flatten)]
    filter: FilterArguments,
    #[command(flatten)]
    period: Period,
    /// Leaf index to start from.
    #[arg(long, value_name = "LEAF", default_value_t = 0)]
    from: u64,
    /// Maximum number of records. Default: 100 for a table, and otherwise all.
    #[arg(long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct WatchArguments {
    #[command(flatten)]
    filter: FilterArguments,
    /// Leaf index to start from.
    #[arg(long, value_name = "LEAF", default_value_t = 0)]
    from: u64,
    /// Exit after this many records. Default: run until interrupted.
    #[arg(long, value_name = "COUNT")]
    count: Option<usize>,
    /// Output format. `json` prints one object per line.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ExplainArguments {
    /// Leaf index of the record.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ImportArguments {
    /// Files to import, plain or gzip, or - for stdin. A catalogue, grants and licences may also be .xlsx.
    #[arg(value_name = "FILE", required = true, value_parser = PathBufValueParser::new().map(log_file))]
    files: Vec<PathBuf>,
    /// How rows become records: a mapping file, or the name of a built-in mapping, such as nginx.
    ///
    /// `muniment mapping show --help` lists the names. The CSV form of `muniment catalogue list` and
    /// `muniment authorisation list` needs none.
    #[arg(long, value_name = "MAPPING")]
    mapping: Option<PathBuf>,
    /// The sheet to read in an .xlsx workbook. Default: the only visible one that has the columns.
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Write the plan for a catalogue or grants without being asked. Required without a terminal.
    #[arg(long)]
    yes: bool,
    /// In a catalogue or grants, accept a full SCHEME:VALUE that is on no party list.
    #[arg(long)]
    unlisted: bool,
    /// Leaf index for a citation that the mapping names. May be repeated.
    #[arg(long = "cite", value_name = "NAME=LEAF", value_parser = citation)]
    citations: Vec<(String, LeafIndex)>,
    /// Name of the server that wrote the log.
    ///
    /// Use one name per server, or per log if a server writes several in parallel, such as one per site. The
    /// name overrides the mapping's `actor.terminal` in every record. Logs without row IDs cannot be told
    /// apart without it.
    #[arg(long, value_name = "NAME", value_parser = terminal)]
    terminal: Option<String>,
    /// The bureau's tag key directory, for a mapping with `subject_tags` or `holder_tag`.
    #[arg(long, value_name = "DIR")]
    tag_keys: Option<PathBuf>,
    /// When the licence registry was exported, such as 2026-12-16T01:00+08:00.
    ///
    /// Suspensions that a row lacks then end at this time, and other holders take over. Once an intact export was
    /// read, older ones are refused.
    #[arg(long, value_name = "TIME", value_parser = muniment_reader::time_input::exact_time)]
    exported: Option<muniment_core::UnixMillis>,
    /// Stop at the first bad or refused row. By default, such rows are reported and skipped.
    #[arg(long)]
    strict: bool,
    /// Treat the files as complete: also import a last row that has no line ending.
    #[arg(long)]
    complete: bool,
    /// How to treat a row without an ID that matches a record imported from another file.
    ///
    /// By default, neighbouring rows decide; ambiguous rows are reported and not imported.
    #[arg(long, value_name = "WHAT", value_enum)]
    equal_rows: Option<EqualRows>,
    /// Save bad, refused and ambiguous rows to this file, to be corrected and imported again.
    ///
    /// If the file still has rows that no import has retried, new rows go to a numbered file: `again-2.log`
    /// next to `again.log`.
    #[arg(long, value_name = "FILE")]
    rejects: Option<PathBuf>,
    /// Go on although the import key is missing, or is not that of the bureau's earlier imports.
    ///
    /// Use it for the first import on another machine that imports other logs, or after losing the key. Rows
    /// without IDs that were imported with another key can be written again.
    #[arg(long)]
    new_key: bool,
    /// Print the first records and report bad rows. It writes nothing. For a licence registry, it also says
    /// how many licences would be revoked. For a catalogue or grants, it prints the plan.
    #[arg(long, conflicts_with = "rejects")]
    dry_run: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

fn log_file(path: PathBuf) -> PathBuf {
    if path.as_os_str() == "-" { "/dev/stdin".into() } else { path }
}

/// How to treat a row without an ID that equals a record in the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum EqualRows {
    /// The same event: skip the row.
    Same,
    /// A different event: append the row.
    Other,
}

/// How far a submission must get before the command returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LevelName {
    /// Durable on a majority of members; returns an acknowledgement.
    Committed,
    /// Covered by a cosigned checkpoint; returns a receipt.
    Cosigned,
}

impl From<LevelName> for Level {
    fn from(name: LevelName) -> Self {
        match name {
            LevelName::Committed => Self::Committed,
            LevelName::Cosigned => Self::Cosigned,
        }
    }
}

impl FilterArguments {
    /// Returns the filter, or `None` to select all records.
    fn filter(&self, bureaus: &Bureaus) -> Result<Option<v1::RecordFilter>, UsageError> {
        let submitter = self.submitter.as_deref().map(|name| bureaus.find(name)).transpose()?;
        let filter = v1::RecordFilter {
            submitter: submitter.map(|bureau| bureau.0),
            kinds: self.kinds.iter().map(|kind| i32::from(kind.number())).collect(),
            flags_any: self.flags.iter().fold(0, |bits, flag| bits | 1 << flag.bit()),
            ..v1::RecordFilter::default()
        };
        Ok((filter != v1::RecordFilter::default()).then_some(filter))
    }
}

pub(crate) async fn run(
    connection: &Connection,
    client: &Client,
    import_key: &Path,
    command: RecordCommand,
) -> anyhow::Result<Exit> {
    match command {
        RecordCommand::Example(arguments) => example(&arguments),
        RecordCommand::Encode(arguments) => write::encode(connection, client, &arguments),
        RecordCommand::Submit(arguments) => write::submit(connection, client, &arguments).await,
        RecordCommand::Correct(arguments) => Box::pin(correct::correct(client, arguments)).await,
        RecordCommand::NotServed(arguments) => super::permit::not_served(client, &arguments).await,
        RecordCommand::Get(arguments) => read::get(client, &arguments).await,
        RecordCommand::List(arguments) => read::list(client, &arguments).await,
        RecordCommand::Watch(arguments) => read::watch(client, &arguments).await,
        RecordCommand::Explain(arguments) => explain::explain(client, &arguments).await,
        RecordCommand::Import(arguments) => Box::pin(import::import(client, import_key, arguments)).await,
    }
}

pub(super) fn hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok()?.try_into().ok()
}

fn record_name(text: &str) -> Result<RecordName, String> {
    if let Some(digest) = hex(text) {
        return Ok(RecordName::Digest(Hash(digest)));
    }
    if let Ok(leaf) = text.parse() {
        return Ok(RecordName::Leaf(LeafIndex(leaf)));
    }

    let mut parts = text.split('/');
    let submitter = parts.next().and_then(|part| part.parse().ok()).map(BureauNumber);
    let request_id = parts.next().and_then(hex).map(RequestId);
    let position = parts.next().map_or(Some(0), |part| part.parse().ok());

    match (submitter, request_id, position, parts.next()) {
        (Some(submitter), Some(request_id), Some(position), None) => {
            Ok(RecordName::Submission { submitter, request_id, position })
        }
        _ => Err("expected a leaf index, a digest or SUBMITTER/REQUEST_ID[/POSITION]".to_owned()),
    }
}

pub(super) fn kind(text: &str) -> Result<Kind, String> {
    let row = Kind::TABLE.iter().find(|row| row.name == text);
    row.map(|row| row.kind).ok_or_else(|| {
        let names: Vec<&str> = Kind::TABLE.iter().map(|row| row.name).collect();
        format!("expected one of: {}", names.join(", "))
    })
}

pub(super) fn flag(text: &str) -> Result<Flag, String> {
    Flag::from_code(text).ok_or_else(|| {
        let codes: Vec<&str> = Flag::ALL.iter().map(|flag| flag.code()).collect();
        format!("expected one of: {}", codes.join(", "))
    })
}

fn terminal(text: &str) -> Result<String, String> {
    if (1..=TERMINAL_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(text.to_owned());
    }
    Err(format!("must have 1 to {TERMINAL_BYTES_MAX} bytes, and no control characters"))
}

fn citation(text: &str) -> Result<(String, LeafIndex), String> {
    let parts = text.split_once('=').and_then(|(name, leaf)| Some((name, leaf.parse().ok()?)));
    let (name, leaf) = parts.ok_or("expected NAME=LEAF")?;
    Ok((name.to_owned(), LeafIndex(leaf)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_named_by_leaf_digest_or_submission() {
        assert_eq!(record_name("17"), Ok(RecordName::Leaf(LeafIndex(17))));
        assert_eq!(record_name(&"ab".repeat(32)), Ok(RecordName::Digest(Hash([0xab; 32]))));
        let id = RequestId([0x11; 16]);
        let name = |position| RecordName::Submission { submitter: BureauNumber(2), request_id: id, position };
        assert_eq!(record_name(&format!("2/{}", "11".repeat(16))), Ok(name(0)));
        assert_eq!(record_name(&format!("2/{}/5", "11".repeat(16))), Ok(name(5)));
        for text in ["", "-1", "x", "2/11", "2/+1", &format!("2/{}/5/6", "11".repeat(16))] {
            assert!(record_name(text).is_err(), "{text:?}");
        }
    }
}
