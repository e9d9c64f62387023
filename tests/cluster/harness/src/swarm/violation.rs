//! The invariants, and the checker's reports of violations.

use std::fmt;

use thiserror::Error;

/// An invariant that every run must keep.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Invariant {
    /// No acknowledged record is lost.
    I1,
    /// The ledger has no record that was not submitted.
    I2,
    /// Each index has exactly one leaf, without gaps.
    I3,
    /// No two members sign different bodies for one size.
    I4,
    /// Every two checkpoints are consistent.
    I5,
    /// Every receipt verifies against the final tree.
    I6,
    /// Linearizable: acknowledgements and reads are in one order that agrees with real time.
    I7,
    /// One (`request_id`, content) is appended at most once.
    I8,
    /// Raft's invariants: one leader per Raft term; monotonic terms, votes and commit indexes; matching logs.
    I9,
    /// At the end all members' evidence files are byte-identical and equal to an independent re-derivation.
    I10,
    /// After healing the members converge, and a new write is acknowledged and cosigned.
    I12,
    /// Records of a stream that were handed to their bureau's node in order are appended in that order.
    I13,
}

impl fmt::Display for Invariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// One broken invariant. The seed reproduces it.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("seed {seed}: {invariant} broken: expected {expected}; seen: {seen}")]
pub struct Violation {
    /// Seed of the run.
    pub seed: u64,
    /// The broken invariant.
    pub invariant: Invariant,
    /// What the checker expected.
    pub expected: String,
    /// What it saw.
    pub seen: String,
}
