//! Gathers plans into batches.
//!
//! A batch is one Raft entry, and a key's records are always in the same one. So an interrupted import never leaves
//! a licence without its revocation, or with only some of its terms or holders.

use muniment_core::limits::{BATCH_BYTES_MAX, BATCH_RECORDS_MAX};
use muniment_core::v1::Record;
use prost::Message as _;

use super::Plan;

/// A batch ends after this many rows, even if few of them need a record.
const ROWS_MAX: usize = 4_096;

/// Whether so many records fit into one batch, with room for the framing.
pub(crate) const fn fits_batch(records: usize, bytes: usize) -> bool {
    records <= BATCH_RECORDS_MAX && bytes <= BATCH_BYTES_MAX / 4 * 3
}

pub(crate) struct Batches<C> {
    plans: Vec<Plan<C>>,
    rows: usize,
    records: usize,
    bytes: usize,
}

impl<C> Batches<C> {
    pub(crate) const fn new() -> Self {
        Self { plans: Vec::new(), rows: 0, records: 0, bytes: 0 }
    }

    /// Adds all plans that have one subject. Returns the batch before them, if they do not fit into it.
    pub(crate) fn add(&mut self, plans: Vec<Plan<C>>) -> Option<Vec<Plan<C>>> {
        let all = plans.iter().flat_map(|plan| plan.records.iter().chain(&plan.afterwards));
        let records = all.clone().count();
        let bytes: usize = all.map(Record::encoded_len).sum();

        let has_room = self.rows < ROWS_MAX && fits_batch(self.records + records, self.bytes + bytes);
        let full = (!has_room).then(|| std::mem::replace(self, Self::new()).plans);

        self.rows += plans.iter().map(|plan| plan.rows.len()).sum::<usize>();
        self.records += records;
        self.bytes += bytes;
        self.plans.extend(plans);
        full
    }

    pub(crate) fn finish(self) -> Vec<Plan<C>> {
        self.plans
    }
}
