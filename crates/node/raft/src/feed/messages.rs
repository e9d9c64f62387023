//! The feed: the requests that a replica or a backup sends to its bureau's member
//! (`docs/internals/node-format.md`, "Feed").

use bytes::Bytes;
use futures::future::BoxFuture;
use muniment_core::reader::Reader;
use muniment_core::roster::Roster;
use muniment_core::{LogIndex, NodeId, RaftTerm, TreeSize};

use crate::catch_up::offer::{Offer, OfferError};
use crate::log::codec::{
    CodecError, decode_entry, put_as_block, put_block, put_count, put_entry, read_bool, read_count,
};
use crate::log::type_config::RaftEntry;
use crate::peers::peer_messages::read_text;

/// Entries in one response, at most.
pub(crate) const ENTRIES_MAX: u32 = 16_384;

/// The connection to a member's feed.
pub trait Feed: Send + Sync {
    /// Sends a request at once. The future needs no runtime, and succeeds or fails within a minute.
    fn call(&self, request: Bytes) -> BoxFuture<'static, Result<Bytes, String>>;

    /// Passes on a later roster, whose CAs are to be trusted.
    fn set_roster(&self, roster: &Roster);
}

/// One request.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Request {
    /// The [`Entries`] from `next` on, once more than `size` leaves are cosigned. `roster` is the caller's
    /// latest epoch and its latest completed one.
    Entries { next: LogIndex, size: TreeSize, roster: (u64, u64) },
    /// A certified snapshot of at least `min_size` leaves, with a proof for the first `held`. If there is
    /// none, the response is empty and the member requests one.
    Snapshot { held: TreeSize, min_size: TreeSize },
    /// Bytes of a snapshot's file.
    Range { name: String, offset: u64, length: u64 },
    /// The tree size of a linearizable read.
    Size,
    /// A backup is complete.
    BackedUp,
    /// The tree size and the time of [`crate::Handle::advance_time`].
    AdvanceTime { lag_ms: u64 },
}

/// The response to [`Request::Entries`].
pub struct Entries {
    /// The leader that the member knows.
    pub leader: Option<NodeId>,
    /// The Raft term of the member's last applied entry.
    pub raft_term: RaftTerm,
    /// Whether the member runs and reaches a majority, so that its checkpoint is recent.
    pub is_current: bool,
    /// The member's roster; empty unless it differs from the caller's.
    pub roster: Vec<u8>,
    /// The latest cosigned checkpoint; empty before the first.
    pub checkpoint: Vec<u8>,
    /// `None` if the caller is to install a snapshot instead.
    pub entries: Option<Vec<RaftEntry>>,
}

/// An unverified snapshot, as a member sends it and a backup stores it.
#[derive(Clone, Debug)]
pub struct Certified {
    /// The sender's roster.
    pub roster: Vec<u8>,
    /// The manifest and its proofs.
    pub offer: Offer,
    /// The member's first checkpoint that covers the snapshot; empty if it has none.
    pub checkpoint: Vec<u8>,
}

impl Request {
    /// Its bytes.
    pub fn encode(&self) -> Bytes {
        let (kind, numbers) = match self {
            Self::Entries { next, size, roster } => (1, vec![next.0, size.0, roster.0, roster.1]),
            Self::Snapshot { held, min_size } => (2, vec![held.0, min_size.0]),
            Self::Range { offset, length, .. } => (3, vec![*offset, *length]),
            Self::Size => (4, Vec::new()),
            Self::BackedUp => (5, Vec::new()),
            Self::AdvanceTime { lag_ms } => (6, vec![*lag_ms]),
        };

        let mut bytes = vec![kind];
        bytes.extend(numbers.into_iter().flat_map(u64::to_be_bytes));
        if let Self::Range { name, .. } = self {
            put_block(&mut bytes, name.as_bytes());
        }
        bytes.into()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut reader = Reader::new(bytes);
        let request = match reader.u8()? {
            1 => Self::Entries {
                next: LogIndex(reader.u64()?),
                size: TreeSize(reader.u64()?),
                roster: (reader.u64()?, reader.u64()?),
            },
            2 => Self::Snapshot { held: TreeSize(reader.u64()?), min_size: TreeSize(reader.u64()?) },
            3 => Self::Range { offset: reader.u64()?, length: reader.u64()?, name: read_text(&mut reader)? },
            4 => Self::Size,
            5 => Self::BackedUp,
            6 => Self::AdvanceTime { lag_ms: reader.u64()? },
            found => return Err(CodecError::Unknown { what: "feed request", found }),
        };

        reader.end()?;
        Ok(request)
    }
}

impl Entries {
    /// Its bytes.
    pub fn encode(&self) -> Bytes {
        let mut bytes =
            [self.leader.map_or(0, |leader| leader.0), self.raft_term.0].map(u64::to_be_bytes).concat();
        bytes.push(self.is_current.into());
        put_block(&mut bytes, &self.roster);
        put_block(&mut bytes, &self.checkpoint);
        bytes.push(self.entries.is_some().into());
        if let Some(entries) = &self.entries {
            put_count(&mut bytes, entries.len());
            entries.iter().for_each(|entry| put_as_block(&mut bytes, |bytes| put_entry(bytes, entry)));
        }
        bytes.into()
    }

    /// Reads what [`Self::encode`] wrote.
    ///
    /// # Errors
    /// If the bytes are not such a response.
    pub fn decode(bytes: &Bytes) -> Result<Self, CodecError> {
        let mut reader = Reader::new(bytes);
        let mut response = Self {
            leader: Some(NodeId(reader.u64()?)).filter(|leader| leader.0 != 0),
            raft_term: RaftTerm(reader.u64()?),
            is_current: read_bool(&mut reader, "quorum flag")?,
            roster: reader.block()?.to_vec(),
            checkpoint: reader.block()?.to_vec(),
            entries: None,
        };

        if read_bool(&mut reader, "entries flag")? {
            let count = read_count(&mut reader, "entries", ENTRIES_MAX)?;
            let entries = (0..count).map(|_| decode_entry(&bytes.slice_ref(reader.block()?)));
            response.entries = Some(entries.collect::<Result<_, _>>()?);
        }

        reader.end()?;
        Ok(response)
    }
}

impl Certified {
    /// Its bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for block in [&self.roster, &self.offer.encode(), &self.checkpoint] {
            put_block(&mut bytes, block);
        }
        bytes
    }

    /// Reads what [`Self::encode`] wrote.
    ///
    /// # Errors
    /// If the bytes are not a snapshot.
    pub fn decode(bytes: &[u8]) -> Result<Self, OfferError> {
        let mut reader = Reader::new(bytes);
        let roster = reader.block()?;
        let offer = reader.block()?;
        let checkpoint = reader.block()?;
        reader.end()?;
        Ok(Self { roster: roster.to_vec(), offer: Offer::decode(offer)?, checkpoint: checkpoint.to_vec() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::type_config::{EntryData, RaftLogId, RaftLogLeader, RaftPayload};

    /// Every prefix, and seeded changes of single bytes.
    fn mutations(bytes: &[u8]) -> impl Iterator<Item = Bytes> {
        let changed = (0_usize..2_000).map(|round| {
            let [.., high, low, value] = muniment_core::Suite::Blake3.hash(&[&round.to_be_bytes()]).0;
            let mut bytes = bytes.to_vec();
            let at = usize::from(u16::from_be_bytes([high, low])) % bytes.len();
            bytes[at] = value;
            bytes
        });
        (0..bytes.len()).map(|length| bytes[..length].to_vec()).chain(changed).map(Bytes::from)
    }

    #[test]
    fn a_request_has_one_encoding() {
        let requests = [
            Request::Entries { next: LogIndex(7), size: TreeSize(9), roster: (2, 1) },
            Request::Snapshot { held: TreeSize(3), min_size: TreeSize(u64::MAX) },
            Request::Range { name: "stubs/0000".to_owned(), offset: 5, length: 6 },
            Request::Size,
            Request::BackedUp,
            Request::AdvanceTime { lag_ms: 8 },
        ];
        for request in requests {
            assert_eq!(Request::decode(&request.encode()).unwrap(), request);
            for bytes in mutations(&request.encode()).filter(|bytes| bytes.is_ascii()) {
                assert!(Request::decode(&bytes).map_or(true, |other| other.encode() == bytes), "{bytes:?}");
            }
        }
    }

    #[test]
    fn entries_have_one_encoding() {
        let entry =
            |index, payload| RaftEntry { log_id: RaftLogId::new(RaftLogLeader::new(4), index), payload };
        let batch = RaftPayload::Normal(EntryData(Bytes::from_static(b"batch")));
        for entries in [None, Some(vec![entry(5, RaftPayload::Blank), entry(6, batch)])] {
            let (roster, checkpoint) = (b"roster".to_vec(), b"note".to_vec());
            let (leader, raft_term) = (Some(NodeId(2)), RaftTerm(4));
            let encoded =
                Entries { leader, raft_term, is_current: true, roster, checkpoint, entries }.encode();
            assert_eq!(Entries::decode(&encoded).unwrap().encode(), encoded);
            for bytes in mutations(&encoded) {
                assert!(Entries::decode(&bytes).map_or(true, |other| other.encode() == bytes), "{bytes:?}");
            }
        }
    }
}
