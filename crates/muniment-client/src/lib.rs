//! The Rust client of a Muniment ledger.
//!
//! Owns: connections to the members, retries, deadlines, the encoding of submissions, and the verification of
//! responses against a trust file that the caller pins and against the last verified checkpoint (the *pin*).
//!
//! Guarantees: every call ends by its deadline; a write is retried only with the same bytes, blind and
//! request ID; receipts, proofs and checkpoints are verified before they are returned, and records are
//! checked against their stubs; a ledger that contradicts an earlier verified checkpoint causes an error that
//! names both checkpoints, and the older one stays pinned.
//!
//! Must never: trust a member where a proof is available, dial an address that the caller did not configure,
//! or treat a host name as an identity.
//!
//! A client writes through its own bureau's member. One made by [`Client::with_admission_key`] writes through
//! any other member while its own is unavailable.
//!
//! When members join or leave, the client fetches and verifies the handovers by itself. Its trust file needs
//! no update.
//!
//! Fetched, listed and watched records are verified against a cosigned checkpoint; each page of a list
//! carries its own proof. A record that no checkpoint covers yet has no [`LedgerRecord::included_in`].
//! Nothing proves that a filtered list is complete; [`Client::query`] does. Statistics, access checks,
//! authorisations and cluster status have no proof: they rely on the member that responded.
//! [`Client::read_raw`] verifies nothing, and leaves that to its caller.

mod call;
mod client;
mod cluster;
mod consistency;
mod error;
mod evidence;
mod first_frame;
mod identity;
mod list;
mod member;
mod members;
mod options;
mod pin;
mod prepared;
mod query;
mod raw;
mod reads;
mod record;
mod signer;
mod stream_receipts;
mod submit;
mod submit_stream;
mod tls;
mod verifier;
mod watch;

pub use client::Client;
pub use cluster::MemberCheckpoint;
pub use error::{Class, Error, Refusal, advice};
pub use evidence::{EvidenceError, Summary};
pub use list::ListOptions;
pub use options::{Authority, IdentityFiles, Options, OptionsError, RetryPolicy};
pub use pin::StateError;
pub use prepared::{Batch, Prepared};
pub use query::{Answer, Page, QueryError, QueryOptions};
pub use raw::RawRead;
pub use reads::VerifiedReceipt;
pub use record::LedgerRecord;
pub use submit::Submitted;
pub use submit_stream::{Answered, StreamOptions};
pub use tls::DialError;
pub use watch::{WatchOptions, Watched};
