//! At which leaves licences were issued. Read rights depend on that, and the state records it only from rules
//! version 5.

use std::collections::HashMap;

use muniment_core::v1::record::Body;
use muniment_core::{Hash, Kind, LeafIndex, Suite, v1};
use muniment_raft::LedgerView;
use muniment_state_machine::Scope;
use parking_lot::Mutex;

use super::leaf_reader::LeafReader;
use super::secondary_index::{SecondaryIndex, Wanted};
use crate::refused::ApiResult;

/// The cache is emptied at this many licences.
const CACHED_MAX: usize = 65_536;

/// The leaves of the issues that were needed recently. Locked only to read or add one.
#[derive(Default)]
pub(crate) struct LicenceIssues(Mutex<HashMap<Hash, LeafIndex>>);

impl LicenceIssues {
    /// Whether the licence that the record at `leaf` uses was issued before it. It blocks.
    pub(crate) fn issued_before(
        &self,
        index: &SecondaryIndex,
        view: &LedgerView,
        leaf: LeafIndex,
        used: &v1::LicenceUsed,
    ) -> ApiResult<bool> {
        let (issuer, licence) = (&used.issuer, &used.licence);
        let key = Suite::Blake3.hash(&[&issuer.len().to_be_bytes(), issuer.as_bytes(), licence.as_bytes()]);
        let cached = self.0.lock().get(&key).copied();
        if let Some(issued) = cached {
            return Ok(issued < leaf);
        }

        let by_number = v1::Question {
            kinds: vec![Kind::LicenceIssued.number().into()],
            providers: vec![issuer.clone()],
            licences: vec![licence.clone()],
            ..Default::default()
        };
        let Some(issued) = find(index, view, Wanted::of(&by_number, Scope::Providers), used)? else {
            return Ok(false);
        };

        let mut cache = self.0.lock();
        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        cache.insert(key, issued);
        Ok(issued < leaf)
    }
}

/// The issue of a licence among the candidates of a search.
fn find(
    index: &SecondaryIndex,
    view: &LedgerView,
    wanted: Wanted<'_>,
    used: &v1::LicenceUsed,
) -> ApiResult<Option<LeafIndex>> {
    LeafReader::of_node(view, index).first(wanted, |_, record| match &record.body {
        Some(Body::LicenceIssued(issued)) => {
            (&issued.issuer, &issued.licence) == (&used.issuer, &used.licence)
        }
        _ => false,
    })
}
