//! Restores the state from a dump. Every byte is checked, and dumping the result gives the same bytes.

use std::collections::BTreeSet;
use std::sync::Arc;

use muniment_core::founding::Founding;
use muniment_core::members::{MemberList, MembersError};
use muniment_core::reader::{Reader, ShapeError};
use muniment_core::tree::root_of;
use muniment_core::{Hash, LedgerId, Tree};
use thiserror::Error;

use super::LedgerState;
use super::counted::CountedIndex;
use super::entities::{Bureau, Head};
use super::exchanges::{EXCHANGE_SIDES_MAX, ExchangeSide, ExchangeWindow, SideName, SideReport};
use super::layout::{Layout, LayoutError};
use super::names::Names;
use super::object::{Entity as _, Object, PREFIX_EXCHANGE, PREFIX_HEAD, PREFIX_MEMBERS, PREFIX_REQUEST};
use super::objects::{BUCKETS, Objects, bucket_of};
use super::requests::{REFUSED, Request, RequestKey, RequestWindow};
use super::stream::Stream;
use super::streams::Streams;
use super::view::DUMP_TITLE;

/// Why bytes are not a dump of this ledger's state. Nothing changed; restore another dump or replay the log.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RestoreError {
    /// Too few or too many bytes.
    #[error("state dump: {0}")]
    Shape(#[from] ShapeError),
    /// It is another kind of file, or another version.
    #[error("state dump: it does not start with {:?}", String::from_utf8_lossy(DUMP_TITLE))]
    Title,
    /// It belongs to another ledger.
    #[error("the state dump belongs to ledger {found}, not {expected}")]
    OtherLedger {
        /// The ledger in the dump.
        found: LedgerId,
        /// The ledger being restored.
        expected: LedgerId,
    },
    /// An object has a type that this build does not know.
    #[error("state dump, bucket {bucket}: key prefix {prefix:#04x} is unknown to this build")]
    Prefix {
        /// The bucket.
        bucket: usize,
        /// The prefix; 0 also for an empty key.
        prefix: u8,
    },
    /// A key or value is damaged.
    #[error("state dump, bucket {bucket}: {error}")]
    Layout {
        /// The bucket.
        bucket: usize,
        /// What is wrong.
        error: LayoutError,
    },
    /// A key is out of order, or not in the bucket of its hash.
    #[error("state dump, bucket {bucket}: keys must ascend and lie in the bucket of their hash")]
    Order {
        /// The bucket.
        bucket: usize,
    },
    /// The member list is invalid.
    #[error("state dump: {0}")]
    Members(#[from] MembersError),
    /// It is not the state that the members signed.
    #[error("state dump: {0} does not match the signed state digest")]
    DigestMismatch(&'static str),
    /// The objects contradict each other.
    #[error("state dump: {0}")]
    Contradiction(&'static str),
}

/// Bytes of an exchange's side in a dump: two lengths, prefix, name, number, content.
const SIDE_BYTES: usize = 4 + 4 + 1 + 16 + 8 + 16;

struct Collected {
    head: Option<Head>,
    members: Option<MemberList>,
    bureaus: usize,
    objects: Objects,
    requests: RequestWindow,
    contents: BTreeSet<(u32, [u8; 16], u8)>,
    sides: Vec<(SideName, ExchangeSide)>,
    streams: Streams,
    names: Arc<Names>,
    counted: CountedIndex,
}

impl LedgerState {
    /// The state that a dump holds.
    ///
    /// # Errors
    /// [`RestoreError`] says what is wrong and in which bucket.
    pub fn restore(founding: &Founding, dump: &[u8]) -> Result<Self, RestoreError> {
        let mut reader = skip_header(founding, dump)?;
        let mut collected = Collected::new(founding, dump.len());
        for bucket in 0..BUCKETS {
            let mut before: Option<&[u8]> = None;
            for _ in 0..reader.u32()? {
                let (key, value) = (reader.block()?, reader.block()?);
                if before.is_some_and(|before| before >= key) || bucket_of(founding.suite, key) != bucket {
                    return Err(RestoreError::Order { bucket });
                }
                before = Some(key);
                collected.take(bucket, key, value)?;
            }
        }
        reader.end()?;
        collected.finish(founding)
    }

    /// The [`digest`](super::StateView::digest) of the state in a dump, which has the digest's inputs in
    /// order, so nothing is restored. Fails if the bytes are not in the shape of a dump of this ledger.
    pub(crate) fn digest_of_dump(founding: &Founding, dump: &[u8]) -> Result<Hash, RestoreError> {
        let mut reader = skip_header(founding, dump)?;
        let mut leaves = Vec::with_capacity(BUCKETS);
        for _ in 0..BUCKETS {
            let objects = reader.u32()?;
            let mut bucket = reader.clone();
            for _ in 0..2 * u64::from(objects) {
                reader.block()?;
            }
            leaves.push(founding.suite.leaf(Tree::World, bucket.take(bucket.left() - reader.left())?));
        }
        reader.end()?;
        Ok(root_of(founding.suite, Tree::World, leaves))
    }
}

/// Reads a dump of this ledger up to its first bucket.
fn skip_header<'a>(founding: &Founding, dump: &'a [u8]) -> Result<Reader<'a>, RestoreError> {
    let mut reader = Reader::new(dump);
    if reader.take(DUMP_TITLE.len())? != DUMP_TITLE {
        return Err(RestoreError::Title);
    }
    let (found, expected) = (LedgerId(reader.array()?), founding.ledger_id());
    if found == expected { Ok(reader) } else { Err(RestoreError::OtherLedger { found, expected }) }
}

impl Collected {
    fn new(founding: &Founding, dump_bytes: usize) -> Self {
        Self {
            head: None,
            members: None,
            bureaus: 0,
            objects: Objects::new(founding.suite),
            requests: RequestWindow::new(),
            contents: BTreeSet::new(),
            // A large dump consists mostly of exchange sides.
            sides: Vec::with_capacity(dump_bytes / SIDE_BYTES),
            streams: Streams::default(),
            names: Arc::default(),
            counted: CountedIndex::default(),
        }
    }

    fn take(&mut self, bucket: usize, key: &[u8], value: &[u8]) -> Result<(), RestoreError> {
        let layout = |error| RestoreError::Layout { bucket, error };
        let prefix = key.first().copied().unwrap_or(0);
        match prefix {
            PREFIX_HEAD => {
                read::<()>(key, 1).map_err(layout)?;
                self.head = Some(read(value, 0).map_err(layout)?);
            }
            PREFIX_MEMBERS => {
                read::<()>(key, 1).map_err(layout)?;
                self.members = Some(MemberList::decode(value)?);
            }
            PREFIX_REQUEST => {
                let key: RequestKey = read(key, 1).map_err(layout)?;
                let request: Request = read(value, 0).map_err(layout)?;
                self.contents.insert((key.submitter.0, key.request_id.0, key.content));
                self.requests.insert(key, request);
            }
            PREFIX_EXCHANGE => {
                self.sides.push((read(key, 1).map_err(layout)?, read(value, 0).map_err(layout)?));
            }
            prefix => {
                let object = Object::read(key, value).map_err(layout)?;
                let object = object.ok_or(RestoreError::Prefix { bucket, prefix })?;
                self.bureaus += usize::from(Bureau::of(&object).is_some());
                if let Some(stream) = Stream::of(&object) {
                    self.streams.update(read(key, 1).map_err(layout)?, None, stream);
                }
                Names::update(&mut self.names, key, &object);
                self.counted.update(&self.objects, key, &object);
                self.objects.put_encoded(key.to_vec(), object);
            }
        }
        Ok(())
    }

    fn finish(mut self, founding: &Founding) -> Result<LedgerState, RestoreError> {
        let head = self.head.ok_or(RestoreError::Contradiction("there is no head"))?;
        let members = self.members.ok_or(RestoreError::Contradiction("there is no member list"))?;
        if members.origin != founding.origin {
            return Err(RestoreError::Contradiction("the member list is of another origin"));
        }
        let follows = |&(submitter, id, content): &(u32, [u8; 16], u8)| {
            matches!(content, 0 | REFUSED) || self.contents.contains(&(submitter, id, content - 1))
        };
        if !self.contents.iter().all(follows) {
            return Err(RestoreError::Contradiction("a request id's contents are not numbered from 0"));
        }
        if !self.streams.is_within_limits() {
            return Err(RestoreError::Contradiction("there are more streams than a state holds"));
        }
        self.sides.sort_unstable_by_key(|(_, side)| side.number);
        let first = self.sides.first().map_or(0, |(_, side)| side.number);
        let too_many = u64::try_from(self.sides.len()).is_ok_and(|sides| sides > EXCHANGE_SIDES_MAX);
        let gaps = self.sides.iter().zip(first..).any(|((_, side), number)| side.number != number);
        if too_many || gaps {
            return Err(RestoreError::Contradiction("the exchange sides are not one window"));
        }
        let sides = self.sides.into_iter().map(|(name, side)| SideReport { name, content: side.content });
        let exchanges = ExchangeWindow::restored(first, sides);
        Ok(LedgerState {
            suite: founding.suite,
            head,
            members: Arc::new(members),
            next_members: None,
            next_rules: None,
            bureaus: self.bureaus,
            objects: self.objects,
            requests: self.requests,
            exchanges,
            streams: self.streams,
            names: self.names,
            counted: self.counted,
        })
    }
}

/// Reads a layout that fills `bytes` after the first `skipped`.
fn read<T: Layout>(bytes: &[u8], skipped: usize) -> Result<T, LayoutError> {
    let mut reader = Reader::new(bytes);
    reader.take(skipped)?;
    let value = T::take(&mut reader)?;
    reader.end()?;
    Ok(value)
}
