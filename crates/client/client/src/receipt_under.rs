//! Receipts under a checkpoint that the caller chooses, such as one that has a time stamp.

use muniment_core::checkpoint::Checkpoint;
use muniment_core::receipt::Receipt;
use muniment_core::roster::Roster;
use muniment_core::verify::{Failure, Outcome, Step};
use muniment_core::{Hash, LeafIndex, TreeSize};
use muniment_proto::proof::InclusionProof;
use muniment_proto::{FieldError, v1};

use crate::call::{Purpose, Reply};
use crate::client::{Client, malformed, refuted};
use crate::consistency::Source;
use crate::error::Error;
use crate::evidence::EvidenceError;
use crate::reads::VerifiedReceipt;

impl Client {
    /// Proves that a checkpoint from elsewhere, such as a file, is consistent with those verified before.
    /// Verify its signatures first: those of a checkpoint whose body is known are not checked.
    ///
    /// # Errors
    /// [`Error`]; [`EvidenceError::Forked`] if it is not part of this ledger's history.
    pub async fn confirm_checkpoint(&self, checkpoint: &Checkpoint) -> Result<(), Error> {
        self.checkpoint(None).await?;
        self.accept_checkpoint("GetConsistencyProof", "the member asked", checkpoint.clone(), Source::Receipt)
            .await
            .map(drop)
    }

    /// The receipt of a leaf under `checkpoint`, which must cover it. The result is an ordinary receipt that
    /// ends with that checkpoint's note. `roster` gives the handovers to its epoch.
    ///
    /// # Errors
    /// As [`Self::receipt`].
    pub async fn receipt_under(
        &self,
        leaf: LeafIndex,
        checkpoint: &Checkpoint,
        roster: &Roster,
    ) -> Result<VerifiedReceipt, Error> {
        const CALL: &str = "GetReceipt";
        let (endpoint, text) = self.receipt_text(leaf).await?;
        let mut receipt = Receipt::decode(&text).map_err(|error| {
            let failure =
                Failure { step: Step::Format, outcome: Outcome::Malformed, reason: error.to_string() };
            refuted(CALL, &endpoint, EvidenceError::Receipt { leaf, failure })
        })?;

        let size = checkpoint.body.size;
        if receipt.checkpoint.body.size != size {
            receipt.leaf.path = self.inclusion_path(leaf, size).await?;
            if let Some(binding) = &mut receipt.binding {
                binding.leaf.path = self.inclusion_path(binding.leaf.index, size).await?;
            }
        }

        receipt.checkpoint = checkpoint.clone();
        receipt.handovers = roster.handovers_to(checkpoint.body.members_epoch).to_vec();
        self.accept_receipt(CALL, &endpoint, leaf, receipt.encode().into()).await
    }

    /// Fetches a leaf's path in the tree of this size, without verifying it.
    async fn inclusion_path(&self, leaf: LeafIndex, size: TreeSize) -> Result<Vec<Hash>, Error> {
        const CALL: &str = "GetInclusionProof";
        let request = v1::GetInclusionProofRequest { leaf_index: leaf.0, tree_size: size.0 };
        let reply = self.call(CALL, Purpose::Proven, request, |mut ledger, request| async move {
            ledger.get_inclusion_proof(request).await
        });
        let Reply { response, member } = reply.await?;
        let endpoint = &member.address;
        self.header(CALL, endpoint, response.header)?;
        let proof = response.proof.ok_or_else(|| malformed(CALL, endpoint, FieldError::missing("proof")))?;
        Ok(InclusionProof::try_from(proof).map_err(|fault| malformed(CALL, endpoint, fault))?.path)
    }
}
