//! Hashes, in batches, the side of an exchange (provider or consumer) that each record reports.

use muniment_core::{HashInputs, Suite};

use super::VerifiedRecord;
use crate::side::{push_side, side_of};

/// Sets the side of each valid record that reports one. `inputs` is a reusable buffer.
pub(super) fn find_sides(suite: Suite, records: &mut [VerifiedRecord], inputs: &mut HashInputs) {
    inputs.clear();
    let reporting = records.iter_mut().filter_map(|VerifiedRecord { content, bytes, .. }| {
        let checked = content.as_mut().ok()?;
        push_side(inputs, &checked.record, bytes).then_some(&mut checked.side)
    });
    let reporting: Vec<_> = reporting.collect();
    let hashes = suite.hash_each(inputs);
    for (side, hashes) in reporting.into_iter().zip(hashes.as_chunks().0) {
        *side = Some(side_of(hashes));
    }
}
