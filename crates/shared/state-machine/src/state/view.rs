//! A view of the state after one entry, for reads, digests and dumps in the background.

use std::sync::Arc;

use muniment_core::members::MemberList;
use muniment_core::state_digest::StateDigest;
use muniment_core::{Hash, Suite};

use super::entities::Head;
use super::exchanges::ExchangeLog;
use super::names::Names;
use super::object::{Object, Resident};
use super::objects::Objects;
use super::requests::RequestLog;
use super::store::{Store, StoreFault};

/// The immutable state after one entry. Cheap to clone.
#[derive(Clone, Debug)]
pub struct StateView {
    pub(super) suite: Suite,
    pub(super) head: Head,
    pub(super) members: Arc<MemberList>,
    pub(super) objects: Objects,
    pub(super) names: Arc<Names>,
    pub(super) requests: RequestLog,
    pub(super) exchanges: ExchangeLog,
}

impl StateView {
    /// The ledger's hash suite.
    #[must_use]
    pub const fn suite(&self) -> Suite {
        self.suite
    }

    /// The ledger's size, time, log position and rules version in this view.
    #[must_use]
    pub const fn head(&self) -> &Head {
        &self.head
    }

    /// The members of the epoch then in force.
    #[must_use]
    pub fn members(&self) -> &MemberList {
        &self.members
    }

    /// The object of a key, if its type is always in memory. [`Self::read`] has the others.
    #[must_use]
    pub fn get<E: Resident>(&self, key: &E::Key) -> Option<&E> {
        self.objects.get(key)
    }

    /// The bureaus' names and party lists.
    #[must_use]
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// The object store, once the state has begun to use it.
    #[must_use]
    pub fn store(&self) -> Option<&Arc<dyn Store>> {
        self.objects.store()
    }

    /// The [number](super::store::StoreSnapshot::number) of the store's snapshot that has all objects that
    /// memory lacks; 0 if it lacks none.
    #[must_use]
    pub fn store_snapshot(&self) -> u64 {
        self.objects.base.as_ref().map_or(0, |base| base.snapshot.number())
    }

    /// The object store's first fault, if there was one.
    #[must_use]
    pub fn fault(&self) -> Option<StoreFault> {
        self.store()?.fault()
    }

    /// The estimated memory of the objects that wait for a spill.
    #[must_use]
    pub fn unspilled_bytes(&self) -> u64 {
        self.objects.unspilled_bytes()
    }

    /// Visits the objects of one bucket whose key prefix is among `prefixes`, in no order.
    pub(crate) fn visit(
        &self,
        bucket: usize,
        prefixes: &[u8],
        mut each: impl FnMut(&Object),
    ) -> Result<(), StoreFault> {
        let own = self.objects.in_memory(bucket);
        own.iter().filter(|(key, _)| prefixes.contains(&key[0])).for_each(|(_, object)| each(object));

        let Some(base) = &self.objects.base else { return Ok(()) };
        let mut result = Ok(());
        base.scan(bucket, &mut |key, value| {
            let is_wanted = key.first().is_some_and(|prefix| prefixes.contains(prefix));
            if is_wanted && own.binary_search_by_key(&key, |(own, _)| own).is_err() {
                result = base.decode(key, value).map(|object| each(&object));
            }
            result.is_ok()
        })?;
        result
    }

    /// This view's state digest, as in a snapshot statement. `digest` must be its [`Self::digest`], and
    /// `index_root` must be for its size.
    #[must_use]
    pub fn state_digest(&self, digest: Hash, index_root: Hash) -> StateDigest {
        StateDigest {
            size: self.head.size,
            log_index: self.head.log_index,
            raft_term: self.head.raft_term,
            index_root,
            state_digest: digest,
            members_digest: self.members.digest(self.suite),
            rules: self.head.rules,
        }
    }
}
