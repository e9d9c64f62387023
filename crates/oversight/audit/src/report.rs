//! The result of an audit.

use serde::{Serialize, Serializer};

use crate::{Deleted, Runs};

/// What an audit concludes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    /// Every leaf was judged or is lawfully deleted, and nothing deviates.
    NoDeviation,
    /// Nothing deviates, but some leaves could not be judged.
    #[default]
    Incomplete,
    /// Something differs from what was recomputed.
    Deviation,
}

impl Outcome {
    /// As it is printed, also in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NoDeviation => "no deviation",
            Self::Incomplete => "incomplete",
            Self::Deviation => "deviation",
        }
    }
}

impl Serialize for Outcome {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// What an audit has recomputed and found.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// Its conclusion.
    pub outcome: Outcome,
    /// How many leaves were hashed.
    pub leaves: u64,
    /// The size of the largest checkpoint that matches the recomputed tree.
    pub cosigned: u64,
    /// How many checkpoints match it.
    pub checkpoints: u64,
    /// How many leaves were judged.
    pub verdicts: u64,
    /// How many saved answers were recomputed.
    pub answers: usize,
    /// The number of submitters' signatures, if they were verified.
    pub admissions: Option<u64>,
    /// How many deviations there are, listed or not.
    pub deviation_count: usize,
    /// The first of them.
    pub deviations: Vec<String>,
    /// What the audit does not cover, and why.
    pub not_recomputed: Vec<String>,
    /// The deleted reports among that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted: Option<Deleted>,
    /// The runs whose leaves were not read again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier_runs: Vec<Runs>,
}
