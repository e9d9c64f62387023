//! What happened after a finding: the replies of the bureau concerned, and supervisors' cases.
//!
//! The ledger accepts a reply from any bureau about any leaf, so everything here is looked up by the bureau
//! that a finding concerns. Corrections of replies and cases change nothing: a new record replaces them.

pub(crate) mod case;
mod decision;
mod dismissals;
pub(crate) mod reply;
mod retries;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::{Answer, FindingType};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, Stub, UnixMillis};
use muniment_reader::Supervisors;

pub use self::case::{Case, CaseMark, CaseState, Closing, Doubt};
pub(crate) use self::decision::{DecidedBy, Decision};
use self::dismissals::Dismissed;
pub use self::reply::{Replied, Reply};
use crate::finding::Finding;

/// The kinds that [`FollowUp::add`] needs.
pub const KINDS: [Kind; 3] = [Kind::CaseOpened, Kind::CaseClosed, Kind::Annotated];

/// The replies and cases that the caller may read.
#[derive(Debug, Default)]
pub struct FollowUp {
    /// By each leaf that they name, directly or through its case. Oldest first.
    replies: BTreeMap<LeafIndex, Vec<Arc<Reply>>>,
    /// The replies for all, by their target's submitter, their own, and their type. Oldest first.
    for_all: BTreeMap<(u32, u32, FindingType), Vec<Arc<Reply>>>,
    /// The replies for all whose target's submitter is not known yet.
    unplaced: Vec<Arc<Reply>>,
    pub(crate) cases: BTreeMap<LeafIndex, Case>,
    /// The cases by each leaf that they are about.
    cases_about: BTreeMap<LeafIndex, Vec<LeafIndex>>,
    /// The first report of each retry that is known to be named.
    first_reports: BTreeMap<LeafIndex, LeafIndex>,
    /// Each bureau's last annotation that is withheld.
    last_withheld: BTreeMap<u32, LeafIndex>,
    /// The last case that is withheld, although it is not confidential.
    pub(crate) last_withheld_case: Option<LeafIndex>,
    /// The last closing that is withheld, although the accused can read it.
    pub(crate) last_withheld_closing: Option<LeafIndex>,
    /// All such closings by a bureau in the role of a supervisor.
    withheld_closings: BTreeMap<LeafIndex, Stub>,
    /// What those dismiss, by each leaf that they are about.
    dismissals: BTreeMap<LeafIndex, Vec<Dismissed>>,
    caller: Option<BureauNumber>,
}

impl FollowUp {
    pub(crate) fn of(caller: Option<BureauNumber>) -> Self {
        Self { caller, ..Self::default() }
    }

    /// Adds a record of [`KINDS`]. Records must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord, supervisors: &Supervisors, now: UnixMillis) {
        if found.is_withheld() && found.stub.kind == Kind::Annotated.number() {
            self.last_withheld.insert(found.stub.submitter.0, found.leaf);
        }
        if found.is_withheld() && found.stub.kind == Kind::CaseOpened.number() && !found.stub.confidential {
            self.last_withheld_case = Some(found.leaf);
        }
        if found.is_withheld() && found.stub.kind == Kind::CaseClosed.number() && !found.stub.confidential {
            self.last_withheld_closing = Some(found.leaf);

            if supervisors.has_role(found.stub.submitter, found.leaf) {
                self.withheld_closings.insert(found.leaf, found.stub);
            }
        }

        match found.record.as_ref().and_then(|record| Some((record, record.body.as_ref()?))) {
            Some((record, Body::CaseOpened(opened))) => {
                for leaf in &opened.leaves {
                    self.cases_about.entry(LeafIndex(*leaf)).or_default().push(found.leaf);
                }
                self.cases.insert(found.leaf, Case::opened(found, record, opened, now));
            }
            Some((record, Body::CaseClosed(closed))) => {
                if let Some(case) = closed.case.and_then(|case| self.cases.get_mut(&LeafIndex(case.index))) {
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
        all[all.partition_point(|reply| reply.leaf <= since)..]
            .iter()
            .find(|reply| leaf <= reply.target && reply.written_at >= since_at)
    }

    /// Whether any reply or case may be about a leaf.
    pub(crate) fn may_be_about(&self, leaf: LeafIndex, submitter: u32) -> bool {
        let mut for_all = self.for_all.iter().filter(|(key, _)| key.0 == submitter).flat_map(|(_, all)| all);
        self.names(leaf) || self.cases.contains_key(&leaf) || for_all.any(|reply| leaf <= reply.target)
    }

    /// The cases about a leaf, oldest first.
    pub(crate) fn cases_about(&self, leaf: LeafIndex) -> impl DoubleEndedIterator<Item = &Case> {
        self.cases_about.get(&leaf).into_iter().flatten().map(|case| &self.cases[case])
    }

    /// The leaves that were accepted, or are in a case that was closed, at or after a time.
    pub(crate) fn decided_since(&self, since: UnixMillis) -> impl Iterator<Item = LeafIndex> {
        let is_new =
            move |reply: &Arc<Reply>| reply.note.answer == Answer::Accept && reply.accepted_at >= since;
        let accepted = self.replies.iter().filter(move |(_, all)| all.iter().any(is_new));
        accepted.map(|(leaf, _)| *leaf).chain(self.closed_since(since))
    }

    /// The leaves of the cases that were closed at or after a time.
    pub(crate) fn closed_since(&self, since: UnixMillis) -> impl Iterator<Item = LeafIndex> {
        let is_new = move |closing: &Closing| closing.accepted_at >= since;
        let closed = self.cases.values().filter(move |case| case.closing.as_ref().is_some_and(is_new));
        let dismissed =
            self.dismissals.iter().filter(move |(_, all)| all.iter().any(|one| one.accepted_at >= since));

        closed.flat_map(|case| case.about.iter().copied()).chain(dismissed.map(|(leaf, _)| *leaf))
    }

    /// Gives a finding its explanation or denial. `changed` is its record's last correction that the bureau can
    /// read, or the record itself: a reply says nothing about what another bureau has changed since.
    pub(crate) fn answer(&self, finding: &mut Finding, changed: LeafIndex, changed_at: UnixMillis) {
        let Some(bureau) = finding.bureau else { return };
        let leaf = LeafIndex(finding.leaf);
        let kind = finding.kind();

        let is_changed_by_other = !finding.is_in_own_record() && changed != leaf;
        let since = if is_changed_by_other { changed } else { leaf };
        // A correction can also arrive between the writing of a reply and its acceptance.
        let since_at = if is_changed_by_other { changed_at } else { UnixMillis(0) };
        // Also a correction that changes no value asks for a new reply, and must reach the bureau.
        finding.accepted_ms = finding.accepted_ms.max(since_at.0);

        let naming = self.replies_to(leaf).iter().rfind(|reply| {
            let is_current = reply.leaf > since && reply.written_at >= since_at;
            is_current && reply.is_about(bureau, kind) && reply.note.answer != Answer::Accept
        });
        let arose = finding.other_leaf.map_or(since, |other_half| since.max(LeafIndex(other_half)));
        // A reply for all answers only what awaits a reply.
        let arose =
            finding.acceptance.as_ref().map_or(Some(arose), |accepted| accepted.changed_by.map(LeafIndex));
        let for_all = || self.for_all((finding.submitter, bureau, kind), leaf, (arose?.max(since), since_at));
        finding.reply = naming.or_else(for_all).map(|reply| reply.replied());

        let may_have_replied = self.last_withheld.get(&bureau).is_some_and(|last| *last > since);
        finding.is_reply_withheld = finding.awaits_reply() && may_have_replied;

        let reads_its_cases = self.caller == Some(BureauNumber(bureau));
        let may_be_closed = self.last_withheld_closing > Some(leaf);
        let may_have_answered_case = may_have_replied && self.last_withheld_case > Some(leaf);
        finding.is_state_uncertain |= !reads_its_cases && (may_be_closed || may_have_answered_case);
    }
}
