//! The deleted reports that an audit has had to do without.

use muniment_core::{LeafIndex, Stub};
use serde::{Deserialize, Serialize};

/// What an audit lacks, because reports were deleted before it read them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deleted {
    /// How many leaves had only their stubs. They are hashed, but not judged.
    pub leaves: u64,
    /// From this leaf on, the flags that depend on earlier reports are taken from the stubs.
    pub flags_from_leaf: u64,
    /// The latest report that was called deleted. The floor must cover it.
    pub last_leaf: u64,
    /// When the ledger accepted that report.
    pub last_accepted_at_ms: u64,
}

impl Deleted {
    /// The first loss: the body of `report` was needed at the leaf `needed_at`.
    pub(crate) const fn since(needed_at: LeafIndex, report: LeafIndex, stub: &Stub) -> Self {
        Self {
            leaves: 0,
            flags_from_leaf: needed_at.0,
            last_leaf: report.0,
            last_accepted_at_ms: stub.accepted_at.0,
        }
    }

    pub(crate) const fn note(&mut self, report: LeafIndex, stub: &Stub) {
        if report.0 > self.last_leaf {
            self.last_leaf = report.0;
            self.last_accepted_at_ms = stub.accepted_at.0;
        }
    }

    /// The lines for [`Report::not_recomputed`](crate::Report::not_recomputed).
    pub(crate) fn in_words(&self) -> Vec<String> {
        let Self { leaves, flags_from_leaf, last_leaf, .. } = self;
        let mut lines = Vec::new();

        if *leaves > 0 {
            lines.push(format!(
                "the bodies and verdicts of {leaves} deleted reports up to leaf {last_leaf}, and whether they match a \
                 saved answer; their stubs are cosigned"
            ));
        }
        lines.push(format!(
            "A09, S01 to S04 and T03 from leaf {flags_from_leaf} on, and the grant's other flags for a time span under an \
             amended quota: they depend on deleted reports, and the cosigners attest them"
        ));
        lines
    }
}
