//! The single-use right to bootstrap a ledger with a set of keys.
//!
//! Copies of the keys are deployed and saved before the ledger begins, and cannot learn later that it has. So
//! every copy says from the start that it needs a ticket. The ticket lies outside the keys' directory, is never
//! copied, and is spent on one data directory before that directory may bootstrap.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use muniment_core::Hash;
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk as _;

use crate::{secrets, setup};

/// The file among the keys that has their ticket's ID. The ID is no secret: it prevents mistakes.
pub(crate) const MARK: &str = "NEEDS_TICKET";
/// The ticket's content until a claim replaces it.
const UNUSED: &str = "unused";
pub(crate) const ADVICE: &str = "If the ledger has had records, its keys would sign a second history: give the members \
    their data, or recover it. See \"Used keys\" in docs/operate/setup.md";

/// The ticket that a directory of keys needs. Its file is absent beside a copy of them.
pub(crate) struct Ticket {
    id: String,
    file: PathBuf,
}

impl Ticket {
    /// Only for keys that were just generated.
    pub(crate) fn create(keys: &Path) -> anyhow::Result<()> {
        setup::write(&keys.join(MARK), format!("{}\n", Hash(secrets::random()?)))?;
        setup::write(&file_beside(keys)?, format!("{UNUSED}\n"))
    }

    /// Fails for keys that name no ticket, because nothing tells what those have signed.
    pub(crate) fn of(keys: &Path) -> anyhow::Result<Self> {
        let file = file_beside(keys)?;
        let mark = keys.join(MARK);

        let is_marked = mark.try_exists().with_context(|| format!("cannot read {}", keys.display()))?;
        ensure!(
            is_marked,
            "{} lacks {MARK}, so these keys cannot bootstrap a ledger. For a new ledger, copy that file from where \
             they were generated, or else generate new keys. {ADVICE}",
            keys.display()
        );

        Ok(Self { id: read(&mark)?, file })
    }

    /// Names this ticket and one data directory. A directory that replaces a lost one has another incarnation.
    pub(crate) fn claim(&self, incarnation: u64) -> String {
        format!("{}-{incarnation:016x}", self.id)
    }

    /// Checks that the ticket is here, and is unused or was spent on the same claim.
    pub(crate) fn check(&self, claim: &str) -> anyhow::Result<()> {
        let file = self.file.display();

        let is_own = claim.split_once('-').is_some_and(|(id, _)| id == self.id);
        ensure!(
            is_own,
            "{file} is not the ticket of that member's keys; check which member the command reaches"
        );

        ensure!(
            self.file.exists(),
            "these keys need their ticket to bootstrap a ledger, and {file} does not exist. For a new ledger, run \
             `munimentd bootstrap` where the keys were generated. {ADVICE}"
        );

        let content = read(&self.file)?;
        ensure!(
            content == UNUSED || content == claim,
            "{file} was spent on another data directory. {ADVICE}"
        );
        Ok(())
    }

    pub(crate) fn spend(&self, claim: &str) -> anyhow::Result<()> {
        let cannot = || format!("cannot write {}", self.file.display());

        // Taking the lock would create a missing file.
        self.check(claim)?;
        let _lock = FileDisk.lock(&self.file).with_context(cannot)?;
        self.check(claim)?;

        // Writing in place keeps the lock and the owner. A torn write leaves a ticket that matches no claim.
        let mut file = OpenOptions::new().write(true).open(&self.file).with_context(cannot)?;
        file.write_all(format!("{claim}\n").as_bytes()).with_context(cannot)?;
        file.sync_all().with_context(cannot)
    }
}

fn file_beside(keys: &Path) -> anyhow::Result<PathBuf> {
    let keys = fs::canonicalize(keys).with_context(|| format!("cannot read {}", keys.display()))?;
    let mut name = keys.into_os_string();
    name.push(".ticket");

    Ok(name.into())
}

fn read(file: &Path) -> anyhow::Result<String> {
    let text =
        muniment_io::read_small_text(file).with_context(|| format!("cannot read {}", file.display()))?;

    Ok(text.trim().to_owned())
}
