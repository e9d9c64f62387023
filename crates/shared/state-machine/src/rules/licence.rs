//! Replays a licence's decisions outside the state machine, to list its terms or to judge a use again.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, RulesVersion, Stub, UnixMillis, Verdict, v1};

use super::grant::candidate;
use super::v5::status::LicenceStatus;
use super::v5::timeline::Timeline;
use crate::judge::Candidate;
use crate::state::entities::Licence;
use crate::state::licence_terms::LicenceTerm;
use crate::state::period::Period;

/// The kinds on which L01 and L02 rest.
pub const LICENCE_DECISIONS: [Kind; 4] =
    [Kind::LicenceIssued, Kind::LicenceChanged, Kind::LicenceSuspended, Kind::LicenceRevoked];

/// A record of [`LICENCE_DECISIONS`], with its leaf and stub.
pub type LicenceDecision = (LeafIndex, Stub, v1::Record);

/// A licence after its decisions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplayedLicence {
    /// The bureau that recorded its newest term.
    pub submitter: BureauNumber,
    /// Oldest first, and never empty. Past terms that were recorded late count only for the status.
    pub terms: Vec<ReplayedTerm>,
    timeline: Timeline,
}

/// One term of a licence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplayedTerm {
    /// The leaf that began it.
    pub issue: LeafIndex,
    /// The start that this leaf stated, or the last change before the term began.
    pub start: UnixMillis,
    /// Its holders' time: from its start to the next term's. The first term also has all earlier time.
    pub held: Period,
    /// The type that its first issue stated.
    pub r#type: String,
    /// In the order of their leaves. No tag occurs twice.
    pub holders: Vec<Holder>,
    /// Its validity, after all changes.
    pub valid: Period,
    /// Whether each use needs the holder's consent, after all changes.
    pub consent_required: bool,
    /// The periods in which it is suspended.
    pub suspensions: Vec<Period>,
    /// From when it is revoked.
    pub revoked_from: Option<UnixMillis>,
}

/// A holder of one term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The leaf that named the holder.
    pub issue: LeafIndex,
    /// The holder tag in that leaf.
    pub tag: Vec<u8>,
}

impl ReplayedLicence {
    /// The term whose holders had the licence at a time, whether or not it was valid.
    #[must_use]
    pub fn term_at(&self, at: UnixMillis) -> &ReplayedTerm {
        self.terms.iter().rfind(|term| term.start <= at).unwrap_or(&self.terms[0])
    }

    /// Whether a leaf issued a past term, after a later one had begun.
    #[must_use]
    pub fn is_past_issue(&self, leaf: LeafIndex) -> bool {
        self.timeline.past.iter().any(|issue| issue.leaf == leaf)
    }

    /// The status at a time, by the newest rules. It does not consider who owns the issuer's name.
    #[must_use]
    pub fn status_at(&self, at: UnixMillis) -> LicenceStatus {
        self.timeline.status(&Period::claimed(Some(&v1::Time::at(at))))
    }
}

/// The terms that one licence's accepted decisions give it, or `None` if there is no issue among them. The
/// decisions must be in the order of their leaves. It knows no owners of names, and so keeps a void licence's terms.
#[must_use]
pub fn replay_licence(decisions: &[LicenceDecision]) -> Option<ReplayedLicence> {
    let Replay { timeline, issues } = Replay::of(decisions, RulesVersion::FIRST)?;

    let kept = timeline.recorded_terms().zip(issues).filter(|(term, _)| !term.is_dropped());
    let mut terms: Vec<_> = kept.map(|(term, issues)| issues.into_term(term)).collect();
    for next in 1..terms.len() {
        let start = terms[next].start;
        terms[next - 1].held.until = start;
        terms[next].held.from = start;
    }

    Some(ReplayedLicence { submitter: timeline.newest.licence.submitter, terms, timeline })
}

/// The flags of a use that it would not get from the newest rules, after `all` of its licence's decisions, and
/// with its `corrected` values. Those must name the same licence as the `stated` ones.
///
/// `earlier` has the decisions as they were recorded before the use. A flag that they do not explain is never
/// cleared, since it may rest on a confidential one. Both lists must be in the order of their leaves.
#[must_use]
pub fn cleared_flags(
    earlier: &[LicenceDecision],
    all: &[LicenceDecision],
    stub: &Stub,
    [stated, corrected]: [&v1::Record; 2],
) -> Verdict {
    let flags = |record: &v1::Record, decisions, oldest: RulesVersion| {
        let Some(Body::LicenceUsed(body)) = &record.body else { return None };
        let occurred = Period::claimed(record.occurred_at.as_ref());
        Some(Replay::of(decisions, oldest)?.timeline.judge(stub.rules.max(oldest), &occurred, body).0)
    };

    let then = flags(stated, earlier, RulesVersion::FIRST);
    let now = flags(corrected, all, RulesVersion::NEWEST);
    Verdict(then.zip(now).map_or(0, |(then, now)| stub.verdict.0 & then & !now))
}

/// The flags that the newest rules give a use, after some decisions about its licence.
pub(crate) fn flags_today(decisions: &[LicenceDecision], used: &v1::Record) -> Verdict {
    let Some(Body::LicenceUsed(body)) = &used.body else { return Verdict::NONE };
    let Some(replay) = Replay::of(decisions, RulesVersion::NEWEST) else { return Verdict::NONE };

    replay.timeline.judge(RulesVersion::NEWEST, &Period::claimed(used.occurred_at.as_ref()), body)
}

/// Whether some decisions lead to the newest term that the state has.
pub(crate) fn explain(decisions: &[LicenceDecision], licence: &Licence) -> bool {
    Replay::of(decisions, RulesVersion::FIRST)
        .is_some_and(|replay| replay.timeline.newest.licence == *licence)
}

struct Replay {
    timeline: Timeline,
    /// One for each of the timeline's recorded terms.
    issues: Vec<Issues>,
}

impl Replay {
    /// Applies each decision by its own rules version, or by `oldest` if that is newer.
    fn of(decisions: &[LicenceDecision], oldest: RulesVersion) -> Option<Self> {
        let mut known: Option<Self> = None;

        // A record with X01 was appended without effects.
        for (leaf, stub, record) in decisions.iter().filter(|(_, stub, _)| !stub.verdict.has(Flag::X01)) {
            let candidate = candidate(*leaf, stub, record)?;
            match (candidate.body, &mut known) {
                (Body::LicenceIssued(body), Some(replay)) if stub.rules >= RulesVersion::LICENCE_TERMS => {
                    replay.issue_again(&candidate, body);
                }
                (Body::LicenceIssued(body), _) => {
                    let timeline = Timeline::issued(&candidate, body);
                    known = Some(Self { timeline, issues: vec![Issues::new(*leaf, body)] });
                }
                (Body::LicenceChanged(body), Some(replay)) => replay.timeline.change(&candidate, body),
                (Body::LicenceSuspended(body), Some(replay)) => {
                    // A suspension reaches back only if its own version let it.
                    let rules = stub.rules.max(oldest.min(RulesVersion::FOLLOW_UP));
                    replay.timeline.suspend(rules, &candidate, body);
                }
                (Body::LicenceRevoked(body), Some(replay)) => {
                    replay.timeline.revoke(stub.rules, &candidate, body);
                }
                _ => {}
            }
        }

        known
    }

    fn issue_again(&mut self, candidate: &Candidate<'_>, body: &v1::LicenceIssued) {
        if let Some(issue) = self.timeline.past_issue(candidate, body) {
            self.timeline.past.push(issue);
            return;
        }

        let newest = &self.timeline.newest;
        // Joint holders' issues can differ in their end, if only one of them was corrected.
        let has_same_start = Period::of(body.valid.as_ref()).from == newest.start();
        let is_own_term = newest.licence.submitter == candidate.submitter;
        let is_joint = is_own_term && (has_same_start || newest.is_restated_by(body));

        if is_joint && let Some(issues) = self.issues.last_mut() {
            issues.add_holder(candidate.leaf, body);
        } else {
            self.timeline.begin_term(candidate, body);
            self.issues.push(Issues::new(candidate.leaf, body));
        }
    }
}

/// What a term's issues say beyond its validity.
struct Issues {
    first: LeafIndex,
    r#type: String,
    holders: Vec<Holder>,
}

impl Issues {
    fn new(issue: LeafIndex, body: &v1::LicenceIssued) -> Self {
        let holders = vec![Holder { issue, tag: body.holder_tag.clone() }];
        Self { first: issue, r#type: body.r#type.clone(), holders }
    }

    fn add_holder(&mut self, issue: LeafIndex, body: &v1::LicenceIssued) {
        if self.holders.iter().all(|holder| holder.tag != body.holder_tag) {
            self.holders.push(Holder { issue, tag: body.holder_tag.clone() });
        }
    }

    fn into_term(self, term: &LicenceTerm) -> ReplayedTerm {
        let periods = term.licence.suspensions.iter().map(|suspension| suspension.period.clone());

        ReplayedTerm {
            issue: self.first,
            start: term.start(),
            held: Period::ALWAYS,
            r#type: self.r#type,
            holders: self.holders,
            valid: term.licence.valid.clone(),
            consent_required: term.licence.consent_required,
            suspensions: periods.filter(|period| period.from < period.until).collect(),
            revoked_from: term.licence.revoked_from,
        }
    }
}
