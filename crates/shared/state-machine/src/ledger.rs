//! The state machine: batches in the order of the log go in, leaves and outcomes come out.

use std::io::Read;
use std::sync::Arc;

use muniment_core::founding::Founding;
use muniment_core::signatures::HeldSignatures;
use muniment_core::state_digest::StateDigest;
use muniment_core::v1::{self, record::Body};
use muniment_core::{Hash, LeafIndex, LedgerId, LogIndex, terms};

use crate::applied::{Applied, EntryPosition, Halt};
use crate::apply::{self, Unreadable};
use crate::judge::{Candidate, Judgement, Original, Rules};
use crate::rules::{V1, V2, V3, V4, V5, V6};
use crate::state::dump::{Keep, RestoreError};
use crate::state::store::{Storage, Store, StoreFault, StoreSnapshot};
use crate::state::{LedgerState, Spill, StateView};
use crate::verify::{VerifiedBatch, VerifyContext};

const VERDICT_BITS: usize = 64;

/// A ledger's state machine. One thread owns it, and all others use views.
#[derive(Clone, Debug)]
pub struct Ledger {
    context: VerifyContext,
    pub(crate) state: LedgerState,
    /// Ascending by version, and never empty.
    versions: Vec<Arc<dyn Rules>>,
    /// The index term key of each flag, by its bit.
    pub(crate) flag_keys: Arc<[Hash; VERDICT_BITS]>,
}

impl Ledger {
    /// A ledger before its first entry. Its whole state stays in memory, unless it gets a store.
    #[must_use]
    pub fn found(founding: &Founding) -> Self {
        Self::with_state(founding, LedgerState::found(founding))
    }

    /// Restores a ledger from a state dump.
    ///
    /// # Errors
    /// [`RestoreError`]: nothing was changed; restore another dump, or replay the log from the start.
    pub fn restore(founding: &Founding, mut dump: impl Read, keep: Keep) -> Result<Self, RestoreError> {
        Ok(Self::with_state(founding, LedgerState::restore(founding, &mut dump, keep)?))
    }

    /// Restores a ledger from another member's state dump, if it matches the signed state digest. A dump with
    /// another hash is not decoded, so `dump` is called twice, and must give the same bytes.
    ///
    /// # Errors
    /// [`RestoreError::DigestMismatch`] if it is another state; otherwise as [`Ledger::restore`].
    pub fn restore_certified<R: Read>(
        founding: &Founding,
        dump: impl Fn() -> R,
        state_digest: &StateDigest,
        keep: Keep,
    ) -> Result<Self, RestoreError> {
        if LedgerState::digest_of_dump(founding, &mut dump())? != state_digest.state_digest {
            return Err(RestoreError::DigestMismatch("the world state"));
        }

        let ledger = Self::restore(founding, dump(), keep)?;
        let state = ledger.view();
        if state.members().digest(founding.suite) != state_digest.members_digest {
            return Err(RestoreError::DigestMismatch("the member list"));
        }
        if state.head().rules != state_digest.rules {
            return Err(RestoreError::DigestMismatch("the rules version"));
        }

        Ok(ledger)
    }

    /// Gives the state a store. `snapshot` is the store's content, if the state was restored from a partial
    /// dump. Otherwise the store must be empty.
    #[must_use]
    pub fn with_storage(mut self, storage: Storage, snapshot: Option<Arc<dyn StoreSnapshot>>) -> Self {
        self.state.objects.attach(storage, snapshot);
        self
    }

    /// The object store, once the state has begun to use it.
    #[must_use]
    pub fn store(&self) -> Option<&Arc<dyn Store>> {
        self.state.objects.store()
    }

    /// Whether a failed read has left the state half changed. It must then not be saved.
    #[must_use]
    pub fn is_half_changed(&self) -> bool {
        self.state.has_failed_read()
    }

    /// Whether the changed objects take enough memory for a spill.
    #[must_use]
    pub fn is_spill_due(&self) -> bool {
        self.state.objects.is_spill_due()
    }

    /// Whether the objects of a spill are still in memory.
    #[must_use]
    pub const fn is_spilling(&self) -> bool {
        self.state.objects.is_spilling()
    }

    /// Sets the changed objects aside after the entry `upto`. The caller runs the spill in the background.
    /// This waits for the previous one. `None` without a store.
    ///
    /// # Errors
    /// If the previous spill failed.
    pub fn begin_spill(&mut self, upto: LogIndex) -> Result<Option<Arc<Spill>>, StoreFault> {
        self.state.objects.begin_spill(Some(upto))
    }

    /// Frees the memory of a spill, if one has ended. Returns whether it did.
    ///
    /// # Errors
    /// The store's first fault, whichever thread met it.
    pub fn poll_store(&mut self) -> Result<bool, StoreFault> {
        let objects = &mut self.state.objects;
        objects.storage.as_ref().and_then(|storage| storage.store.fault()).map_or(Ok(()), Err)?;
        if objects.has_spill_ended() { objects.end_spill().map(|()| true) } else { Ok(false) }
    }

    /// Replaces this build's rules, for an auditor's what-if analysis and for tests of failing rules.
    #[must_use]
    pub fn judged_by(mut self, rules: Arc<dyn Rules>) -> Self {
        self.versions = vec![rules];
        self
    }

    fn with_state(founding: &Founding, state: LedgerState) -> Self {
        let suite = founding.suite;
        let flag_keys = std::array::from_fn(|bit| {
            let bit = u8::try_from(bit).expect("a verdict has 64 bits");
            terms::term_key(suite, terms::Field::Flag, &[bit])
        });

        let context = VerifyContext {
            suite,
            origin: founding.origin.as_str().into(),
            ledger_id: founding.ledger_id(),
            signatures: HeldSignatures::default(),
        };

        let versions: Vec<Arc<dyn Rules>> = vec![
            Arc::new(V1),
            Arc::new(V2::new(founding)),
            Arc::new(V3::new(founding)),
            Arc::new(V4::new(founding)),
            Arc::new(V5::new(founding)),
            Arc::new(V6::new(founding)),
        ];

        Self { context, state, versions, flag_keys: Arc::new(flag_keys) }
    }

    /// The rules of the version in force, or the newest if this build lacks that version.
    pub(crate) fn rules(&self) -> &dyn Rules {
        let earlier = self.versions.partition_point(|rules| rules.version() < self.state.head.rules);
        &*self.versions[earlier.min(self.versions.len() - 1)]
    }

    /// Judges a record by the rules in force. Its effects include the objects that were rebuilt for it.
    pub(crate) fn judge(&mut self, candidate: &Candidate<'_>, original: Option<&Original>) -> Judgement {
        // Some nodes still have an expired report and others do not. So its correction is about nothing that they count.
        if let Body::Corrected(corrected) = candidate.body
            && original.is_some_and(|original| self.state.is_expired(&original.stub, candidate.accepted_at))
        {
            let body = Body::Corrected(v1::Corrected { target: None, ..corrected.clone() });
            return self.rules().judge(&self.state, &Candidate { body: &body, ..candidate.clone() });
        }

        self.state.rebuilt = self.rules().rebuild(&self.state, candidate, original);
        let judged = self.rules().judge(&self.state, candidate);
        let rebuilt = std::mem::take(&mut self.state.rebuilt);

        let mut accepted = judged?;
        accepted.effects.objects.splice(..0, rebuilt.objects);
        Ok(accepted)
    }

    /// What the verify stage needs to know.
    #[must_use]
    pub fn context(&self) -> VerifyContext {
        self.context.clone()
    }

    /// The ledger's ID.
    #[must_use]
    pub const fn ledger_id(&self) -> LedgerId {
        self.context.ledger_id
    }

    /// The current state.
    #[must_use]
    pub const fn state(&self) -> &LedgerState {
        &self.state
    }

    /// A view of the state, which later entries do not change.
    #[must_use]
    pub fn view(&self) -> StateView {
        self.state.view()
    }

    /// Applies the next entry. Deterministic: it reads only the entry, the state, and the records that its corrections
    /// are about. `read` gives such a record of an earlier entry, or `None` if the ledger wrote that leaf.
    ///
    /// # Errors
    /// [`Halt`], or the error of `read`. The entry has no result, and no later one may be applied to this state.
    pub fn apply<E: From<Halt>>(
        &mut self,
        at: EntryPosition,
        batch: &VerifiedBatch,
        mut read: impl FnMut(LeafIndex) -> Result<Option<Original>, E>,
    ) -> Result<Applied, E> {
        let mut read_error = None;
        let applied = apply::apply(self, at, batch, &mut |leaf| {
            read(leaf).map_err(|error| {
                read_error = Some(error);
                Unreadable
            })
        });

        read_error.map_or_else(|| Ok(applied?), Err)
    }
}
