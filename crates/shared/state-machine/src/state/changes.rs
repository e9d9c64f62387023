//! The state's record of membership changes.

use muniment_core::checkpoint::Checkpoint;
use muniment_core::handover::Handover;
use muniment_core::invitation::Invitation;
use muniment_core::members::MemberList;

use super::layout::layout;

layout! {
    /// The ledger's membership changes, as texts that the rules have verified.
    #[derive(Default)]
    pub struct Changes {
        /// The invitations that a majority approved and did not cancel.
        pub invitations: Vec<String>,
        /// The member lists of the epochs that have ended, from epoch 0.
        pub ended: Vec<String>,
        /// The checkpoint note of the handover that completed each change.
        pub notes: Vec<String>,
    }
}

impl Changes {
    /// Whether an epoch has begun and its change is not complete.
    #[must_use]
    pub const fn is_under_way(&self) -> bool {
        self.ended.len() > self.notes.len()
    }

    /// The invitations, oldest first.
    pub fn invitations(&self) -> impl Iterator<Item = Invitation> {
        self.invitations.iter().filter_map(|text| Invitation::decode(text.as_bytes()).ok())
    }

    /// The previous member list, while a change is in progress.
    #[must_use]
    pub fn outgoing(&self) -> Option<MemberList> {
        let text = self.ended.last().filter(|_| self.is_under_way())?;
        MemberList::decode(text.as_bytes()).ok()
    }

    /// The handovers of the completed changes, given the list in force.
    pub fn handovers(&self, in_force: &MemberList) -> impl Iterator<Item = Handover> {
        let lists = self.ended.iter().skip(1).cloned().chain([in_force.to_string()]);
        lists.zip(&self.notes).filter_map(|(members, note)| {
            let checkpoint = Checkpoint::parse(note.as_bytes()).ok()?;
            Some(Handover { members: members.into_bytes(), checkpoint })
        })
    }

    pub(crate) fn bytes(&self) -> usize {
        self.invitations.iter().chain(&self.ended).chain(&self.notes).map(String::len).sum()
    }
}
