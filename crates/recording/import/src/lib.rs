//! The import engine: reads logs through a mapping, and writes the rows that the ledger does not have yet.
//!
//! A row is written once, whatever its file is called and however often it is imported. A row that is not
//! written is reported. `docs/import.md` describes how rows are recognised.
//!
//! The engine prints nothing, and `muniment-log-parser` does all parsing.
//!
//! # Design
//!
//! The importer recognises rows by their content, which it compares with its bureau's records in the ledger
//! (`recognise.rs`). Simpler designs fail:
//!
//! | Identifying a row by | Fails because |
//! |---|---|
//! | file name or inode, and position | both change when a log is rotated, compressed or copied |
//! | the file's first row | two logs can begin alike |
//! | counting equal rows across files | a rotation can split the equal rows of one second |
//! | hashes in a state directory | losing the directory duplicates everything |
//! | a request ID derived from the row | the ledger remembers IDs for two minutes, and imports take longer |
//! | a sequence number derived from the row | sequences must be dense, and only the last 256 are compared |
//! | queries alone | they are too slow for large logs, and cannot find where a log without IDs continued |
//!
//! ## Recognising a row
//!
//! A row is identified by the record that its mapping makes of it, without the cited grant and the subject
//! tags. The same row may have given a different record under an earlier release, an earlier rules version or
//! a mapping's `former` sources (`docs/reference/mappings.md`). So `rows/reading.rs` in `muniment-log-parser` makes
//! those records too, and the importer looks for each of them.
//!
//! The importer stores what else it needs in each record's blind, encrypted with the import key:
//!
//! - **For a row with an exchange ID**, the blind identifies the mapping that wrote the record. Without that,
//!   a record that today's mapping wrote for one row could pass for the earlier form of another row, which
//!   would then be skipped.
//! - **For a row without an ID**, the blind holds 8 bytes of a keyed hash of the file up to that row. In a
//!   file's first 256 rows, it holds 8 more for the previous row. Those show where two files that begin alike
//!   diverge.
//!
//! The ledger itself thus remembers where each row came from. The local file `import.cache` only saves
//! reading the bureau's records again, and can always be rebuilt.
//!
//! Licences, catalogue entries and grants take a separate path, which `register.rs` explains. Logs and licences
//! each keep a table on disk, with a cursor at the last leaf that it has read (`cache.rs`). If an import is
//! killed, an undo log restores the table's last complete state.
//!
//! ## Streams and small imports
//!
//! A file's rows go to a stream whose name is a keyed hash of the first row. The hash is reduced to 4,096
//! possible names, so that hourly logs do not exhaust the ledger's stream limit (`docs/limits.md`).
//! A department has 16, which begin with its certificate's prefix (`streams.rs`).
//!
//! A small import of rows with IDs looks them up with queries, instead of reading the cache (`history.rs`).
//! Queries do not show where a stream ends, so such an import writes to separate streams. It starts at the
//! position 2^32 + 4,096 × the tree size. A small import has at most 4,096 rows, and any earlier one that
//! wrote something began at a smaller tree size, so these positions are unused. Members refuse the positions
//! that belong to larger trees, so nobody can take them in advance.
//!
//! The rules do not flag the gaps in such a stream. They also skip a row that another writer recorded after
//! the lookup.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

mod cache;
mod department;
mod error;
mod event;
mod events;
mod grants;
mod history;
mod input_file;
mod key;
mod key_check;
mod licences;
mod lock;
mod lookup;
mod neighbours;
mod origin;
mod problems;
mod quotas;
mod reader;
mod recognise;
mod register;
mod run;
mod same_rows;
mod server_name;
mod sheets;
mod spool;
mod streams;
mod tally;
mod tip;
mod undo;
mod wanted;

use std::io;
use std::path::{Path, PathBuf};

use muniment_client::Client;
use muniment_log_parser::{Import, Mapping};
pub use muniment_reader::Parties;
use muniment_state_machine::Owners;

pub use self::department::is_out_of_scope;
pub use self::error::ImportError;
pub use self::event::{Event, Identity, Reading};
pub use self::grants::{GRANT_KINDS, GrantList, query_grants, read_grants, read_rules};
pub use self::key::ImportKey;
pub use self::key_check::{check_licence_key, open_key, open_unchecked_key};
pub use self::licences::{LicenceForecast, LicencePreview};
pub use self::lock::ImportLock;
pub use self::lookup::{Exchange, find_reports};
pub use self::problems::check_rejects;
pub use self::quotas::Quotas;
pub use self::reader::{Counts, no_rows_message};
pub use self::run::run;
pub use self::sheets::Sheet;

/// What to import, and how.
pub struct Job {
    /// The logs, in order.
    pub files: Vec<PathBuf>,
    /// How rows become records.
    pub mapping: Mapping,
    /// The ledger, the bureau and the citations.
    pub import: Import,
    /// The bureau's import key: 32 random bytes, the same for all its imports.
    pub key_file: PathBuf,
    /// Whether the files are no longer being written.
    pub complete: bool,
    /// Whether the first bad or refused row ends the import.
    pub strict: bool,
    /// The user's decision about rows without IDs that equal rows of other files.
    pub equal_rows: Option<EqualRows>,
    /// Where rows that are not written are saved.
    pub rejects: Option<PathBuf>,
    /// When the files of a licence registry were exported.
    pub exported: Option<muniment_core::UnixMillis>,
}

/// How to treat a row without an ID that equals one in the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EqualRows {
    /// The same event.
    Same,
    /// A different event.
    Other,
}

/// Receives messages and progress during an import.
pub trait Observer: Send + Sync {
    /// Reports a message to the user, for example about an unreadable row.
    ///
    /// # Errors
    /// If the message cannot be delivered. That ends the import.
    fn note(&self, line: &str) -> io::Result<()>;

    /// Reports the progress so far.
    fn progress(&self, progress: Progress);
}

/// The progress of an import. The phases occur in this order, but reading can also interrupt importing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// It has read this many of the bureau's existing records.
    Reading(u64),
    /// It reads the files and writes their rows.
    Importing {
        /// Bytes read.
        bytes: u64,
        /// Bytes of all files.
        total: u64,
        /// Rows read.
        rows: u64,
    },
    /// It has read all of a register, and writes what the ledger lacks.
    Writing {
        /// Rows that are done.
        rows: u64,
        /// Rows of all files.
        total: u64,
    },
    /// It has read back this many records.
    Verifying(u64),
}

/// The outcome of an import.
#[derive(Clone, Copy, Debug, Default)]
pub struct Report {
    /// The counts of the rows that were read.
    pub counts: Counts,
    /// Rows that were written.
    pub appended: u64,
    /// Records that were written for a register. A row can give several.
    pub records: u64,
    /// Rows that contradict what the ledger has about their licence, entry or grant.
    pub conflicts: u64,
    /// Rows of a licence that has a newer row in the same export.
    pub superseded: u64,
    /// Rows that a concurrent import wrote first. The ledger has them once.
    pub duplicates: u64,
    /// Rows that both this import and a concurrent one wrote. The ledger has them twice.
    pub doubled: u64,
    /// Written rows that have a flag.
    pub flagged: u64,
    /// The first leaf that was written.
    pub first_leaf: Option<u64>,
    /// The last leaf that was written.
    pub last_leaf: Option<u64>,
    /// Rows that could not be read.
    pub unreadable: u64,
    /// Rows that the ledger refused.
    pub refused: u64,
    /// Rows that the ledger may or may not have.
    pub doubtful: u64,
    /// Files that could not be read to their end.
    pub bad_files: u64,
}

impl Report {
    /// Whether every row is in the ledger.
    #[must_use]
    pub const fn is_whole(&self) -> bool {
        self.unreadable + self.conflicts + self.refused + self.doubtful + self.bad_files == 0
    }
}

fn state_dir_of(client: &Client) -> Result<&Path, ImportError> {
    client.state_dir().ok_or_else(|| ImportError::unexpected("the client has no state directory"))
}

fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes)
        .map_err(|error| io::Error::other(format!("cannot generate random numbers: {error}")))?;
    Ok(bytes)
}

/// Starts `work` on a thread of its own. `name` stands for it in the error after a panic.
fn on_thread<T: Send + 'static>(
    name: &'static str,
    work: impl FnOnce() -> Result<T, ImportError> + Send + 'static,
) -> impl Future<Output = Result<T, ImportError>> {
    let thread = tokio::task::spawn_blocking(work);
    let panicked = move |error| ImportError::Unexpected(format!("{name} stopped early: {error}"));
    async move { thread.await.map_err(panicked)? }
}
