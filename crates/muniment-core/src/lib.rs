//! The data formats of a Muniment ledger, and their verification.
//!
//! Owns: the record model and its canonical codec, identifiers, the hash suites, the trees and their proofs,
//! stubs, admissions, batches, member lists, checkpoints, cosignatures, receipts and their verification.
//!
//! Guarantees: every decoder accepts any bytes and returns a typed error that says what is wrong and where;
//! equal input gives equal output on every machine; nothing here needs a server.
//!
//! Must never: do I/O, read a clock, run async code, generate random numbers, or depend on gRPC.

pub mod admission;
pub mod answer;
pub mod batch;
pub mod canonical;
pub mod checkpoint;
pub mod conflict;
pub mod contact;
pub mod cosignature;
pub mod digest;
pub mod format_8001;
pub mod founding;
pub mod handover;
pub mod identifier;
pub mod index;
pub mod invitation;
pub mod key_file;
pub mod keys;
mod kind;
pub mod leaf;
pub mod limits;
mod lines;
pub mod mailed;
pub mod members;
pub mod note;
mod numbers;
pub mod parties;
pub mod pem;
pub mod personal_data;
pub mod possession;
pub mod question;
pub mod reader;
mod reason;
pub mod receipt;
pub mod record;
pub mod roster;
pub mod schema;
mod shape;
pub mod signatures;
pub mod spelling;
pub mod state_digest;
mod stub;
mod suite;
pub mod terms;
pub mod tree;
pub mod trust;
mod verdict;
pub mod verify;

/// Messages generated from `proto/muniment/v1`.
#[expect(clippy::pedantic, clippy::doc_markdown, reason = "generated")]
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/muniment.v1.rs"));
}

pub use kind::{Kind, KindRow, Nature, RetentionClass, Visibility};
pub use numbers::{
    Blind, BureauNumber, LeafIndex, LedgerId, LogIndex, NodeId, RaftTerm, RequestId, RulesVersion, TreeSize,
    UnixMillis, hex,
};
pub use reason::Reason;
pub use record::RecordError;
pub use stub::{Stub, StubError};
pub use suite::{Hash, HashInputs, HashSuite, Suite, Tree};
pub use verdict::{Flag, Judged, Verdict};
