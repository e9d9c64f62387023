//! Rebuilds the evidence files by applying a log's batches to a bare state machine, without a node.
//!
//! Entries are decoded from the documented format, not with the product's decoder.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use muniment_core::founding::Founding;
use muniment_core::{BureauNumber, NodeId};
use muniment_raft::standalone::{Machine, log_id};
use muniment_state_machine::{Ledger, verify_batch};
use muniment_storage::Identity;
use muniment_storage::disk::Disk;
use muniment_storage::ledger::{self, LedgerFile};

use crate::disk::SimDisk;
use crate::swarm::final_state::LogEntry;

/// Bytes of an entry before its content byte: format u8, Raft term u64, index u64
/// (`docs/internals/node-format.md`, "Segment").
const ENTRY_PREFIX: usize = 17;
/// Content byte of an entry that is a batch.
const HAS_BATCH: u8 = 1;

/// The batch of an entry; none for blank and membership entries.
#[must_use]
pub fn batch_of(entry: &[u8]) -> Option<&[u8]> {
    match entry.get(ENTRY_PREFIX..)?.split_first()? {
        (&HAS_BATCH, batch) => Some(batch),
        _ => None,
    }
}

/// The common evidence files that result from applying `log` up to and including index `last`.
///
/// # Errors
/// If an entry cannot be applied or written.
pub fn rederive(
    founding: &Founding,
    log: &BTreeMap<u64, LogEntry>,
    last: u64,
) -> Result<BTreeMap<String, Vec<u8>>, String> {
    let (disk, dir) = (SimDisk::new(), Path::new("/anew/ledger"));
    let identity = Identity {
        ledger_id: founding.ledger_id(),
        origin: founding.origin.clone(),
        suite: founding.suite,
        bureau: BureauNumber(1),
        node_id: NodeId(1),
        incarnation: 0,
    };
    disk.create_dir_all(Path::new("/anew")).map_err(|error| error.to_string())?;
    let opened = ledger::open(Arc::new(disk.clone()), dir, &identity).map_err(|error| error.to_string())?;
    let mut machine = Machine::after(Ledger::found(founding), opened.writer, opened.view, None);
    for (index, entry) in log.range(..=last) {
        let Some(batch) = batch_of(&entry.bytes) else { continue };
        let verified = verify_batch(&machine.ledger.context(), batch.to_vec().into());
        machine.apply(log_id(entry.raft_term, *index), &verified).map_err(|error| error.to_string())?;
        machine.writer.publish();
    }
    common_files(&disk, dir).map_err(|error| error.to_string())
}

/// The files below a ledger directory that are identical on all members, by relative path.
///
/// # Errors
/// If the disk cannot be read.
pub fn common_files(disk: &SimDisk, ledger_dir: &Path) -> std::io::Result<BTreeMap<String, Vec<u8>>> {
    let mut files = BTreeMap::new();
    let mut directories = vec![String::new()];
    while let Some(directory) = directories.pop() {
        for entry in disk.list(&ledger_dir.join(&directory))? {
            let relative =
                if directory.is_empty() { entry.name } else { format!("{directory}/{}", entry.name) };
            if entry.is_dir {
                directories.push(relative);
            } else if LedgerFile::parse(&relative).is_some_and(LedgerFile::is_common) {
                files.insert(relative.clone(), disk.contents(&ledger_dir.join(&relative))?);
            }
        }
    }
    Ok(files)
}
