//! The cases, in a file of their own. Reading them from the ledger takes all corrections and replies.

use std::io;

use muniment_core::UnixMillis;
use muniment_findings::follow_up::Case;
use muniment_findings::packed;
use muniment_reader::Result;

use super::day_file::{Blob, DayWriter};
use super::{Store, StoreDir};

/// The file is kept with those of the days, under a day that no record can claim.
pub(super) const CASES_DAY: u64 = u64::MAX;

/// The cases that the bureau may read.
pub(crate) struct StoredCases {
    /// Oldest first.
    pub(crate) cases: Vec<Case>,
    /// Whether there are others, besides confidential ones.
    pub(crate) has_withheld: bool,
}

packed!(StoredCases { cases, has_withheld });

impl StoredCases {
    pub(crate) fn write(&self, dir: &StoreDir) -> io::Result<Blob> {
        DayWriter::new(dir, CASES_DAY)?.finish(dir, self)
    }
}

impl Store {
    /// Their deadlines are compared with `now`.
    pub(crate) fn all_cases(&self, now: UnixMillis) -> Result<StoredCases> {
        let mut stored: StoredCases = self.files.unpack(self.head.all_cases)?;
        stored.cases.iter_mut().for_each(|case| case.check_deadline(now));
        Ok(stored)
    }
}
