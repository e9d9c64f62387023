//! A01 to A08: whether a use of data was covered by the cited authorisation, as recorded before the use.

use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, DataDelivered};
use muniment_core::{Flag, LeafIndex, Verdict, v1};

use crate::judge::Candidate;
use crate::state::entities::{Authorisation, AuthorisationVersion};
use crate::state::period::Period;
use crate::state::read_state::ReadState;

pub(in crate::rules) struct DataUse<'a> {
    pub(in crate::rules) data_set: &'a str,
    pub(in crate::rules) consumer: &'a str,
    /// Empty if not stated.
    pub(in crate::rules) items: &'a [String],
    /// Empty if not stated.
    pub(in crate::rules) purpose: &'a str,
}

/// Judges a fact against the authorisation that it cites.
pub(in crate::rules) fn judge(state: &impl ReadState, candidate: &Candidate<'_>) -> Verdict {
    let cited = |leaf: Option<&v1::Leaf>, used: Option<DataUse<'_>>| {
        let Some(leaf) = leaf else {
            return if used.is_some() { Verdict::NONE.with(Flag::A01) } else { Verdict::NONE };
        };
        match (state.object::<Authorisation>(&LeafIndex(leaf.index)), used) {
            (None, _) => Verdict::NONE.with(Flag::A02),
            (Some(known), Some(used)) => {
                covered(known, candidate, |version| check_terms(state, known, version, &used))
            }
            (Some(_), None) => Verdict::NONE,
        }
    };

    match candidate.body {
        Body::AccessExecuted(access) => {
            let AccessExecuted { data_set, consumer, items, purpose, .. } = access;
            let used = DataUse { data_set, consumer, items, purpose };
            cited(access.authorisation.as_ref(), Some(used))
        }
        Body::DataDelivered(delivery) => {
            let DataDelivered { data_set, consumer, .. } = delivery;
            let used = DataUse { data_set, consumer, items: &[], purpose: "" };
            cited(delivery.authorisation.as_ref(), Some(used))
        }
        Body::LicenceUsed(licence) => {
            // This record has no data set, so only check that the authorisation was in force.
            let leaf = licence.authorisation.as_ref();
            let known = leaf.and_then(|leaf| state.object::<Authorisation>(&LeafIndex(leaf.index)));
            known.map_or_else(|| cited(leaf, None), |known| covered(known, candidate, |_| Verdict::NONE))
        }
        Body::UsageReported(report) => cited(report.authorisation.as_ref(), None),
        Body::DataDestroyed(report) => cited(report.authorisation.as_ref(), None),
        _ => Verdict::NONE,
    }
}

/// The instants of `occurred` at which a version is in effect and valid, ignoring suspensions and revocation.
pub(in crate::rules) fn instants(
    authorisation: &Authorisation,
    position: usize,
    occurred: &Period,
) -> Option<Period> {
    let version = authorisation.versions.get(position)?;
    let next = authorisation.versions.get(position + 1);
    // The next version cannot replace this one before it was recorded, because nobody could have known it.
    let until = next.map_or(Period::ALWAYS.until, |next| next.effective.max(next.accepted_at));
    let current = Period { from: version.effective, until };
    occurred.overlap(&current)?.overlap(&version.valid)
}

/// Judges a use at some instant of the time that it claims, by the version then in force.
///
/// For an imprecise time, the overlapping version that covers the use best counts.
pub(in crate::rules) fn covered(
    authorisation: &Authorisation,
    candidate: &Candidate<'_>,
    judge_version: impl Fn(&AuthorisationVersion) -> Verdict,
) -> Verdict {
    let occurred = &candidate.occurred;

    let mut best: Option<Verdict> = None;
    for (position, version) in authorisation.versions.iter().enumerate() {
        let instants = instants(authorisation, position, occurred);
        if instants.is_some_and(|instants| in_force_within(authorisation, instants)) {
            let mut verdict = judge_version(version);
            if is_backdated(version, candidate) {
                verdict.raise(Flag::A04);
            }
            let better = best.is_none_or(|best| severity(verdict) < severity(best));
            best = if better { Some(verdict) } else { best };
        }
    }

    best.unwrap_or_else(|| {
        let in_effect =
            authorisation.versions.iter().rev().find(|version| version.effective <= occurred.from);
        let version = in_effect.or(authorisation.versions.first());
        version.map_or(Verdict::NONE, |version| judge_version(version)).with(Flag::A03)
    })
}

/// Orders verdicts, best first. Late authorisation terms that cover a use rank above ones that do not.
const fn severity(verdict: Verdict) -> (u32, bool) {
    let late = Verdict::NONE.with(Flag::A04);
    ((verdict.0 & !late.0).count_ones(), verdict.has(Flag::A04))
}

/// Whether a version was recorded after the use that it covers, by more than clocks may differ. Backdating
/// could otherwise excuse any misuse. Historic records are exempt.
fn is_backdated(version: &AuthorisationVersion, candidate: &Candidate<'_>) -> bool {
    let last = candidate.occurred.until.0.saturating_sub(1);
    !candidate.record.historic && version.accepted_at.0 > last.saturating_add(FUTURE_MS)
}

/// Whether the authorisation is neither suspended nor revoked at some instant of a period.
fn in_force_within(authorisation: &Authorisation, instants: Period) -> bool {
    let until = authorisation.revoked_from.map_or(instants.until, |revoked| revoked.min(instants.until));
    let mut from = instants.from;
    // Suspensions ascend and do not overlap, so one pass finds the first unsuspended instant.
    for suspension in &authorisation.suspensions {
        if from >= until || from < suspension.period.from {
            break;
        }
        from = from.max(suspension.period.until);
    }
    from < until
}

pub(in crate::rules) fn check_terms(
    state: &impl ReadState,
    authorisation: &Authorisation,
    version: &AuthorisationVersion,
    used: &DataUse<'_>,
) -> Verdict {
    let lacks =
        |covered: &[String], used: &str| covered.binary_search_by(|one| one.as_str().cmp(used)).is_err();

    let mut verdict = Verdict::NONE;
    if lacks(&version.data_sets, used.data_set) {
        verdict.raise(Flag::A05);
    }
    if !version.items.is_empty() && used.items.iter().any(|item| lacks(&version.items, item)) {
        verdict.raise(Flag::A06);
    }
    if !version.purposes.is_empty() && !used.purpose.is_empty() && lacks(&version.purposes, used.purpose) {
        verdict.raise(Flag::A08);
    }

    let is_processor =
        !version.processor.is_empty() && state.is_same_party(&version.processor, used.consumer);
    if !state.is_same_party(&authorisation.grantee, used.consumer) && !is_processor {
        verdict.raise(Flag::A07);
    }

    verdict
}
