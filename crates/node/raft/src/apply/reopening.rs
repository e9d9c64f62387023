//! Reopens the evidence files of a running node, after a snapshot installation or a repair.

use std::sync::Arc;

use muniment_core::founding::Founding;
use muniment_object_store::StateDir;
use muniment_state_machine::Ledger;
use muniment_state_machine::judge::Rules;
use muniment_storage::fsck::check_leaves;
use muniment_storage::ledger::{CheckpointAges, Checkpoints};
use muniment_storage::manifest::{DirectorySource, Manifest};
use muniment_storage::{DataDir, install};
use tokio::sync::{mpsc, oneshot};

use crate::apply::machine::Machine;
use crate::apply::recovery::{open_machine, repairable_damage};
use crate::apply::start_error::StartError;
use crate::lifecycle::Lifecycle;
use crate::log::log_tail::LogTail;
use crate::log::snapshot::{CurrentSnapshot, FetchedSnapshot, SnapshotData, SnapshotFiles};
use crate::messages::{Missing, RepairRequest};

/// Everything needed to reopen the evidence files. The apply worker owns it, as nothing else may write then.
pub(crate) struct Reopening {
    pub(crate) data_dir: Arc<DataDir>,
    pub(crate) state_dir: StateDir,
    pub(crate) founding: Founding,
    pub(crate) rules: Option<Arc<dyn Rules>>,
    pub(crate) ages: CheckpointAges,
    pub(crate) tail: LogTail,
    pub(crate) current: CurrentSnapshot,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) repairs: mpsc::UnboundedSender<RepairRequest>,
}

impl Reopening {
    /// Installs a snapshot and opens the resulting files.
    pub(crate) fn install(&self, data: &SnapshotData) -> Result<(Machine, Checkpoints), String> {
        let restored = put_in_place(&self.data_dir, &data.0)?;
        self.open(restored).map_err(|error| error.to_string())
    }

    /// Has the missing data fetched, then opens the files. `None` if the node has stopped.
    pub(crate) async fn repair_and_open(&self, mut missing: Missing) -> Option<(Machine, Checkpoints)> {
        loop {
            let all_checked = self.repair(missing).await?;
            missing = Missing::Bytes;

            let error = match self.open(None) {
                Ok(opened) => return Some(opened),
                Err(error) => error,
            };

            // Unless all files were checked, there may be more damage than was known.
            let Some(found) = repairable_damage(&self.data_dir, &error).filter(|_| !all_checked) else {
                self.lifecycle.fail(format!("cannot open the repaired files: {error}"));
                return None;
            };
            self.lifecycle.set_damage(vec![found]);
        }
    }

    /// Requests and awaits a repair. Returns whether all files were checked, or `None` if the node stopped.
    async fn repair(&self, missing: Missing) -> Option<bool> {
        let (done, repaired) = oneshot::channel();
        // Fails only if the node has stopped.
        self.repairs.send(RepairRequest::Files { missing, done }).ok()?;
        let stopped = std::pin::pin!(self.lifecycle.stopped());
        match futures::future::select(repaired, stopped).await {
            futures::future::Either::Left((all_checked, _)) => all_checked.ok(),
            futures::future::Either::Right(_) => None,
        }
    }

    fn open(&self, restored: Option<Ledger>) -> Result<(Machine, Checkpoints), StartError> {
        let opened = open_machine(
            (&self.data_dir, &self.state_dir),
            &self.founding,
            self.rules.as_ref(),
            &self.tail,
            self.ages,
            restored,
        )?;
        self.lifecycle.report_repairs(opened.0.files.repairs());
        Ok(opened)
    }
}

/// Installs a snapshot's files in place of this node's. Returns their state, if it is already decoded.
fn put_in_place(data_dir: &DataDir, files: &SnapshotFiles) -> Result<Option<Ledger>, String> {
    let installed = match files {
        SnapshotFiles::OnDisk { disk, ledger_dir, expected } => Manifest::describe(&**disk, ledger_dir)
            .and_then(|manifest| {
                let source = DirectorySource::new(Arc::clone(disk), ledger_dir);
                install::install(data_dir, &manifest, *expected, &source, &check_leaves).map(|()| None)
            }),
        SnapshotFiles::Fetched(fetched) => {
            let taken = fetched.lock().take();
            let FetchedSnapshot { files, state } = taken.ok_or("the fetched files are already installed")?;
            files.install(data_dir).map(|()| Some(state))
        }
    };

    installed.map_err(|error| error.to_string())
}
