//! What happened after a finding: the replies of the bureau concerned, and supervisors' cases.
//!
//! The ledger accepts a reply from any bureau about any leaf, so everything here is looked up by the bureau
//! that a finding concerns. Corrections of replies and cases change nothing: a new record replaces them.

pub(crate) mod case;
mod decision;
mod effect;
pub(crate) mod reply;
mod retries;
mod told;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::{Answer, FindingType};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, RulesVersion, Stub, UnixMillis};
use muniment_reader::{Source, Supervisors};

pub use self::case::{Case, CaseMark, CaseState, Closing, Doubt};
pub(crate) use self::decision::{DecidedBy, Decision};
pub use self::effect::Effect;
pub use self::reply::{Replied, Reply};
use self::told::Told;
use crate::finding::Finding;

/// The kinds that a [`FollowUp`] needs.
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
    /// The last such case whose rules version does not let a provider learn its outcome.
    last_untold_case: Option<LeafIndex>,
    /// The last closing that is withheld, although the accused can read it.
    pub(crate) last_withheld_closing: Option<LeafIndex>,
    /// All such closings by a bureau in the role of a supervisor.
    withheld_closings: BTreeMap<LeafIndex, Stub>,
    /// What those decide, by each leaf that they are about.
    told: BTreeMap<LeafIndex, Vec<Told>>,
    caller: Option<BureauNumber>,
    /// Whether the caller lacks the replies and cases that begin with, or include, a sibling's record.
    is_department: bool,
}

/// What decides which replies are about a finding, and whether the caller learns of its closings.
pub(crate) struct Origin {
    /// Its record's last correction that the bureau can read, or the record itself. A reply says nothing about what
    /// another bureau has changed since.
    pub(crate) changed_by: LeafIndex,
    pub(crate) changed_at: UnixMillis,
    /// The last record of the bureau itself that may have caused it.
    pub(crate) caused_by: LeafIndex,
    /// The time before which it cannot have been a finding.
    pub(crate) due_at: UnixMillis,
    /// The bureau that owns the provider which its record first stated.
    pub(crate) provider: Option<u32>,
}

impl FollowUp {
    pub(crate) fn of(source: &dyn Source) -> Self {
        Self { caller: source.caller(), is_department: source.acts_for().is_some(), ..Self::default() }
    }

    /// Whether the caller can read every case against a bureau.
    fn reads_cases_of(&self, accused: BureauNumber) -> bool {
        self.caller == Some(accused) && !self.is_department
    }

    /// Adds a record of [`KINDS`]. Records must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord, supervisors: &Supervisors, now: UnixMillis) {
        if found.is_withheld() && found.stub.kind == Kind::Annotated.number() {
            self.last_withheld.insert(found.stub.submitter.0, found.leaf);
        }
        if found.is_withheld() && found.stub.kind == Kind::CaseOpened.number() && !found.stub.confidential {
            self.last_withheld_case = Some(found.leaf);

            if found.stub.rules < RulesVersion::TOLD_OUTCOMES {
                self.last_untold_case = Some(found.leaf);
            }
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

    /// The replies for all that are of a finding's type and bureau, and name its record or a later one. Oldest first.
    fn for_all(&self, finding: &Finding) -> impl Iterator<Item = &Arc<Reply>> + use<'_> {
        let key = finding.bureau.map(|bureau| (finding.submitter, bureau, finding.kind()));
        let all = key.and_then(|key| self.for_all.get(&key)).map_or(&[][..], Vec::as_slice);

        let leaf = LeafIndex(finding.leaf);
        all[all.partition_point(|reply| reply.leaf <= leaf)..]
            .iter()
            .filter(move |reply| leaf <= reply.target)
    }

    /// The reply that counts for a finding, if that is a reply for all.
    pub(crate) fn answered_for_all(&self, finding: &Finding) -> Option<&Arc<Reply>> {
        let counted = finding.reply.as_ref()?.leaf;
        self.for_all(finding).find(|reply| reply.leaf.0 == counted)
    }

    /// Whether a reply for all may be about a leaf.
    pub(crate) fn may_be_answered_for_all(&self, leaf: LeafIndex, submitter: u32) -> bool {
        let mut for_all = self.for_all.iter().filter(|(key, _)| key.0 == submitter).flat_map(|(_, all)| all);
        for_all.any(|reply| leaf <= reply.target)
    }

    /// Whether any reply or case may be about a leaf.
    pub(crate) fn may_be_about(&self, leaf: LeafIndex, submitter: u32) -> bool {
        self.names(leaf) || self.cases.contains_key(&leaf) || self.may_be_answered_for_all(leaf, submitter)
    }

    /// The cases about a leaf, oldest first.
    pub(crate) fn cases_about(&self, leaf: LeafIndex) -> impl DoubleEndedIterator<Item = &Case> {
        self.cases_about.get(&leaf).into_iter().flatten().map(|case| &self.cases[case])
    }

    /// Whether a leaf has a case that the caller may read, or a closing of which it is told.
    pub(crate) fn has_case(&self, leaf: LeafIndex) -> bool {
        self.cases_about.contains_key(&leaf) || self.told.contains_key(&leaf)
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
        let told = self.told.iter().filter(move |(_, all)| all.iter().any(|one| one.accepted_at >= since));

        closed.flat_map(|case| case.about.iter().copied()).chain(told.map(|(leaf, _)| *leaf))
    }

    /// Gives a finding its explanation or denial, and notes what may be withheld.
    pub(crate) fn answer(&self, finding: &mut Finding, origin: &Origin) {
        let Some(bureau) = finding.bureau else { return };
        let leaf = LeafIndex(finding.leaf);
        let kind = finding.kind();

        let is_changed_by_other = !finding.is_in_own_record() && origin.changed_by != leaf;
        let since = if is_changed_by_other { origin.changed_by } else { leaf };
        // A correction can also arrive between the writing of a reply and its acceptance.
        let since_at = if is_changed_by_other { origin.changed_at } else { UnixMillis(0) };
        // Also a correction that changes no value asks for a new reply, and must reach the bureau.
        finding.accepted_ms = finding.accepted_ms.max(since_at.0);

        let is_current = |reply: &Reply| reply.leaf > since && reply.written_at >= since_at;
        let naming = self.replies_to(leaf).iter().rfind(|reply| {
            is_current(reply) && reply.is_about(bureau, kind) && reply.note.answer != Answer::Accept
        });
        // A later reply for all finds it answered.
        let for_all =
            || self.for_all(finding).find(|reply| is_current(reply) && awaited(finding, origin, reply));
        finding.reply = naming.or_else(for_all).map(|reply| reply.replied());

        let may_have_replied = self.last_withheld.get(&bureau).is_some_and(|last| *last > since);
        finding.is_reply_withheld = finding.awaits_reply() && may_have_replied;

        let reads_its_cases = self.reads_cases_of(BureauNumber(bureau));
        let may_be_closed = self.may_have_untold_closing(leaf, origin.provider);
        let may_have_answered_case =
            may_have_replied && self.last_withheld_case > Some(leaf) && !finding.is_settled_by_closing();
        finding.is_state_uncertain |= !reads_its_cases && (may_be_closed || may_have_answered_case);

        // A reply that names a sibling's record first may also replace an answer that the department can read.
        let may_be_replaced = may_have_replied && !finding.awaits_reply() && !finding.is_settled_by_closing();
        finding.is_state_uncertain |= self.is_department && may_be_replaced;
    }
}

/// Whether a finding awaited a reply when a reply for all was written. That answers no others.
fn awaited(finding: &Finding, origin: &Origin, reply: &Reply) -> bool {
    let had_arisen = reply.leaf > origin.caused_by
        && reply.accepted_at.0 >= finding.noticed_ms
        && reply.written_at >= origin.due_at;

    let was_unanswered = match &finding.acceptance {
        Some(accepted) => accepted.changed_by.is_some_and(|changed_by| changed_by < reply.leaf.0),
        None => true,
    };
    had_arisen && was_unanswered
}
