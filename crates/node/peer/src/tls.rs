//! Authenticates connections by mutual TLS 1.3, with each bureau's certificates from its own CA.
//!
//! A certificate names its bearer by exactly one URI, `spiffe://<trust domain>/<role>/<name>`
//! (SPIFFE-ID 2; X509-SVID 2). [`Trust`] chooses *one* CA by the trust domain, so that no bureau's CA can
//! issue another bureau's names. The common name is ignored. [`Credentials`] are this process's own
//! certificate and key. [`accept()`] turns a listener into authenticated connections, and closes them when
//! their certificate stops being valid. [`FileWatch`] reloads files that change on disk. [`LedgerTrust`]
//! adds the certificates that the ledger pins, and takes away the keys that it revokes.

mod accept;
mod config;
mod connection;
mod connections;
mod credentials;
mod file_watch;
mod guard;
mod hints;
mod identity;
mod ledger_trust;
mod list_files;
mod revocation;
mod role;
mod trust;
mod undecided;
mod verifier;

pub use accept::{AcceptOptions, Incoming, Port, accept};
pub use config::{ServerPolicy, client_config, server_config};
pub use connection::{Connection, ConnectionInfo, Guarded};
pub use connections::{Closed, ClosedCounts};
pub use credentials::{Credentials, CredentialsError, ExpectedIdentity};
pub use file_watch::FileWatch;
pub use guard::{Cutter, Guard};
pub use identity::{Identity, IdentityError, SpiffeId};
pub use ledger_trust::{LedgerTrust, NotPinned, Pins};
pub use list_files::{ListFiles, ListSetting};
pub use muniment_io::pem::certificates;
pub use revocation::{ListValidity, RevocationError, RevocationErrors};
pub use role::Role;
pub use trust::{KINDS_OF_KEYS, Purpose, Refusal, Trust, TrustError, has_usable_key, out_of_date};

pub(crate) use config::client_config_by;
