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
//! authorisations and cluster status have no proof. Responses without one come only from the own
//! bureau's nodes, or from the member that [`Client::trust_member`] names. Only the status asks each
//! endpoint. [`Client::read_raw`] verifies nothing, and leaves that to its caller.
//!
//! Under a [floor](Client::floor), nodes may delete older reports. A read that could meet one fails with PRUNED,
//! unless it names a later period or other kinds, or accepts [stubs alone](ListOptions::with_expired).
//!
//! # Connect and write a record
//!
//! `munimentd dev --data ledger` starts a ledger with these files. Use the address that it prints for Hefei.
//!
//! ```no_run
//! use std::time::{SystemTime, UNIX_EPOCH};
//!
//! use muniment_client::{Authority, Client, IdentityFiles, Options};
//! use muniment_core::{BureauNumber, UnixMillis, v1};
//! use muniment_proto::submission::Level;
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let identity = IdentityFiles {
//!         certificate: "ledger/hefei/client.pem".into(),
//!         key: "ledger/hefei/client.key".into(),
//!     };
//!     let authorities = vec![Authority { trust_domain: None, ca: "ledger/hefei/ca.pem".into() }];
//!     let endpoints = vec!["localhost:7443".to_owned()];
//!     let client = Client::new(&Options {
//!         bureau: Some(BureauNumber(1)),
//!         state_dir: Some("state".into()),
//!         ..Options::new(endpoints, identity, authorities, "ledger/trust.json".into())
//!     })?;
//!
//!     let now = UnixMillis(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis().try_into()?);
//!     let record = v1::Record {
//!         actor: Some(v1::Actor { system: "system:gateway".into(), ..Default::default() }),
//!         occurred_at: Some(v1::Time::at(now)),
//!         body: Some(v1::record::Body::AccessExecuted(v1::AccessExecuted {
//!             side: v1::Side::Provider.into(),
//!             exchange: "request-1".into(),
//!             provider: "bureau:hefei".into(),
//!             consumer: "bureau:bozhou".into(),
//!             data_set: "dataset:vaccinations".into(),
//!             ..Default::default()
//!         })),
//!         ..Default::default()
//!     };
//!     let submitted = client.submit(&client.prepare(record)?, Level::Committed).await?;
//!     println!("{:?}", submitted.place);
//!     Ok(())
//! }
//! ```
//!
//! A service that serves data calls [`Client::permit`] instead, which records an access only if it is allowed.
//!
//! [`Client::submit`], [`Client::submit_batch`], [`Client::submit_stream`], [`Client::receipt`],
//! [`Client::query`], [`Client::check_and_date`] and [`Client::check_licence`] have examples too.
//!
//! # Verify a receipt offline
//!
//! This needs only a trust file, and no client.
//!
//! ```
//! use muniment_core::trust::TrustFile;
//! use muniment_core::verify::{Outcome, verify};
//!
//! # let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/compat/releases/023e893e/receipts/sha256");
//! # let [trust_file, receipt_file] = ["trust.json", "open.txt"].map(|name| format!("{dir}/{name}"));
//! let trust = TrustFile::from_json(&std::fs::read(trust_file)?)?;
//! let verification = verify(&std::fs::read(receipt_file)?, &trust);
//! assert_eq!(verification.outcome, Outcome::Verified);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod call;
mod checked_access;
mod client;
mod cluster;
mod combine;
mod consistency;
#[doc(hidden)]
pub mod contexts;
mod dossiers;
mod error;
mod evidence;
mod first_frame;
mod flag_meaning;
mod found_authorisation;
mod identity;
mod licence_check;
mod licence_status;
mod list;
mod member;
mod members;
mod offered_proofs;
mod options;
mod permit;
mod pin;
mod prepared;
mod query;
mod raw;
mod reads;
mod receipt_under;
mod record;
mod retention;
mod signer;
mod stream_receipts;
mod submit;
mod submit_stream;
pub mod tag;
mod tls;
mod trusted_bureau;
mod verifier;
mod watch;

pub use checked_access::CheckedAccess;
pub use client::Client;
pub use cluster::MemberCheckpoint;
pub use dossiers::{Dossier, DossierPage};
pub use error::{Class, Error, Refusal, advice};
pub use evidence::{EvidenceError, Summary};
pub use flag_meaning::meaning;
pub use found_authorisation::FoundAuthorisation;
pub use licence_check::{LicenceCheck, LicenceCheckOptions};
pub use licence_status::LicenceStatus;
pub use list::ListOptions;
pub use options::{Authority, IdentityFiles, Options, OptionsError, RetryPolicy};
pub use permit::{Denial, Permit, PermitError};
pub use pin::StateError;
pub use prepared::{Batch, Prepared};
pub use query::{Answer, Page, QueryError, QueryOptions, names_persons};
pub use raw::RawRead;
pub use reads::VerifiedReceipt;
pub use record::LedgerRecord;
pub use submit::Submitted;
pub use submit_stream::{Answered, StreamOptions};
pub use tls::DialError;
pub use watch::{WatchOptions, Watched};
