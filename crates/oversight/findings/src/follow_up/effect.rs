//! What a case's closing does to each of its records.

use std::collections::BTreeMap;

use muniment_core::LeafIndex;
use serde::Serialize;

use crate::packed;

/// A closing is judged for each record by itself. So each of the records is in one of these lists, unless the case is
/// still open, or its closing is in doubt for another reason.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effect {
    /// The records for which it is the closing that counts.
    pub decides: Vec<LeafIndex>,
    /// The records to which the supervisor is a party. An open case has them too.
    pub void_for: Vec<LeafIndex>,
    /// The records for which a later closing counts instead, by its case.
    pub replaced: BTreeMap<LeafIndex, Vec<LeafIndex>>,
    /// The deleted records. They no longer show whether the supervisor was a party. An open case has them too.
    pub deleted: Vec<LeafIndex>,
}

packed!(Effect { decides, void_for, replaced, deleted });

impl Effect {
    /// Why a closing that is not in doubt does not count for all of its records.
    pub(super) fn in_words(&self) -> Vec<String> {
        let mut parts = Vec::new();
        if !self.void_for.is_empty() {
            parts.push(format!("decides nothing for {}: the supervisor is a party", named(&self.void_for)));
        }

        if !self.deleted.is_empty() {
            parts.push(format!("not checked for {}: deleted", named(&self.deleted)));
        }

        let is_replaced_by_one =
            self.decides.is_empty() && self.deleted.is_empty() && self.replaced.len() == 1;
        for (case, leaves) in &self.replaced {
            let which = if is_replaced_by_one { String::new() } else { format!(" for {}", named(leaves)) };
            parts.push(format!("replaced by case {case}{which}"));
        }
        parts
    }

    pub(super) fn replaced_json(&self) -> Vec<ReplacedJson> {
        let replaced = self.replaced.iter();
        replaced.map(|(case, leaves)| ReplacedJson { case: case.0, leaves: numbers(leaves) }).collect()
    }
}

fn named(leaves: &[LeafIndex]) -> String {
    let noun = if leaves.len() == 1 { "leaf" } else { "leaves" };
    format!("{noun} {}", Vec::from_iter(leaves.iter().map(LeafIndex::to_string)).join(" "))
}

pub(super) fn numbers(leaves: &[LeafIndex]) -> Vec<u64> {
    leaves.iter().map(|leaf| leaf.0).collect()
}

/// A later case, and the records for which its closing counts instead.
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(super) struct ReplacedJson {
    case: u64,
    leaves: Vec<u64>,
}
