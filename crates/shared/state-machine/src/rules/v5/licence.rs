//! Which decisions about a licence are accepted, and how its terms are kept in the state.

use muniment_core::{Flag, RulesVersion, UnixMillis, Verdict, v1};

use super::status::LicenceStatus;
use super::timeline::Timeline;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::rules::v1::licence::{SUSPENSIONS_MAX, controlled, revocation_start};
use crate::rules::v1::names::{check_acts_for, controls};
use crate::rules::v1::refuse;
use crate::rules::v2::licence::{CONDITIONS_MAX, history, is_in_force};
use crate::state::LedgerState;
use crate::state::entities::Licence;
use crate::state::licence_terms::{LicenceTerm, LicenceTerms, PastIssue};
use crate::state::period::Period;
use crate::state::read_state::ReadState;

/// How many holders one term of a licence can have.
pub const LICENCE_HOLDERS_MAX: usize = 1_000;

const ISSUED_BEFORE: &str = "was issued before: change it, or give a new term a later start";

/// An issuer's name and a licence's number.
type Key = (String, String);

pub(in crate::rules) fn issued(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceIssued,
) -> Result<Effects, Rejection> {
    check_acts_for(state, candidate, &body.issuer, "licence_issued.issuer")?;

    let key = state.licence_key(&body.issuer, &body.licence);
    let is_owner = state.names().owner(&body.issuer) == Some(candidate.submitter);
    let known = state.get::<Licence>(&key);
    if known.is_some_and(|known| !controls(state, candidate, &known.issuer, known.submitter)) {
        return Err(refuse_issue("was issued before: change it, or use a new number"));
    }

    let known = known.map(|known| StoredLicence::read(state, candidate, key.clone(), known));
    let mut stored = match known.filter(|known| !known.is_void(state)) {
        None => StoredLicence::new(key, Timeline::issued(candidate, body)),
        Some(mut stored) => {
            if let Some(issue) = stored.timeline.past_issue(candidate, body) {
                stored.add_past(candidate, issue)?;
                return Ok(stored.into_effects());
            }

            stored.issue_again(candidate, body)?;
            stored
        }
    };

    stored.add_holder(&body.holder_tag)?;
    stored.is_confirmed_by_owner |= is_owner;
    Ok(stored.into_effects())
}

pub(in crate::rules) fn changed(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceChanged,
) -> Result<Effects, Rejection> {
    let mut stored = StoredLicence::controlled(state, candidate, (&body.issuer, &body.licence))?;
    stored.check_room_for_conditions("licence_changed.licence")?;

    stored.timeline.change(candidate, body);
    if !stored.is_in_order() {
        let detail = "must start after the previous term does: to change that one, issue a new term";
        return Err(refuse("licence_changed.valid", detail));
    }
    Ok(stored.into_effects())
}

pub(in crate::rules) fn suspended(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceSuspended,
) -> Result<Effects, Rejection> {
    let mut stored = StoredLicence::controlled(state, candidate, (&body.issuer, &body.licence))?;
    stored.timeline.suspend(state.rules(), candidate, body);

    let suspensions: usize =
        stored.timeline.recorded_terms().map(|term| term.licence.suspensions.len()).sum();
    if suspensions > SUSPENSIONS_MAX {
        return Err(refuse("licence_suspended.licence", "was suspended too often: revoke it"));
    }
    Ok(stored.into_effects())
}

pub(in crate::rules) fn revoked(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceRevoked,
) -> Result<Effects, Rejection> {
    let mut stored = StoredLicence::controlled(state, candidate, (&body.issuer, &body.licence))?;
    revocation_start(&stored.timeline.newest.licence, candidate, body)?;

    stored.timeline.revoke(state.rules(), candidate, body);
    Ok(stored.into_effects())
}

/// An unknown licence raises nothing.
pub(in crate::rules) fn used(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceUsed,
) -> Verdict {
    if state.rules() >= RulesVersion::OWNED_ISSUERS
        && (!has_owned_issuer(state, body) || is_unknown_or_usable(state, candidate, body))
    {
        return Verdict::NONE;
    }

    let Some(stored) = StoredLicence::used(state, candidate, body) else { return Verdict::NONE };
    let verdict = stored.timeline.judge(state.rules(), &candidate.occurred, body);

    // Whoever checked a licence that was still unknown could not learn that it needs consent.
    let was_unknown = candidate.occurred.from < stored.timeline.known_since;
    if was_unknown && body.mode() == v1::LicenceUse::Checked {
        return Verdict(verdict.0 & !Verdict::NONE.with(Flag::L02).0);
    }
    verdict
}

/// Whether the newest term alone shows that a use has no flag, so that the other terms need not be read. A use is judged
/// by the conditions that are best for it, and the newest are always among those.
fn is_unknown_or_usable(state: &impl ReadState, candidate: &Candidate<'_>, body: &v1::LicenceUsed) -> bool {
    let key = state.licence_key(&body.issuer, &body.licence);
    let Some(licence) = state.object::<Licence>(&key) else { return true };

    let is_valid =
        candidate.occurred.overlap(&licence.valid).is_some_and(|valid| is_in_force(licence, &valid));
    let lacks_consent = licence.consent_required && body.consent_digest.is_empty();
    is_valid && !lacks_consent
}

/// The status of the licence in a use that has this verdict, under any rules version. It is in no leaf.
pub(crate) fn status(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceUsed,
    verdict: Verdict,
) -> LicenceStatus {
    let stored = StoredLicence::used(state, candidate, body).filter(|_| has_owned_issuer(state, body));
    let Some(stored) = stored else { return LicenceStatus::Unknown };

    // Earlier versions flag some uses that this one allows.
    if verdict.has(Flag::L01) {
        return stored.timeline.why_not_valid(&candidate.occurred);
    }

    match stored.timeline.status(&candidate.occurred) {
        LicenceStatus::Valid if !stored.is_from_issuer(state) => LicenceStatus::Unknown,
        status => status,
    }
}

/// Any bureau can record licences in a name without an owner, so they say nothing. They are kept all the same, and
/// count once their recorder owns the name.
fn has_owned_issuer(state: &impl ReadState, body: &v1::LicenceUsed) -> bool {
    state.names().owner(&body.issuer).is_some()
}

fn refuse_issue(detail: &str) -> Rejection {
    refuse("licence_issued.licence", detail)
}

/// A licence's [`Licence`] and [`LicenceTerms`] together.
struct StoredLicence {
    key: Key,
    timeline: Timeline,
    holders: Vec<[u8; 32]>,
    is_confirmed_by_owner: bool,
}

impl StoredLicence {
    const fn new(key: Key, timeline: Timeline) -> Self {
        Self { key, timeline, holders: Vec::new(), is_confirmed_by_owner: false }
    }

    /// A licence that only earlier versions have written has one term.
    fn read(state: &impl ReadState, candidate: &Candidate<'_>, key: Key, licence: &Licence) -> Self {
        let newest = |issue, history| LicenceTerm {
            issue,
            licence: licence.clone(),
            history,
            superseded_from: Period::ALWAYS.until,
        };

        let Some(terms) = state.object::<LicenceTerms>(&key).cloned() else {
            let newest = newest(None, history(state, candidate, &key));
            return Self::new(key, Timeline::of_one(newest, UnixMillis(0)));
        };

        let timeline = Timeline {
            earlier: terms.earlier,
            newest: newest(terms.issue, terms.history),
            past: terms.past,
            known_since: terms.known_since,
        };
        Self { key, timeline, holders: terms.holders, is_confirmed_by_owner: terms.is_confirmed_by_owner }
    }

    fn used(state: &impl ReadState, candidate: &Candidate<'_>, body: &v1::LicenceUsed) -> Option<Self> {
        let key = state.licence_key(&body.issuer, &body.licence);
        let licence = state.object::<Licence>(&key)?;
        Some(Self::read(state, candidate, key, licence)).filter(|stored| !stored.is_void(state))
    }

    /// A licence that the submitter controls, and whose newest term is not revoked.
    fn controlled(
        state: &LedgerState,
        candidate: &Candidate<'_>,
        (issuer, number): (&String, &String),
    ) -> Result<Self, Rejection> {
        let licence = controlled(state, candidate, (issuer, number))?;
        let mut stored = Self::read(state, candidate, state.licence_key(issuer, number), licence);

        stored.is_confirmed_by_owner |= state.names().owner(issuer) == Some(candidate.submitter);
        Ok(stored)
    }

    fn into_effects(self) -> Effects {
        let Self { key, timeline, holders, is_confirmed_by_owner } = self;
        let LicenceTerm { issue, licence, history, .. } = timeline.newest;
        let terms = LicenceTerms {
            earlier: timeline.earlier,
            issue,
            history,
            holders,
            is_confirmed_by_owner,
            known_since: timeline.known_since,
            past: timeline.past,
        };

        let mut effects = Effects::of(&key, licence);
        effects.put(&key, terms);
        effects
    }

    fn add_past(&mut self, candidate: &Candidate<'_>, issue: PastIssue) -> Result<(), Rejection> {
        if !self.timeline.has_room_for(candidate, &issue) {
            return Err(refuse_issue(
                "was issued before for that time: a past term must end by the start of the next",
            ));
        }
        if self.timeline.past.len() >= LICENCE_HOLDERS_MAX {
            return Err(refuse_issue("has too many past terms: correct a recorded one"));
        }

        self.timeline.past.push(issue);
        Ok(())
    }

    /// Begins a new term, unless the issue is that of a joint holder.
    fn issue_again(&mut self, candidate: &Candidate<'_>, body: &v1::LicenceIssued) -> Result<(), Rejection> {
        let newest = &self.timeline.newest;
        let is_own_term = newest.licence.submitter == candidate.submitter;

        if is_own_term && newest.is_restated_by(body) {
            if newest.licence.revoked_from.is_some_and(|from| from <= candidate.accepted_at) {
                return Err(refuse_issue("was issued before, and revoked: give a new term a later start"));
            }
            return Ok(());
        }

        // An issue that is sent again must not undo the change that postponed it.
        let valid = Period::of(body.valid.as_ref());
        let is_repeated = is_own_term && newest.history.first().is_some_and(|issued| issued.valid == valid);
        if is_repeated && valid.from < newest.start() {
            return Err(refuse_issue(ISSUED_BEFORE));
        }
        self.check_room_for_conditions("licence_issued.licence")?;

        self.timeline.begin_term(candidate, body);
        self.holders.clear();

        if self.is_in_order() { Ok(()) } else { Err(refuse_issue(ISSUED_BEFORE)) }
    }

    /// A name's new owner may issue its whole registry again, so its first term can start at any time.
    fn is_in_order(&self) -> bool {
        let newest = &self.timeline.newest;
        let previous =
            self.timeline.previous().filter(|term| term.licence.submitter == newest.licence.submitter);
        previous.is_none_or(|previous| previous.latest_start() < newest.start())
    }

    fn add_holder(&mut self, tag: &[u8]) -> Result<(), Rejection> {
        let tag = tag.try_into().map_err(|_| refuse("licence_issued.holder_tag", "must have 32 bytes"))?;

        if self.holders.contains(&tag) {
            return Err(refuse_issue(ISSUED_BEFORE));
        }
        if self.holders.len() >= LICENCE_HOLDERS_MAX {
            return Err(refuse_issue("has too many joint holders: use a new number"));
        }

        // Nearly every licence has one holder, and `push` alone would allocate room for four.
        self.holders.reserve_exact(1);
        self.holders.push(tag);
        Ok(())
    }

    /// Each term and each change adds conditions, so this bounds both.
    fn check_room_for_conditions(&self, field: &str) -> Result<(), Rejection> {
        let conditions: usize = self.timeline.recorded_terms().map(|term| term.history.len()).sum();
        if conditions >= CONDITIONS_MAX {
            return Err(refuse(field, "was changed too often: issue a new licence"));
        }
        Ok(())
    }

    /// Whether it is certain not to be the issuer's. Earlier versions kept too little to tell.
    fn is_void(&self, state: &impl ReadState) -> bool {
        self.timeline.known_since != UnixMillis(0) && !self.is_from_issuer(state)
    }

    /// Any bureau can record a licence in a name without an owner. Once the name has one, such a licence must
    /// not pass as the owner's. That of a former owner does.
    fn is_from_issuer(&self, state: &impl ReadState) -> bool {
        let Licence { issuer, submitter, .. } = &self.timeline.newest.licence;
        let is_controlled_by_submitter = state.names().owner(issuer).is_none_or(|owner| owner == *submitter);
        let is_in_own_name = state.names().bureau(issuer) == Some(*submitter);

        self.is_confirmed_by_owner || is_controlled_by_submitter || is_in_own_name
    }
}
