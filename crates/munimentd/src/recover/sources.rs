//! Reading what has survived. A source that cannot be used is reported, and the others are still read.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use muniment_core::LeafIndex;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::receipt::{RECEIPT_BYTES_MAX, Receipt};
use muniment_core::roster::Roster;
use muniment_core::v1::Record;
use muniment_core::verify::verify;
use muniment_raft::{Archive, CopyError};
use muniment_store::{OpenError, StorageError};

use crate::describe;
use crate::progress::shown;

/// Something with the name of its source.
pub(super) type Named<T> = (String, T);

/// All sources, read.
pub(super) struct Sources {
    /// With the later epochs that the directories have.
    pub(super) roster: Roster,
    pub(super) archives: Vec<Named<Archive>>,
    /// Each source's latest, verified.
    pub(super) checkpoints: Vec<Named<Checkpoint>>,
    /// The records that receipts prove.
    pub(super) records: Vec<(LeafIndex, Record)>,
    /// One line about each source.
    pub(super) lines: Vec<String>,
}

impl Sources {
    /// Copies the directories below `work`, and reads the files.
    ///
    /// # Errors
    /// If a node still runs on a source, or `work` cannot be written: going on would report too little.
    pub(super) fn read(paths: &[PathBuf], roster: Roster, work: &Path) -> anyhow::Result<Self> {
        let (archives, checkpoints, records, lines) = Default::default();
        let mut sources = Self { roster, archives, checkpoints, records, lines };
        fs::create_dir_all(work).with_context(|| format!("cannot create {}", work.display()))?;
        // Directories first: they may know the members that signed a file.
        let (dirs, files): (Vec<_>, Vec<_>) = paths.iter().partition(|path| path.is_dir());
        for (number, path) in dirs.into_iter().enumerate() {
            let (name, dir) = (path.display().to_string(), work.join(number.to_string()));
            let line = match shown(|progress| Archive::salvage(path, &dir, &sources.roster, progress)) {
                Ok(archive) => sources.add_archive(&name, archive),
                Err(
                    error @ (CopyError::Open(OpenError::Locked { .. })
                    | CopyError::Storage(StorageError::Full { .. })),
                ) => {
                    bail!(error)
                }
                Err(error) => format!("NOT USED: {error}"),
            };
            sources.lines.push(format!("{name}: {line}"));
        }
        for path in files {
            let name = path.display().to_string();
            match sources.checkpoint_in(path) {
                Ok(checkpoint) => {
                    sources.lines.push(format!("{name}: proves {} leaves", checkpoint.body.size));
                    sources.checkpoints.push((name, checkpoint));
                }
                Err(error) => sources.lines.push(format!("{name}: NOT USED: {}", describe(&error))),
            }
        }
        Ok(sources)
    }

    fn add_archive(&mut self, name: &str, archive: Archive) -> String {
        let size = archive.view().size;
        let cosigned = archive.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.body.size.0.min(size.0));
        let damage = archive.damage.first().map(|first| format!("; DAMAGED: {first}")).unwrap_or_default();
        self.roster = archive.roster.clone();
        self.checkpoints.extend(archive.checkpoint.clone().map(|checkpoint| (name.to_owned(), checkpoint)));
        if size.0 > 0 {
            self.archives.push((name.to_owned(), archive));
        }
        format!("{size} leaves, {cosigned} of them cosigned{damage}")
    }

    /// The checkpoint of a receipt, or a checkpoint by itself. Keeps a receipt's record.
    fn checkpoint_in(&mut self, path: &Path) -> anyhow::Result<Checkpoint> {
        let mut bytes = Vec::new();
        File::open(path)?.take(RECEIPT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
        let text = muniment_core::mailed::cleaned(&bytes);
        let mut trust = self.roster.trust_file();
        let checkpoint = match (Receipt::decode(&text), Checkpoint::parse(&text)) {
            (Ok(receipt), _) => {
                let proven = verify(&text, &trust).proven;
                self.records.extend(proven.and_then(|proven| Some((proven.index, proven.record?))));
                trust.follow(&receipt.handovers)?;
                receipt.checkpoint
            }
            (_, Ok(checkpoint)) => checkpoint,
            (Err(error), Err(_)) => bail!("it is neither a receipt nor a checkpoint ({error})"),
        };
        let members = trust.epochs.iter().rfind(|list| list.from <= checkpoint.body.size);
        checkpoint.verify(members.context("the roster has no members")?)?;
        Ok(checkpoint)
    }
}
