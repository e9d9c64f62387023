//! `muniment licence`: issuing and ending licences, whether one is valid, and what was recorded about it.

mod check;
mod holders;

mod state;
mod unknown;
mod unquoted;
mod write;

use clap::{Args, Subcommand};
use muniment_client::{Client, LedgerRecord, ListOptions};
use muniment_core::v1::Question;
use muniment_core::{Kind, UnixMillis};
use muniment_findings::Evaluator;
use muniment_io::{UsageError, console};
use muniment_proto::v1::RecordFilter;
use muniment_reader::licence_records::{Found, KINDS, issuer_and_licence};
use muniment_reader::search::Spellings;
use muniment_reader::{Bureaus, Corrections, Ledger, Parties, Proof, licence_records};
use muniment_sharing::Sharing;
use muniment_sharing::licence::Number;

use self::unquoted::Unquoted;
use super::listing::{Listing, Selection};
use super::period::Period;
use crate::cli::RowsFormat;
use crate::commands::{stale, views};
use crate::exit::{Exit, Missing};

#[derive(Debug, Subcommand)]
pub(crate) enum LicenceCommand {
    /// Record a licence's use before you rely on it, if it is valid. Rely on it only after exit code 0.
    ///
    /// If it is not valid, it is recorded as only checked, and the exit code is 7. Nothing is recorded if a required
    /// consent is missing. The result says nothing about the holder. It needs rules version 6.
    Permit(check::permit::PermitArguments),
    /// Tell whether a licence is valid, and optionally record its use.
    ///
    /// Exits with code 0 if it is valid, 7 if it is not valid or a required consent is missing, 4 if it is
    /// unknown, and 5 if the member cannot tell. The result is one member's word, and says nothing about the
    /// holder.
    Check(check::CheckArguments),
    /// Record a new licence.
    ///
    /// Reads the holders from stdin, one SCHEME:VALUE on each line, and records only their tags. Each joint holder
    /// gets a record; the output and the receipt are those of the first.
    Issue(write::IssueArguments),
    /// Change a licence's last day or consent rule. Its holders, suspensions and revocation stay.
    Renew(write::RenewArguments),
    /// Suspend a licence, for a period or until it is resumed.
    Suspend(write::SuspendArguments),
    /// End a licence's suspension early.
    ///
    /// To cancel a scheduled suspension, give its start as --at.
    Resume(write::StepArguments),
    /// Revoke a licence, with any future terms.
    Revoke(write::StepArguments),
    /// Show a licence's present state, and then its issues, changes, suspensions, revocations and uses.
    ///
    /// Each term has an issue for each of its holders. JSON and CSV have only the records.
    ///
    /// Prints the records that the caller may read, in order of occurrence. A bureau whose party list has a prefix
    /// scans all licence records for that. `muniment query --licence` never scans and proves completeness, but omits
    /// confidential records.
    Show(ShowArguments),
    /// List the reported uses of licences that an issuer never recorded.
    ///
    /// They accuse nobody: a number may be invented, but also mistyped or not imported yet. The command reads all
    /// uses of the issuer's licences in the period. Only the issuer, auditors and supervisors may read other
    /// bureaus' uses.
    Unknown(unknown::UnknownArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// The licence's number, such as F-17, or its full SCHEME:VALUE.
    #[arg(value_name = "LICENCE", value_parser = Unquoted(sought_number))]
    licence: Spellings,
    #[command(flatten)]
    period: Period,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

const NONE_IN_PERIOD: &str = "this licence has records, but none in that period: omit --since and --until";

pub(crate) async fn run(client: &Client, command: LicenceCommand) -> anyhow::Result<Exit> {
    match command {
        LicenceCommand::Permit(arguments) => Box::pin(check::permit::run(client, arguments)).await,
        LicenceCommand::Check(arguments) => Box::pin(check::run(client, &arguments)).await,
        LicenceCommand::Issue(arguments) => Box::pin(write::issue(client, arguments)).await,
        LicenceCommand::Renew(arguments) => Box::pin(write::renew(client, arguments)).await,
        LicenceCommand::Suspend(arguments) => Box::pin(write::suspend(client, arguments)).await,
        LicenceCommand::Resume(arguments) => Box::pin(write::resume(client, arguments)).await,
        LicenceCommand::Revoke(arguments) => Box::pin(write::revoke(client, arguments)).await,
        LicenceCommand::Show(arguments) => Box::pin(show(client, &arguments)).await,
        LicenceCommand::Unknown(arguments) => Box::pin(unknown::run(client, &arguments)).await,
    }
}

/// Parses a number to search for. A full name is tried first exactly as it was typed.
fn sought_number(typed: &str) -> Result<Spellings, String> {
    if typed.contains(':') {
        return Spellings::of_identifier(typed);
    }
    Ok(Spellings(typed.parse::<Number>()?.spellings().to_vec()))
}

/// Finds an issuer to search for. An unknown name is a usage error, because exit code 4 means an unknown licence.
fn sought_issuer(sharing: &Sharing<'_>, typed: &str) -> Result<Spellings, UsageError> {
    let found = Spellings::of_party(typed, &sharing.bureaus, &sharing.parties);
    if found.is_ok() || typed.contains(':') {
        return found;
    }

    let listed = sharing.party(typed).map_err(|error| UsageError(error.to_string()))?;
    Ok(Spellings(vec![listed]))
}

async fn show(client: &Client, arguments: &ShowArguments) -> anyhow::Result<Exit> {
    arguments.period.check()?;
    let spellings = arguments.licence.searched(true);
    let bureaus = Bureaus::read(client, stale::freshness()).await?;

    let ledger = stale::ledger(client, Proof::List);
    let mut evaluator = views::selecting_evaluator(&ledger, UnixMillis(0)).await?;

    let no_corrections = Corrections::default();
    let corrections = evaluator.as_ref().map_or(&no_corrections, Evaluator::corrections);

    let indexed =
        Box::pin(licence_records::indexed(stale::ledger(client, Proof::OwnBureau), &spellings, corrections))
            .await?;
    super::retention::note_floor(client).await?;
    let (records, names) = match indexed {
        Some(found) => Box::pin(select(found, evaluator.as_mut(), &spellings, &arguments.period)).await?,
        None => Box::pin(scan(&ledger, evaluator.as_mut(), &spellings, &arguments.period)).await?,
    };

    if arguments.output == RowsFormat::Table {
        state::print(client, &names).await?;
    }
    Box::pin(views::print(client, &records, &bureaus, arguments.output)).await?;
    Ok(Exit::Ok)
}

/// Keeps those of the index's candidates that are the licence's after correction, and are in a period.
async fn select(
    mut found: Found,
    mut evaluator: Option<&mut Evaluator<'_>>,
    spellings: &[String],
    period: &Period,
) -> anyhow::Result<(Listing, state::Names)> {
    if let Some(evaluator) = &mut evaluator {
        let kinds = vec![Kind::LicenceUsed.number().into()];
        let uses = Question { licences: spellings.to_vec(), kinds, ..Question::default() };
        let gained = evaluator.corrected_matches(&evaluator.unexpired(&uses)).await?;
        found.extend(gained.into_iter().map(|record| (record.leaf, record)));
    }

    let no_corrections = Corrections::default();
    let corrections = evaluator.as_deref().map_or(&no_corrections, Evaluator::corrections);

    let mut records = Listing::new();
    let mut names = state::Names::new();
    for record in found.values() {
        let corrected = corrections.in_effect(record);
        let Some(name) = name(&corrected).filter(|(_, licence)| spellings.contains(licence)) else {
            continue;
        };

        names.insert(name);
        if period.admits(&corrected) {
            records.push_corrected(record, corrections, period.sorts_by_occurrence(true))?;
        }
    }

    if names.is_empty() {
        return Err(Missing(format!("no readable record about licence {:?}", spellings[0])).into());
    }
    records.note_unproven()?;
    if records.is_empty() {
        console::note(NONE_IN_PERIOD)?;
    }
    Ok((records, names))
}

/// Lists all licence records, and keeps the licence's in a period.
async fn scan(
    ledger: &Ledger<'_>,
    mut evaluator: Option<&mut Evaluator<'_>>,
    spellings: &[String],
    period: &Period,
) -> anyhow::Result<(Listing, state::Names)> {
    console::note("reading all licence records; on a large ledger, `muniment query --licence` is faster")?;

    let kinds = KINDS.iter().map(|kind| i32::from(kind.number())).collect();
    let filter = Some(RecordFilter { kinds, ..RecordFilter::default() });
    let options = ListOptions { filter, ..stale::list_options() };

    let mut withheld = 0_u64;
    let mut names = state::Names::new();
    let mut is_match = |record: &LedgerRecord| {
        withheld += u64::from(record.is_withheld());

        let is_wanted = issuer_and_licence(record).is_some_and(|(_, licence)| spellings.contains(licence));
        if is_wanted {
            names.extend(name(record));
        }
        is_wanted
    };
    let is_by_time = period.sorts_by_occurrence(true);
    let selection = Selection { ledger, options, period, limit: usize::MAX, is_by_time };
    let records = selection.read(evaluator.as_deref_mut(), &mut is_match).await?;

    let all = Period::default();
    let is_outside = records.is_empty() && *period != all;
    if is_outside && !(Selection { period: &all, ..selection }).read(evaluator, is_match).await?.is_empty() {
        console::note(NONE_IN_PERIOD)?;
    } else if records.is_empty() {
        let text = format!(
            "no readable record about licence {:?}; {withheld} licence records are withheld from this \
             caller",
            spellings[0]
        );
        return Err(Missing(text).into());
    }

    Ok((records, names))
}

/// The spellings of an issuer's name that its owner has. Any bureau could record licences under the others.
fn of_one_owner<'a>(issuer: &'a Spellings, parties: &'a Parties) -> impl Iterator<Item = &'a String> {
    let owner = issuer.0.iter().find_map(|name| parties.owner(name));
    issuer.0.iter().filter(move |name| parties.owner(name) == owner)
}

fn name(found: &LedgerRecord) -> Option<(String, String)> {
    issuer_and_licence(found).map(|(issuer, licence)| (issuer.clone(), licence.clone()))
}
