//! A package's roster, and the keys that follow from it.
//!
//! Releases up to 0.4.0 call a roster with a long member list tampered. So `roster` ends before the first such
//! list, and `roster-all` then has the whole.

use muniment_core::handover::HandoverError;
use muniment_core::members::{MemberList, SHORT_LIST_MAX};
use muniment_core::roster::{Roster, RosterError};
use muniment_core::trust::TrustFile;

use super::Basis;
use super::entry::Entry;
use super::files::Files;
use super::writer::Writer;
use crate::{Fault, Result};

pub(crate) fn write(writer: &mut Writer, roster: &Roster) -> Result<()> {
    let Some(part) = roster.before_long_lists() else {
        return writer.write(Entry::Roster, &roster.encode());
    };

    writer.write(Entry::Roster, &part.encode())?;
    writer.write(Entry::WholeRoster, &roster.encode())
}

/// Reads and verifies the roster. Also returns the file that has all of it.
pub(super) fn read(files: &Files) -> Result<(Roster, Entry), Fault> {
    let part = decode(&files.read(Entry::Roster)?, Entry::Roster)?;
    let Some(text) = files.read_unlisted(Entry::WholeRoster)? else { return Ok((part, Entry::Roster)) };
    let whole = decode(&text, Entry::WholeRoster)?;

    let extends_part = whole.founding() == part.founding() && whole.lists().starts_with(part.lists());
    if !extends_part {
        return Err(Fault::tampered("it does not extend the file roster").in_file(Entry::WholeRoster));
    }
    Ok((whole, Entry::WholeRoster))
}

fn decode(text: &[u8], file: Entry) -> Result<Roster, Fault> {
    let error = match Roster::decode(text) {
        Ok(roster) => return Ok(roster),
        Err(error) => error,
    };

    let fault = match &error {
        RosterError::Handover(HandoverError::Members(list)) if list.is_undecidable() => {
            Fault::undecidable(&error)
        }
        RosterError::Handover(_) | RosterError::Uninvited(_) | RosterError::ForeignDomain(_) => {
            Fault::tampered(&error)
        }
        _ => Fault::malformed(&error),
    };

    // The other errors begin with "roster".
    let names_file = file == Entry::Roster && !matches!(error, RosterError::Founding(_));
    Err(if names_file { fault } else { fault.in_file(file) })
}

/// The keys of all epochs up to the roster's last, and the last epoch that the user's own source names.
pub(super) fn trust(roster: &Roster, basis: Basis<'_>) -> Result<(TrustFile, u64), Fault> {
    let (expected, mut trust) = match basis {
        Basis::LedgerId(id) => (id, TrustFile::of_founding(roster.founding())),
        Basis::Trust(trust) => (trust.ledger_id, trust.clone()),
    };
    let found = roster.founding().ledger_id();
    if found != expected {
        return Err(Fault::undecidable(format_args!("it belongs to ledger {found}, not to {expected}")));
    }

    let differs = |list: &&MemberList| trust.epoch(list.epoch).is_some_and(|known| known != *list);
    if let Some(MemberList { epoch, .. }) = roster.lists().iter().find(differs) {
        return Err(Fault::tampered(format_args!(
            "its members of epoch {epoch} differ from the trust file's"
        )));
    }

    let known_epoch = trust.epochs.last().map_or(0, |list| list.epoch);
    trust.follow(roster.handovers_to(roster.epoch())).map_err(Fault::tampered)?;
    Ok((trust, known_epoch))
}

/// Requires that a checkpoint's signers are in the roster.
pub(super) fn check_has(roster: &Roster, signers: &MemberList) -> Result<(), Fault> {
    if roster.lists().contains(signers) {
        return Ok(());
    }

    // A tool that copies what the manifest lists leaves `roster-all` behind. Members join one at a time, so a
    // roster that was cut ends with a full short list.
    let epoch = signers.epoch;
    let may_be_cut = roster.members().members.len() == SHORT_LIST_MAX && !roster.has_long_list();
    if may_be_cut && epoch > roster.epoch() {
        return Err(Fault::undecidable(format_args!(
            "the roster ends before its signers, those of epoch {epoch}: ask for the package with its file \
             roster-all"
        )));
    }
    Err(Fault::tampered(format_args!("the roster lacks its signers, those of epoch {epoch}")))
}
