//! The directory of `audit run --state`, and the one file in it that lasts.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, BufWriter, ErrorKind};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use muniment_core::roster::Roster;
use muniment_core::tree::Frontier;
use muniment_io::UsageError;
use muniment_io::draft::{Draft, Readers};
use muniment_object_store::StateDir;
use muniment_state_machine::RestoreError;
use muniment_state_machine::replay::Replay;

use crate::error::During as _;
use crate::{Error, Progress, Result, Saved, format};

const STATE: &str = "audit.state";
const LOCK: &str = "audit.lock";
/// Has drafts and object stores. A killed run leaves them behind, and the next one removes them.
const WORK: &str = "audit.work";

/// A state's directory, which no other audit uses meanwhile.
pub struct StateFile {
    dir: PathBuf,
    _lock: File,
}

impl StateFile {
    /// Creates or locks the directory. Fails if it is an export, or another audit uses it.
    pub fn open(dir: &Path) -> Result<Self> {
        let unusable = || format!("cannot keep the audit's state in {}", dir.display());
        DirBuilder::new().recursive(true).mode(0o700).create(dir).during(unusable)?;

        if dir.join("_manifest").exists() {
            let problem = "is an export, which analysts read: name a private directory";
            return Err(UsageError(format!("{} {problem}", dir.display())).into());
        }

        let lock = muniment_io::state_dir::open_lock(&dir.join(LOCK)).during(unusable)?;
        match lock.try_lock() {
            Err(TryLockError::WouldBlock) => {
                return Err(Error::Failed(format!("another audit is using {}: wait for it", dir.display())));
            }
            locked => locked.map_err(io::Error::from).during(unusable)?,
        }

        let state = Self { dir: dir.to_owned(), _lock: lock };
        if state.work_dir().exists() {
            fs::remove_dir_all(state.work_dir()).during(unusable)?;
        }
        fs::create_dir(state.work_dir()).during(unusable)?;
        Ok(state)
    }

    /// A directory within it, which the next run empties.
    #[must_use]
    pub fn work_dir(&self) -> PathBuf {
        self.dir.join(WORK)
    }

    /// `None` before the first save.
    pub fn load(&self, roster: &Roster, objects: &StateDir) -> Result<Option<Saved>> {
        let path = self.dir.join(STATE);
        let file = match File::open(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened.during(|| format!("read {}", path.display()))?,
        };

        format::read(file, roster, objects).map(Some).map_err(|error| {
            let remedy = match error {
                Error::Restore(RestoreError::Store(_)) => "check the free space, or name another --work-dir",
                Error::Restore(RestoreError::OtherLedger { .. }) => "give each ledger its own --state",
                _ => "restore it from a copy, or remove it to audit from leaf 0",
            };
            UsageError(format!("{}: {error}; {remedy}", path.display())).into()
        })
    }

    /// Replaces the state. If the disk fails, the file is still whole.
    pub fn save(&self, roster: &Roster, tree: &Frontier, replay: &Replay, progress: &Progress) -> Result<()> {
        self.replace(|file| format::write(file, roster, tree, replay, progress)).during(|| {
            let dir = self.dir.display();
            format!("cannot save the audit in {dir}, whose earlier state is unchanged; check the free space")
        })
    }

    fn replace(&self, write: impl FnOnce(&mut dyn io::Write) -> Result<()>) -> Result<()> {
        let staged = self.work_dir().join(STATE);
        let mut file = BufWriter::new(Draft::create(&staged, Readers::Owner)?);
        write(&mut file)?;
        file.into_inner().map_err(io::IntoInnerError::into_error)?.finish()?;

        // A crash leaves either state, and both are whole.
        fs::rename(staged, self.dir.join(STATE))?;
        Ok(muniment_io::draft::sync_directory(&self.dir)?)
    }
}
