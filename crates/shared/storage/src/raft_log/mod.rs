//! The Raft log: entries, votes and signing intents, in segment files with one writer.
//!
//! One `fdatasync` makes all earlier writes durable. Segment files are preallocated, and reused with a higher
//! generation. Opening truncates a torn tail only if nothing proves that it was ever durable. Any other
//! damage is an error, and no byte is changed.

mod frames;
mod index;
mod open;
mod reader;
mod segments;
mod tail;
mod writer;

pub use frames::{Frame, Intent, Purged};
pub(crate) use open::check;
pub use open::{Recovered, has_vote, open, open_after_damage};
pub use reader::{LogReader, StoredEntry};
pub use segments::Options;
pub use writer::LogWriter;
