//! Reports that repeat an earlier one: flags S03 and S04, and copies of a log's row.
//!
//! An importer or a bridge looks a row up before it writes it. Two of them can still both find it missing,
//! and only the ledger sees them in one order. So it remembers which row each report was made from, and
//! answers a second copy as a duplicate.

use muniment_core::record::is_import_stream;
use muniment_core::terms::cited;
use muniment_core::{Flag, RulesVersion, Verdict, v1};

use crate::judge::{Accepted, Candidate};
use crate::rules::Rechecked;
use crate::rules::v2::transfer::{Transfer, is_closed};
use crate::state::LedgerState;
use crate::state::counted::{CountedLink, CountedReport, FirstReport};
use crate::state::entities::Authorisation;
use crate::state::exchanges::{Remembered, SideName, SideReport};
use crate::state::read_state::ReadState as _;
use crate::state::stream::short_digest;

const REUSED: &[u8] = b"muniment/v1/exchange reused\0";
/// A remembered report has this many bytes of its content's digest, and then as many of its row's. One from
/// an earlier version has only its content's, and so equals no row.
const HALF: usize = 8;

/// Raises S04 for an exact repetition, and S03 for a report that differs from its side's first one, such as
/// a success after a failed call. That is remembered too, so that its own retry is a repetition.
pub(in crate::rules) fn judge(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    side: SideReport,
    accepted: &mut Accepted,
) {
    if !candidate.is_small && could_accuse_twice(state, candidate, accepted.verdict) {
        let submitter = candidate.submitter;
        if let Some(&FirstReport { leaf: report }) = state.get(&(submitter, side.content)) {
            // The retry's leaf may be the only one that its submitter knows, and can correct.
            let is_kept = state.get::<CountedReport>(&(submitter, report)).is_some();

            // Version 6 may keep the report once it is corrected.
            if is_kept || state.rules() >= RulesVersion::SMALL_ACCESSES {
                let link = CountedLink { report, is_correction: false };
                accepted.effects.put(&(submitter, candidate.leaf), link);
            }
            return accepted.verdict.raise(Flag::S04);
        }
        accepted.effects.put(&(submitter, side.content), FirstReport { leaf: candidate.leaf });
    }

    let name = match state.exchanges.get(candidate.submitter, &side.name) {
        None => side.name,
        Some(first) if is_repetition(first, &side) => return accepted.verdict.raise(Flag::S04),
        Some(_) => {
            let name = later_name(state, side);
            if state.exchanges.get(candidate.submitter, &name).is_some() {
                return accepted.verdict.raise(Flag::S04);
            }
            accepted.verdict.raise(Flag::S03);
            name
        }
    };

    let mut content = side.content;
    content[HALF..].copy_from_slice(&side.row);
    accepted.effects.side = Some((name, content));
}

/// Whether a report has the content of a remembered one.
pub(in crate::rules) fn is_repetition(first: &Remembered, side: &SideReport) -> bool {
    first.content[..HALF] == side.content[..HALF]
}

/// Whether an unrecognised repetition would be a second misuse, or use up a quota again. Such a report is
/// remembered for good, and any other only in the window that all bureaus share.
fn could_accuse_twice(state: &LedgerState, candidate: &Candidate<'_>, verdict: Verdict) -> bool {
    let Some(transfer) = Transfer::of(candidate.body) else { return false };
    let grant = || state.get::<Authorisation>(&cited(candidate.record)?);
    let uses_quota = |grant: &Authorisation| {
        grant.is_under_quota(candidate.occurred.from) && transfer.rows_under(state, grant, candidate) > 0
    };

    verdict.0 & Rechecked::FLAGS.0 != 0
        || grant().is_some_and(uses_quota)
        || is_closed(state, candidate, &transfer)
}

/// Whether the ledger remembers a report that was made from the same row.
pub(crate) fn is_copy(state: &LedgerState, candidate: &Candidate<'_>) -> bool {
    let Some(side) = candidate.side.filter(|_| state.rules() >= RulesVersion::FOLLOW_UP) else {
        return false;
    };
    let is_same_row = |name: &SideName| {
        state.exchanges.get(candidate.submitter, name).map(|known| known.content[HALF..] == side.row)
    };

    is_same_row(&side.name).is_some_and(|same| same || is_same_row(&later_name(state, side)) == Some(true))
}

/// Whether a record is in an importer's stream under this version. A copy leaves a gap there, and two imports
/// can share a position, so S01 and S02 would mean nothing.
pub(crate) fn is_imported(state: &LedgerState, record: &v1::Record) -> bool {
    state.rules() >= RulesVersion::FOLLOW_UP
        && record.stream.as_ref().is_some_and(|stream| is_import_stream(&stream.id))
}

/// The name under which a report is remembered that is not its side's first.
fn later_name(state: &LedgerState, side: SideReport) -> SideName {
    short_digest(&state.suite().hash(&[REUSED, &side.name, &side.content]))
}
