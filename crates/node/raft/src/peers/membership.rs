//! The members, as far as this node knows them. Every part of the node gets them from here.
//!
//! The applied state is not enough: after a restart nothing is applied until a leader is known, and the
//! leader may have joined meanwhile. So proven epochs also come from the file `MEMBERS` and from peers.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use muniment_core::handover::Handover;
use muniment_core::invitation::NodeEntry;
use muniment_core::members::MemberList;
use muniment_core::roster::{Roster, RosterError, Standing};
use muniment_core::signatures::HeldSignatures;
use muniment_core::verify::ReceiptVerifier;
use muniment_core::{LedgerId, NodeId, Suite, TreeSize};
use muniment_state_machine::StateView;
use muniment_state_machine::state::changes::Changes;
use parking_lot::Mutex;

use crate::notary::CheckpointContext;
use crate::peers::transport::Transport;

/// The members at one moment, as one node sees them.
pub(crate) struct Members {
    me: NodeId,
    pub(crate) roster: Arc<Roster>,
    /// The list of an epoch that has begun in the applied state, and whose handover is not signed yet.
    pub(crate) unproven: Option<MemberList>,
    /// Verifies this node's own receipts, and those of its peers.
    pub(crate) verifier: ReceiptVerifier,
}

/// Collects what is known about the members, and notifies the transport of each change.
pub(crate) struct Membership {
    own: NodeEntry,
    ledger_id: LedgerId,
    suite: Suite,
    origin: String,
    transport: Arc<dyn Transport>,
    signatures: HeldSignatures,
    sources: Mutex<Sources>,
    current: Mutex<Arc<Members>>,
    /// The latest epoch in `MEMBERS`.
    stored_epoch: AtomicU64,
    /// Whether a peer seems to know a later roster.
    is_behind: AtomicBool,
}

struct Sources {
    /// The proven roster. It includes no invited node except this one.
    proven: Roster,
    /// The membership changes of the latest applied state, with the member list in force there.
    applied: Option<(Changes, MemberList)>,
    /// Whether that state has caught up. An older one may have invitations that were cancelled since.
    is_current: bool,
}

impl Members {
    /// The member list of the latest proven epoch.
    pub(crate) fn list(&self) -> &MemberList {
        self.roster.members()
    }

    /// The latest member list, proven or not.
    pub(crate) fn in_force(&self) -> &MemberList {
        self.unproven.as_ref().unwrap_or_else(|| self.list())
    }

    /// Whether an epoch has begun and its change is not complete.
    pub(crate) fn is_changing(&self) -> bool {
        self.in_force().epoch > self.roster.completed()
    }

    pub(crate) fn of_epoch(&self, epoch: u64) -> Option<&MemberList> {
        self.roster.lists().iter().chain(&self.unproven).rfind(|list| list.epoch == epoch)
    }

    /// The member list that signs a tree size which this node has applied.
    pub(crate) fn at(&self, size: TreeSize) -> &MemberList {
        let lists = self.roster.lists();
        lists.iter().chain(&self.unproven).rfind(|list| list.from <= size).unwrap_or(&lists[0])
    }

    /// The other nodes that may be Raft voters: during a change, those of both lists.
    pub(crate) fn other_voters(&self) -> Vec<NodeId> {
        let voters = self.roster.voting_lists().iter().flat_map(MemberList::node_ids);
        voters.filter(|node| *node != self.me).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Whether this node is invited and has never been a voter.
    pub(crate) fn is_invited(&self) -> bool {
        self.roster.standing(self.me) == Some(Standing::Invited)
    }

    /// Whether this node and those that `counts` accepts are a majority of each list that may be voting.
    pub(crate) fn is_majority(&self, counts: impl Fn(NodeId) -> bool) -> bool {
        let count =
            |list: &MemberList| list.node_ids().filter(|node| *node == self.me || counts(*node)).count();
        self.roster.voting_lists().iter().all(|list| count(list) >= list.majority())
    }

    /// Whether every majority of this node and others has another member that `counts` accepts.
    pub(crate) fn meets_own_majorities(&self, counts: impl Fn(NodeId) -> bool) -> bool {
        let meets_each = |list: &MemberList| {
            let is_voter = list.by_node_id(self.me).is_some();
            let rest = list.node_ids().filter(|node| *node != self.me && !counts(*node)).count();
            !is_voter || rest == 0 || rest + 1 < list.majority()
        };
        self.roster.voting_lists().iter().all(meets_each)
    }
}

impl Membership {
    /// Starts from a roster that has this node, `own`, and whose epochs are stored.
    pub(crate) fn new(
        proven: Roster,
        own: NodeEntry,
        transport: Arc<dyn Transport>,
        signatures: HeldSignatures,
    ) -> Self {
        let founding = proven.founding();
        let ledger_id = founding.ledger_id();
        let suite = founding.suite;
        let origin = founding.origin.clone();
        let stored_epoch = AtomicU64::new(proven.epoch());

        let sources = Sources { proven, applied: None, is_current: false };
        let members = sources.members(own.node_id, &signatures);
        transport.set_roster(&members.roster);

        Self {
            own,
            ledger_id,
            suite,
            origin,
            transport,
            signatures,
            sources: Mutex::new(sources),
            current: Mutex::new(Arc::new(members)),
            stored_epoch,
            is_behind: AtomicBool::new(false),
        }
    }

    pub(crate) const fn own(&self) -> &NodeEntry {
        &self.own
    }

    pub(crate) const fn ledger_id(&self) -> LedgerId {
        self.ledger_id
    }

    pub(crate) const fn suite(&self) -> Suite {
        self.suite
    }

    pub(crate) fn origin(&self) -> &str {
        &self.origin
    }

    pub(crate) fn now(&self) -> Arc<Members> {
        Arc::clone(&self.current.lock())
    }

    /// The suite and member list for the checkpoint of a tree size.
    pub(crate) fn context_at(&self, size: TreeSize) -> CheckpointContext {
        CheckpointContext { suite: self.suite, members: self.now().at(size).clone() }
    }

    /// The number of members in the latest proven epoch.
    pub(crate) fn voters(&self) -> usize {
        self.now().list().members.len()
    }

    /// The other members of the latest proven epoch, ascending.
    pub(crate) fn peers(&self) -> Vec<NodeId> {
        let mut peers: Vec<NodeId> =
            self.now().list().node_ids().filter(|id| *id != self.own.node_id).collect();
        peers.sort_unstable();
        peers
    }

    /// All other nodes that take part: members, invited nodes, and one that is leaving.
    pub(crate) fn others(&self) -> Vec<NodeId> {
        let roster = &self.now().roster;
        let takes_part =
            |id: &NodeId| *id != self.own.node_id && roster.standing(*id) != Some(Standing::Removed);
        roster.nodes().map(|node| node.node_id).filter(takes_part).collect()
    }

    /// Adds the membership changes of an applied state. Call it before anything else sees that state. Fails
    /// if the state's handovers do not continue the proven ones.
    pub(crate) fn update_from(&self, state: &StateView) -> Result<(), RosterError> {
        let Some(changes) = state.get::<Changes>(&()) else { return Ok(()) };
        if self.sources.lock().applied.as_ref().is_some_and(|(seen, _)| seen == changes) {
            return Ok(());
        }
        self.change(|sources| {
            sources.applied = Some((changes.clone(), state.members().clone()));
            let handovers = changes.handovers(state.members());
            sources.extend(handovers, self.own.node_id)?;
            sources.proven.complete(changes.notes.len() as u64);
            Ok(())
        })
    }

    /// Adds a handover whose signatures this node collected. Fails if it lacks a quorum of either list.
    pub(crate) fn prove(&self, handover: Handover) -> Result<(), RosterError> {
        handover.verify(self.now().list())?;
        self.change(|sources| sources.extend([handover], self.own.node_id))
    }

    /// Adds the later epochs of a peer's roster. Fails if they do not continue the proven ones.
    pub(crate) fn merge(&self, roster: &Roster) -> Result<(), RosterError> {
        self.change(|sources| sources.proven.merge(roster))
    }

    /// Notes that the applied state has caught up with the leader, so that its open invitations count.
    pub(crate) fn set_current(&self) {
        if !self.sources.lock().is_current {
            self.change(|sources| sources.is_current = true);
        }
    }

    /// The roster that is written to `MEMBERS` and sent to peers.
    pub(crate) fn proven(&self) -> Roster {
        self.sources.lock().proven.clone()
    }

    /// The latest epoch that this node will still know after a crash.
    pub(crate) fn stored_epoch(&self) -> u64 {
        self.stored_epoch.load(Ordering::SeqCst)
    }

    pub(crate) fn note_stored(&self, epoch: u64) {
        self.stored_epoch.store(epoch, Ordering::SeqCst);
    }

    /// Triggers a request for the peers' rosters.
    pub(crate) fn note_behind(&self) {
        self.is_behind.store(true, Ordering::Relaxed);
    }

    /// Whether [`Self::note_behind`] was called since the last call of this.
    pub(crate) fn take_behind(&self) -> bool {
        self.is_behind.swap(false, Ordering::Relaxed)
    }

    fn change<T>(&self, change: impl FnOnce(&mut Sources) -> T) -> T {
        // Hold the lock to the end, so that the transport sees the changes in order.
        let mut sources = self.sources.lock();
        let result = change(&mut sources);
        let members = sources.members(self.own.node_id, &self.signatures);
        if members.roster != self.now().roster {
            self.transport.set_roster(&members.roster);
        }
        *self.current.lock() = Arc::new(members);
        result
    }
}

impl Sources {
    /// The proven roster with the invitations of the applied state.
    fn with_invitations(&self) -> Roster {
        let mut roster = self.proven.clone();
        for invitation in self.applied.iter().flat_map(|(changes, _)| changes.invitations()) {
            // The rules have checked origin and suite.
            roster.invite(invitation).ok();
        }
        roster
    }

    fn extend(
        &mut self,
        handovers: impl IntoIterator<Item = Handover>,
        me: NodeId,
    ) -> Result<(), RosterError> {
        let mut roster = self.with_invitations();
        let known = self.proven.epoch();
        let mut later =
            handovers.into_iter().filter(|handover| handover.checkpoint.body.members_epoch > known);
        later.try_for_each(|handover| roster.hand_over(handover))?;
        roster.drop_open_invitations(Some(me));
        self.proven = roster;
        Ok(())
    }

    fn members(&self, me: NodeId, signatures: &HeldSignatures) -> Members {
        let roster = if self.is_current { self.with_invitations() } else { self.proven.clone() };
        let in_force = self.applied.as_ref().map(|(_, list)| list);
        Members {
            me,
            unproven: in_force.filter(|list| list.epoch > roster.epoch()).cloned(),
            verifier: ReceiptVerifier::new(roster.trust_file(), signatures.clone()),
            roster: Arc::new(roster),
        }
    }
}
