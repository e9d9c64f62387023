//! A view of the state after one entry, for reads, digests and dumps in the background.

use std::ops::Range;
use std::sync::Arc;

use muniment_core::members::MemberList;
use muniment_core::state_digest::StateDigest;
use muniment_core::tree::root_of;
use muniment_core::{BureauNumber, Hash, LeafIndex, LedgerId, Suite, Tree, UnixMillis};

use super::entities::{AdmissionKey, Head};
use super::exchanges::{ExchangeLog, ExchangeSide, SideReport};
use super::layout::{Layout as _, put_count};
use super::names::Names;
use super::object::{Entity, Object, PREFIX_EXCHANGE, PREFIX_HEAD, PREFIX_MEMBERS, PREFIX_REQUEST};
use super::objects::{BUCKETS, Objects, bucket_of};
use super::read_state;
use super::requests::{Request, RequestKey, RequestLog};

pub(crate) const DUMP_TITLE: &[u8] = b"muniment/v1/world\0";

/// The number of buckets whose window objects are sorted at a time. The windows hold two million objects, and
/// a list of them all would be the largest thing in a node's memory.
const GATHERED_BUCKETS: usize = 1024;
const BLOCK_HEAD: usize = 4;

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

/// An object of a window, sorted into its bucket.
#[derive(Clone, Copy)]
enum Windowed<'a> {
    Request(&'a RequestKey, &'a Request),
    Exchange(u64, &'a SideReport),
}

/// The objects of one bucket, encoded as in its leaf input: a key block and a value block each.
#[derive(Default)]
struct Bucket {
    bytes: Vec<u8>,
    /// The range of each object's key, and the end of its value.
    objects: Vec<(Range<usize>, usize)>,
}

impl Windowed<'_> {
    fn put_key(&self, out: &mut Vec<u8>) {
        match self {
            Self::Request(key, _) => {
                out.push(PREFIX_REQUEST);
                key.put(out);
            }
            Self::Exchange(_, side) => {
                out.push(PREFIX_EXCHANGE);
                side.name.put(out);
            }
        }
    }

    fn put_value(&self, out: &mut Vec<u8>) {
        match self {
            Self::Request(_, request) => request.put(out),
            Self::Exchange(number, side) => {
                ExchangeSide { number: *number, content: side.content }.put(out);
            }
        }
    }
}

impl Bucket {
    fn clear(&mut self) {
        self.bytes.clear();
        self.objects.clear();
    }

    fn add(&mut self, put_key: impl FnOnce(&mut Vec<u8>), put_value: impl FnOnce(&mut Vec<u8>)) {
        let key = put_block(&mut self.bytes, put_key);
        let value = put_block(&mut self.bytes, put_value);
        self.objects.push((key, value.end));
    }

    /// Appends the leaf input: the objects ascending by key.
    fn put_sorted(&mut self, out: &mut Vec<u8>) {
        let Self { bytes, objects } = self;
        objects.sort_unstable_by(|(a, _), (b, _)| bytes[a.clone()].cmp(&bytes[b.clone()]));
        for (key, end) in objects {
            out.extend_from_slice(&bytes[key.start - BLOCK_HEAD..*end]);
        }
    }
}

/// Appends a length-prefixed block, and returns the range of its content.
fn put_block(out: &mut Vec<u8>, put: impl FnOnce(&mut Vec<u8>)) -> Range<usize> {
    let start = out.len() + BLOCK_HEAD;
    out.extend_from_slice(&[0; BLOCK_HEAD]);
    put(out);
    let length = u32::try_from(out.len() - start).expect("an object of the state is far below 4 GiB");
    out[start - BLOCK_HEAD..start].copy_from_slice(&length.to_be_bytes());
    start..out.len()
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

    /// The object of a key.
    #[must_use]
    pub fn get<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.objects.get(key)
    }

    /// The bureaus' names and party lists.
    #[must_use]
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// All objects outside the windows.
    pub(crate) fn objects(&self) -> impl Iterator<Item = &Object> {
        (0..BUCKETS).flat_map(|bucket| self.objects.bucket(bucket)).map(|(_, object)| object)
    }

    /// Checks that a key may have signed the admission of a bureau's leaf. The state never drops a key, but
    /// it may be older than the leaf; an unknown key is then accepted.
    ///
    /// # Errors
    /// A message that says whose key it is.
    pub fn check_signer(
        &self,
        leaf: LeafIndex,
        submitter: BureauNumber,
        public_key: &[u8; 32],
    ) -> Result<(), String> {
        match self.get::<AdmissionKey>(public_key) {
            Some(key) if key.bureau == submitter => Ok(()),
            None if leaf >= self.head().size.next_leaf() => Ok(()),
            Some(key) => Err(format!("bureau {} signed for leaf {leaf} of bureau {submitter}", key.bureau)),
            None => {
                Err(format!("a key that no bureau ever had signed for leaf {leaf} of bureau {submitter}"))
            }
        }
    }

    /// The bureau for which a key may sign admissions at `now`, as in [`super::LedgerState::signer`]. This is
    /// only a prediction: apply uses the state at its entry.
    #[must_use]
    pub fn signer(&self, public_key: &[u8; 32], now: UnixMillis) -> Option<BureauNumber> {
        read_state::signer(self, public_key, now)
    }

    /// The root over the 4,096 buckets (`docs/internals/node-format.md`, "State"). It hashes the whole state,
    /// so it is computed in the background, for snapshots.
    #[must_use]
    pub fn digest(&self) -> Hash {
        let mut leaves = Vec::with_capacity(BUCKETS);
        self.for_each_bucket(|_, bucket| leaves.push(self.suite.leaf(Tree::World, bucket)));
        root_of(self.suite, Tree::World, leaves)
    }

    /// This view's state digest, as in a snapshot statement. `index_root` must be for this view's size.
    #[must_use]
    pub fn state_digest(&self, index_root: Hash) -> StateDigest {
        StateDigest {
            size: self.head.size,
            log_index: self.head.log_index,
            raft_term: self.head.raft_term,
            index_root,
            state_digest: self.digest(),
            members_digest: self.members.digest(self.suite),
            rules: self.head.rules,
        }
    }

    /// Writes the state dump: the title, the ledger ID, and for each bucket its object count (u32) and its
    /// leaf input for the digest. Equal states have equal dumps.
    pub fn dump(&self, ledger_id: &LedgerId, out: &mut dyn FnMut(&[u8])) {
        out(DUMP_TITLE);
        out(&ledger_id.0);
        self.for_each_bucket(|objects, bucket| {
            let mut count = Vec::with_capacity(4);
            put_count(objects, &mut count);
            out(&count);
            out(bucket);
        });
    }

    /// Calls `each` with the number of objects and the leaf input of every bucket, in order.
    fn for_each_bucket(&self, mut each: impl FnMut(usize, &[u8])) {
        let buckets = self.windowed_buckets();
        let singletons = self.singletons();
        let (mut objects, mut input) = (Bucket::default(), Vec::new());
        for first in (0..BUCKETS).step_by(GATHERED_BUCKETS) {
            let group = first..first + GATHERED_BUCKETS;
            let is_here = |number: u16| group.contains(&usize::from(number));
            let mut gathered = Vec::with_capacity(buckets.iter().filter(|number| is_here(**number)).count());
            gathered
                .extend(buckets.iter().copied().zip(self.windowed()).filter(|(number, _)| is_here(*number)));
            gathered.sort_unstable_by_key(|(number, _)| *number);
            let mut left = gathered.as_slice();
            for bucket in group.clone() {
                let end = left.partition_point(|(number, _)| usize::from(*number) == bucket);
                let (here, rest) = left.split_at(end);
                left = rest;
                objects.clear();
                for (key, object) in self.objects.bucket(bucket) {
                    objects.add(|out| out.extend_from_slice(key), |out| object.put(out));
                }
                for (_, object) in here {
                    objects.add(|out| object.put_key(out), |out| object.put_value(out));
                }
                for (_, key, value) in singletons.iter().filter(|(number, ..)| *number == bucket) {
                    objects.add(|out| out.extend_from_slice(key), |out| out.extend_from_slice(value));
                }
                input.clear();
                objects.put_sorted(&mut input);
                each(objects.objects.len(), &input);
            }
        }
    }

    fn windowed(&self) -> impl Iterator<Item = Windowed<'_>> {
        let requests = self.requests.entries().map(|(key, request)| Windowed::Request(key, request));
        let exchanges = self.exchanges.entries().map(|(number, side)| Windowed::Exchange(number, side));
        requests.chain(exchanges)
    }

    /// The bucket of each of the windows' objects, in the windows' order.
    fn windowed_buckets(&self) -> Vec<u16> {
        let mut key = Vec::new();
        let number = |object: Windowed<'_>| {
            key.clear();
            object.put_key(&mut key);
            u16::try_from(bucket_of(self.suite, &key)).expect("a bucket's number has 12 bits")
        };
        self.windowed().map(number).collect()
    }

    /// The bucket, key and value of the head and of the member list.
    fn singletons(&self) -> [(usize, [u8; 1], Vec<u8>); 2] {
        let mut head = Vec::new();
        self.head.put(&mut head);
        let singletons = [([PREFIX_HEAD], head), ([PREFIX_MEMBERS], self.members.encode())];
        singletons.map(|(key, value)| (bucket_of(self.suite, &key), key, value))
    }
}
