//! Counts a report that a correction brings under a quota, by its citation, time, side or provider.
//!
//! The state keeps what a quota would count of each report that its grant's quota did not count. One that is outside its
//! grant shows that in its stub, and is [kept only when it is corrected](super::rebuild). A report that a grant without a quota allowed is not kept, and never takes rows from another.

use muniment_core::v1::record::Body;
use muniment_core::{Flag, LeafIndex, UnixMillis, Verdict, spelling, v1};

use super::small::first_counted;
use crate::judge::{Accepted, Candidate, Effects};
use crate::rules::Rechecked;
use crate::rules::v2::transfer::{Transfer, is_onward};
use crate::rules::v4::edit::{Edit, Target};
use crate::rules::v4::quota::{count_corrected, counted_rows, is_served, uses_side};
use crate::state::LedgerState;
use crate::state::counted::{CountedReport, CountedSide, UncountedReport};
use crate::state::entities::Authorisation;
use crate::state::object::Object;
use crate::state::read_state::ReadState as _;

/// Keeps an access or a delivery that was not counted, if a correction could change that.
pub(super) fn keep(state: &LedgerState, candidate: &Candidate<'_>, accepted: &mut Accepted) {
    let Some(transfer) = Transfer::of(candidate.body) else { return };
    let cited = transfer.cited.map(|cited| LeafIndex(cited.index));

    let is_counted = accepted.effects.small.is_some()
        || accepted.effects.objects.iter().any(|(_, object)| matches!(object, Object::CountedReport(_)));
    if is_counted || accepted.verdict.has(Flag::S04) || is_outside_grant(accepted.verdict) {
        return;
    }

    // Its time, side or provider kept it from being counted, and may be corrected.
    let could_take_rows = |known: &Authorisation| {
        let uses = |is_consumer| uses_side(state, known, is_consumer, candidate.submitter);
        known.quota_start().is_some() && (uses(true) || uses(false))
    };
    let escapes_quota = cited.and_then(|cited| state.get(&cited)).is_some_and(could_take_rows);
    // Otherwise its correction would take it for a small access. The bureau has lost the name that it reported for.
    let follows_small_access = || first_counted(state, candidate.submitter, &transfer).is_some();
    if escapes_quota || follows_small_access() {
        let kept = uncounted(state, candidate.body, &transfer, candidate.occurred.from);
        accepted.effects.put(&(candidate.submitter, candidate.leaf), kept);
    }
}

pub(super) const fn is_outside_grant(verdict: Verdict) -> bool {
    verdict.0 & Rechecked::FLAGS.0 != 0
}

/// What a quota would count of a report.
pub(super) fn uncounted(
    state: &LedgerState,
    body: &Body,
    transfer: &Transfer<'_>,
    began: UnixMillis,
) -> UncountedReport {
    let cited = transfer.cited.map(|cited| LeafIndex(cited.index));
    let is_consumer = transfer.side == v1::Side::Consumer;

    let report = CountedReport {
        side: CountedSide::new(state.suite(), cited.unwrap_or(LeafIndex(0)), is_consumer, transfer.exchange),
        is_delivery: matches!(body, Body::DataDelivered(_)),
        rows: counted_rows(state.rules(), transfer.rows),
        is_moved: cited.is_none(),
        is_served: is_served(body),
    };
    UncountedReport { report, provider: transfer.provider.to_owned(), began }
}

/// Whether [`keep`] has kept the report that has these effects.
pub(super) fn is_kept(effects: &Effects) -> bool {
    effects.objects.iter().any(|(_, object)| matches!(object, Object::UncountedReport(_)))
}

/// Follows a correction of a kept report, and counts the report if a quota now applies to it. Version 4's code has
/// already taken it off the counter of the grant that it cited before.
pub(super) fn correct(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    corrected: &v1::Corrected,
    effects: &mut Effects,
) -> Option<()> {
    let target = Target::of(state, candidate.submitter, corrected)?;
    let key = (candidate.submitter, target.leaf);

    let changed = if let Some(counted) = state.get::<CountedReport>(&key) {
        let cited =
            Edit::new(corrected, target, counted).cited().filter(|cited| *cited != counted.side.grant)?;

        // Its provider was no grantee, and it began no later than now.
        let provider = state.get::<Authorisation>(&counted.side.grant)?.grantor.clone();
        UncountedReport { report: citing(counted, cited), provider, began: candidate.accepted_at }
    } else {
        let kept = state.get::<UncountedReport>(&key)?;
        let edit = Edit::new(corrected, target, &kept.report);
        let changed = edited(state, kept, &edit)?;

        effects.put(&key, changed.clone());
        changed
    };

    let CountedSide { grant, is_consumer, .. } = changed.report.side;
    let known = state.get::<Authorisation>(&grant).filter(|_| !changed.report.is_moved)?;
    let takes_rows = uses_side(state, known, is_consumer, candidate.submitter)
        && !is_onward(state, known, &changed.provider);

    if takes_rows && is_under_quota(known, target.leaf, changed.began) {
        count_corrected(state, key, changed.report, effects);
    }
    Some(())
}

/// `None` if the correction changes nothing that a quota depends on.
fn edited(state: &LedgerState, kept: &UncountedReport, edit: &Edit<'_>) -> Option<UncountedReport> {
    let mut changed = kept.clone();

    match edit.field {
        "occurred_at" | "occurred_at.from_ms" => changed.began = spelling::time(edit.value)?,
        "provider" => edit.value.clone_into(&mut changed.provider),
        "side" if !kept.report.is_delivery => match edit.variant("SIDE_").as_str() {
            "PROVIDER" => changed.report.side.is_consumer = false,
            "CONSUMER" => changed.report.side.is_consumer = true,
            _ => return None,
        },
        _ => match edit.cited() {
            Some(cited) => changed.report = citing(&kept.report, cited),
            None => changed.report = edit.applied(state.suite(), &kept.report)?,
        },
    }

    Some(changed)
}

fn citing(report: &CountedReport, grant: LeafIndex) -> CountedReport {
    CountedReport { side: CountedSide { grant, ..report.side }, is_moved: false, ..report.clone() }
}

/// Whether a quota was recorded before a report, and applies to its time.
fn is_under_quota(known: &Authorisation, report: LeafIndex, began: UnixMillis) -> bool {
    let first_quota = known.versions.iter().find(|version| version.quota_rows > 0);

    first_quota.is_some_and(|version| version.leaf < report) && known.is_under_quota(began)
}
