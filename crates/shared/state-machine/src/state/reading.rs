//! The only way to a view's stored objects.

use std::ops::Deref;

use muniment_core::{BureauNumber, LeafIndex, UnixMillis};

use super::entities::AdmissionKey;
use super::loaded::Loaded;
use super::object::Entity;
use super::store::StoreFault;
use super::{StateView, read_state};

/// A view during [`StateView::read`]. It holds every stored object that it has returned.
#[derive(Debug)]
pub struct Reading<'a> {
    view: &'a StateView,
    loaded: Loaded,
}

impl Reading<'_> {
    /// The object of a key, of any type.
    #[must_use]
    pub fn get<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.view.objects.load(key, &self.loaded)
    }

    /// The key of a licence's objects, by any of its issuer's names.
    #[must_use]
    pub fn key_of_licence(&self, issuer: &str, licence: &str) -> (String, String) {
        read_state::ReadState::licence_key(self, issuer, licence)
    }
}

impl Deref for Reading<'_> {
    type Target = StateView;

    fn deref(&self) -> &StateView {
        self.view
    }
}

impl StateView {
    /// Runs a function that may read stored objects. It may wait for the disk.
    ///
    /// # Errors
    /// If an object could not be read. It seemed absent to the function, so that result is discarded.
    pub fn read<T>(&self, read: impl FnOnce(&Reading<'_>) -> T) -> Result<T, StoreFault> {
        let reading = Reading { view: self, loaded: Loaded::default() };
        let result = read(&reading);
        reading.loaded.check().map(|()| result)
    }

    /// Checks that a key may have signed the admission of a bureau's leaf, or says whose key it is. The state
    /// never drops a key, but it may be older than the leaf; an unknown key is then accepted.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn check_signer(
        &self,
        leaf: LeafIndex,
        submitter: BureauNumber,
        public_key: &[u8; 32],
    ) -> Result<Result<(), String>, StoreFault> {
        self.read(|state| match state.get::<AdmissionKey>(public_key) {
            Some(key) if key.bureau == submitter => Ok(()),
            None if leaf >= self.head().size.next_leaf() => Ok(()),
            Some(key) => Err(format!("bureau {} signed for leaf {leaf} of bureau {submitter}", key.bureau)),
            None => {
                Err(format!("a key that no bureau ever had signed for leaf {leaf} of bureau {submitter}"))
            }
        })
    }

    /// The bureau for which a key may sign admissions at `now`; `None` if it is unknown, retired, expired or
    /// revoked. This is only a prediction: apply uses the state at its entry.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn signer(&self, public_key: &[u8; 32], now: UnixMillis) -> Result<Option<BureauNumber>, StoreFault> {
        // Nearly all admissions are a member's, and those need no disk.
        match self.members().by_admission_key(public_key) {
            Some(member) => Ok(Some(member.number)),
            None => self.read(|state| read_state::signer(state, public_key, now)),
        }
    }
}
