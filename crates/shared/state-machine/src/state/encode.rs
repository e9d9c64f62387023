//! Encodes a view, bucket by bucket, for its digest and its dump (`docs/internals/node-format.md`, "State").

use std::ops::Range;

use muniment_core::tree::root_of;
use muniment_core::{BureauNumber, Hash, LeafHasher, LedgerId, Suite, Tree};

use super::StateView;
use super::base::Base;
use super::cells::{BUCKETS, bucket_of};
use super::exchanges::{BureauSide, Remembered, SHARED_QUEUE, SharedSide};
use super::layout::{Layout as _, put_count};
use super::object::{PREFIX_BUREAU_SIDE, PREFIX_HEAD, PREFIX_MEMBERS, PREFIX_REQUEST, PREFIX_SHARED_SIDE};
use super::requests::{Request, RequestKey};
use super::store::StoreFault;

pub(super) const DUMP_TITLE: &[u8] = b"muniment/v1/world\0";

/// The number of buckets whose window objects are sorted at a time. The windows hold two million objects, and
/// a list of them all would be the largest thing in a node's memory.
const GATHERED_BUCKETS: usize = 1024;
/// A larger bucket is read from the store twice instead of being buffered: a bureau can aim its keys at one.
const BUFFERED_BYTES_MAX: usize = 8 * 1024 * 1024;
const BLOCK_HEAD: usize = 4;

/// Receives bytes in order.
pub type Sink<'a, E> = &'a mut dyn FnMut(&[u8]) -> Result<(), E>;

/// The next part of the encoding.
enum Piece<'a> {
    /// A bucket begins, with this encoded number of objects.
    Count(&'a [u8]),
    /// A part of that bucket's leaf input.
    Objects(&'a [u8]),
}

/// Computes the state's digest from its buckets, in order.
pub(super) struct Digest {
    suite: Suite,
    leaves: Vec<Hash>,
    bucket: Option<LeafHasher>,
}

impl Digest {
    pub(super) fn new(suite: Suite) -> Self {
        Self { suite, leaves: Vec::with_capacity(BUCKETS), bucket: None }
    }

    pub(super) fn begin_bucket(&mut self) {
        let ended = self.bucket.replace(LeafHasher::new(self.suite, Tree::World));
        self.leaves.extend(ended.map(LeafHasher::finish));
    }

    pub(super) fn update(&mut self, bytes: &[u8]) {
        self.bucket.iter_mut().for_each(|bucket| bucket.update(bytes));
    }

    pub(super) fn finish(mut self) -> Hash {
        self.begin_bucket();
        root_of(self.suite, Tree::World, self.leaves)
    }
}

/// An object of a window, sorted into its bucket.
#[derive(Clone, Copy)]
enum Windowed<'a> {
    Request(&'a RequestKey, &'a Request),
    /// A side with its queue, and its number in that queue.
    Exchange(BureauNumber, u64, &'a Remembered),
}

impl Windowed<'_> {
    fn put_key(&self, out: &mut Vec<u8>) {
        match self {
            Self::Request(key, _) => {
                out.push(PREFIX_REQUEST);
                key.put(out);
            }
            Self::Exchange(queue, _, side) => {
                out.push(if *queue == SHARED_QUEUE { PREFIX_SHARED_SIDE } else { PREFIX_BUREAU_SIDE });
                side.name.put(out);
            }
        }
    }

    fn put_value(&self, out: &mut Vec<u8>) {
        match *self {
            Self::Request(_, request) => request.put(out),
            Self::Exchange(SHARED_QUEUE, number, side) => {
                SharedSide { number, content: side.content }.put(out)
            }
            Self::Exchange(submitter, _, &Remembered { leaf, content, small, .. }) => {
                BureauSide { submitter, leaf, content, small }.put(out);
            }
        }
    }
}

/// The objects of one bucket that are in memory, encoded as in its leaf input: a key block and a value block
/// each.
#[derive(Default)]
struct Bucket {
    bytes: Vec<u8>,
    objects: Vec<Encoded>,
}

/// Where an object is in its [`Bucket`].
struct Encoded {
    key: Range<usize>,
    value_end: usize,
    /// The first eight bytes of the key, padded with NUL bytes. They decide most comparisons.
    key_start: u64,
}

impl Bucket {
    fn clear(&mut self) {
        self.bytes.clear();
        self.objects.clear();
    }

    fn add(&mut self, put_key: impl FnOnce(&mut Vec<u8>), put_value: impl FnOnce(&mut Vec<u8>)) {
        let key = put_block(&mut self.bytes, put_key);
        let value = put_block(&mut self.bytes, put_value);

        let mut key_start = [0; 8];
        let length = key.len().min(key_start.len());
        key_start[..length].copy_from_slice(&self.bytes[key.start..key.start + length]);
        self.objects.push(Encoded { key, value_end: value.end, key_start: u64::from_be_bytes(key_start) });
    }

    fn sort(&mut self) {
        let Self { bytes, objects } = self;
        let key = |object: &Encoded| &bytes[object.key.clone()];
        objects.sort_unstable_by(|a, b| a.key_start.cmp(&b.key_start).then_with(|| key(a).cmp(key(b))));
    }

    /// Passes on each encoded object, ascending by key, with those of the store that memory does not replace.
    fn merge<E: From<StoreFault>>(&self, stored: Option<(&Base, usize)>, each: Sink<'_, E>) -> Result<(), E> {
        let encoded = |object: &Encoded| &self.bytes[object.key.start - BLOCK_HEAD..object.value_end];
        let mut own = self.objects.iter().peekable();

        if let Some((base, bucket)) = stored {
            let mut result = Ok(());
            let mut object = Vec::new();
            let mut take = |key: &[u8], value: &[u8]| {
                while let Some(next) = own.next_if(|own| self.bytes[own.key.clone()] <= *key) {
                    each(encoded(next))?;
                    if self.bytes[next.key.clone()] == *key {
                        return Ok(());
                    }
                }

                object.clear();
                put_block(&mut object, |out| out.extend_from_slice(key));
                put_block(&mut object, |out| out.extend_from_slice(value));
                each(&object)
            };

            base.scan(bucket, &mut |key, value| {
                result = take(key, value);
                result.is_ok()
            })?;
            result?;
        }

        own.try_for_each(|next| each(encoded(next)))
    }

    fn encode<E: From<StoreFault>>(
        &self,
        stored: Option<(&Base, usize)>,
        buffer: &mut Vec<u8>,
        out: &mut dyn FnMut(Piece<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let (mut count, mut bytes) = (0, 0);
        buffer.clear();
        self.merge::<E>(stored, &mut |object| {
            (count, bytes) = (count + 1, bytes + object.len());
            if bytes <= BUFFERED_BYTES_MAX {
                buffer.extend_from_slice(object);
            }
            Ok(())
        })?;

        let mut encoded_count = Vec::with_capacity(4);
        put_count(count, &mut encoded_count);
        out(Piece::Count(&encoded_count))?;

        if bytes <= BUFFERED_BYTES_MAX {
            return out(Piece::Objects(buffer));
        }
        self.merge(stored, &mut |object| out(Piece::Objects(object)))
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
    /// The root over the 4,096 buckets. It hashes the whole state, so it is computed in the background.
    ///
    /// # Errors
    /// If the object store cannot be read.
    pub fn digest(&self) -> Result<Hash, StoreFault> {
        self.dump(&LedgerId([0; 32]), &mut |_| Ok(()))
    }

    /// Writes the full state dump, and returns the [`Self::digest`]. The dump is the title, the ledger ID,
    /// and for each bucket its object count (u32) and its leaf input. Equal states have equal dumps.
    ///
    /// # Errors
    /// The first error of `out`, or a fault of the object store.
    pub fn dump<E: From<StoreFault>>(&self, ledger_id: &LedgerId, out: Sink<'_, E>) -> Result<Hash, E> {
        out(DUMP_TITLE)?;
        out(&ledger_id.0)?;

        let mut digest = Digest::new(self.suite);
        self.encode(self.objects.base.as_deref(), &mut |piece| match piece {
            Piece::Count(bytes) => {
                digest.begin_bucket();
                out(bytes)
            }
            Piece::Objects(bytes) => {
                digest.update(bytes);
                out(bytes)
            }
        })?;

        Ok(digest.finish())
    }

    /// Writes a dump of what is in memory. That is the full dump until a spill has ended.
    pub fn dump_memory(&self, ledger_id: &LedgerId, out: &mut dyn FnMut(&[u8])) {
        out(DUMP_TITLE);
        out(&ledger_id.0);
        let written =
            self.encode::<StoreFault>(None, &mut |(Piece::Count(bytes) | Piece::Objects(bytes))| {
                out(bytes);
                Ok(())
            });
        written.expect("the store is not read");
    }

    fn encode<E: From<StoreFault>>(
        &self,
        base: Option<&Base>,
        out: &mut dyn FnMut(Piece<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let buckets = self.windowed_buckets();
        let singletons = self.singletons();
        let mut objects = Bucket::default();
        let mut buffer = Vec::new();

        for first in (0..BUCKETS).step_by(GATHERED_BUCKETS) {
            for (bucket, here) in (first..).zip(self.gather(&buckets, first)) {
                objects.clear();
                for (key, object) in self.objects.in_memory(bucket) {
                    objects.add(|out| out.extend_from_slice(key), |out| object.put(out));
                }
                for object in &here {
                    objects.add(|out| object.put_key(out), |out| object.put_value(out));
                }
                for (_, key, value) in singletons.iter().filter(|(number, ..)| *number == bucket) {
                    objects.add(|out| out.extend_from_slice(key), |out| out.extend_from_slice(value));
                }

                objects.sort();
                objects.encode(base.map(|base| (base, bucket)), &mut buffer, out)?;
            }
        }

        Ok(())
    }

    fn windowed(&self) -> impl Iterator<Item = Windowed<'_>> {
        let requests = self.requests.entries().map(|(key, request)| Windowed::Request(key, request));
        let exchanges =
            self.exchanges.entries().map(|(queue, number, side)| Windowed::Exchange(queue, number, side));
        requests.chain(exchanges)
    }

    /// The bucket of each of the windows' objects, in the windows' order.
    fn windowed_buckets(&self) -> Vec<u16> {
        let mut key = Vec::new();
        let mut number = |object: Windowed<'_>| {
            key.clear();
            object.put_key(&mut key);
            u16::try_from(bucket_of(self.suite, &key)).expect("a bucket's number has 12 bits")
        };

        let requests = self.requests.entries().map(|(key, request)| number(Windowed::Request(key, request)));
        let mut buckets: Vec<u16> = requests.collect();
        // A side's number is no part of its key.
        buckets.extend(self.exchanges.buckets(|queue, side| number(Windowed::Exchange(queue, 0, side))));
        buckets
    }

    /// The windows' objects in each of the [`GATHERED_BUCKETS`] buckets from `first` on.
    fn gather(&self, buckets: &[u16], first: usize) -> Vec<Vec<Windowed<'_>>> {
        let position =
            |bucket: &u16| usize::from(*bucket).checked_sub(first).filter(|at| *at < GATHERED_BUCKETS);

        let mut counts = vec![0; GATHERED_BUCKETS];
        for at in buckets.iter().filter_map(position) {
            counts[at] += 1;
        }

        let mut gathered: Vec<Vec<_>> = counts.into_iter().map(Vec::with_capacity).collect();
        for (bucket, object) in buckets.iter().zip(self.windowed()) {
            if let Some(at) = position(bucket) {
                gathered[at].push(object);
            }
        }
        gathered
    }

    /// The bucket, key and value of the head and of the member list.
    fn singletons(&self) -> [(usize, [u8; 1], Vec<u8>); 2] {
        let mut head = Vec::new();
        self.head.put(&mut head);
        let singletons = [([PREFIX_HEAD], head), ([PREFIX_MEMBERS], self.members.encode())];
        singletons.map(|(key, value)| (bucket_of(self.suite, &key), key, value))
    }
}
