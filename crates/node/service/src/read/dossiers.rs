//! Dossiers: each catalogue entry, application, grant, objection or recall, with the records that follow it.
//!
//! Index terms cannot find these. An application does not name its provider, a decision has no term for its
//! application, and a title is no term. So a node reads each such record once, when first asked, and keeps what it
//! searches by in memory. That only yields candidates: what is served passes the usual check of read rights.

mod dossier;
pub(crate) mod find;
pub(crate) mod list;
mod selection;
mod shares;
mod table;
mod text;

use std::sync::Arc;

use muniment_core::{LeafIndex, Reason, v1};
use muniment_raft::LedgerView;
use muniment_state_machine::Scope;
use parking_lot::RwLock;
use tokio::sync::Mutex;
use tokio::time::timeout_at;

use self::table::{KINDS, Table};
use super::blocking_for_node;
use super::leaf_reader::LeafReader;
use super::secondary_index::Wanted;
use crate::deadline::Deadline;
use crate::refused::{ApiResult, Refused};
use crate::service::Service;

/// A node's dossiers.
#[derive(Default)]
pub(crate) struct Dossiers {
    table: Arc<RwLock<Table>>,
    /// The first leaf that has not been read. It is locked while records are read.
    next: Arc<Mutex<LeafIndex>>,
}

/// The table, with at least the records of a view. Reading goes on even if the call ends first.
async fn current(
    service: &Service,
    view: &Arc<LedgerView>,
    deadline: Deadline,
) -> ApiResult<Arc<RwLock<Table>>> {
    let table = Arc::clone(&service.dossiers.table);
    let index = service.index.clone();
    let view = Arc::clone(view);

    let caught_up = async {
        let mut next = Arc::clone(&service.dossiers.next).lock_owned().await;
        if *next >= view.size.next_leaf() {
            return Ok(table);
        }

        blocking_for_node(move || {
            catch_up(&LeafReader::of_node(&view, &index), &table, &mut next).map(|()| table)
        })
        .await
    };

    let busy =
        |_| Refused::new(Reason::Overloaded, "this node is still reading the catalogue and the grants");
    timeout_at(deadline.soft, caught_up).await.map_err(busy)?
}

fn catch_up(reader: &LeafReader<'_>, table: &RwLock<Table>, next: &mut LeafIndex) -> ApiResult<()> {
    let LeafReader { view, index, .. } = reader;
    let kinds = KINDS.iter().map(|kind| kind.number().into()).collect();
    let question = v1::Question { kinds, ..Default::default() };
    let end = view.size.next_leaf();

    while *next < end {
        let mut candidates = index.candidates(&view.files, Wanted::of(&question, Scope::Ledger), *next..end);

        for leaf in candidates.by_ref() {
            let stub = reader.stub(leaf)?;
            if question.admits(&stub)
                && let (_, _, Some(record)) = reader.decoded(leaf, &stub)?
            {
                let started =
                    view.state.read(|state| dossier::Dossier::start(leaf, &stub, &record, state))?;
                table.write().add(leaf, &stub, &record, started);
            }

            // After an error, the next call continues here.
            *next = LeafIndex(leaf.0 + 1);
        }

        *next = candidates.until();
    }
    Ok(())
}
