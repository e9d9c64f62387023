//! The Raft log: entries, votes, signing intents, in segment files behind one writer.
//!
//! One `fdatasync` makes everything durable that was written before it. A segment file is allocated ahead and used
//! again under a higher generation. A torn tail is cut at open only where nothing shows that it ever was durable; any
//! other damage is an error, and no byte is changed.

mod frames;
mod index;
mod open;
mod reader;
mod segments;
mod tail;
mod writer;

pub use frames::{Frame, Intent, Purged};
pub(crate) use open::check;
pub use open::{Recovered, has_vote, open, open_behind_damage};
pub use reader::{LogReader, StoredEntry};
pub use segments::Options;
pub use writer::LogWriter;
