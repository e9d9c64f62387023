//! The cases, in a file of their own. Reading them from the ledger takes all corrections and replies.

use std::sync::Arc;

use muniment_core::UnixMillis;
use muniment_core::follow_up::{CaseGround, ReplyNote};

use super::day_file::{Blob, DayWriter};
use super::{Store, StoreDir};
use crate::follow_up::Case;
use crate::packed::{Packed, packed};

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
packed!(CaseGround { bureau, kind, answer_by, text });
packed!(ReplyNote { answer, is_for_all, kind, text });

impl<T: Packed> Packed for Arc<T> {
    fn pack(&self, bytes: &mut Vec<u8>) {
        T::pack(self, bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        T::unpack(bytes).map(Self::new)
    }
}

impl StoredCases {
    pub(crate) fn write(&self, dir: &StoreDir) -> anyhow::Result<Blob> {
        DayWriter::new(dir, CASES_DAY)?.finish(dir, self)
    }
}

impl Store {
    /// Their deadlines are compared with `now`.
    pub(crate) fn all_cases(&self, now: UnixMillis) -> anyhow::Result<StoredCases> {
        let mut stored: StoredCases = self.files.unpack(self.head.all_cases)?;
        stored.cases.iter_mut().for_each(|case| case.check_deadline(now));
        Ok(stored)
    }
}
