//! Who the members are. The tasks that share `Core` learn that here and nowhere else.

use muniment_core::founding::Founding;
use muniment_core::members::MemberList;
use muniment_core::signatures::HeldSignatures;
use muniment_core::trust::TrustFile;
use muniment_core::verify::ReceiptVerifier;
use muniment_core::{LedgerId, NodeId};

use crate::notary::CheckpointContext;

/// The ledger and its members, as one node sees them.
pub(crate) struct Membership {
    context: CheckpointContext,
    peers: Vec<NodeId>,
    verifier: ReceiptVerifier,
}

impl Membership {
    /// The founders, as the node `me` sees them.
    pub(crate) fn of_founders(founding: &Founding, me: NodeId, signatures: HeldSignatures) -> Self {
        let context = CheckpointContext { suite: founding.suite, members: founding.members() };
        let peers =
            context.members.members.iter().map(|member| member.node_id).filter(|id| *id != me).collect();
        Self { context, peers, verifier: ReceiptVerifier::new(TrustFile::of_founding(founding), signatures) }
    }

    pub(crate) const fn ledger_id(&self) -> LedgerId {
        self.trust().ledger_id
    }

    /// What a checkpoint states besides the tree.
    pub(crate) const fn context(&self) -> &CheckpointContext {
        &self.context
    }

    /// The member list in force.
    pub(crate) const fn list(&self) -> &MemberList {
        &self.context.members
    }

    /// The number of voters, this node included.
    pub(crate) const fn voters(&self) -> usize {
        self.context.members.members.len()
    }

    /// The other members.
    pub(crate) fn peers(&self) -> &[NodeId] {
        &self.peers
    }

    /// Verifies this node's own receipts, and those of its peers.
    pub(crate) const fn verifier(&self) -> &ReceiptVerifier {
        &self.verifier
    }

    /// What a verifier of this ledger's receipts needs.
    pub(crate) const fn trust(&self) -> &TrustFile {
        self.verifier.trust()
    }
}
