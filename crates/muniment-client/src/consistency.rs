//! Proves that the checkpoints a client meets are consistent with its pin, and advances the pin.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use futures::future::{join, join_all};
use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::{Reason, TreeSize};
use muniment_proto::proof::ConsistencyProof;
use muniment_proto::{metadata, v1};

use crate::call::{Answered, Purpose};
use crate::client::{Client, broken};
use crate::error::{Class, Error};
use crate::verifier::{forked, rolled_back};

/// The most checkpoints that are proven side by side. The pin remembers twice as many.
const TOGETHER_MAX: usize = 32;

/// What a checkpoint came with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Asked {
    /// A receipt: an older one is as good, and those that were met before are not asked about again.
    Receipt,
    /// The question for the newest: an older one may be all that is left after a rollback.
    Newest,
}

/// Lets one task at a time compare checkpoints with the pin.
#[derive(Default)]
pub(crate) struct Comparisons {
    turn: tokio::sync::Mutex<()>,
    /// The checkpoints of receipts that wait for their turn. The task that has the turn proves them all.
    waiting: std::sync::Mutex<BTreeMap<TreeSize, Checkpoint>>,
}

impl Comparisons {
    fn wait(&self, offered: &Checkpoint) {
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        if waiting.len() < TOGETHER_MAX {
            waiting.entry(offered.body.size).or_insert_with(|| offered.clone());
        }
    }

    /// Takes the waiting checkpoints, ascending by size.
    fn take(&self) -> impl Iterator<Item = Checkpoint> {
        std::mem::take(&mut *self.waiting.lock().unwrap_or_else(PoisonError::into_inner)).into_values()
    }
}

impl Client {
    /// Whether this very checkpoint was verified and proven consistent with the pin before.
    pub(crate) fn has_met(&self, checkpoint: &CheckpointBody) -> bool {
        self.pins().has_met(checkpoint)
    }

    /// Takes in a checkpoint: verifies it, proves it consistent with the pin, and pins it if it is newer. Answers the newest.
    pub(crate) async fn take(
        &self,
        call: &'static str,
        endpoint: &str,
        offered: Checkpoint,
        asked: Asked,
    ) -> Result<Checkpoint, Error> {
        let pins = self.pins();
        let known = || {
            let newest = pins.newest()?;
            let is_known =
                newest.body == offered.body || (asked == Asked::Receipt && pins.has_met(&offered.body));
            is_known.then_some(newest)
        };
        if let Some(newest) = known() {
            return Ok(newest);
        }
        if asked == Asked::Receipt {
            self.comparisons().wait(&offered);
        }
        let _turn = self.comparisons().turn.lock().await;
        if asked == Asked::Receipt && known().is_none() {
            Box::pin(self.take_waiting(call, endpoint)).await?;
        }
        if let Some(newest) = known() {
            return Ok(newest);
        }
        let newest = self.take_in(call, endpoint, &offered).await?;
        pins.meet(&offered.body);
        Ok(newest)
    }

    /// Proves all waiting checkpoints in one round trip, and stores the pin once. A checkpoint that fails is left for
    /// its own task, which repeats the proof and reports the fault.
    async fn take_waiting(&self, call: &'static str, endpoint: &str) -> Result<(), Error> {
        let is_open = |it: &Checkpoint| !self.has_met(&it.body) && self.verifier().checkpoint(it).is_ok();
        let mut older: Vec<Checkpoint> = self.comparisons().take().filter(is_open).collect();
        let Some(newest) = older.pop().filter(|_| !older.is_empty()) else { return Ok(()) };
        let proofs = join_all(older.iter().map(|it| self.prove(&newest.body, &it.body, &newest.body)));
        match join(self.take_in(call, endpoint, &newest), proofs).await {
            (Ok(_), proofs) => {
                let proven = older.iter().zip(proofs).filter(|(_, proof)| proof.is_ok());
                proven.map(|(it, _)| it).chain([&newest]).for_each(|it| self.pins().meet(&it.body));
                Ok(())
            }
            (Err(error), _) if error.class() == Class::Unavailable => Err(error),
            (Err(_), _) => Ok(()),
        }
    }

    /// [`Self::take`] of a checkpoint that was not met before, one at a time.
    async fn take_in(
        &self,
        call: &'static str,
        endpoint: &str,
        offered: &Checkpoint,
    ) -> Result<Checkpoint, Error> {
        let fault = |fault| Error::evidence(call, endpoint, fault);
        self.reach(offered).await?;
        self.verifier().checkpoint(offered).map_err(fault)?;
        let pins = self.pins();
        loop {
            let pinned = self.pin().await?;
            let Some(pinned) = pinned else {
                if pins.replace(None, offered)? {
                    return Ok(offered.clone());
                }
                continue;
            };
            let (old, new) = (&pinned.body, &offered.body);
            if new.size == old.size {
                if new.root != old.root {
                    return Err(fault(forked(old, new, "both have the same size".to_owned())));
                }
                pins.note(&pinned);
                return Ok(pinned);
            }
            if new.size < old.size {
                self.prove(old, new, old).await?;
                pins.note(&pinned);
                return Ok(pinned);
            }
            self.prove(old, old, new).await?;
            if pins.replace(Some(&pinned), offered)? {
                return Ok(offered.clone());
            }
        }
    }

    /// Proves that the tree of `newer` begins with that of `older`; one of the two is `pinned`.
    async fn prove(
        &self,
        pinned: &CheckpointBody,
        older: &CheckpointBody,
        newer: &CheckpointBody,
    ) -> Result<(), Error> {
        const CALL: &str = "GetConsistencyProof";
        if older.size.0 == 0 {
            return Ok(());
        }
        let offered = if pinned == newer { older } else { newer };
        // A proof that does not hold may be one member's fault: another one is asked before it counts as a fork.
        let mut why = String::new();
        let mut endpoint = String::new();
        let mut purpose = Purpose::Read;
        for _ in 0..2 {
            let request = v1::GetConsistencyProofRequest { from_size: older.size.0, to_size: newer.size.0 };
            let answered = self.call(CALL, purpose, request, |mut ledger, request| async move {
                ledger.get_consistency_proof(request).await
            });
            let Answered { answer, member } = match answered.await {
                Ok(answered) => answered,
                Err(error) => return Err(self.is_rollback(error, pinned)),
            };
            self.header(CALL, &member.address, answer.header.clone())?;
            let proof =
                ConsistencyProof::try_from(&answer).map_err(|fault| broken(CALL, &member.address, fault))?;
            let of_these = proof.from == older.size && proof.to == newer.size;
            match self.verifier().consistency(older, newer, &proof.path) {
                Ok(()) if of_these => return Ok(()),
                Ok(()) => "the proof is for other sizes".clone_into(&mut why),
                Err(error) => why = error.to_string(),
            }
            endpoint.clone_from(&member.address);
            purpose = self.caller().after(&member);
        }
        Err(Error::evidence(CALL, &endpoint, forked(pinned, offered, why)))
    }

    /// A size beyond the tree, of which a cosigned checkpoint exists, is a rollback; any other error is itself.
    pub(crate) fn is_rollback(&self, error: Error, pinned: &CheckpointBody) -> Error {
        match error {
            Error::Refused(refusal) if refusal.report.reason == Reason::ResumePointUnavailable => {
                let found = refusal.report.number(metadata::TREE_SIZE);
                Error::evidence(refusal.call, &refusal.endpoint, rolled_back(pinned, found))
            }
            other => other,
        }
    }

    /// Asks whether the tree still has as many leaves as the pin says.
    pub(crate) async fn insist_on_pin(&self) -> Result<(), Error> {
        match self.pin().await? {
            Some(pinned) => self.prove(&pinned.body, &pinned.body, &pinned.body).await,
            None => Ok(()),
        }
    }
}
