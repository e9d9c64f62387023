//! Opening the evidence files again under a running node: after a peer's took their place, or a repair.

use std::sync::{Arc, PoisonError};

use muniment_core::founding::Founding;
use muniment_ledger::Ledger;
use muniment_ledger::judge::Rules;
use muniment_store::fsck::check_leaves;
use muniment_store::ledger::{CheckpointAges, Checkpoints};
use muniment_store::manifest::{DirectorySource, Manifest};
use muniment_store::{DataDir, install};
use tokio::sync::{mpsc, oneshot};

use crate::apply::machine::Machine;
use crate::apply::recovery::{damage_behind, open_machine};
use crate::apply::start_error::StartError;
use crate::lifecycle::Lifecycle;
use crate::log::log_tail::LogTail;
use crate::log::snapshot::{CurrentSnapshot, FetchedPoint, SnapshotData, SnapshotFiles};
use crate::messages::{Missing, RepairOrder};

/// What it takes to open the evidence files again. The apply worker owns it: nobody else may write to them meanwhile.
pub(crate) struct Reopening {
    pub(crate) data_dir: Arc<DataDir>,
    pub(crate) founding: Founding,
    pub(crate) rules: Option<Arc<dyn Rules>>,
    pub(crate) ages: CheckpointAges,
    pub(crate) tail: LogTail,
    pub(crate) current: CurrentSnapshot,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) repairs: mpsc::UnboundedSender<RepairOrder>,
}

impl Reopening {
    /// Puts another node's files in the place of this node's, and opens them.
    pub(crate) fn install(&self, data: &SnapshotData) -> Result<(Machine, Checkpoints), String> {
        let restored = put_in_place(&self.data_dir, &data.0)?;
        self.open(restored).map_err(|error| error.to_string())
    }

    /// Has what is missing brought here, and opens the files; `None` if the node is over.
    pub(crate) async fn mend(&self, mut missing: Missing) -> Option<(Machine, Checkpoints)> {
        loop {
            let all_checked = self.repair(missing).await?;
            missing = Missing::Bytes;
            let error = match self.open(None) {
                Ok(opened) => return Some(opened),
                Err(error) => error,
            };
            // Unless all files were checked, there may be more damage than was known.
            let Some(found) = damage_behind(&self.data_dir, &error).filter(|_| !all_checked) else {
                self.lifecycle.fail(format!("cannot open the repaired files: {error}"));
                return None;
            };
            self.lifecycle.set_damage(vec![found]);
        }
    }

    /// Orders a repair and waits for it; says whether all files were checked. `None` if the node is over.
    async fn repair(&self, missing: Missing) -> Option<bool> {
        let (done, mended) = oneshot::channel();
        // A task that is gone belongs to a node that is over.
        self.repairs.send(RepairOrder { missing, done }).ok()?;
        let over = std::pin::pin!(self.lifecycle.over());
        match futures::future::select(mended, over).await {
            futures::future::Either::Left((all_checked, _)) => all_checked.ok(),
            futures::future::Either::Right(_) => None,
        }
    }

    fn open(&self, restored: Option<Ledger>) -> Result<(Machine, Checkpoints), StartError> {
        let opened = open_machine(
            &self.data_dir,
            &self.founding,
            self.rules.as_ref(),
            &self.tail,
            self.ages,
            restored,
        )?;
        self.lifecycle.tell_mended(opened.0.files.mended());
        Ok(opened)
    }
}

/// Another node's files in the place of this node's. Answers their state, if it is at hand.
fn put_in_place(data_dir: &DataDir, files: &SnapshotFiles) -> Result<Option<Ledger>, String> {
    let installed = match files {
        SnapshotFiles::Lying { disk, ledger_dir, expected } => Manifest::describe(&**disk, ledger_dir)
            .and_then(|manifest| {
                let source = DirectorySource::new(Arc::clone(disk), ledger_dir);
                install::install(data_dir, &manifest, *expected, &source, &check_leaves).map(|()| None)
            }),
        SnapshotFiles::Fetched(fetched) => {
            let taken = fetched.lock().unwrap_or_else(PoisonError::into_inner).take();
            let FetchedPoint { files, state } = taken.ok_or("the fetched files are already installed")?;
            files.install(data_dir).map(|()| Some(state))
        }
    };
    installed.map_err(|error| error.to_string())
}
