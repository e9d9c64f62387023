//! At which leaves licences were issued. Read rights depend on that, and the state does not record it.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use muniment_core::v1::record::Body;
use muniment_core::{Hash, Kind, LeafIndex, Suite, v1};
use muniment_raft::LedgerView;

use super::leaf_reader::LeafReader;
use super::list_records::ScanLimits;
use super::lookup::Lookups;
use super::search::search;
use crate::refused::Answer;

/// The issues below some leaf. They are read when a caller first needs them, each once in the life of the process.
#[derive(Default)]
pub(crate) struct LicenceIssues(Mutex<Known>);

#[derive(Default)]
struct Known {
    size: u64,
    leaves: HashMap<Hash, LeafIndex>,
}

impl LicenceIssues {
    /// Whether the licence that the record at `leaf` uses was issued before it. It blocks.
    pub(crate) fn precede(
        &self,
        lookups: &Lookups,
        view: &LedgerView,
        leaf: LeafIndex,
        used: &v1::LicenceUsed,
    ) -> Answer<bool> {
        let key = key(&used.issuer, &used.licence);
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        while !known.leaves.contains_key(&key) && known.size < leaf.0 {
            known.extend(lookups, view, leaf)?;
        }
        Ok(known.leaves.get(&key).is_some_and(|issued| *issued < leaf))
    }
}

impl Known {
    /// Reads one more page of the issues below `until`.
    fn extend(&mut self, lookups: &Lookups, view: &LedgerView, until: LeafIndex) -> Answer<()> {
        let issues = v1::Question { kinds: vec![Kind::LicenceIssued.number().into()], ..Default::default() };
        let limits = ScanLimits { records: usize::MAX, bytes: usize::MAX };
        let found = search(lookups, view, &issues, LeafIndex(self.size)..until, limits)?;
        let reader = LeafReader::of_node(view, lookups);
        for leaf in found.leaves {
            let (_, _, record) = reader.decoded(leaf, &reader.stub(leaf)?)?;
            if let Some(Body::LicenceIssued(issued)) = record.and_then(|record| record.body) {
                self.leaves.insert(key(&issued.issuer, &issued.licence), leaf);
            }
        }
        self.size = found.until.0;
        Ok(())
    }
}

fn key(issuer: &str, licence: &str) -> Hash {
    Suite::Blake3.hash(&[&issuer.len().to_be_bytes(), issuer.as_bytes(), licence.as_bytes()])
}
