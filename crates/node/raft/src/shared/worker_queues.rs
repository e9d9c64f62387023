//! The queues through which a node's tasks reach its workers.

use tokio::sync::{Mutex, Notify, mpsc};

use crate::environment::Environment;
use crate::log::log_queue::LogQueue;
use crate::messages::{ApplyCommand, SealTask, Waiting};
use crate::shared::files_worker::Files;

pub(crate) struct WorkerQueues<R: Environment> {
    pub(crate) files: Files,
    pub(crate) log: LogQueue,
    /// To the admitter.
    pub(crate) submissions: mpsc::UnboundedSender<Waiting>,
    /// Asks the proposer for an entry, even an empty one.
    pub(crate) entry_wanted: Notify,
    pub(crate) apply: mpsc::UnboundedSender<ApplyCommand<R::Runtime>>,
    pub(crate) seals: mpsc::UnboundedSender<SealTask>,
    /// Closes when every worker has stopped, after which the node no longer touches the disk.
    pub(crate) ended: Mutex<mpsc::Receiver<()>>,
}
