//! `--stale`: how fresh the reads of this run must be.

use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::bail;
use muniment_client::{Client, ListOptions};
use muniment_core::Reason;
use muniment_io::{UsageError, console};
use muniment_proto::header::Freshness;
use muniment_reader::{Ledger, Proof};

use super::access::AccessCommand;
use super::application::ApplicationCommand;
use super::authorisation::AuthorisationCommand;
use super::bureau::BureauCommand;
use super::calendar::CalendarCommand;
use super::case::CaseCommand;
use super::catalogue::CatalogueCommand;
use super::finding::FindingCommand;
use super::hold::HoldCommand;
use super::licence::LicenceCommand;
use super::party::PartyCommand;
use super::record::RecordCommand;
use super::retention::RetentionCommand;
use super::tag::{TagArguments, TagCommand};
use crate::cli::Command;
use crate::failure;

/// Set once, before the command runs.
static IS_ALLOWED: AtomicBool = AtomicBool::new(false);

/// Whether a command only reads, so that `--stale` applies to it.
pub(super) const fn applies_to(command: &Command) -> bool {
    use RecordCommand::{Explain, Get, List, Watch};
    if let Command::Explore(arguments) = command {
        return !arguments.can_write();
    }
    matches!(
        command,
        Command::Record(Get(_) | List(_) | Watch(_) | Explain(_))
            | Command::Query(_)
            | Command::Report(_)
            | Command::Audit(_)
            | Command::Access(AccessCommand::Check(_) | AccessCommand::Refusals(_))
            | Command::Evidence(_)
            | Command::Receipt(_)
            | Command::Checkpoint(_)
            | Command::Catalogue(CatalogueCommand::List(_) | CatalogueCommand::Show(_))
            | Command::Application(ApplicationCommand::List(_) | ApplicationCommand::Show(_))
            | Command::Authorisation(
                AuthorisationCommand::List(_)
                    | AuthorisationCommand::Review(_)
                    | AuthorisationCommand::Show(_)
            )
            | Command::Licence(
                LicenceCommand::Check(_) | LicenceCommand::Show(_) | LicenceCommand::Unknown(_)
            )
            | Command::Bureau(BureauCommand::List(_))
            | Command::Hold(HoldCommand::List(_))
            | Command::Party(PartyCommand::List(_))
            | Command::Tag(TagArguments { command: Some(TagCommand::Usage(_)), .. })
            | Command::Flag(_)
            | Command::Waiting(_)
            | Command::Retention(RetentionCommand::Status(_))
            | Command::Calendar(CalendarCommand::Show(_))
            | Command::Finding(FindingCommand::List(_))
            | Command::Case(CaseCommand::List(_) | CaseCommand::Show(_))
    )
}

/// Whether to suggest `--stale` if a command fails. A check from an old copy could allow what has been revoked.
pub(super) const fn is_advisable(command: &Command) -> bool {
    let is_check = matches!(
        command,
        Command::Access(AccessCommand::Check(_)) | Command::Licence(LicenceCommand::Check(_))
    );
    applies_to(command) && !is_check
}

/// Allows stale reads, and labels the output. Fails for a command that also writes.
pub(super) fn allow(command: &Command) -> anyhow::Result<()> {
    if !applies_to(command) {
        bail!(UsageError("--stale is only for commands that read records".to_owned()));
    }
    IS_ALLOWED.store(true, Ordering::Relaxed);
    Ok(console::note("possibly stale: this is one node's copy, and the ledger may have later records")?)
}

pub(super) fn is_allowed() -> bool {
    IS_ALLOWED.load(Ordering::Relaxed)
}

pub(super) fn freshness() -> Freshness {
    if is_allowed() { Freshness::StaleOk { max_lag: None } } else { Freshness::Linearizable }
}

/// The options for a list of all records, with that freshness.
pub(super) fn list_options() -> ListOptions {
    ListOptions { freshness: freshness(), ..ListOptions::default() }
}

/// The ledger as a source of records, with that freshness.
pub(crate) fn ledger(client: &Client, proof: Proof) -> Ledger<'_> {
    Ledger { client, freshness: freshness(), proof }
}

/// The same for a report, which is proven unless the user asks otherwise.
pub(crate) fn reported(client: &Client, unproven: bool) -> Ledger<'_> {
    ledger(client, if unproven { Proof::List } else { Proof::Quorum })
}

/// What else to try after a read has failed.
pub(super) fn advice(error: &anyhow::Error) -> Option<String> {
    let reason = failure::call(error)?.reason()?;
    let may_help = matches!(reason, Reason::NoQuorum | Reason::Halted | Reason::MemberNotCaughtUp);
    (may_help && freshness() == Freshness::Linearizable)
        .then(|| "to read a node's own copy, which needs no majority, add --stale".to_owned())
}
