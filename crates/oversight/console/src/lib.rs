//! The server of the web explorer (`docs/explorer.md`), and of the console (`docs/console.md`).
//!
//! Owns: the embedded pages, who may call them, the relay of reads, and the console's writes and exports.
//!
//! Guarantees: the explorer cannot write. The console writes only records that it built itself and that a
//! person with the right role confirmed, each once. No record or log line has a person's subject,
//! or a citizen's identifier.
//!
//! Must never: relay a write, approve a proposal, log a person in, parse arguments, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod api;
mod assets;
pub mod console;
mod error;
mod failure;
mod gzip;
mod headers;
mod local;
mod results;
mod sharing;
mod store;

pub use api::Api;
pub use error::Error;
pub use local::Local;
pub use muniment_sharing::waiting::Deadlines;
pub use store::{Activity, SharedStore, StoreUse};

fn random() -> Result<[u8; 32], Error> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(Error::Random)?;
    Ok(bytes)
}
