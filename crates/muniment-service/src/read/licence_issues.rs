//! At which leaves licences were issued. Read rights depend on that, and the state does not record it.

use std::collections::HashMap;

use muniment_core::v1::record::Body;
use muniment_core::{Hash, Kind, LeafIndex, Suite, v1};
use muniment_raft::LedgerView;
use parking_lot::Mutex;

use super::leaf_reader::LeafReader;
use super::list_records::ScanLimits;
use super::search::search;
use super::secondary_index::SecondaryIndex;
use crate::refused::ApiResult;

/// A cache of the licence issues below some leaf. Each is read once per process, when first needed.
#[derive(Default)]
pub(crate) struct LicenceIssues(Mutex<IssueCache>);

#[derive(Default)]
struct IssueCache {
    size: u64,
    leaves: HashMap<Hash, LeafIndex>,
}

impl LicenceIssues {
    /// Whether the licence that the record at `leaf` uses was issued before it. It blocks.
    pub(crate) fn issued_before(
        &self,
        index: &SecondaryIndex,
        view: &LedgerView,
        leaf: LeafIndex,
        used: &v1::LicenceUsed,
    ) -> ApiResult<bool> {
        let key = key(&used.issuer, &used.licence);
        let mut cache = self.0.lock();
        while !cache.leaves.contains_key(&key) && cache.size < leaf.0 {
            cache.extend(index, view, leaf)?;
        }
        Ok(cache.leaves.get(&key).is_some_and(|issued| *issued < leaf))
    }
}

impl IssueCache {
    /// Reads one more page of the issues below `until`.
    fn extend(&mut self, index: &SecondaryIndex, view: &LedgerView, until: LeafIndex) -> ApiResult<()> {
        let issues = v1::Question { kinds: vec![Kind::LicenceIssued.number().into()], ..Default::default() };
        let limits = ScanLimits { records: usize::MAX, bytes: usize::MAX };
        let found = search(index, view, &issues, LeafIndex(self.size)..until, limits)?;
        let reader = LeafReader::of_node(view, index);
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
