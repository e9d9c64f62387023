//! The data formats of a Muniment ledger, and their verification.
//!
//! Owns: the record model and its canonical codec, identifiers, the hash suites, the trees and their proofs,
//! stubs, admissions, batches, member lists, checkpoints, cosignatures, receipts and their verification.
//!
//! Guarantees: every decoder accepts any bytes and returns a typed error that says what is wrong and where;
//! equal input gives equal output on every machine; nothing here needs a server.
//!
//! Must never: do I/O, read a clock, run async code, generate random numbers, or depend on gRPC.
//!
//! | Source folder | Contents |
//! |---|---|
//! | `records/` | encoding, identifiers, digests, tags, index terms and verdicts; admissions and batches |
//! | `trees/` | hash suites, Merkle trees and their proofs, stubs and leaves |
//! | `checkpoints/` | signing keys, signed notes, checkpoints, cosignatures and state digests |
//! | `membership/` | the founding file, member lists, invitations, handovers and the roster |
//! | `queries/` | what a query matches, and the signed answer |
//! | `verification/` | trust files, receipts, conflict files and the offline verifier |
//! | `encoding/` | readers of untrusted bytes and text |
//!
//! `record.rs` is the record codec, and `shape/` has the limits of each field. The folders in the table are
//! not part of public paths: `trees/leaf.rs` is [`leaf`].
//!
//! # Design of the evidence
//!
//! `docs/reference/data-format.md` specifies the bytes. These are the reasons behind it.
//!
//! - **A record's kind is the field number of its body.** There is no separate field for the kind, so a
//!   record cannot name one kind and carry another.
//! - **Records are decoded by generated code that accepts only the canonical form**
//!   (`records/canonical/fields.rs`). Each record therefore has exactly one encoding.
//! - **If a batch has a part of an unknown type, nothing in that batch is applied.** All members must agree
//!   on which types are known, so a new type needs a new rules version.
//! - **Index terms depend only on the record and its verdict**, never on the state. A verifier must recompute
//!   their digest, and has no state. For this reason a confidential record names its supervisor itself.
//! - **An admission's signature covers a digest of its submissions**, not their list. The signed statement in
//!   a receipt therefore has a fixed size. It also reveals neither the request IDs of other services nor the
//!   times that those IDs contain.
//! - **An admission's signature expires after two minutes.** Otherwise someone could keep a refused grant,
//!   and replay it once the rules allowed it. Until the signature expires, the state machine remembers what
//!   it refused under that signature. Each bureau has a share of that memory, and gets `OVERLOADED` while its
//!   share is full.
//! - **A claimed time is a span** of at most 32 days. A day or a month is recorded as the span that it
//!   covers, so verifiers need no calendars or time zones.
//! - **A client's key is proven by the leaf that bound it** to its bureau. The receipts of that client's
//!   records include this leaf. A certificate can be bound only once, and only under a member's signature, so
//!   no later record can change what the leaf proves.
//! - **Verifiers distinguish a newer format from tampering**, by the exit codes 5 and 3. They skip signatures
//!   by unknown keys, so that a second signature algorithm can be added. They do not check the limits of
//!   fields, because a stricter limit must not invalidate old receipts.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod checkpoints {
    pub mod checkpoint;
    pub mod cosignature;
    pub mod key_file;
    pub mod keys;
    pub mod note;
    pub mod signatures;
    pub mod state_digest;
}
mod encoding {
    pub(crate) mod lines;
    pub mod mailed;
    pub mod pem;
    pub mod reader;
}
mod membership {
    pub mod contact;
    pub mod founding;
    pub mod handover;
    pub mod invitation;
    pub mod members;
    pub mod possession;
    pub mod roster;
}
mod queries {
    pub mod answer;
    pub mod question;
}
mod records {
    pub mod acts_for;
    pub mod admission;
    pub mod batch;
    pub mod canonical;
    pub mod cells;
    pub(crate) mod condition;
    pub mod correction;
    pub mod digest;
    pub mod follow_up;
    pub mod grant_index;
    pub mod identifier;
    pub(crate) mod kind;
    pub mod limits;
    pub mod not_served;
    pub mod parties;
    pub mod personal_data;
    pub mod retention;
    pub mod schema;
    pub mod spelling;
    pub mod tag;
    pub mod terms;
    pub(crate) mod verdict;
}
mod trees {
    pub mod index;
    pub mod leaf;
    pub(crate) mod stub;
    pub(crate) mod suite;
    pub mod tree;
}
mod verification {
    pub mod conflict;
    pub mod format_8001;
    pub mod receipt;
    pub mod trust;
    pub mod verify;
}
mod numbers;
mod reason;
pub mod record;
mod shape;

/// Messages generated from `proto/muniment/v1`.
#[expect(clippy::pedantic, clippy::doc_markdown, reason = "generated")]
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/muniment.v1.rs"));
}

pub use checkpoints::{checkpoint, cosignature, key_file, keys, note, signatures, state_digest};
pub use encoding::{mailed, pem, reader};
pub use membership::{contact, founding, handover, invitation, members, possession, roster};
pub use numbers::{
    Blind, BureauNumber, LeafIndex, LedgerId, LogIndex, NodeId, RaftTerm, RequestId, RulesVersion, TreeSize,
    UnixMillis, hex,
};
pub use queries::{answer, question};
pub use reason::Reason;
pub use record::RecordError;
pub use records::acts_for::ActsFor;
pub use records::condition::Condition;
pub use records::kind::{Kind, KindRow, Nature, RetentionClass, Visibility};
pub use records::verdict::{Flag, Judged, Verdict};
pub use records::{
    acts_for, admission, batch, canonical, cells, correction, digest, follow_up, grant_index, identifier,
    limits, not_served, parties, personal_data, retention, schema, spelling, tag, terms,
};
pub use trees::stub::{Stub, StubError};
pub use trees::suite::{Hash, HashInputs, HashSuite, LeafHasher, Suite, Tree};
pub use trees::{index, leaf, tree};
pub use verification::{conflict, format_8001, receipt, trust, verify};
