//! The dump that a recovery point writes: a full one while the state is in memory, and then partial ones.

use std::sync::atomic::Ordering;

use muniment_state_machine::Ledger;
use muniment_storage::StorageError;
use muniment_storage::ledger::{PartialDump, RecoveryPointJob, RecoveryPointMeta, StateDump, Writer};

use crate::object_store::ObjectStore;

/// Prepares a recovery point from which a start needs no log.
///
/// A spill that has just begun must run after it. The store is then never ahead of the newest partial dump.
///
/// # Errors
/// As [`Writer::prepare_recovery_point`], or if the state is half changed.
pub fn with_dump(
    writer: &Writer,
    meta: RecoveryPointMeta,
    ledger: &Ledger,
) -> Result<RecoveryPointJob, StorageError> {
    if ledger.is_half_changed() {
        return Err(StorageError::Refused {
            what: "no state dump: the last entry was not finished".to_owned(),
        });
    }

    let state = ledger.view();
    let ledger_id = ledger.ledger_id();
    let log_index = meta.position.log_index;
    let Some(store) = ObjectStore::of(ledger.store()) else {
        return writer
            .prepare_recovery_point(meta, Some(Box::new(move |out| state.dump_memory(&ledger_id, out))));
    };

    let job = writer.prepare_recovery_point(meta, None)?;
    let dir = store.dumps_dir();
    *store.dumped_at.lock() = Some(log_index);
    store.is_kept.store(true, Ordering::SeqCst);

    let content: StateDump = Box::new(move |out| {
        out(&state.store_snapshot().to_be_bytes());
        state.dump_memory(&ledger_id, out);
    });
    Ok(job.with_partial_dump(PartialDump { dir, content }))
}

/// Whether the store is ahead of its partial dump, so that a start would have to rebuild it. That is so after
/// it was filled from a full dump, and after a spill within an entry.
#[must_use]
pub fn is_dump_due(ledger: &Ledger) -> bool {
    ObjectStore::of(ledger.store()).is_some_and(|store| store.position().upto > *store.dumped_at.lock())
}
