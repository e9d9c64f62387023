//! L01 and L02: whether a licence could be relied on, by the terms that it had at the time.

use muniment_core::{Flag, RulesVersion, UnixMillis, Verdict, v1};

use super::history_start;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::rules::v1::refuse;
use crate::state::entities::Licence;
use crate::state::history::{Conditions, LicenceHistory};
use crate::state::period::Period;
use crate::state::read_state::ReadState;

pub(in crate::rules) const CONDITIONS_MAX: usize = 1_000;

pub(super) fn issued(body: &v1::LicenceIssued, effects: &mut Effects) {
    let terms = vec![conditions_from(UnixMillis(0), body.valid, body.consent_required)];
    effects.put(&(body.issuer.clone(), body.licence.clone()), LicenceHistory { terms });
}

/// Adds new terms to a licence's history. They apply from their acceptance.
pub(super) fn changed(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceChanged,
    effects: &mut Effects,
) -> Result<(), Rejection> {
    let key = state.licence_key(&body.issuer, &body.licence);
    let mut terms = history(state, candidate, &key);
    if terms.len() >= CONDITIONS_MAX {
        return Err(refuse("licence_changed.licence", "was changed too often: issue a new licence"));
    }

    terms.push(conditions_from(candidate.accepted_at, body.valid, body.consent_required));
    effects.put(&key, LicenceHistory { terms });
    Ok(())
}

pub(in crate::rules) fn conditions_from(
    from: UnixMillis,
    valid: Option<v1::Period>,
    consent_required: bool,
) -> Conditions {
    Conditions { from, valid: Period::of(valid.as_ref()), consent_required }
}

/// A licence's terms over time. For one issued under version 1, they are known only from the history's start.
pub(in crate::rules) fn history(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    key: &(String, String),
) -> Vec<Conditions> {
    if let Some(history) = state.object::<LicenceHistory>(key) {
        return history.terms.clone();
    }

    let current = |licence: &Licence| Conditions {
        from: history_start(state, candidate),
        valid: licence.valid.clone(),
        consent_required: licence.consent_required,
    };
    state.object::<Licence>(key).map(current).into_iter().collect()
}

/// An unknown licence raises nothing.
pub(super) fn used(state: &impl ReadState, candidate: &Candidate<'_>, body: &v1::LicenceUsed) -> Verdict {
    let key = state.licence_key(&body.issuer, &body.licence);
    let Some(licence) = state.object::<Licence>(&key) else { return Verdict::NONE };
    judge((licence, &history(state, candidate, &key)), state.rules(), &candidate.occurred, body)
}

/// Judges a use by the terms that are best for it within the claimed time. From version 4, later terms count
/// too, because a renewal is often recorded after it began.
pub(in crate::rules) fn judge(
    (licence, history): (&Licence, &[Conditions]),
    rules: RulesVersion,
    occurred: &Period,
    body: &v1::LicenceUsed,
) -> Verdict {
    let unknown = Conditions { from: UnixMillis(0), valid: Period::ALWAYS, consent_required: false };
    let ends = history.iter().map(|next| next.from).chain([Period::ALWAYS.until]);

    let verdicts = std::iter::once(&unknown).chain(history).zip(ends).filter_map(|(terms, until)| {
        let from = if rules >= RulesVersion::FOLLOW_UP { UnixMillis(0) } else { terms.from };
        let instants = occurred.overlap(&Period { from, until })?;

        let mut verdict = Verdict::NONE;
        if !instants.overlap(&terms.valid).is_some_and(|valid| is_in_force(licence, &valid)) {
            verdict.raise(Flag::L01);
        }
        if terms.consent_required && body.consent_digest.is_empty() {
            verdict.raise(Flag::L02);
        }
        Some(verdict)
    });

    verdicts.min_by_key(|verdict| verdict.0.count_ones()).unwrap_or_default()
}

/// Whether the licence is neither suspended nor revoked at some of these instants.
pub(in crate::rules) fn is_in_force(licence: &Licence, instants: &Period) -> bool {
    let mut suspensions: Vec<&Period> =
        licence.suspensions.iter().map(|suspension| &suspension.period).collect();
    suspensions.sort_unstable_by_key(|period| period.from);
    let skip = |from: UnixMillis, period: &&Period| if period.contains(from) { period.until } else { from };
    let first = suspensions.iter().fold(instants.from, skip);
    first < instants.until && licence.revoked_from.is_none_or(|revoked| first < revoked)
}
