//! What a package's decisions say about the licence that a use names. The offline verifier has the same in
//! `package/licences.ts`, and `tests/vectors/meaning.json` holds both to one result.
//!
//! A flag never changes, so a use that a late renewal covers still has L01. This finds that renewal by its dates. It is
//! stricter than the ledger's rules, because a printout must not excuse a use that the findings do not.

use std::collections::BTreeMap;
use std::ops::Range;

use muniment_core::v1::record::Body;
use muniment_core::v1::{Period, Record};
use muniment_core::{Flag, LeafIndex, Stub};

/// What a decision does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Issue,
    Change,
    Suspension,
    Revocation,
}

#[derive(Debug)]
struct Decision {
    leaf: LeafIndex,
    issuer: String,
    effect: Effect,
    /// The validity, or else the time for which it is stated to be suspended or revoked.
    period: Range<u64>,
    accepted_ms: u64,
    claimed_ms: u64,
}

impl Decision {
    fn gives_validity(&self) -> bool {
        matches!(self.effect, Effect::Issue | Effect::Change)
    }

    fn is_valid_during(&self, used: &Range<u64>) -> bool {
        self.gives_validity() && overlap(&self.period, used)
    }
}

/// What a package has about the licence of one use.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct LicenceOfUse {
    /// Its issues, changes, suspensions and revocations, ascending.
    pub(crate) decisions: Vec<LeafIndex>,
    /// For a use with L01, the first later decision by which the licence was valid at the use's time.
    pub(crate) covered_by: Option<LeafIndex>,
}

/// The decisions by licence number, ascending.
#[derive(Debug, Default)]
pub(crate) struct LicenceDecisions(BTreeMap<String, Vec<Decision>>);

impl LicenceDecisions {
    /// Takes any record, in the order of the leaves.
    pub(crate) fn add(&mut self, leaf: LeafIndex, stub: &Stub, record: &Record) {
        let (number, issuer, effect, period) = match &record.body {
            // Such a record was appended without effects.
            _ if stub.verdict.has(Flag::X01) => return,
            Some(Body::LicenceIssued(body)) => {
                (&body.licence, &body.issuer, Effect::Issue, range(body.valid))
            }
            Some(Body::LicenceChanged(body)) => {
                (&body.licence, &body.issuer, Effect::Change, range(body.valid))
            }
            Some(Body::LicenceSuspended(body)) => {
                (&body.licence, &body.issuer, Effect::Suspension, range(body.period))
            }
            Some(Body::LicenceRevoked(body)) => {
                (&body.licence, &body.issuer, Effect::Revocation, body.effective_ms..u64::MAX)
            }
            _ => return,
        };

        self.0.entry(number.clone()).or_default().push(Decision {
            leaf,
            issuer: issuer.clone(),
            effect,
            period,
            accepted_ms: stub.accepted_at.0,
            claimed_ms: record.occurred_at.unwrap_or_default().from_ms,
        });
    }

    /// `None` unless the record, which has its corrections applied, is the use of a licence.
    pub(crate) fn of_use(
        &self,
        leaf: LeafIndex,
        stub: &Stub,
        in_effect: &Record,
        is_same_issuer: impl Fn(&str, &str) -> bool,
    ) -> Option<LicenceOfUse> {
        let Some(Body::LicenceUsed(used)) = &in_effect.body else { return None };
        let same_number = self.0.get(&used.licence).into_iter().flatten();
        let decisions =
            Vec::from_iter(same_number.filter(|decision| is_same_issuer(&decision.issuer, &used.issuer)));

        let claimed = in_effect.occurred_at.unwrap_or_default();
        let time = claimed.from_ms..claimed.until_ms.max(claimed.from_ms.saturating_add(1));
        let covered_by = stub.verdict.has(Flag::L01).then(|| late_cover(&decisions, leaf, &time)).flatten();

        Some(LicenceOfUse { decisions: decisions.iter().map(|decision| decision.leaf).collect(), covered_by })
    }
}

fn late_cover(decisions: &[&Decision], report: LeafIndex, used: &Range<u64>) -> Option<LeafIndex> {
    let (earlier, later) = decisions.split_at(decisions.partition_point(|decision| decision.leaf < report));

    // Unless the earlier decisions explain the flag, it rests on one that the package lacks.
    let has_issue = earlier.iter().any(|decision| decision.effect == Effect::Issue);
    let last_validity = earlier.iter().rfind(|decision| decision.gives_validity());
    let was_valid = last_validity.is_some_and(|validity| covers(validity, earlier, used));
    if !has_issue || was_valid {
        return None;
    }

    // A renewal counts only with what was recorded in its batch. No later record takes its cover away.
    let is_cover = |renewal: &&&Decision| {
        let known = decisions.partition_point(|decision| decision.accepted_ms <= renewal.accepted_ms);
        covers(renewal, &decisions[..known], used)
    };
    later.iter().find(is_cover).map(|renewal| renewal.leaf)
}

/// Whether a decision's validity includes the time of a use, and none of the `known` decisions bars it.
fn covers(validity: &Decision, known: &[&Decision], used: &Range<u64>) -> bool {
    let bars_use = |bar: &&Decision| {
        let is_in_batch = bar.accepted_ms == validity.accepted_ms;
        let earliest_ms = if is_in_batch { bar.claimed_ms.min(bar.accepted_ms) } else { bar.accepted_ms };
        let barred = bar.period.start.max(earliest_ms)..end_ms(bar, known);

        let is_of_former_term = validity.effect == Effect::Issue
            && bar.leaf < validity.leaf
            && barred.start <= validity.period.start;
        !bar.gives_validity() && overlap(&barred, used) && !is_of_former_term
    };
    validity.is_valid_during(used) && !known.iter().any(bars_use)
}

/// A suspension is ended by recording it again with the same start. That does not reach back.
fn end_ms(bar: &Decision, known: &[&Decision]) -> u64 {
    let restates = |other: &&&Decision| {
        let are_suspensions = bar.effect == Effect::Suspension && other.effect == Effect::Suspension;
        are_suspensions && other.leaf > bar.leaf && other.period.start == bar.period.start
    };
    let restated = known.iter().find(restates);

    restated
        .map_or(bar.period.end, |restated| bar.period.end.min(restated.period.end.max(restated.accepted_ms)))
}

fn range(period: Option<Period>) -> Range<u64> {
    let Period { from_ms, to_ms } = period.unwrap_or_default();
    from_ms..if to_ms == 0 { u64::MAX } else { to_ms }
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start.max(other.start) < one.end.min(other.end)
}
