//! Rebuilds the state of a running node after its object store has failed.
//!
//! The evidence files are not involved: an entry that met the fault appended nothing to them.

use std::sync::Arc;

use muniment_core::{LogIndex, RaftTerm};
use muniment_object_store::STATE_DIR;
use muniment_state_machine::{EntryPosition, Ledger, RestoreError, StoreFault, verify_batch};
use muniment_storage::fsck::Finding;
use tokio::sync::oneshot;

use crate::apply::machine::{Machine, read_original};
use crate::apply::reopening::Reopening;
use crate::apply::start_error::StartError;
use crate::log::type_config::RaftPayload;
use crate::messages::RepairRequest;

/// The most stores that are built for one fault. A disk that fails them all needs an operator.
const ATTEMPTS: usize = 3;
const READ_BYTES: usize = 8 * 1024 * 1024;

impl Reopening {
    /// Replaces a machine's state with one from its full dump and the log. It blocks, and Raft continues. The
    /// caller publishes the state, and then clears the node's damage.
    pub(crate) fn rebuild(&self, machine: &mut Machine, fault: &StoreFault) -> Result<(), StartError> {
        let (_rebuilding, ended) = oneshot::channel();
        // Fails only if the node has stopped.
        self.repairs.send(RepairRequest::Store(ended)).ok();

        let found = Finding { file: STATE_DIR.to_owned(), offset: 0, length: 0, what: fault.to_string() };
        self.lifecycle.set_damage(vec![found]);

        self.state_dir.clear();
        machine.ledger = Ledger::found(&self.founding);

        let mut rebuilt = self.replayed(machine);
        for _ in 1..ATTEMPTS {
            if matches!(rebuilt, Err(StartError::Store(_) | StartError::Restore(RestoreError::Store(_)))) {
                rebuilt = self.replayed(machine);
            }
        }

        machine.ledger = rebuilt?;
        Ok(())
    }

    fn replayed(&self, machine: &Machine) -> Result<Ledger, StartError> {
        let failed = |what: &dyn std::fmt::Display| StartError::Replay(what.to_string());

        let dump = machine.files.intact_dump()?;
        let mut next = dump.as_ref().map_or(0, |dump| dump.reference.position.log_index.0 + 1);
        let reader = dump.map(|dump| self.lifecycle.until_stopped(dump.reader()));
        let mut ledger = self.state_dir.restore(&self.founding, reader)?;
        if let Some(rules) = &self.rules {
            ledger = ledger.judged_by(Arc::clone(rules));
        }

        let context = ledger.context();
        let end = machine.next_index().0;
        while next < end && !self.lifecycle.has_stopped() {
            let entries = self.tail.read(next..end, READ_BYTES).map_err(|error| failed(&error))?;
            if entries.first().is_none_or(|entry| entry.log_id.index != next) {
                return Err(failed(&format!(
                    "it has no entry {next}; a restart fetches another member's state"
                )));
            }

            for entry in entries {
                let (log_index, raft_term) =
                    (LogIndex(entry.log_id.index), RaftTerm(entry.log_id.leader_id.term));
                if let RaftPayload::Normal(data) = entry.payload {
                    let at = EntryPosition { log_index, raft_term };
                    let batch = verify_batch(&context, data.0);
                    ledger.apply(at, &batch, |leaf| read_original(&machine.writer, leaf))?;
                }
                next = log_index.0 + 1;
            }
        }

        let (found, size) = (ledger.state().head().size, machine.size());
        if next == end && found == size {
            return Ok(ledger);
        }
        Err(failed(&format!("it ended at tree size {found}, but the evidence files have {size} leaves")))
    }
}
