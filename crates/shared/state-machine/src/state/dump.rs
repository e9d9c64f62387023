//! Restores the state from a dump. Every byte is checked, and dumping the result gives the same bytes.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::sync::Arc;

use muniment_core::founding::Founding;
use muniment_core::members::{MemberList, MembersError};
use muniment_core::reader::Reader;
use muniment_core::{Hash, LedgerId};
use thiserror::Error;

use super::LedgerState;
use super::cells::{BUCKETS, bucket_of};
use super::encode::{DUMP_TITLE, Digest};
use super::entities::{AdmissionKey, Bureau, Head};
use super::exchanges::{BureauSide, ExchangeWindow, SharedSide, SideName};
use super::layout::{Layout, LayoutError};
use super::loaded::Loaded;
use super::names::Names;
use super::object::{
    Entity as _, Object, PREFIX_BUREAU_SIDE, PREFIX_HEAD, PREFIX_MEMBERS, PREFIX_REQUEST, PREFIX_SHARED_SIDE,
    is_stored,
};
use super::objects::Objects;
use super::requests::{REFUSED, Request, RequestKey, RequestWindow};
use super::store::{Storage, StoreFault};
use super::stream::Stream;
use super::streams::Streams;
use crate::judge::Effects;

/// Why bytes are not a dump of this ledger's state. Nothing changed; restore another dump or replay the log.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RestoreError {
    /// It ends too early or too late, or cannot be read.
    #[error("state dump: {0}")]
    Read(String),
    /// The objects cannot be written to the store. This says nothing about the dump.
    #[error("cannot fill the object store: {0}")]
    Store(#[from] StoreFault),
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

impl From<io::Error> for RestoreError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::UnexpectedEof => Self::Read("it is truncated".to_owned()),
            _ => Self::Read(error.to_string()),
        }
    }
}

/// What a restored state does with the objects of the stored types.
#[derive(Clone, Debug)]
pub enum Keep {
    /// They stay in memory.
    InMemory,
    /// They move to an empty store, if they are too many for memory.
    InStore(Storage),
    /// Only admission keys are kept. Such a state can check signers, and nothing else.
    AdmissionKeys,
    /// None is kept, because a store has them all.
    Nothing,
}

struct Collected {
    keep: Keep,
    head: Option<Head>,
    members: Option<MemberList>,
    bureaus: usize,
    objects: Objects,
    requests: RequestWindow,
    contents: BTreeSet<(u32, [u8; 16], u8)>,
    shared_sides: Vec<(SideName, SharedSide)>,
    bureau_sides: Vec<(SideName, BureauSide)>,
    streams: Streams,
    names: Arc<Names>,
}

impl LedgerState {
    /// The state that a dump holds.
    pub(crate) fn restore(
        founding: &Founding,
        dump: &mut dyn Read,
        keep: Keep,
    ) -> Result<Self, RestoreError> {
        skip_header(founding, dump)?;

        let mut collected = Collected::new(founding, keep);
        let mut before = Vec::new();
        let mut key = Vec::new();
        let mut value = Vec::new();
        for bucket in 0..BUCKETS {
            for position in 0..u32::from_be_bytes(array(dump)?) {
                read_block(dump, &mut key)?;
                read_block(dump, &mut value)?;
                if position > 0 && before >= key || bucket_of(founding.suite, &key) != bucket {
                    return Err(RestoreError::Order { bucket });
                }
                collected.take(bucket, &key, &value)?;
                std::mem::swap(&mut before, &mut key);
            }
        }

        check_end(dump)?;
        collected.finish(founding)
    }

    /// The [`digest`](super::StateView::digest) of the state in a full dump. The dump has the digest's inputs
    /// in order, so nothing is restored or held in memory.
    ///
    /// # Errors
    /// If the bytes are not in the shape of a dump of this ledger.
    pub fn digest_of_dump(founding: &Founding, dump: &mut dyn Read) -> Result<Hash, RestoreError> {
        const PIECE_BYTES: usize = 64 * 1024;

        skip_header(founding, dump)?;
        let mut digest = Digest::new(founding.suite);
        let mut piece = Vec::new();

        for _ in 0..BUCKETS {
            digest.begin_bucket();
            for _ in 0..2 * u64::from(u32::from_be_bytes(array(dump)?)) {
                let length = array(dump)?;
                piece.extend_from_slice(&length);
                let mut left = u32::from_be_bytes(length) as usize;

                while left > 0 || piece.len() >= PIECE_BYTES {
                    let start = piece.len();
                    let taken = left.min(PIECE_BYTES);
                    piece.resize(start + taken, 0);
                    dump.read_exact(&mut piece[start..])?;
                    left -= taken;
                    // Hashing is several times faster in large pieces.
                    if piece.len() >= PIECE_BYTES {
                        digest.update(&piece);
                        piece.clear();
                    }
                }
            }

            digest.update(&piece);
            piece.clear();
        }

        check_end(dump)?;
        Ok(digest.finish())
    }
}

/// Reads a dump of this ledger up to its first bucket.
fn skip_header(founding: &Founding, dump: &mut dyn Read) -> Result<(), RestoreError> {
    if array::<{ DUMP_TITLE.len() }>(dump)? != DUMP_TITLE {
        return Err(RestoreError::Title);
    }
    let (found, expected) = (LedgerId(array(dump)?), founding.ledger_id());
    if found == expected { Ok(()) } else { Err(RestoreError::OtherLedger { found, expected }) }
}

fn array<const N: usize>(dump: &mut dyn Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    dump.read_exact(&mut bytes).map(|()| bytes)
}

/// Reads a length-prefixed block. The length is not trusted: memory grows only with what arrives.
fn read_block(dump: &mut dyn Read, block: &mut Vec<u8>) -> io::Result<()> {
    const STEP_BYTES: usize = 1024 * 1024;
    let length = u32::from_be_bytes(array(dump)?) as usize;
    block.clear();
    while block.len() < length {
        let start = block.len();
        block.resize(length.min(start + STEP_BYTES), 0);
        dump.read_exact(&mut block[start..])?;
    }
    Ok(())
}

fn check_end(dump: &mut dyn Read) -> Result<(), RestoreError> {
    match dump.read(&mut [0])? {
        0 => Ok(()),
        _ => Err(RestoreError::Read("it has bytes after its last bucket".to_owned())),
    }
}

impl Collected {
    fn new(founding: &Founding, keep: Keep) -> Self {
        let mut objects = Objects::new(founding.suite);
        if let Keep::InStore(storage) = &keep {
            objects.attach(storage.clone(), None);
        }

        Self {
            keep,
            head: None,
            members: None,
            bureaus: 0,
            objects,
            requests: RequestWindow::new(),
            contents: BTreeSet::new(),
            shared_sides: Vec::new(),
            bureau_sides: Vec::new(),
            streams: Streams::default(),
            names: Arc::default(),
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
            PREFIX_SHARED_SIDE => {
                self.shared_sides.push((read(key, 1).map_err(layout)?, read(value, 0).map_err(layout)?));
            }
            PREFIX_BUREAU_SIDE => {
                self.bureau_sides.push((read(key, 1).map_err(layout)?, read(value, 0).map_err(layout)?));
            }
            prefix if is_stored(prefix) && !self.keeps(prefix) => {}
            prefix => {
                let object = Object::read(key, value).map_err(layout)?;
                let object = object.ok_or(RestoreError::Prefix { bucket, prefix })?;

                self.bureaus += usize::from(Bureau::of(&object).is_some());
                if let Some(stream) = Stream::of(&object) {
                    self.streams.update(read(key, 1).map_err(layout)?, None, stream);
                }
                Names::update(&mut self.names, key, &object);

                self.objects.put_encoded(key, object);
                self.objects.make_room(None)?;
            }
        }

        Ok(())
    }

    const fn keeps(&self, prefix: u8) -> bool {
        match self.keep {
            Keep::InMemory | Keep::InStore(_) => true,
            Keep::AdmissionKeys => prefix == AdmissionKey::PREFIX,
            Keep::Nothing => false,
        }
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

        let exchanges = ExchangeWindow::restored(self.shared_sides, self.bureau_sides);
        let exchanges = exchanges.map_err(RestoreError::Contradiction)?;

        // Only a spill with a position makes the store usable after a restart.
        if self.objects.base.is_some() {
            self.objects.spill_now(Some(head.log_index))?;
        }

        Ok(LedgerState {
            loaded: Loaded::default(),
            rebuilt: Effects::none(),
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
