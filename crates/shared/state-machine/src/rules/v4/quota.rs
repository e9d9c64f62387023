//! Counts the rows under a quota: each exchange once, and as last corrected.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, v1};

use super::edit::{Edit, Target};
use crate::judge::{Candidate, Effects};
use crate::rules::v2::transfer::{Transfer, is_onward};
use crate::state::LedgerState;
use crate::state::counted::{CountedReport, CountedSide, CountingStart, ExchangeRows, QuotaRows};
use crate::state::entities::Authorisation;
use crate::state::exchanges::SmallAccess;
use crate::state::history::RowsUsed;
use crate::state::read_state::ReadState;

/// From version 6, the most rows that one report takes. So a wild value leaves the counter room, and can be corrected.
const REPORT_ROWS_MAX: u64 = 1 << 52;

/// The rows that a served report takes from a quota.
pub(in crate::rules) fn counted_rows(rules: RulesVersion, stated: u64) -> u64 {
    capped(rules, rules.counted_rows(stated))
}

pub(super) fn capped(rules: RulesVersion, rows: u64) -> u64 {
    if rules >= RulesVersion::SMALL_ACCESSES { rows.min(REPORT_ROWS_MAX) } else { rows }
}

/// The side's total rows, with this report's. `None` if it adds none: it got no data, its exchange has been
/// counted, or it happened before the quota or before this version.
pub(in crate::rules) fn count(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    (grant, known): (LeafIndex, &Authorisation),
    transfer: &Transfer<'_>,
    effects: &mut Effects,
) -> Option<u64> {
    let has_quota = known.quota_start().is_some();
    if has_quota && !known.is_under_quota(candidate.occurred.from) {
        return None;
    }

    let submitter = candidate.submitter;
    let is_consumer = transfer.side == v1::Side::Consumer;
    let is_counted = uses_side(state, known, is_consumer, submitter);
    let rows = transfer.rows_under(state, known, candidate);
    let mut added = if is_served(candidate.body) { rows } else { 0 };
    let summed = || state.object::<RowsUsed>(&grant).cloned().unwrap_or_default();

    if !has_quota || predates_counting(state, known, candidate) {
        if is_counted {
            effects.put(&grant, adjusted(state, summed(), is_consumer, [0, added]).0);
        }
        return None;
    }

    // A prediction has no side, and so belongs to no earlier exchange.
    let is_prediction = candidate.side.is_none();
    if state.rules() >= RulesVersion::UNSTATED_LIMITS && !is_prediction && !is_party(state, known, submitter)
    {
        // Its flag would tell a stranger how many rows are left.
        return None;
    }

    if is_counted && candidate.is_small {
        effects.small = Some(SmallAccess { grant, rows, is_served: is_served(candidate.body) });
    } else if is_counted && !is_prediction {
        let report = CountedReport {
            side: CountedSide::new(state.suite(), grant, is_consumer, transfer.exchange),
            is_delivery: matches!(candidate.body, Body::DataDelivered(_)),
            rows,
            is_moved: false,
            is_served: is_served(candidate.body),
        };
        [_, added] = change(state, submitter, &report, 0, effects);
        effects.put(&(submitter, candidate.leaf), report);
    }

    let (used, mut total) = adjusted(state, counted(state, grant), is_consumer, [0, added]);
    if is_counted {
        effects.put(&grant, QuotaRows { used });
    }

    // An upgrade must not reopen a spent quota at the gateways. Unlike a flag, a refusal can be undone.
    if is_prediction {
        (_, total) = adjusted(state, summed(), is_consumer, [0, total]);
    }
    (added > 0).then_some(total)
}

/// Whether a use may have been reported, and corrected, under earlier rules.
fn predates_counting(state: &impl ReadState, known: &Authorisation, candidate: &Candidate<'_>) -> bool {
    state
        .object::<CountingStart>(&())
        .is_some_and(|start| known.versions[0].accepted_at.max(candidate.occurred.from) < start.at)
}

/// Starts the counters again at a grant's first quota. Earlier reports were not kept, so their sum may have
/// repetitions and typing errors.
pub(super) fn amend(state: &LedgerState, amended: &v1::AuthorisationAmended, effects: &mut Effects) {
    let grant = LeafIndex(amended.authorisation.unwrap_or_default().index);
    if amended.terms.as_ref().is_some_and(|terms| terms.quota_rows > 0)
        && state.get::<Authorisation>(&grant).is_some_and(|known| known.quota_start().is_none())
    {
        effects.put(&grant, RowsUsed::default());
    }
}

pub(in crate::rules) fn is_served(body: &Body) -> bool {
    let Body::AccessExecuted(access) = body else { return true };
    !matches!(access.outcome(), v1::Outcome::Refused | v1::Outcome::Failed)
}

/// Whether a bureau's reports use up a side. A processor's do not, because the grantor chooses it alone.
pub(in crate::rules) fn uses_side(
    state: &impl ReadState,
    known: &Authorisation,
    is_consumer: bool,
    bureau: BureauNumber,
) -> bool {
    let is_grantor = state.names().owner(&known.grantor).unwrap_or(known.submitter) == bureau;
    match state.names().owner(&known.grantee) {
        _ if !is_consumer => is_grantor,
        Some(owner) => owner == bureau,
        None => is_grantor || known.applicant == Some(bureau),
    }
}

/// Whether a report takes rows from a grant with a quota, but its submitter's reports do not count for that side.
pub(crate) fn escapes_quota(state: &LedgerState, candidate: &Candidate<'_>, known: &Authorisation) -> bool {
    let Some(transfer) = Transfer::of(candidate.body) else { return false };
    let has_quota = known.versions.last().is_some_and(|newest| newest.quota_rows > 0);
    let is_consumer = transfer.side == v1::Side::Consumer;

    has_quota
        && !is_onward(state, known, transfer.provider)
        && !uses_side(state, known, is_consumer, candidate.submitter)
}

/// Whether a bureau reports for a side of a grant, or for its processor.
fn is_party(state: &impl ReadState, known: &Authorisation, bureau: BureauNumber) -> bool {
    let is_processor =
        known.versions.iter().any(|version| state.names().owner(&version.processor) == Some(bureau));

    is_processor || uses_side(state, known, true, bureau) || uses_side(state, known, false, bureau)
}

/// Follows a correction of the rows, citation, outcome or exchange ID of the submitter's counted report.
/// Any other correction gives `None`.
pub(super) fn correct(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    corrected: &v1::Corrected,
    effects: &mut Effects,
) -> Option<()> {
    let submitter = candidate.submitter;
    let target = Target::of(state, submitter, corrected)?;
    let report = state.get::<CountedReport>(&(submitter, target.leaf))?;
    let CountedSide { grant, is_consumer, .. } = report.side;

    let edit = Edit::new(corrected, target, report);
    let changed = edit.applied(state.suite(), report)?;
    let changed = with_least_rows(state, submitter, report, changed);

    let mut exchanges = Effects::none();
    let mut change =
        |report: &CountedReport, previous| change(state, submitter, report, previous, &mut exchanges);
    let rows = if changed.side == report.side {
        change(&changed, report.counted())
    } else {
        let [lost, _] = change(&CountedReport { rows: 0, ..report.clone() }, report.counted());
        [lost, change(&changed, 0)[1]]
    };

    // A bureau that has lost the name must not use up its successor's rows.
    let may_add = || state.get(&grant).is_some_and(|known| uses_side(state, known, is_consumer, submitter));
    if (changed.counted() > report.counted() || rows[1] > rows[0]) && !may_add() {
        return None;
    }

    effects.put(&grant, QuotaRows { used: adjusted(state, counted(state, grant), is_consumer, rows).0 });
    effects.objects.extend(exchanges.objects);
    effects.put(&(submitter, target.leaf), changed);
    // Version 6 links every correction of a kept report.
    if state.rules() < RulesVersion::SMALL_ACCESSES {
        edit.link(candidate, effects);
    }
    Some(())
}

/// Counts a report that a correction has brought under the quota of its side's grant.
pub(in crate::rules) fn count_corrected(
    state: &LedgerState,
    (submitter, leaf): (BureauNumber, LeafIndex),
    report: CountedReport,
    effects: &mut Effects,
) {
    let CountedSide { grant, is_consumer, .. } = report.side;
    let uncounted = CountedReport { is_moved: true, ..report.clone() };
    let report = with_least_rows(state, submitter, &uncounted, report);

    let rows = change(state, submitter, &report, 0, effects);
    effects.put(&grant, QuotaRows { used: adjusted(state, counted(state, grant), is_consumer, rows).0 });
    effects.put(&(submitter, leaf), report);
}

/// A report that is corrected to 0 rows counts like one that states none, unless it only repeats a counted exchange.
fn with_least_rows(
    state: &LedgerState,
    submitter: BureauNumber,
    report: &CountedReport,
    changed: CountedReport,
) -> CountedReport {
    let rows = state.rules().counted_rows(changed.rows);
    if rows == changed.rows {
        return changed;
    }

    let exchange = state.get::<ExchangeRows>(&(submitter, changed.side)).cloned().unwrap_or_default();
    let of_its_kind = if changed.is_delivery { exchange.delivered } else { exchange.accessed };
    let its_own = if changed.side == report.side { report.counted() } else { 0 };

    let is_repeat = of_its_kind > u128::from(its_own);
    if is_repeat { changed } else { CountedReport { rows, ..changed } }
}

/// Updates the exchange of a report that had `previous` rows. Returns the rows that it loses and gains.
fn change(
    state: &impl ReadState,
    submitter: BureauNumber,
    report: &CountedReport,
    previous: u64,
    effects: &mut Effects,
) -> [u64; 2] {
    let key = (submitter, report.side);
    let mut rows = state.object::<ExchangeRows>(&key).cloned().unwrap_or_default();
    let before = rows.counted();

    let own = if report.is_delivery { &mut rows.delivered } else { &mut rows.accessed };
    *own = own.saturating_sub(previous.into()).saturating_add(report.counted().into());
    let after = rows.counted();

    effects.put(&key, rows);
    [before.saturating_sub(after), after.saturating_sub(before)]
        .map(|difference| difference.try_into().unwrap_or(u64::MAX))
}

fn counted(state: &impl ReadState, grant: LeafIndex) -> RowsUsed {
    state.object::<QuotaRows>(&grant).cloned().unwrap_or_default().used
}

/// The counters after one side has lost and gained rows, and that side's total.
pub(in crate::rules) fn adjusted(
    state: &impl ReadState,
    mut used: RowsUsed,
    is_consumer: bool,
    [lost, gained]: [u64; 2],
) -> (RowsUsed, u64) {
    let side = if is_consumer { &mut used.by_consumer } else { &mut used.by_provider };
    // A counter that has overflowed does not know what remains after a loss, so it stays full.
    let stays_full = *side == u64::MAX && state.rules() >= RulesVersion::SMALL_ACCESSES;
    let total = if stays_full { u64::MAX } else { side.saturating_sub(lost).saturating_add(gained) };
    *side = total;
    (used, total)
}
