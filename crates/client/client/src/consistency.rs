//! Proves that the checkpoints a client receives are consistent with its pin, and advances the pin.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use futures::future::{Either, join, join_all, select};
use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::{Hash, Reason, TreeSize};
use muniment_proto::proof::ConsistencyProof;
use muniment_proto::{metadata, v1};
use tokio::sync::{Notify, OwnedMutexGuard};

use crate::call::{Purpose, Reply};
use crate::client::{Client, malformed};
use crate::error::{Class, Error};
use crate::offered_proofs::OfferedProofs;
use crate::pin::StateError;
use crate::verifier::{forked, rolled_back};

/// The maximum number of checkpoints that are proven concurrently. The pin's cache holds twice as many.
const WAITING_MAX: usize = 32;

/// Where a checkpoint came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// A receipt or another proof. It may be older than the pin, and is not proven twice.
    Receipt,
    /// A request for the newest checkpoint. One that is older than the pin may mean a rollback.
    Newest,
}

/// A write of the pin keeps the turn if its call is cancelled, so that no call reads an unflushed pin.
type Turn = Arc<OwnedMutexGuard<()>>;

/// Lets one task at a time compare checkpoints with the pin.
#[derive(Default)]
pub(crate) struct Comparisons {
    turn: Arc<tokio::sync::Mutex<()>>,
    /// The checkpoints of receipts that wait for their turn. The task that has the turn proves them all.
    waiting: parking_lot::Mutex<BTreeMap<TreeSize, Checkpoint>>,
    /// Wakes the waiting tasks when checkpoints were proven and the pin is stored.
    proven: Notify,
    pub(crate) offered: OfferedProofs,
}

impl Comparisons {
    fn wait(&self, offered: &Checkpoint) {
        let mut waiting = self.waiting.lock();
        if waiting.len() < WAITING_MAX {
            waiting.entry(offered.body.size).or_insert_with(|| offered.clone());
        }
    }

    fn take(&self) -> impl Iterator<Item = Checkpoint> {
        std::mem::take(&mut *self.waiting.lock()).into_values()
    }
}

impl Client {
    /// Whether this exact checkpoint was already verified and proven consistent with the pin.
    pub(crate) fn is_proven(&self, checkpoint: &CheckpointBody) -> bool {
        self.pins().is_proven(checkpoint)
    }

    /// Verifies a checkpoint, proves it consistent with the pin, and pins and returns the newer of the two.
    pub(crate) async fn accept_checkpoint(
        &self,
        call: &'static str,
        endpoint: &str,
        offered: Checkpoint,
        source: Source,
    ) -> Result<Checkpoint, Error> {
        let pins = self.pins();
        let known = || {
            let newest = pins.newest()?;
            let is_known =
                newest.body == offered.body || (source == Source::Receipt && pins.is_proven(&offered.body));
            is_known.then_some(newest)
        };

        if let Some(newest) = known() {
            return Ok(newest);
        }
        if source == Source::Receipt {
            self.comparisons().wait(&offered);
        }

        // A task whose checkpoint another one has pinned leaves the queue, and waits for no later flush.
        let mut turn = pin!(Arc::clone(&self.comparisons().turn).lock_owned());
        let turn = loop {
            let proven = self.comparisons().proven.notified();
            if let Some(newest) = known() {
                return Ok(newest);
            }
            if let Either::Left((turn, _)) = select(turn.as_mut(), pin!(proven)).await {
                break Arc::new(turn);
            }
        };

        if source == Source::Receipt && known().is_none() {
            Box::pin(self.prove_waiting(&turn, call, endpoint)).await?;
        }
        if let Some(newest) = known() {
            return Ok(newest);
        }

        let newest = self.prove_and_pin(&turn, call, endpoint, &offered).await?;
        pins.mark_proven(&offered.body);
        self.comparisons().proven.notify_waiters();
        Ok(newest)
    }

    /// Proves all waiting checkpoints in at most one round trip, and stores the pin once. One that fails is
    /// left for its own task, which repeats the proof and reports the fault.
    async fn prove_waiting(&self, turn: &Turn, call: &'static str, endpoint: &str) -> Result<(), Error> {
        let is_unproven = |checkpoint: &Checkpoint| {
            !self.is_proven(&checkpoint.body) && self.verifier().checkpoint(checkpoint).is_ok()
        };
        let mut older: Vec<Checkpoint> = self.comparisons().take().filter(is_unproven).collect();
        let Some(newest) = older.pop().filter(|_| !older.is_empty()) else { return Ok(()) };

        let proofs = join_all(
            older.iter().map(|checkpoint| self.prove_growth(&newest.body, &checkpoint.body, &newest.body)),
        );
        match join(self.prove_and_pin(turn, call, endpoint, &newest), proofs).await {
            (Ok(_), proofs) => {
                let proven = older.iter().zip(proofs).filter(|(_, proof)| proof.is_ok());
                let proven = proven.map(|(checkpoint, _)| checkpoint).chain([&newest]);
                proven.for_each(|checkpoint| self.pins().mark_proven(&checkpoint.body));
                self.comparisons().proven.notify_waiters();
                Ok(())
            }
            (Err(error), _) if error.class() == Class::Unavailable => Err(error),
            (Err(_), _) => Ok(()),
        }
    }

    /// The part of [`Self::accept_checkpoint`] for an unproven checkpoint. Only one task runs it at a time.
    async fn prove_and_pin(
        &self,
        turn: &Turn,
        call: &'static str,
        endpoint: &str,
        offered: &Checkpoint,
    ) -> Result<Checkpoint, Error> {
        let fault = |fault| Error::evidence(call, endpoint, fault);
        self.learn_epoch(offered).await?;
        self.verifier().checkpoint(offered).map_err(fault)?;

        let pins = self.pins();
        loop {
            let pinned = self.pin().await?;
            let Some(pinned) = pinned else {
                if self.store(turn, None, offered).await? {
                    return Ok(offered.clone());
                }
                continue;
            };

            let (old, new) = (&pinned.body, &offered.body);
            if new.size == old.size {
                if new.root != old.root {
                    return Err(fault(forked(old, new, "both have the same size".to_owned())));
                }
                pins.set_newest(&pinned);
                return Ok(pinned);
            }

            if new.size < old.size {
                // Always ask: only a new response shows that the ledger still has the pinned tree.
                self.prove(old, new, old).await?;
                pins.set_newest(&pinned);
                return Ok(pinned);
            }

            self.prove_growth(old, old, new).await?;
            if self.store(turn, Some(pinned), offered).await? {
                return Ok(offered.clone());
            }
        }
    }

    /// Replaces the pin, unless another process came first. Other calls go on while its file is flushed.
    async fn store(
        &self,
        turn: &Turn,
        expected: Option<Checkpoint>,
        new: &Checkpoint,
    ) -> Result<bool, StateError> {
        if self.state_dir().is_none() {
            return self.pins().replace(expected.as_ref(), new);
        }

        let client = self.clone();
        let new = new.clone();
        let turn = Arc::clone(turn);
        let write = move || {
            let _turn = turn;
            client.pins().replace(expected.as_ref(), &new)
        };

        match tokio::task::spawn_blocking(write).await {
            Ok(stored) => stored,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down, and drops this task too.
            Err(_) => std::future::pending().await,
        }
    }

    /// As [`Self::prove`], but without a call if a valid proof came with a receipt.
    async fn prove_growth(
        &self,
        pinned: &CheckpointBody,
        older: &CheckpointBody,
        newer: &CheckpointBody,
    ) -> Result<(), Error> {
        let offered = self.comparisons().offered.path(older.size, newer.size);
        if offered.is_some_and(|path| self.verifier().consistency(older, newer, &path).is_ok()) {
            return Ok(());
        }
        self.prove(pinned, older, newer).await.map(drop)
    }

    /// The verified proof that a tree is a prefix of a checkpoint's. It is empty if they are equal.
    ///
    /// # Errors
    /// [`Error`]; [`EvidenceError::Forked`](crate::EvidenceError::Forked) if it is no prefix.
    pub async fn consistency_proof(
        &self,
        size: TreeSize,
        root: Hash,
        checkpoint: &CheckpointBody,
    ) -> Result<Vec<Hash>, Error> {
        let older = CheckpointBody { size, root, ..checkpoint.clone() };
        if older == *checkpoint {
            return Ok(Vec::new());
        }
        self.prove(&older, &older, checkpoint).await
    }

    /// Proves that the tree of `older` is a prefix of that of `newer`; one of the two is `pinned`.
    async fn prove(
        &self,
        pinned: &CheckpointBody,
        older: &CheckpointBody,
        newer: &CheckpointBody,
    ) -> Result<Vec<Hash>, Error> {
        const CALL: &str = "GetConsistencyProof";
        if older.size.0 == 0 {
            return Ok(Vec::new());
        }

        let offered = if pinned == newer { older } else { newer };
        // An invalid proof may be one member's fault, so try another member before reporting a fork.
        let mut why = String::new();
        let mut endpoint = String::new();
        let mut purpose = Purpose::Proven;
        for _ in 0..2 {
            let request = v1::GetConsistencyProofRequest { from_size: older.size.0, to_size: newer.size.0 };
            let reply = self.call(CALL, purpose, request, |mut ledger, request| async move {
                ledger.get_consistency_proof(request).await
            });

            let Reply { response, member } = match reply.await {
                Ok(reply) => reply,
                Err(error) => return Err(self.map_rollback(error, pinned)),
            };
            self.header(CALL, &member.address, response.header.clone())?;

            let proof = ConsistencyProof::try_from(&response)
                .map_err(|fault| malformed(CALL, &member.address, fault))?;
            let sizes_match = proof.from == older.size && proof.to == newer.size;
            match self.verifier().consistency(older, newer, &proof.path) {
                Ok(()) if sizes_match => return Ok(proof.path),
                Ok(()) => "the proof is for other sizes".clone_into(&mut why),
                Err(error) => why = error.to_string(),
            }

            endpoint.clone_from(&member.address);
            purpose = self.caller().after(&member);
        }

        Err(Error::evidence(CALL, &endpoint, forked(pinned, offered, why)))
    }

    /// Converts the error to a rollback if a member reports that a cosigned size is beyond its tree.
    pub(crate) fn map_rollback(&self, error: Error, pinned: &CheckpointBody) -> Error {
        match error {
            Error::Refused(refusal) if refusal.report.reason == Reason::ResumePointUnavailable => {
                let found = refusal.report.number(metadata::TREE_SIZE);
                Error::evidence(refusal.call, &refusal.endpoint, rolled_back(pinned, found))
            }
            other => other,
        }
    }

    /// Checks that the ledger's tree is still at least as large as the pin.
    pub(crate) async fn check_pin(&self) -> Result<(), Error> {
        match self.pin().await? {
            Some(pinned) => self.prove(&pinned.body, &pinned.body, &pinned.body).await.map(drop),
            None => Ok(()),
        }
    }
}
