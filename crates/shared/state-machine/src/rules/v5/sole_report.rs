//! Reports that are appended only if their exchange ID is still free.
//!
//! A client cannot ensure that by reading first. Another may write in between, and a reporter's certificate
//! cannot read the correction that gave an earlier report the ID.

use muniment_core::v1::record::Body;

use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::counted::FirstReport;
use crate::state::stream::short_digest;

const CORRECTED: &[u8] = b"muniment/v1/exchange corrected\0";

/// Whether the submitter has reported this side of an access, or has corrected a record to its exchange ID.
pub(crate) fn is_exchange_taken(state: &LedgerState, candidate: &Candidate<'_>) -> bool {
    let Body::AccessExecuted(access) = candidate.body else { return false };

    let is_reported =
        candidate.side.is_some_and(|side| state.exchanges.get(candidate.submitter, &side.name).is_some());
    let key = (candidate.submitter, corrected_digest(state, &access.exchange));
    is_reported || state.get::<FirstReport>(&key).is_some()
}

/// Remembers the exchange ID that a correction states. The state does not have its target's side or old ID.
pub(super) fn note_correction(state: &LedgerState, candidate: &Candidate<'_>, effects: &mut Effects) {
    let Body::Corrected(corrected) = candidate.body else { return };
    if !matches!(&*corrected.field, "exchange" | "access_executed.exchange") {
        return;
    }

    let key = (candidate.submitter, corrected_digest(state, &corrected.value));
    if state.get::<FirstReport>(&key).is_none() {
        effects.put(&key, FirstReport { leaf: candidate.leaf });
    }
}

/// Ignores case, since a hexadecimal ID is typed either way.
fn corrected_digest(state: &LedgerState, exchange: &str) -> [u8; 16] {
    let folded = exchange.trim_matches(' ').to_ascii_lowercase();
    short_digest(&state.suite().hash(&[CORRECTED, folded.as_bytes()]))
}
