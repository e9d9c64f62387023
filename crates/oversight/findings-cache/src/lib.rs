//! Keeps the findings and totals of a ledger on disk, so that each record is read only once.
//!
//! Owns: the [`Follower`], which writes a [`Store`], and [`WithStore`], which takes each result from the store if that
//! can answer, and otherwise from the ledger. `docs/internals/storage.md` has the design.
//!
//! Guarantees: a stored result equals the direct one at the store's tree size, and says how far that is behind. A
//! damaged, foreign or outdated store is rebuilt. A store is one more source of records, so it fails with
//! [`muniment_reader::Error`].
//!
//! Must never: have a rule of its own about what a record means, write to a ledger, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

mod follower;
mod results;
mod store;

pub use follower::{Cause, Follower, Progress, Round};
pub use results::WithStore;
pub use store::{DayList, DayRow, Followed, Need, Notify, Present, Store};

/// Why a store cannot answer.
fn unanswered(reason: impl std::fmt::Display) -> muniment_reader::Error {
    muniment_reader::Error::Unanswered(reason.to_string())
}
