//! The roster: every member list of a ledger with its proof, and how to reach each node
//! (`docs/reference/data-format.md`, "Roster").

use std::collections::BTreeMap;
use std::fmt;

use thiserror::Error;

use crate::encoding::lines::{LineError, Lines, decimal, to_base64, without_blank_lines};
use crate::founding::{Founding, FoundingError};
use crate::handover::{Handover, HandoverError};
use crate::invitation::{Invitation, InvitationError, NodeEntry};
use crate::members::MemberList;
use crate::trust::TrustFile;
use crate::{NodeId, TreeSize};

/// The largest roster, in bytes. The rules refuse invitations long before a roster reaches it.
pub const ROSTER_BYTES_MAX: usize = 4 * 1024 * 1024;

const TITLE: &str = "muniment/v1/roster";

/// A ledger's members over time.
///
/// Handovers prove each member list from the founding file on, and the keys in the lists prove the join
/// requests. Two things are unproven and depend on trust in the roster's source: invitations of nodes that
/// are in no list yet, and that the latest change is complete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Roster {
    founding: Founding,
    /// By epoch, from 0.
    lists: Vec<MemberList>,
    /// The handover to each epoch from 1.
    handovers: Vec<Handover>,
    invitations: BTreeMap<NodeId, Invitation>,
    /// The latest epoch whose members are the only Raft voters: the latest epoch, or the one before.
    completed: u64,
}

/// A node's membership status in a roster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It has an invitation, but is in no proven member list.
    Invited,
    /// It is in the latest member list.
    Member,
    /// It is not in the latest member list, but votes until that change is complete.
    Leaving,
    /// It has left permanently.
    Removed,
}

/// Why bytes are not a roster, or a roster cannot be extended.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RosterError {
    /// Larger than [`ROSTER_BYTES_MAX`].
    #[error("roster: it is over {ROSTER_BYTES_MAX} bytes")]
    TooLarge,
    /// The text is malformed.
    #[error("roster: {0}")]
    Line(#[from] LineError),
    /// The founding file is invalid.
    #[error(transparent)]
    Founding(#[from] FoundingError),
    /// An invitation is invalid.
    #[error("roster: invitation: {0}")]
    Invitation(#[from] InvitationError),
    /// A handover is invalid.
    #[error("roster: {0}")]
    Handover(#[from] HandoverError),
    /// A member list has a node for whose keys there is no join request.
    #[error("roster: node {0} has no invitation with its keys")]
    Uninvited(NodeId),
    /// A member claims the trust domain of another bureau.
    #[error("roster: node {0} has the trust domain of another bureau; get the roster from another member")]
    ForeignDomain(NodeId),
    /// It belongs to another founding file.
    #[error("roster: it belongs to another ledger")]
    OtherLedger,
}

impl From<Founding> for Roster {
    fn from(founding: Founding) -> Self {
        let lists = vec![founding.members()];
        Self { founding, lists, handovers: Vec::new(), invitations: BTreeMap::new(), completed: 0 }
    }
}

impl Roster {
    /// Reads and verifies a roster, or a founding file as the roster of epoch 0. Mail or an editor may have
    /// added a byte order mark, other line ends, blank lines, or spaces around lines.
    ///
    /// # Errors
    /// [`RosterError`] names the line, or the proof that fails.
    pub fn decode(bytes: &[u8]) -> Result<Self, RosterError> {
        if bytes.len() > ROSTER_BYTES_MAX {
            return Err(RosterError::TooLarge);
        }

        let text = without_blank_lines(bytes);
        if !text.starts_with(TITLE.as_bytes()) {
            return Ok(Founding::decode(&text)?.into());
        }

        let mut lines = Lines::new(&text)?;
        lines.exactly(TITLE)?;
        let [founding] = lines.blocks("founding", "founding and the founding file in base64")?;
        let mut roster = Self::from(Founding::decode(&founding)?);

        while lines.peek().is_some_and(|line| line.starts_with("invitation ")) {
            let [text] = lines.blocks("invitation", "invitation and its text in base64")?;
            roster.invite(Invitation::decode(&text)?)?;
        }
        while lines.peek().is_some_and(|line| line.starts_with("handover ")) {
            roster.hand_over(Handover::read(&mut lines)?)?;
        }

        let shape = "completed and the latest or the previous epoch, as the last line";
        let completed = lines.next(shape)?.strip_prefix("completed ").and_then(decimal);
        let fits =
            |epoch: &u64| (roster.completed..=roster.epoch()).contains(epoch) && lines.peek().is_none();
        roster.completed = lines.require(completed.filter(fits), shape)?;

        Ok(roster)
    }

    /// Encodes the roster's text. Each line ends with a line feed.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.to_string().into_bytes()
    }

    /// Adds an invitation, unless a member list already has its node ID.
    ///
    /// # Errors
    /// If it is for another origin or suite.
    pub fn invite(&mut self, invitation: Invitation) -> Result<(), RosterError> {
        invitation.request().check_ledger(&self.founding.origin, self.founding.suite)?;
        let node_id = invitation.node().node_id;
        if !self.was_member(node_id) {
            self.invitations.insert(node_id, invitation);
        }
        Ok(())
    }

    /// Drops the invitations of nodes that no member list has, except that of `kept`.
    pub fn drop_open_invitations(&mut self, kept: Option<NodeId>) {
        let mut invitations = std::mem::take(&mut self.invitations);
        invitations.retain(|node_id, _| Some(*node_id) == kept || self.was_member(*node_id));
        self.invitations = invitations;
    }

    /// Verifies the handover to the next epoch and adds it. A new member's invitation must be added first.
    ///
    /// # Errors
    /// [`RosterError`]; the roster is unchanged.
    pub fn hand_over(&mut self, handover: Handover) -> Result<(), RosterError> {
        let list = handover.verify(self.members())?;

        for member in &list.members {
            let node = self.node(member.node_id).filter(|node| node.member() == *member);
            let node = node.ok_or(RosterError::Uninvited(member.node_id))?;

            // The handover covers only keys, and their holder can sign a second join request with any trust
            // domain. The rules admit no node with another bureau's trust domain.
            let is_owner = |other: &NodeEntry| {
                other.number != node.number
                    && other.contact.trust_domain == node.contact.trust_domain
                    && self.was_member(other.node_id)
            };
            if self.nodes().any(is_owner) {
                return Err(RosterError::ForeignDomain(member.node_id));
            }
        }

        // The rules start no change before the previous one is complete.
        self.completed = self.epoch();
        self.lists.push(list);
        self.handovers.push(handover);
        Ok(())
    }

    /// Notes that the change to `epoch` is complete. An epoch that the roster lacks is ignored.
    pub fn complete(&mut self, epoch: u64) {
        if epoch <= self.epoch() {
            self.completed = self.completed.max(epoch);
        }
    }

    /// Adds the later epochs of another roster. Its invitations of nodes that are not members are ignored.
    ///
    /// # Errors
    /// If it belongs to another ledger, or its handovers do not continue these.
    pub fn merge(&mut self, other: &Self) -> Result<(), RosterError> {
        if other.founding != self.founding {
            return Err(RosterError::OtherLedger);
        }
        for (list, handover) in other.lists[1..].iter().zip(&other.handovers).skip(self.handovers.len()) {
            for invitation in list.members.iter().filter_map(|member| other.invitation(member.node_id)) {
                self.invite(invitation.clone())?;
            }
            self.hand_over(handover.clone())?;
        }
        self.complete(other.completed);
        Ok(())
    }

    /// The part of the roster before its first [long](MemberList::is_long) list. `None` if it has none.
    #[must_use]
    pub fn before_long_lists(&self) -> Option<Self> {
        let first_long = self.lists.iter().position(MemberList::is_long)?;

        // The founders' list is never long.
        let mut part = self.clone();
        part.lists.truncate(first_long);
        part.handovers.truncate(first_long - 1);
        part.completed = part.epoch();
        part.drop_open_invitations(None);
        Some(part)
    }

    /// Whether any of its member lists is [long](MemberList::is_long).
    #[must_use]
    pub fn has_long_list(&self) -> bool {
        self.lists.iter().any(MemberList::is_long)
    }

    /// The open invitations that would enlarge the ledger, which are those that replace no node.
    pub fn open_additions(&self) -> impl Iterator<Item = &Invitation> {
        let is_open = |invitation: &&Invitation| !self.was_member(invitation.node().node_id);
        self.invitations.values().filter(is_open).filter(|invitation| invitation.replaces().is_none())
    }

    /// The member list that signs a tree size, as far as this roster reaches.
    #[must_use]
    pub fn members_at(&self, size: TreeSize) -> &MemberList {
        self.lists.iter().rfind(|list| list.from <= size).unwrap_or(&self.lists[0])
    }

    /// The founding file.
    #[must_use]
    pub const fn founding(&self) -> &Founding {
        &self.founding
    }

    /// The latest proven epoch.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.members().epoch
    }

    /// The latest epoch whose membership change is complete.
    #[must_use]
    pub const fn completed(&self) -> u64 {
        self.completed
    }

    /// The member list of the latest proven epoch.
    #[must_use]
    pub fn members(&self) -> &MemberList {
        &self.lists[self.handovers.len()]
    }

    /// All member lists, by epoch.
    #[must_use]
    pub fn lists(&self) -> &[MemberList] {
        &self.lists
    }

    /// The member lists whose nodes may be Raft voters: the previous one during a change, then the latest.
    #[must_use]
    pub fn voting_lists(&self) -> &[MemberList] {
        &self.lists[self.lists.partition_point(|list| list.epoch < self.completed)..]
    }

    /// The handovers that lead from epoch 0 to `epoch`, as far as the roster has them.
    #[must_use]
    pub fn handovers_to(&self, epoch: u64) -> &[Handover] {
        &self.handovers[..self.lists[1..].partition_point(|list| list.epoch <= epoch)]
    }

    /// The invitation of a node that is not a founder's.
    #[must_use]
    pub fn invitation(&self, node_id: NodeId) -> Option<&Invitation> {
        self.invitations.get(&node_id)
    }

    /// Every node that is, was or is invited to be a member, ascending by node ID.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeEntry> {
        self.founding.founders.iter().chain(self.invitations.values().map(Invitation::node))
    }

    /// One of [`Self::nodes`].
    #[must_use]
    pub fn node(&self, node_id: NodeId) -> Option<&NodeEntry> {
        self.nodes().find(|node| node.node_id == node_id)
    }

    /// A node's membership status; `None` if it is not one of [`Self::nodes`].
    #[must_use]
    pub fn standing(&self, node_id: NodeId) -> Option<Standing> {
        let has = |list: &MemberList| list.by_node_id(node_id).is_some();
        match self.lists.iter().rfind(|list| has(list)) {
            Some(list) if list.epoch == self.epoch() => Some(Standing::Member),
            Some(list) if list.epoch >= self.completed => Some(Standing::Leaving),
            Some(_) => Some(Standing::Removed),
            None => self.invitation(node_id).map(|_| Standing::Invited),
        }
    }

    /// A trust file with all proven epochs.
    #[must_use]
    pub fn trust_file(&self) -> TrustFile {
        TrustFile { epochs: self.lists.clone(), ..TrustFile::of_founding(&self.founding) }
    }

    fn was_member(&self, node_id: NodeId) -> bool {
        self.lists.iter().any(|list| list.by_node_id(node_id).is_some())
    }
}

impl fmt::Display for Roster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{TITLE}\nfounding {}", to_base64(&self.founding.encode()))?;
        for invitation in self.invitations.values() {
            writeln!(f, "invitation {}", to_base64(invitation.to_string().as_bytes()))?;
        }
        for handover in &self.handovers {
            writeln!(f, "{handover}")?;
        }
        writeln!(f, "completed {}", self.completed)
    }
}
