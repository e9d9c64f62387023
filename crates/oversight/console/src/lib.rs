//! The server of the web explorer (`docs/console.md`), and of the console (`docs/console.md`).
//!
//! Owns: the embedded pages, who may call them, the relay of reads, and the console's writes and exports.
//!
//! Guarantees: the explorer cannot write. The console writes only records that it built itself and that a
//! person with the right role confirmed, each once. No record or log line has a person's subject,
//! or a citizen's identifier. Each call of a department's staff reaches the ledger only in their scope.
//!
//! Must never: relay a write, approve a proposal, log a person in, parse arguments, or print.
//!
//! # The explorer
//!
//! The user's own `muniment` serves the explorer. A node does not, because a dishonest node
//! could serve a dishonest verifier, and because browsers have no client certificate. `muniment` relays reads
//! without decoding them. The page therefore also sees fields that `muniment` does not know, and can show which
//! step of a verification fails.
//!
//! The sources are in `explorer/`. Its verifier (`src/verifier/`) is written in TypeScript from the data format.
//! That makes it a check on the specification, and avoids a WebAssembly toolchain. The built files are committed
//! in this crate's `assets/`, so that building Muniment needs no Node.js. Home loads without the other pages, which
//! the browser fetches together when it first needs one.
//!
//! The page's types for the JSON are generated from the structs that write it, by the test in `tests.rs`.
//!
//! # The console
//!
//! The console adds writes to the explorer. Each kind of write has a typed route of its own (`Action` in
//! `console/prepare.rs`), so a browser cannot submit a record of its own making.
//!
//! A page shows a form's button only if the console offers that form (`console/offers.rs`).
//!
//! A write has two steps:
//!
//! 1. *Prepare* builds a batch with its request ID, and keeps it for the person who asked.
//! 2. *Confirm* submits exactly those bytes, so confirming again writes nothing more. If an earlier attempt's
//!    outcome was unknown and the request ID has since expired, the console looks the records up by their digests.
//!
//! Several people can work on the same thing at once:
//!
//! - A form sends only what was edited, and names the last record that its person saw. It therefore cannot undo a
//!   colleague's later change.
//! - Confirming a write cancels the other prepared writes about the same leaves.
//! - A reply or a closing is refused if the ledger has received another about the same leaves since the review.
//!
//! A bureau can require a second person for its grants (`console/second_person.rs`). Such a write has one stored state,
//! which answers every retry.
//!
//! The console does not decide what lies in a department's scope. It states the person's scope in each call, and the
//! node filters. Only `access::admit` has the whole bureau's connections and store, so no route can skip that.
//!
//! The console leaves rules and sign-in to other components:
//!
//! - The pages hold no rules. `muniment-sharing` and `muniment-findings` draft each write and compute each state.
//!   Their refusals and warnings have codes, and the page has a text for each code in each language.
//! - A proxy handles OpenID Connect. Building it in would add a second cryptography provider, as well as
//!   redirects, cookies and key refresh.
//!
//! A search for a person uses a client of its own, which never fails over. Another bureau's member therefore
//! never sees the question.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

mod api;
mod assets;
pub mod console;
mod error;
mod failure;
mod gzip;
mod headers;
mod local;
mod results;
mod screen;
mod sharing;
mod store;
#[cfg(test)]
mod tests;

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
