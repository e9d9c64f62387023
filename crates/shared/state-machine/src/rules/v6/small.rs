//! Small accesses under a quota. They change the grant's counter and the window, and nothing is stored for them.
//!
//! Only 4,096 larger reports fit into a quota, so heavy traffic consists of small ones. A record that depends on a small
//! access has it stored first: see [`super::rebuild`].

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, v1};

use crate::judge::{Candidate, Effects};
use crate::rules::v2::transfer::Transfer;
use crate::state::LedgerState;
use crate::state::counted::{CountedReport, CountedSide, ExchangeRows, SmallAccesses};
use crate::state::entities::Authorisation;
use crate::state::last_change::ChangesStart;
use crate::state::object::Entity as _;

/// An access is small if a quota has room for more than so many like it.
const PER_QUOTA: u64 = 4_096;

/// Whether a record is a small access, and the first report of its exchange.
pub(super) fn is_small(state: &LedgerState, candidate: &Candidate<'_>) -> bool {
    let Body::AccessExecuted(access) = candidate.body else { return false };
    let Some(grant) = access.authorisation.map(|cited| LeafIndex(cited.index)) else { return false };
    let Some(known) = state.get::<Authorisation>(&grant) else { return false };

    let rows = state.head.rules.counted_rows(access.rows);
    let quota_rows = known.versions.last().map_or(0, |newest| newest.quota_rows);
    let is_quota_lifted = quota_rows == 0;
    let has_few_rows = is_quota_lifted || rows.saturating_mul(PER_QUOTA) < quota_rows;
    if !has_few_rows || !known.is_under_quota(candidate.occurred.from) {
        return false;
    }

    let is_reported =
        candidate.side.is_some_and(|side| state.exchanges.get(candidate.submitter, &side.name).is_some());
    !is_reported && !may_be_delivered(state, candidate.submitter, grant, access)
}

/// Whether an access may have to share its rows with a stored delivery. Only few accesses look that up.
fn may_be_delivered(
    state: &LedgerState,
    submitter: BureauNumber,
    grant: LeafIndex,
    access: &v1::AccessExecuted,
) -> bool {
    if access.side() == v1::Side::Consumer {
        return false;
    }

    let predates_version = state.get::<ChangesStart>(&()).is_some_and(|start| grant < start.adoption);
    let has_delivery = || state.get::<SmallAccesses>(&grant).is_some_and(|small| small.has_delivery);
    if !predates_version && !has_delivery() {
        return false;
    }

    let side = CountedSide::new(state.suite(), grant, false, &access.exchange);
    state.get::<ExchangeRows>(&(submitter, side)).is_some()
}

/// The first small access of a bureau that a grant's quota counted. Every later report of that bureau that cites the
/// grant is a repetition, is stored, or is such an access.
pub(super) fn first_counted(
    state: &LedgerState,
    submitter: BureauNumber,
    transfer: &Transfer<'_>,
) -> Option<LeafIndex> {
    state.get::<SmallAccesses>(&LeafIndex(transfer.cited?.index))?.first_of(submitter)
}

/// Notes a bureau's first small access under a grant, and a grant's first delivery.
pub(super) fn note(state: &LedgerState, candidate: &Candidate<'_>, effects: &mut Effects) {
    let noted = |grant: LeafIndex| state.get::<SmallAccesses>(&grant);

    if let Some(grant) = effects.small.map(|small| small.grant)
        && noted(grant).and_then(|small| small.first_of(candidate.submitter)).is_none()
    {
        let mut small = noted(grant).cloned().unwrap_or_default();
        small.first.push((candidate.submitter, candidate.leaf));
        effects.put(&grant, small);
    }

    // A correction that moves a delivery puts it twice, and last under its new grant.
    let report = effects.objects.iter().rev().find_map(|(_, object)| CountedReport::of(object));
    if let Some(grant) = report.filter(|report| report.is_delivery).map(|report| report.side.grant)
        && !noted(grant).is_some_and(|small| small.has_delivery)
    {
        let small = noted(grant).cloned().unwrap_or_default();
        effects.put(&grant, SmallAccesses { has_delivery: true, ..small });
    }
}
