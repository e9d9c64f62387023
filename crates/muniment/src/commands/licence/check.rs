//! `muniment licence check`: whether a licence is valid, and the record of its use.

pub(super) mod permit;

use std::path::PathBuf;

use anyhow::bail;
use clap::{Args, ValueEnum};
use muniment_client::{Client, LicenceStatus};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, LicenceUse, LicenceUsed, Record, Time};
use muniment_core::{UnixMillis, spelling};
use muniment_io::{UsageError, console, utc};
use muniment_proto::submission::Level;
use muniment_reader::search::Spellings;
use muniment_sharing::Sharing;
use muniment_sharing::licence::{Checked, State, UNNAMED_PARTY};
use serde::Serialize;

use super::unquoted::Unquoted;
use super::{of_one_owner, sought_issuer, sought_number};
use crate::commands::record::{Outcome, OutcomeJson, submit_prepared};
use crate::commands::sharing::{Lines, open};
use crate::commands::submission::Origin;
use crate::commands::{period, query, stale, view};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_one;
use muniment_reader::time_input::instant;

#[derive(Debug, Args)]
pub(crate) struct CheckArguments {
    /// The licence's number, such as F-17, or its full SCHEME:VALUE.
    #[arg(value_name = "LICENCE", value_parser = Unquoted(sought_number))]
    licence: Spellings,
    /// Its issuer, as SCHEME:VALUE, a bureau's name or a party's title.
    #[arg(long, value_name = "CODE")]
    issuer: String,
    /// Check for this time instead of now: local (2026-12-16 or "2026-12-16 09:30"), with an offset, or in
    /// milliseconds since 1970 UTC. A day means its start.
    #[arg(long, value_name = "TIME", value_parser = instant, conflicts_with = "record")]
    at: Option<UnixMillis>,
    /// Salted digest of the holder's consent, in hexadecimal or base64.
    #[arg(long, value_name = "DIGEST", value_parser = query::digest)]
    consent: Option<[u8; 32]>,
    /// Record the use. Nothing is recorded if a required consent is missing.
    #[arg(long, requires = "system")]
    record: bool,
    /// System that makes the check, as SCHEME:VALUE.
    #[arg(long, value_name = "CODE", value_parser = spelling::identifier)]
    system: Option<String>,
    /// Party that relies on the licence, as SCHEME:VALUE or a bureau's name. Default: your bureau.
    #[arg(long, value_name = "CODE")]
    relying: Option<String>,
    /// Matter that the licence serves.
    #[arg(long, value_name = "CODE")]
    matter: Option<String>,
    /// How the licence is used. One that is not found valid is always recorded as `checked`.
    #[arg(long, value_enum, default_value_t = Mode::Checked)]
    mode: Mode,
    /// Write the record's receipt to this file.
    #[arg(long, value_name = "FILE", requires = "record", conflicts_with = "at")]
    receipt: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Mode {
    Shown,
    Fetched,
    Checked,
}

impl Mode {
    const fn in_record(self) -> LicenceUse {
        match self {
            Self::Shown => LicenceUse::Shown,
            Self::Fetched => LicenceUse::Fetched,
            Self::Checked => LicenceUse::Checked,
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Shown => "shown",
            Self::Fetched => "fetched",
            Self::Checked => "checked",
        }
    }
}

impl CheckArguments {
    fn relying(&self, sharing: &Sharing<'_>) -> anyhow::Result<String> {
        let Sharing { client, bureaus, parties, .. } = sharing;
        if let Some(typed) = &self.relying {
            return Ok(Spellings::of_party(typed, bureaus, parties)?.0.remove(0));
        }
        if let Some(name) = sharing.department_party()? {
            return Ok(name.to_owned());
        }

        match client.bureau().and_then(|bureau| parties.of(bureau)?.own_names.first()) {
            Some(own_name) => Ok(own_name.clone()),
            None if self.record => bail!(UsageError(
                "--record needs your bureau: run `muniment context set` with --bureau".to_owned(),
            )),
            None => Ok(UNNAMED_PARTY.to_owned()),
        }
    }

    /// Completes a use that has only its licence and issuer.
    fn planned(&self, named: LicenceUsed, relying: &str) -> Record {
        let used = LicenceUsed {
            relying: relying.to_owned(),
            matter: spelling::text(self.matter.as_deref().unwrap_or_default()).into_owned(),
            mode: self.mode.in_record().into(),
            consent_digest: self.consent.map(Vec::from).unwrap_or_default(),
            ..named
        };

        Record {
            actor: self.system.clone().map(|system| Actor { system, ..Actor::default() }),
            occurred_at: self.at.map(Time::at),
            body: Some(Body::LicenceUsed(used)),
            ..Record::default()
        }
    }
}

#[derive(Serialize)]
struct CheckedJson<'a> {
    state: &'static str,
    status: &'static str,
    valid: bool,
    allowed: bool,
    consent_missing: bool,
    licence: &'a str,
    issuer: &'a str,
    issuer_has_owner: bool,
    flags: Vec<String>,
    judged_at: String,
    judged_at_ms: u64,
    recorded: Option<RecordedJson<'a>>,
}

#[derive(Serialize)]
struct RecordedJson<'a> {
    #[serde(flatten)]
    outcome: &'a OutcomeJson,
    mode: &'static str,
}

pub(super) async fn run(client: &Client, arguments: &CheckArguments) -> anyhow::Result<Exit> {
    if arguments.record && stale::is_allowed() {
        bail!(UsageError("a stale check cannot be recorded: omit --stale or --record".to_owned()));
    }

    let (checked, _) = Box::pin(check(client, arguments)).await?;
    let mut lines = lines(&checked);

    let Some(record) = checked.check.record.clone().filter(|_| arguments.record) else {
        print_one(arguments.output, &lines, &json(&checked, None))?;
        if arguments.record {
            console::note("nothing was recorded, because the holder's consent is missing")?;
        }
        return Ok(exit(checked.state));
    };

    let mode = if checked.state == State::Valid { arguments.mode } else { Mode::Checked };
    let print = |recorded: &Outcome<'_>| {
        lines.push(("recorded as", mode.name().to_owned()));
        lines.extend(recorded.lines.iter().filter(|(name, _)| *name == "leaf").cloned());

        let recorded = RecordedJson { outcome: &recorded.json, mode: mode.name() };
        print_one(arguments.output, &lines, &json(&checked, Some(recorded)))
    };

    let prepared = client.prepare(record)?;
    let receipt = arguments.receipt.as_deref();
    match Box::pin(submit_prepared(client, &prepared, Origin::Undated, Level::Cosigned, receipt, print))
        .await?
    {
        Exit::Ok => Ok(exit(checked.state)),
        failure => Ok(failure),
    }
}

/// The result, and the party that relies on the licence.
async fn check(client: &Client, arguments: &CheckArguments) -> anyhow::Result<(Checked, String)> {
    let sharing = open(client, false).await?;
    let typed = sought_issuer(&sharing, &arguments.issuer)?;
    let issuers: Vec<String> = of_one_owner(&typed, &sharing.parties).cloned().collect();
    let numbers = arguments.licence.searched(false);
    let relying = arguments.relying(&sharing)?;

    let checked =
        sharing.check_licence(&issuers, &numbers, |named| arguments.planned(named, &relying)).await?;
    Ok((checked, relying))
}

const fn exit(state: State) -> Exit {
    match state {
        State::Valid => Exit::Ok,
        State::Unknown => Exit::NotFound,
        State::CannotTell => Exit::Undecidable,
        State::ConsentMissing | State::NotYetValid | State::Expired | State::Suspended | State::Revoked => {
            Exit::Conflict
        }
    }
}

fn lines(checked: &Checked) -> Lines {
    let mut lines = vec![
        ("status", checked.state.to_string()),
        ("licence", checked.number.clone()),
        ("issuer", checked.issuer.clone()),
        ("judged at", period::in_words(checked.check.judged_at)),
    ];

    lines.extend(advice(checked).map(|advice| ("note", advice.to_owned())));
    lines
}

const fn advice(checked: &Checked) -> Option<&'static str> {
    match checked.state {
        State::ConsentMissing => Some("get the holder's consent, and give --consent"),
        State::Unknown if !checked.has_owner => Some(
            "no bureau owns the issuer's name, so any bureau could record licences in it: compare it with the \
             document, and ask the issuer's bureau to list it with `muniment party add`",
        ),
        State::Unknown => {
            Some("compare both with the document, including case and brackets, and then ask the issuer")
        }
        State::CannotTell => Some("upgrade muniment"),
        State::Valid | State::NotYetValid | State::Expired | State::Suspended | State::Revoked => None,
    }
}

fn json<'a>(checked: &'a Checked, recorded: Option<RecordedJson<'a>>) -> CheckedJson<'a> {
    let check = &checked.check;
    CheckedJson {
        state: checked.state.name(),
        status: check.status.name(),
        valid: check.status == LicenceStatus::Valid,
        allowed: checked.state == State::Valid,
        consent_missing: check.is_consent_missing,
        licence: &checked.number,
        issuer: &checked.issuer,
        issuer_has_owner: checked.has_owner,
        flags: view::flags(check.verdict),
        judged_at: utc(check.judged_at),
        judged_at_ms: check.judged_at.0,
        recorded,
    }
}
