//! A record from the ledger, checked against its stub.

use muniment_core::leaf::Content;
use muniment_core::{Hash, LeafIndex, Stub, TreeSize, v1};

/// One leaf: stub, content and, where it was proven, the checkpoint that covers it.
#[derive(Clone, Debug, PartialEq)]
pub struct LedgerRecord {
    /// The leaf index, which identifies the record.
    pub leaf: LeafIndex,
    /// What is hashed into the tree: kind, submitter, times, verdict, rules version.
    pub stub: Stub,
    /// The exact bytes with their blind, or the digests alone where the body is withheld or deleted.
    pub content: Content,
    /// The record, read from those bytes; none when withheld or written by the ledger itself.
    pub record: Option<v1::Record>,
    /// Its digest.
    pub record_digest: Hash,
    /// Size of the verified checkpoint under which the leaf was proven; none = no checkpoint covers it yet.
    pub included_in: Option<TreeSize>,
}

impl LedgerRecord {
    /// Whether the body is withheld from this caller, or deleted.
    #[must_use]
    pub const fn is_withheld(&self) -> bool {
        matches!(self.content, Content::Withheld { .. })
    }

    /// Whether the node has deleted the body, as the ledger's floor allows. The leaf then counts as withheld, and its
    /// `record_digest` is zero.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        self.content == Content::DELETED
    }
}
