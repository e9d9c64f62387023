//! The faults of a simulated disk.

use std::io;

/// The kind of a counted operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Creates, renames or removes a name.
    Name,
    /// Writes, allocates or truncates.
    Write,
    /// Syncs a file.
    SyncData,
    /// Syncs a directory.
    SyncDir,
}

/// A scheduled fault.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// The machine stops during operation number `at`, counted from 1. It and all later ones fail.
    Crash {
        /// The operation's number.
        at: u64,
    },
    /// The first such operation from number `at` fails. A failed sync loses pending data, like `fdatasync`.
    Fail {
        /// The lowest operation number that can fail.
        at: u64,
        /// Its kind.
        operation: Operation,
        /// The error that it returns.
        error: io::ErrorKind,
    },
}

/// A kind of sync that the disk silently skips, to show that a test can fail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lie {
    /// None.
    #[default]
    None,
    /// `sync_data` does nothing.
    SkipSyncData,
    /// `sync_dir` does nothing.
    SkipSyncDir,
}
