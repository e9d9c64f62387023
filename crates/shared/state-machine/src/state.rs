//! The state machine state: everything that apply reads besides the current entry.
//!
//! It depends only on the log, and has a deterministic encoding. The ledger's derived leaves commit to its
//! digest, and a restart begins with its dump. Whatever one bureau can make grow moves to an object store
//! (`docs/internals/storage.md`).

mod base;
mod cells;
pub mod changes;
pub mod counted;
pub mod dump;
mod encode;
pub mod entities;
pub mod exchanges;
pub mod floors;
pub mod history;
mod journal;
pub mod last_change;
pub mod layout;
pub mod licence_terms;
mod loaded;
pub mod names;
pub mod object;
pub(crate) mod objects;
mod opaque_map;
pub mod period;
mod prefetch;
pub(crate) mod read_state;
mod reading;
pub mod requests;
mod spill;
pub mod store;
pub mod stream;
pub mod streams;
mod view;

use std::sync::Arc;

use muniment_core::founding::Founding;
use muniment_core::members::MemberList;
use muniment_core::{BureauNumber, LeafIndex, LogIndex, RaftTerm, RulesVersion, Suite, TreeSize, UnixMillis};

pub(crate) use self::cells::BUCKETS;
pub use self::encode::Sink;
use self::entities::{AdmissionKey, Bureau, Head, Node};
use self::exchanges::ExchangeWindow;
use self::history::StreamClock;
use self::loaded::Loaded;
use self::names::Names;
use self::object::{BureauCode, Entity, Proposals};
use self::objects::{Located, Objects};
pub use self::reading::Reading;
use self::requests::RequestWindow;
pub use self::spill::Spill;
use self::store::StoreFault;
use self::stream::{Stream, StreamContent};
use self::streams::{StreamName, Streams};
pub use self::view::StateView;
use crate::judge::Effects;

/// The state machine state. Only apply and replay change it.
#[derive(Clone, Debug)]
pub struct LedgerState {
    pub(crate) suite: Suite,
    pub(crate) head: Head,
    pub(crate) members: Arc<MemberList>,
    /// The list that starts at the end of the batch being applied.
    pub(crate) next_members: Option<MemberList>,
    /// The rules version that starts at the end of the batch being applied.
    pub(crate) next_rules: Option<RulesVersion>,
    /// The number of registered bureaus, which share the request ID window.
    pub(crate) bureaus: usize,
    pub(crate) objects: Objects,
    pub(crate) requests: RequestWindow,
    pub(crate) exchanges: ExchangeWindow,
    /// An index of the streams in `objects`.
    pub(crate) streams: Streams,
    /// An index of the bureaus and party lists in `objects`.
    pub(crate) names: Arc<Names>,
    /// The stored objects that the current record has read.
    loaded: Loaded,
    /// The objects that were rebuilt for the current record. They replace those in `objects` while it is judged.
    pub(crate) rebuilt: Effects,
}

impl LedgerState {
    /// The state of a ledger before its first entry.
    #[must_use]
    pub fn found(founding: &Founding) -> Self {
        let mut objects = Objects::new(founding.suite);
        let mut names = Names::default();

        for founder in &founding.founders {
            let key = AdmissionKey { bureau: founder.number, certificate: None, retired: false };
            let node = Node { bureau: founder.number, rules_max: founding.rules, removed: false };

            for identifier in founder.identifiers() {
                objects.put(&identifier, BureauCode(founder.number));
            }
            names.add_bureau(founder.number, founder.identifiers(), false, None);
            objects.put(&founder.number, Bureau::of_node(founder));
            objects.put(&founder.admission_key, key);
            objects.put(&founder.node_id, node);
        }

        let head = Head {
            size: TreeSize(0),
            accepted_at: UnixMillis(0),
            log_index: LogIndex(0),
            raft_term: RaftTerm(0),
            rules: founding.rules,
            derived_size: TreeSize(0),
            derived_leaf: LeafIndex(0),
        };

        Self {
            suite: founding.suite,
            head,
            members: Arc::new(founding.members()),
            next_members: None,
            next_rules: None,
            bureaus: founding.founders.len(),
            objects,
            requests: RequestWindow::new(),
            exchanges: ExchangeWindow::new(),
            streams: Streams::default(),
            names: Arc::new(names),
            loaded: Loaded::default(),
            rebuilt: Effects::none(),
        }
    }

    /// Puts the next member list in force. Admission keys become valid and retire exactly here, at the end of
    /// a batch, because verifiers find them in the list that is in force at a leaf.
    pub(crate) fn begin_epoch(&mut self, members: MemberList) {
        let ended = std::mem::replace(&mut self.members, Arc::new(members));

        for member in ended.members.iter().filter(|member| self.members.by_node_id(member.node_id).is_none())
        {
            let bureau = member.number;
            let rules_max = self.head.rules;
            self.objects.put(&member.node_id, Node { bureau, rules_max, removed: true });
            self.objects
                .put(&member.admission_key, AdmissionKey { bureau, certificate: None, retired: true });

            // Its keys may have been stolen, so its open approvals must not count for the bureau's next node.
            if let Some(Proposals(mut proposals)) = self.objects.get(&()).cloned() {
                for open in proposals.iter_mut().filter(|proposal| proposal.adopted.is_none()) {
                    open.approvals.retain(|approval| approval.bureau != bureau);
                }
                proposals.retain(|proposal| !proposal.approvals.is_empty());
                self.objects.put(&(), Proposals(proposals));
            }
        }

        // Do this second, because a replacement may have the keys of the node that left.
        for member in &self.members.members {
            let key = AdmissionKey { bureau: member.number, certificate: None, retired: false };
            self.objects.put(&member.admission_key, key);
        }
    }

    /// Adds a record to its stream. Another stream may become dormant to make room.
    pub(crate) fn add_to_stream(
        &mut self,
        name: StreamName,
        located: &Located<Stream>,
        content: StreamContent,
    ) {
        let now = self.head.accepted_at;
        let before = self.objects.get_located(located).map(|stream| (stream.used_at, stream.is_dormant()));
        self.objects.update(located, |stream| {
            stream.insert(content, now);
            self.streams.update(name, before, stream);
        });

        if let Some(name) = self.streams.longest_unused() {
            let located = self.objects.locate(&name);
            self.objects.update(&located, |stream: &mut Stream| {
                let before = Some((stream.used_at, stream.is_dormant()));
                stream.make_dormant();
                self.streams.update(name, before, stream);
            });
        }
    }

    /// Removes the streams that were not used for a year.
    pub(crate) fn expire_streams(&mut self) {
        while let Some(name) = self.streams.pop_expired(self.head.accepted_at) {
            self.objects.remove::<Stream>(&name);
            self.objects.remove::<StreamClock>(&name);
        }
    }

    /// The ledger's hash suite.
    #[must_use]
    pub const fn suite(&self) -> Suite {
        self.suite
    }

    /// The ledger's current size, time, log position and rules version.
    #[must_use]
    pub const fn head(&self) -> &Head {
        &self.head
    }

    /// The members of the epoch in force.
    #[must_use]
    pub fn members(&self) -> &MemberList {
        &self.members
    }

    /// The members as they will be at the end of the batch being applied.
    #[must_use]
    pub fn upcoming_members(&self) -> &MemberList {
        self.next_members.as_ref().unwrap_or(&self.members)
    }

    /// The object of a key. If it cannot be read, it seems absent, and [`Self::settle`] fails.
    #[must_use]
    pub(crate) fn get<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.rebuilt.get(key).or_else(|| self.objects.load(key, &self.loaded))
    }

    pub(crate) fn has_failed_read(&self) -> bool {
        self.loaded.check().is_err()
    }

    /// Makes [`Self::settle`] fail from now on, because the entry cannot be finished.
    pub(crate) fn abandon(&self, why: String) {
        self.loaded.fail(StoreFault(why));
    }

    /// Ends the work on one record of the entry `log_index`, and makes room in memory for the next.
    ///
    /// After a fault, this state and all results since the last call must be dropped. They may rest on an
    /// object that only seemed absent. Nothing of them reaches the store, and every later call fails too.
    pub(crate) fn settle(&mut self, log_index: LogIndex) -> Result<(), StoreFault> {
        self.rebuilt = Effects::none();
        self.loaded.clear();
        self.loaded.check()?;
        self.objects.make_room(Some(log_index))
    }

    /// The bureaus' names and party lists.
    #[must_use]
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// The request ID window.
    #[must_use]
    pub const fn requests(&self) -> &RequestWindow {
        &self.requests
    }

    /// The bureau whose admissions a key may sign at `now`; `None` if unknown, retired, expired or revoked.
    #[must_use]
    pub(crate) fn signer(&self, public_key: &[u8; 32], now: UnixMillis) -> Option<BureauNumber> {
        read_state::signer(self, public_key, now)
    }

    /// A view that later changes do not affect. It copies a few hundred pointers, whatever the state's size.
    #[must_use]
    pub fn view(&self) -> StateView {
        StateView {
            suite: self.suite,
            head: self.head.clone(),
            members: Arc::clone(&self.members),
            objects: self.objects.clone(),
            names: Arc::clone(&self.names),
            requests: self.requests.log(),
            exchanges: self.exchanges.log(),
        }
    }
}
