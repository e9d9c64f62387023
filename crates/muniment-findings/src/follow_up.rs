//! What happened after a finding: the replies of the bureau concerned, and supervisors' cases.
//!
//! The ledger accepts a reply from any bureau about any leaf, so everything here is looked up by the bureau
//! that a finding concerns. Corrections of replies and cases change nothing: a new record replaces them.

mod case;
mod reply;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::{Answer, FindingType};
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex, UnixMillis, v1};

pub use self::case::{Case, CaseMark, CaseState, Closing, Doubt};
pub use self::reply::{Replied, Reply};
use crate::finding::{Established, Finding, Standing};
use crate::names::Supervisors;

/// The kinds that [`FollowUp::add`] needs.
pub(crate) const KINDS: [Kind; 3] = [Kind::CaseOpened, Kind::CaseClosed, Kind::Annotated];

/// The replies and cases that the caller may read.
#[derive(Debug, Default)]
pub(crate) struct FollowUp {
    /// By each leaf that they name, directly or through its case. Oldest first.
    replies: BTreeMap<LeafIndex, Vec<Arc<Reply>>>,
    /// The replies for all, by their target's submitter, their own, and their type. Oldest first.
    for_all: BTreeMap<(u32, u32, FindingType), Vec<Arc<Reply>>>,
    /// The replies for all whose target's submitter is not known yet.
    unplaced: Vec<Arc<Reply>>,
    pub(crate) cases: BTreeMap<LeafIndex, Case>,
    /// The cases by each leaf that they are about.
    cases_about: BTreeMap<LeafIndex, Vec<LeafIndex>>,
    /// Each bureau's last annotation that is withheld.
    last_withheld: BTreeMap<u32, LeafIndex>,
}

/// An acceptance, or a closing that upholds its case, as far as it concerns one record.
#[derive(Debug)]
pub(crate) struct Decision {
    pub(crate) kind: FindingType,
    pub(crate) bureau: u32,
    pub(crate) leaf: LeafIndex,
    pub(crate) accepted_at: UnixMillis,
    /// The record's corrections that it covers.
    pub(crate) covered: Vec<LeafIndex>,
    pub(crate) source: DecidedBy,
    /// Whether its author has replaced it.
    pub(crate) is_retracted: bool,
}

#[derive(Debug)]
pub(crate) enum DecidedBy {
    Acceptance(Arc<Reply>),
    Case { supervisor: u32, mark: CaseMark },
}

impl FollowUp {
    /// Adds a record of [`KINDS`]. Records must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord, supervisors: &Supervisors, now: UnixMillis) {
        if found.is_withheld() && found.stub.kind == Kind::Annotated.number() {
            self.last_withheld.insert(found.stub.submitter.0, found.leaf);
        }
        match found.record.as_ref().and_then(|record| Some((record, record.body.as_ref()?))) {
            Some((record, Body::CaseOpened(opened))) => {
                opened
                    .leaves
                    .iter()
                    .for_each(|it| self.cases_about.entry(LeafIndex(*it)).or_default().push(found.leaf));
                self.cases.insert(found.leaf, Case::opened(found, record, opened, now));
            }
            Some((record, Body::CaseClosed(closed))) => {
                if let Some(case) = closed.case.and_then(|it| self.cases.get_mut(&LeafIndex(it.index))) {
                    case.close(found, record, closed, supervisors.has_role(found.stub.submitter, found.leaf));
                }
            }
            _ => Reply::of(found).into_iter().for_each(|reply| self.add_reply(&Arc::new(reply))),
        }
    }

    fn add_reply(&mut self, reply: &Arc<Reply>) {
        if reply.note.is_for_all {
            return self.unplaced.push(Arc::clone(reply));
        }
        let mut leaves: BTreeSet<LeafIndex> = reply.named().collect();
        for named in reply.named() {
            let Some(case) = self.cases.get_mut(&named) else { continue };
            if case.add_reply(reply) {
                leaves.extend(&case.leaves);
            }
        }
        leaves.into_iter().for_each(|leaf| self.replies.entry(leaf).or_default().push(Arc::clone(reply)));
    }

    /// The leaves whose submitters [`Self::place`] needs.
    pub(crate) fn targets(&self) -> BTreeSet<LeafIndex> {
        self.unplaced.iter().map(|reply| reply.target).collect()
    }

    /// Completes the replies for all.
    pub(crate) fn place(&mut self, submitters: &BTreeMap<LeafIndex, u32>) {
        for reply in std::mem::take(&mut self.unplaced) {
            if let Some(submitter) = submitters.get(&reply.target) {
                self.for_all.entry((*submitter, reply.bureau, reply.note.kind)).or_default().push(reply);
            }
        }
    }

    /// The replies that name a leaf, whichever bureau made them.
    pub(crate) fn replies_to(&self, leaf: LeafIndex) -> &[Arc<Reply>] {
        self.replies.get(&leaf).map_or(&[], Vec::as_slice)
    }

    /// The first reply for all after a leaf and a time that includes `leaf`. A later one finds it answered.
    pub(crate) fn for_all(
        &self,
        key: (u32, u32, FindingType),
        leaf: LeafIndex,
        (since, since_at): (LeafIndex, UnixMillis),
    ) -> Option<&Arc<Reply>> {
        let all = self.for_all.get(&key)?;
        all[all.partition_point(|it| it.leaf <= since)..]
            .iter()
            .find(|it| leaf <= it.target && it.written_at >= since_at)
    }

    /// Whether any reply or case may be about a leaf.
    pub(crate) fn may_be_about(&self, leaf: LeafIndex, submitter: u32) -> bool {
        let mut for_all = self.for_all.iter().filter(|(key, _)| key.0 == submitter).flat_map(|(_, all)| all);
        self.replies.contains_key(&leaf)
            || self.cases_about.contains_key(&leaf)
            || self.cases.contains_key(&leaf)
            || for_all.any(|it| leaf <= it.target)
    }

    /// The cases about a leaf, oldest first.
    pub(crate) fn cases_about(&self, leaf: LeafIndex) -> impl DoubleEndedIterator<Item = &Case> {
        self.cases_about.get(&leaf).into_iter().flatten().map(|case| &self.cases[case])
    }

    /// The leaves that were accepted, or are in a case that was closed, at or after a time.
    pub(crate) fn decided_since(&self, since: UnixMillis) -> impl Iterator<Item = LeafIndex> {
        let is_new = move |it: &Arc<Reply>| it.note.answer == Answer::Accept && it.accepted_at >= since;
        let accepted = self.replies.iter().filter(move |(_, all)| all.iter().any(is_new));
        accepted.map(|(leaf, _)| *leaf).chain(self.upheld_since(since))
    }

    /// The leaves of the cases that were upheld at or after a time.
    pub(crate) fn upheld_since(&self, since: UnixMillis) -> impl Iterator<Item = LeafIndex> {
        let is_new = move |it: &Closing| it.outcome == v1::Result::Upheld && it.accepted_at >= since;
        let upheld = self.cases.values().filter(move |case| case.closing.as_ref().is_some_and(is_new));
        upheld.flat_map(|case| case.leaves.iter().copied())
    }

    /// Gives a finding its reply. `changed` is its record's last correction that the accused can read, or the
    /// record itself: a reply says nothing about what another bureau has changed since.
    pub(crate) fn answer(
        &self,
        finding: &mut Finding,
        submitter: u32,
        (changed, changed_at): (LeafIndex, UnixMillis),
    ) {
        let (Some(bureau), kind, leaf) = (finding.bureau, finding.kind(), LeafIndex(finding.leaf)) else {
            return;
        };
        let (since, is_claim) =
            (if submitter == bureau { leaf } else { changed }, finding.standing() == Standing::Claim);
        if is_claim && submitter != bureau {
            // Also a correction that changes no value asks for a new reply, and must reach the accused.
            finding.accepted_ms = finding.accepted_ms.max(changed_at.0);
        }
        // A correction can also arrive between the writing of a reply and its acceptance.
        let since_at = if since == leaf { UnixMillis(0) } else { changed_at };
        // An acceptance that covered a claim would have made it a fact.
        let counts = |it: &&Arc<Reply>| {
            it.is_about(bureau, kind)
                && it.leaf > since
                && it.written_at >= since_at
                && !(is_claim && it.note.answer == Answer::Accept)
        };
        let other_half = finding.other_leaf.filter(|_| kind == FindingType::Differs).map_or(since, LeafIndex);
        let for_all = || self.for_all((submitter, bureau, kind), leaf, (since.max(other_half), since_at));
        finding.reply = self.replies_to(leaf).iter().rfind(counts).or_else(for_all).map(|it| it.replied());
        finding.is_reply_withheld =
            finding.awaits_reply() && self.last_withheld.get(&bureau).is_some_and(|last| *last > since);
    }

    /// The decisions about a record. `corrections` are those that all its readers can read.
    pub(crate) fn decisions(&self, leaf: LeafIndex, corrections: &[LeafIndex]) -> Vec<Decision> {
        let among = |references: &[u64]| -> Vec<LeafIndex> {
            corrections.iter().copied().filter(|it| references.binary_search(&it.0).is_ok()).collect()
        };
        // By bureau, type, corrections, and the case that it answers. The latest of each suffices.
        let mut accepted = BTreeMap::<_, Decision>::new();
        for reply in self.replies_to(leaf) {
            let (Reply { bureau, leaf: own, accepted_at, .. }, kind) = (&**reply, reply.note.kind);
            let (covered, through) = (among(&reply.references), reply.through(leaf));
            if reply.note.answer == Answer::Accept {
                let (source, key) =
                    (DecidedBy::Acceptance(Arc::clone(reply)), (*bureau, kind, covered.clone(), through));
                let (bureau, leaf, accepted_at) = (*bureau, *own, *accepted_at);
                accepted.insert(
                    key,
                    Decision { kind, bureau, leaf, accepted_at, covered, source, is_retracted: false },
                );
            } else {
                let same = accepted.range_mut((*bureau, kind, Vec::new(), None)..).map(|(_, it)| it);
                for earlier in same.take_while(|it| reply.is_about(it.bureau, it.kind)) {
                    earlier.is_retracted |= earlier.is_replaced_by(leaf, &covered, through);
                }
            }
        }
        let closed: Vec<_> = self.cases_about(leaf).filter_map(Case::decided).collect();
        let upheld = closed.iter().filter(|(.., closing)| closing.outcome == v1::Result::Upheld);
        let upheld = upheld.map(|(case, ground, closing)| Decision {
            kind: ground.kind,
            bureau: ground.bureau.0,
            leaf: closing.leaf,
            accepted_at: closing.accepted_at,
            covered: among(&closing.references),
            source: DecidedBy::Case { supervisor: case.supervisor, mark: case.mark() },
            // There is no appeal, so this is how a supervisor takes back a mistake.
            is_retracted: closed
                .iter()
                .any(|(other, _, later)| other.reviews(case) && later.outcome != v1::Result::Upheld),
        });
        accepted.into_values().chain(upheld).collect()
    }
}

impl Decision {
    /// Whether its bureau retracts it by an explanation or denial that refers to these corrections of `leaf`.
    /// One that refers to a further correction answers only the new claim, and one `through` a case replaces
    /// only the acceptance of that case.
    pub(crate) fn is_replaced_by(
        &self,
        leaf: LeafIndex,
        corrections: &[LeafIndex],
        through: Option<LeafIndex>,
    ) -> bool {
        matches!(&self.source, DecidedBy::Acceptance(it) if through.is_none() || through == it.through(leaf))
            && corrections.iter().all(|it| self.covered.contains(it))
    }

    pub(crate) const fn established(&self) -> Established {
        match self.source {
            DecidedBy::Acceptance(_) => Established::Acceptance,
            DecidedBy::Case { .. } => Established::Case,
        }
    }
}
