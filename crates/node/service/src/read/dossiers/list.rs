//! `ListDossiers`: a page of dossiers with their records.

use std::collections::BTreeMap;

use muniment_core::LeafIndex;
use muniment_proto::v1;
use prost::Message as _;

use super::selection::{Chosen, Selection};
use crate::read::blocking;
use crate::read::leaf_reader::LeafReader;
use crate::read::list_records::{PAGE_BYTES_MAX, prove_page};
use crate::refused::ApiResult;
use crate::request_validator::Call;
use crate::service::Service;

/// How many later records a brief dossier has: enough for an entry's last version and its withdrawal.
const BRIEF_RECORDS: usize = 2;

pub(crate) async fn list_dossiers(
    service: &Service,
    call: &Call,
    request: v1::ListDossiersRequest,
) -> ApiResult<v1::ListDossiersResponse> {
    let selection = Selection::try_from(request)?;
    let view = service.view(selection.request.stale_ok.into(), call.deadline).await?;
    let table = super::current(service, &view, call.deadline).await?;

    let header = Some(service.header_at(view.size));
    let index = service.index.clone();
    let caller = call.caller.reader();
    let response = blocking(move || {
        let chosen = selection.choose(&table.read(), &view, &caller);
        let incomplete_bureaus = table.read().incomplete_bureaus().map(|bureau| bureau.0).collect();

        let reader = LeafReader { view: &view, index: &index, caller, decode: false };
        let page = Page { reader, records: BTreeMap::new(), bytes: 0 };
        Ok(v1::ListDossiersResponse { incomplete_bureaus, ..page.fill(&selection, chosen)? })
    })
    .await?;

    let proof = prove_page(service, call, &response.records).await?;
    Ok(v1::ListDossiersResponse { header, proof, ..response })
}

struct Page<'a> {
    reader: LeafReader<'a>,
    records: BTreeMap<u64, v1::StoredRecord>,
    bytes: usize,
}

impl Page<'_> {
    fn fill(mut self, selection: &Selection, chosen: Chosen) -> ApiResult<v1::ListDossiersResponse> {
        let later_max = if selection.request.brief { BRIEF_RECORDS } else { usize::MAX };
        let mut response = v1::ListDossiersResponse::default();
        let mut next_leaf = chosen.next.map(|leaf| leaf.0);

        for dossier in chosen.dossiers {
            let Some((&first, later)) = dossier.leaves.split_first() else { continue };
            if self.bytes >= PAGE_BYTES_MAX {
                next_leaf = Some(first);
                break;
            }
            if !self.add(first)? {
                continue;
            }

            let mut leaves = Vec::new();
            for &leaf in later.iter().rev() {
                if leaves.len() < later_max && self.add(leaf)? {
                    leaves.push(leaf);
                }
            }
            leaves.push(first);
            leaves.reverse();

            response.dossiers.push(v1::Dossier { leaves, ..dossier });
        }

        response.next_leaf = next_leaf.filter(|_| !selection.request.similar);
        response.records = self.records.into_values().collect();
        Ok(response)
    }

    /// Returns whether the caller may read a record, and adds it if there is room.
    fn add(&mut self, leaf: u64) -> ApiResult<bool> {
        let stub = self.reader.stub(LeafIndex(leaf))?;
        let stored = self.reader.stored(LeafIndex(leaf), &stub)?;
        if stored.withheld {
            return Ok(false);
        }

        if self.bytes < PAGE_BYTES_MAX {
            self.bytes += stored.encoded_len();
            self.records.insert(leaf, stored);
        }
        Ok(true)
    }
}
