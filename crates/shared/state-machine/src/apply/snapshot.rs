//! Derived leaves (kind 200): state digests that q current members signed.
//!
//! Apply trusts the signatures and does not compare the digest with its own. It cannot: the digest is of an
//! earlier state, and a node computes it in the background, before or after this entry arrives. That timing
//! must not decide what becomes a leaf. Each member compares before it *signs*, so q signatures prove that q
//! members computed the same digest from their own copies. Apply checks only what it knows for certain: that
//! the ledger has come that far, that the statement is newer than the last, and that the signers are members.

use std::collections::BTreeSet;

use muniment_core::admission::KeptAdmission;
use muniment_core::{Kind, LeafIndex};

use super::BatchRun;
use crate::applied::{Alarm, SnapshotRefusal};
use crate::verify::VerifiedStatement;

impl BatchRun<'_> {
    /// Appends a snapshot statement if it is valid.
    pub(super) fn snapshot_statement(
        &mut self,
        part: u32,
        verified: &VerifiedStatement,
    ) -> Result<LeafIndex, SnapshotRefusal> {
        if let Err(refusal) = self.check_statement(verified) {
            // Successive leaders may propose the same statement, so the second one raises no alarm.
            if !matches!(refusal, SnapshotRefusal::Superseded { .. }) {
                self.alarm(Alarm::SnapshotRefused { log_index: self.log_index, refusal });
            }
            return Err(refusal);
        }

        let state_digest = &verified.statement.state_digest;
        let leaf = self.commit_own(Kind::Derived, &state_digest.encode(), part);

        let head = &mut self.ledger.state.head;
        (head.derived_size, head.derived_leaf) = (state_digest.size, leaf);
        self.applied.admissions.push(KeptAdmission::Derived(verified.statement.clone()).encode());

        Ok(leaf)
    }

    fn check_statement(&self, verified: &VerifiedStatement) -> Result<(), SnapshotRefusal> {
        let state = &self.ledger.state;
        let state_digest = &verified.statement.state_digest;
        let size = state_digest.size;
        let log_index = state_digest.log_index;
        let signers = verified.signers.as_ref().map_err(|()| SnapshotRefusal::Fault)?;

        if size > state.head.size || log_index > state.head.log_index {
            return Err(SnapshotRefusal::Beyond { size, log_index });
        }
        if size <= state.head.derived_size {
            return Err(SnapshotRefusal::Superseded { size, newest: state.head.derived_size });
        }

        let members = signers.iter().filter_map(|key| state.members.by_admission_key(key));
        let bureaus: BTreeSet<_> = members.map(|member| member.number).collect();
        let held = u32::try_from(bureaus.len()).expect("at most 64 signatures");
        let needed = state.members.q;
        if held < needed {
            return Err(SnapshotRefusal::Signatures { size, held, needed });
        }

        Ok(())
    }
}
