//! The encoding of a verified record in a temporary file.

use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::{Blind, Hash, LeafIndex, Stub, TreeSize, v1};
use prost::Message;

use crate::Error;

/// A record as a message.
#[derive(Message)]
pub struct Spooled {
    #[prost(uint64, tag = "1")]
    leaf: u64,
    #[prost(bytes = "vec", tag = "2")]
    stub: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    record_digest: Vec<u8>,
    #[prost(uint64, optional, tag = "4")]
    included_in: Option<u64>,
    /// Absent if the record is withheld.
    #[prost(bytes = "vec", optional, tag = "5")]
    blind: Option<Vec<u8>>,
    /// The record's bytes, or the digest of its index terms if it is withheld.
    #[prost(bytes = "vec", tag = "6")]
    content: Vec<u8>,
    #[prost(bool, tag = "7")]
    is_decoded: bool,
}

impl From<&LedgerRecord> for Spooled {
    fn from(found: &LedgerRecord) -> Self {
        let (blind, content) = match &found.content {
            Content::Open { blind, record } => (Some(blind.0.to_vec()), record.clone()),
            Content::Withheld { terms_digest, .. } => (None, terms_digest.0.to_vec()),
        };
        Self {
            leaf: found.leaf.0,
            stub: found.stub.encode().to_vec(),
            record_digest: found.record_digest.0.to_vec(),
            included_in: found.included_in.map(|size| size.0),
            blind,
            content,
            is_decoded: found.record.is_some(),
        }
    }
}

impl TryFrom<Spooled> for LedgerRecord {
    type Error = Error;

    fn try_from(spooled: Spooled) -> Result<Self, Error> {
        decoded(spooled).ok_or_else(|| Error::Unusable("a record in a temporary file is damaged".to_owned()))
    }
}

fn decoded(spooled: Spooled) -> Option<LedgerRecord> {
    let Spooled { leaf, stub, record_digest, included_in, blind, content, is_decoded } = spooled;
    let stub = Stub::decode(stub[..].try_into().ok()?).ok()?;
    let record_digest = Hash(record_digest.try_into().ok()?);

    let record = is_decoded.then(|| v1::Record::decode(&content[..])).transpose().ok()?;
    let content = match blind {
        Some(blind) => Content::Open { blind: Blind(blind.try_into().ok()?), record: content },
        None => Content::Withheld { record_digest, terms_digest: Hash(content.try_into().ok()?) },
    };

    let included_in = included_in.map(TreeSize);
    Some(LedgerRecord { leaf: LeafIndex(leaf), stub, content, record, record_digest, included_in })
}
