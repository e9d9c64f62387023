//! The list of cases, from a store or from the ledger.

use anyhow::ensure;
use muniment_core::UnixMillis;

use crate::follow_up::Case;
use crate::names::Bureaus;
use crate::read::{Basis, Reader, Source};
use crate::store::{Store, StoredCases, from_store};

/// The cases that the caller may read.
#[derive(Debug)]
pub struct Cases {
    /// The cases, oldest first.
    pub list: Vec<Case>,
    /// Whether there are cases that the caller may not read, besides confidential ones.
    pub has_withheld: bool,
    /// The bureaus' names.
    pub bureaus: Bureaus,
    /// What the list covers. It has no counts.
    pub basis: Basis,
}

impl Cases {
    /// Reads all cases. The caller's own replies and cases are never missing, even if its store is behind.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn read(source: &dyn Source) -> anyhow::Result<Self> {
        if let Some(stored) = from_store(source, |store| Self::stored(store, source.now())) {
            return Ok(stored);
        }

        let mut reader = Box::pin(Reader::open(source, UnixMillis(0))).await?;
        let list = Box::pin(reader.judged_cases(|_| true)).await?;
        let has_withheld = reader.has_withheld_cases();
        Ok(Self { list, has_withheld, bureaus: reader.bureaus, basis: reader.basis })
    }

    fn stored(store: &Store, now: UnixMillis) -> anyhow::Result<Self> {
        ensure!(store.lag().own_records_behind == 0, "the store does not have your latest records yet");

        let StoredCases { cases, has_withheld } = store.all_cases(now)?;
        Ok(Self { list: cases, has_withheld, bureaus: store.bureaus.clone(), basis: store.basis([0; 2]) })
    }
}
