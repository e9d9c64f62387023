//! Rules version 4: version 3, with quotas that count an exchange once, follow corrections, allow for late
//! reports, and cannot be used up by a processor. A licence's renewal covers earlier uses, its suspension can
//! be lifted and cannot be backdated, and the owner of an issuer's name can issue again what another bureau
//! recorded in it. A log's row is appended once, however many programs write it.
//!
//! Version 2's code decides which reports take rows, and from this version on has [`count`] count them.
//! Likewise, version 1's code calls [`licence`] and [`repeats`].

pub(super) mod licence;
pub(super) mod repeats;

use muniment_core::founding::Founding;
use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, LeafIndex, RulesVersion, Verdict, v1};

use super::Rechecked;
use super::v2::transfer::Transfer;
use super::v3::V3;
use crate::judge::{Candidate, Effects, Judgement, Rules};
use crate::state::LedgerState;
use crate::state::counted::{
    COUNTED_MAX, CountedReport, CountedRing, CountedSide, FLAGGED_RING, RINGS, Ring, Sums, ring_for,
};
use crate::state::entities::Authorisation;
use crate::state::history::RowsUsed;
use crate::state::read_state::ReadState;
use crate::state::stream::short_digest;

const EXCHANGE: &[u8] = b"muniment/v1/counted\0";
/// The flags from which a finding of misuse can follow.
const MISUSE: Verdict = Rechecked::FLAGS.with(Flag::A09).with(Flag::A10);

/// Rules version 4.
#[derive(Clone, Debug)]
pub struct V4(V3);

impl V4 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self(V3::new(founding))
    }
}

impl Rules for V4 {
    fn version(&self) -> RulesVersion {
        RulesVersion::FOLLOW_UP
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let mut accepted = self.0.judge(state, candidate)?;
        if let Body::Corrected(corrected) = candidate.body {
            correct(state, candidate, corrected, &mut accepted.effects);
        } else if accepted.verdict.has(Flag::S04) {
            repeat(state, candidate, &mut accepted.effects);
        } else if let Some(transfer) = Transfer::of(candidate.body)
            && accepted.verdict.0 & MISUSE.0 != 0
        {
            let report = CountedReport { rows: 0, ..stated(state, candidate, LeafIndex(0), &transfer) };
            keep(state, (candidate.submitter, FLAGGED_RING), report, &mut accepted.effects);
        }
        Ok(accepted)
    }
}

/// The side's total rows, with this report's. `None` if it adds none, because it got no data or its exchange
/// has been counted.
pub(super) fn count(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    (grant, known): (LeafIndex, &Authorisation),
    transfer: &Transfer<'_>,
    effects: &mut Effects,
) -> Option<u64> {
    let (submitter, is_consumer) = (candidate.submitter, transfer.side == v1::Side::Consumer);
    let is_counted = uses_side(state, known, is_consumer, submitter);
    let mut added = if is_served(candidate) { transfer.rows } else { 0 };
    if is_counted {
        let ring = ring_for(known.versions.iter().any(|version| version.quota_rows > 0), transfer.rows);
        let report = stated(state, candidate, grant, transfer);
        [_, added] = change(state.counted(submitter, report.side), &report, 0);
        keep(state, (submitter, ring), report, effects);
    }
    let (used, total) = adjusted(state, grant, is_consumer, [0, added]);
    if is_counted {
        effects.put(&grant, used);
    }
    (added > 0).then_some(total)
}

fn is_served(candidate: &Candidate<'_>) -> bool {
    let Body::AccessExecuted(access) = candidate.body else { return true };
    !matches!(access.outcome(), v1::Outcome::Refused | v1::Outcome::Failed)
}

fn exchange_digest(state: &impl ReadState, exchange: &str) -> [u8; 16] {
    short_digest(&state.suite().hash(&[EXCHANGE, exchange.as_bytes()]))
}

fn stated(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    grant: LeafIndex,
    transfer: &Transfer<'_>,
) -> CountedReport {
    let exchange = exchange_digest(state, transfer.exchange);
    CountedReport {
        leaf: candidate.leaf,
        side: CountedSide { grant, is_consumer: transfer.side == v1::Side::Consumer, exchange },
        content: candidate.side.map(|side| side.content).unwrap_or_default(),
        is_delivery: matches!(candidate.body, Body::DataDelivered(_)),
        rows: transfer.rows,
        is_moved: false,
        is_served: is_served(candidate),
        leads_to: None,
    }
}

/// Adds an entry to one of a bureau's rings. Its position replaces any earlier effect's.
fn keep(state: &impl ReadState, ring: Ring, entry: CountedReport, effects: &mut Effects) {
    let number = state.object::<CountedRing>(&ring).map_or(0, |it| it.reports);
    effects.put(&(ring, number % COUNTED_MAX), entry);
    effects.put(&ring, CountedRing { reports: number + 1 });
}

/// Keeps a retry of a report in the ring, since its leaf may be the only one that its submitter knows.
fn repeat(state: &LedgerState, candidate: &Candidate<'_>, effects: &mut Effects) -> Option<()> {
    let transfer = Transfer::of(candidate.body).filter(|it| it.rows > 0)?;
    let retry = stated(state, candidate, cited(candidate.record)?, &transfer);
    let repeated = state.counted.leaf(candidate.submitter, retry.content)?;
    let ((ring, _), _) = find(state, candidate.submitter, repeated)?;
    keep(state, ring, CountedReport { leads_to: Some((repeated, false)), ..retry }, effects);
    Some(())
}

/// Whether a bureau's reports use up a side. A processor's do not, because the grantor chooses it alone.
fn uses_side(state: &impl ReadState, known: &Authorisation, is_consumer: bool, bureau: BureauNumber) -> bool {
    let is_grantor = state.names().owner(&known.grantor).unwrap_or(known.submitter) == bureau;
    match state.names().owner(&known.grantee) {
        _ if !is_consumer => is_grantor,
        Some(owner) => owner == bureau,
        None => is_grantor || known.applicant == Some(bureau),
    }
}

/// Follows a correction of the rows, citation, outcome or exchange ID of a report in the submitter's ring.
/// Any other correction gives `None`.
fn correct(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    corrected: &v1::Corrected,
    effects: &mut Effects,
) -> Option<()> {
    let submitter = candidate.submitter;
    let named = find(state, submitter, LeafIndex(corrected.target?.index))?;
    let (position, report) =
        named.1.leads_to.map_or(Some(named), |(first, _)| find(state, submitter, first))?;
    let kind = if report.is_delivery { "data_delivered." } else { "access_executed." };
    let (field, value) =
        (corrected.field.strip_prefix(kind).unwrap_or(&corrected.field), corrected.value.trim_matches(' '));
    let number =
        Some(value).filter(|it| it.bytes().all(|it| it.is_ascii_digit())).and_then(|it| it.parse().ok());
    let CountedSide { grant, is_consumer, .. } = report.side;
    let is_rows = field == "rows"
        || matches!((field, named.1.leads_to), ("value" | "corrected.value", Some((_, true))));
    let changed = match field {
        _ if is_rows => CountedReport { rows: number.unwrap_or(report.rows), ..report.clone() },
        "authorisation" | "authorisation.index" if number.is_some() || value.is_empty() => {
            CountedReport { is_moved: number != Some(grant.0), ..report.clone() }
        }
        "outcome" if !report.is_delivery => match value.to_ascii_uppercase().trim_start_matches("OUTCOME_") {
            "SUCCEEDED" => CountedReport { is_served: true, ..report.clone() },
            "REFUSED" | "FAILED" => CountedReport { is_served: false, ..report.clone() },
            _ => return None,
        },
        "exchange" => {
            let side = CountedSide { exchange: exchange_digest(state, value), ..report.side };
            CountedReport { side, ..report.clone() }
        }
        _ => return None,
    };
    let sums = |side| state.counted(submitter, side);
    let rows = if changed.side == report.side {
        change(sums(report.side), &changed, report.counted())
    } else {
        let [lost, _] =
            change(sums(report.side), &CountedReport { rows: 0, ..report.clone() }, report.counted());
        [lost, change(sums(changed.side), &changed, 0)[1]]
    };
    // A bureau that has lost the name must not use up its successor's rows.
    let may_add = || state.get(&grant).is_some_and(|known| uses_side(state, known, is_consumer, submitter));
    if (changed.counted() > report.counted() || rows[1] > rows[0]) && !may_add() {
        return None;
    }
    effects.put(&grant, adjusted(state, grant, is_consumer, rows).0);
    effects.put(&position, changed);
    if is_rows {
        let leads_to = Some((report.leaf, true));
        keep(state, position.0, CountedReport { leaf: candidate.leaf, leads_to, ..report.clone() }, effects);
    }
    Some(())
}

/// A report and its key, in any of a bureau's rings that count rows.
fn find(state: &LedgerState, bureau: BureauNumber, leaf: LeafIndex) -> Option<((Ring, u64), &CountedReport)> {
    (0..RINGS).find_map(|ring| find_in(state, (bureau, ring), leaf))
}

/// The leaves of a ring ascend with the reports' numbers.
fn find_in(state: &LedgerState, ring: Ring, leaf: LeafIndex) -> Option<((Ring, u64), &CountedReport)> {
    let mut end = state.get::<CountedRing>(&ring)?.reports;
    let mut start = end.saturating_sub(COUNTED_MAX);
    while start < end {
        let middle = start.midpoint(end);
        let report = state.get::<CountedReport>(&(ring, middle % COUNTED_MAX))?;
        match report.leaf.cmp(&leaf) {
            std::cmp::Ordering::Less => start = middle + 1,
            std::cmp::Ordering::Equal => return Some(((ring, middle % COUNTED_MAX), report)),
            std::cmp::Ordering::Greater => end = middle,
        }
    }
    None
}

/// How many rows an exchange loses and gains if a report had `previous` rows. An exchange counts the rows of
/// its accesses or those of its deliveries, whichever are more.
fn change(sums: Sums, report: &CountedReport, previous: u64) -> [u64; 2] {
    let (own, other) = (sums[usize::from(report.is_delivery)], sums[usize::from(!report.is_delivery)]);
    let (before, after) =
        (own.max(other), (own.saturating_sub(previous.into()) + u128::from(report.counted())).max(other));
    [before.saturating_sub(after), after.saturating_sub(before)].map(|it| it.try_into().unwrap_or(u64::MAX))
}

/// A grant's counters after one side has lost and gained rows, and that side's total.
fn adjusted(
    state: &impl ReadState,
    grant: LeafIndex,
    is_consumer: bool,
    [lost, gained]: [u64; 2],
) -> (RowsUsed, u64) {
    let mut used = state.object::<RowsUsed>(&grant).cloned().unwrap_or_default();
    let side = if is_consumer { &mut used.by_consumer } else { &mut used.by_provider };
    let total = side.saturating_sub(lost).saturating_add(gained);
    *side = total;
    (used, total)
}
