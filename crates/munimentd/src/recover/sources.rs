//! Reading what has survived. What cannot be used is reported, and the rest is still read.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_replica::{Archive, CopyError, Salvage, Salvaged};

use super::proofs::{Proof, ProvenLeaf};
use crate::describe;
use crate::progress::with_progress;

/// A value with the name of its source.
pub(super) type Named<T> = (String, T);

pub(super) struct Sources {
    /// The roster, including later epochs found in the directories.
    pub(super) roster: Roster,
    pub(super) archives: Vec<Named<Archive>>,
    /// Each source's latest checkpoint, and the largest that each archive matches. All are verified.
    pub(super) checkpoints: Vec<Named<Checkpoint>>,
    /// The decisions that receipts and answers prove.
    pub(super) leaves: Vec<Named<ProvenLeaf>>,
    /// One line about each source.
    pub(super) lines: Vec<String>,
    /// One line about each source, or part of one, that could not be used.
    pub(super) unused: Vec<String>,
}

impl Sources {
    /// Copies the directories below `work`, and reads the files. Fails if a node still runs on a source, or
    /// `work` cannot be written: going on would report too little.
    pub(super) fn read(
        paths: &[PathBuf],
        roster: Roster,
        (work, spill_bytes): (&Path, u64),
    ) -> anyhow::Result<Self> {
        let (archives, checkpoints, leaves, lines, unused) = Default::default();
        let mut sources = Self { roster, archives, checkpoints, leaves, lines, unused };
        fs::create_dir_all(work).with_context(|| format!("cannot create {}", work.display()))?;

        // Directories first: they may know the members that signed a file.
        let (dirs, files): (Vec<_>, Vec<_>) = paths.iter().partition(|path| path.is_dir());
        let mut salvages = Vec::new();
        for (number, path) in dirs.into_iter().enumerate() {
            let name = path.display().to_string();
            let dir = work.join(number.to_string());
            match with_progress(|progress| {
                Salvage::begin(path, (&dir, spill_bytes), &sources.roster, progress)
            }) {
                Ok(salvage) => {
                    sources.roster = salvage.roster.clone();
                    salvages.push((name, salvage));
                }
                Err(CopyError::Refused(why)) => sources.refuse(&name, &why),
                Err(error) => bail!(error),
            }
        }

        for (name, salvage) in &salvages {
            let found = salvage.checkpoint(&sources.roster);
            sources.checkpoints.extend(found.map(|checkpoint| (name.clone(), checkpoint)));
        }
        sources.read_files(&files);

        // One source's checkpoint or files may prove the leaves of another, which is damaged.
        let others: Vec<PathBuf> = salvages.iter().map(|(_, salvage)| salvage.files()).collect();
        let checkpoints: Vec<Checkpoint> =
            sources.checkpoints.iter().map(|(_, checkpoint)| checkpoint.clone()).collect();
        for (name, salvage) in salvages {
            let damage = salvage.damage.clone();
            let salvaged =
                with_progress(|progress| salvage.finish(&sources.roster, (&checkpoints, &others), progress));
            sources.add(&name, damage, salvaged.with_context(|| format!("cannot rebuild {name}"))?);
        }

        sources.lines.sort_by_key(|line| {
            paths.iter().position(|path| line.starts_with(&format!("{}: ", path.display())))
        });
        Ok(sources)
    }

    fn refuse(&mut self, name: &str, why: &str) {
        self.lines.push(format!("{name}: NOT USED: {why}"));
        self.unused.push(format!("{name} was not used"));
    }

    fn add(&mut self, name: &str, damage: Option<String>, Salvaged { archive, unused }: Salvaged) {
        let damage = damage.map(|damage| format!("; DAMAGED: {damage}")).unwrap_or_default();
        match archive.filter(|archive| archive.view().size.0 > 0) {
            None => self.refuse(name, &format!("it has no leaf that can be proven{damage}")),
            Some(archive) => {
                let (size, checkpoint) = (archive.view().size, archive.checkpoint.clone());
                let cosigned = checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.body.size.0);
                let deleted = match archive.kept_from().0 {
                    0 => String::new(),
                    leaf => format!(", with the reports from leaf {leaf} on"),
                };

                self.lines
                    .push(format!("{name}: {size} leaves, {cosigned} of them cosigned{deleted}{damage}"));
                self.checkpoints.extend(checkpoint.map(|checkpoint| (name.to_owned(), checkpoint)));
                self.archives.push((name.to_owned(), archive));
            }
        }
        self.unused.extend(unused.iter().map(|part| format!("{name}: {part}")));
    }

    fn read_files(&mut self, files: &[&PathBuf]) {
        let mut trust = self.roster.trust_file();
        let first: Vec<_> = files.iter().map(|path| Proof::read(path, &mut trust)).collect();

        for (path, proof) in files.iter().zip(first) {
            let name = path.display().to_string();
            // A later file may have had the handovers that this one needs.
            match proof.or_else(|_| Proof::read(path, &mut trust)) {
                Ok(Proof { checkpoint, leaves, damage }) => {
                    let suffix =
                        damage.as_ref().map(|damage| format!("; DAMAGED: {damage}")).unwrap_or_default();
                    self.lines.push(format!("{name}: proves {} leaves{suffix}", checkpoint.body.size));
                    self.unused
                        .extend(damage.map(|_| format!("{name}: not all of its records could be verified")));
                    self.leaves.extend(leaves.into_iter().map(|leaf| (name.clone(), leaf)));
                    self.checkpoints.push((name, checkpoint));
                }
                Err(error) => self.refuse(&name, &describe(&error)),
            }
        }
    }
}
