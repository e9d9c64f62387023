//! Getting all that can be proven out of a backup or a stopped node's directory. The source is only read.
//!
//! An intact source is copied. Any other is rebuilt leaf by leaf, up to the largest signed root that its
//! hashes lead to, with the help of the other sources' files and checkpoints (`docs/internals/storage.md`).

mod deleted;
mod hashes;
mod leaves;
mod log;
pub(crate) mod losses;
mod notes;
mod rebuild;

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_core::{Tree, TreeSize};
use muniment_raft::standalone::{CheckedOffer, Offer, RAFT_DIR, root_at};
use muniment_raft::stored_roster;
use muniment_state_machine::{Keep, Ledger};
use muniment_storage::ledger::{DumpedState, Remains};
use muniment_storage::{Identity, OpenError, ReadOnlyDisk, StorageError};

use self::hashes::{Hashes, Roots};
use self::log::Log;
use self::losses::LostPart;
use self::notes::{cosigned, notes_in};
use self::rebuild::{Rebuild, Rebuilt, State};
use crate::archive::Archive;
use crate::backup::{Backup, EVIDENCE};
use crate::error::CopyError;
use crate::local_copy::state_dir;
use crate::progress::Progress;
use crate::snapshot::merged;

/// A source that was inspected, and copied if it is intact.
pub struct Salvage {
    source: PathBuf,
    dir: PathBuf,
    spill_bytes: u64,
    layout: Layout,
    copied: Option<Archive>,
    /// Its checkpoints, not verified, with the preferred one first.
    notes: Vec<Checkpoint>,
    /// The given roster, with the later epochs that the source has.
    pub roster: Roster,
    /// The first damage that was found.
    pub damage: Option<String>,
}

enum Layout {
    /// With the snapshot's offer, unless that is damaged.
    Backup(Option<Offer>),
    Member,
    Replica,
}

/// The result of salvaging one source.
pub struct Salvaged {
    /// `None` if none of its leaves can be proven.
    pub archive: Option<Archive>,
    /// One sentence for each part of the source that could not be used.
    pub unused: Vec<String>,
}

impl Salvage {
    /// Reads a source, and copies it to the new directory `dir` if it is intact. Its state keeps
    /// `spill_bytes` of changed objects in memory.
    ///
    /// # Errors
    /// [`CopyError::Refused`] if it is unreadable or not this ledger's; others if it is in use or `dir` full.
    pub fn begin(
        source: &Path,
        (dir, spill_bytes): (&Path, u64),
        roster: &Roster,
        progress: &Progress,
    ) -> Result<Self, CopyError> {
        let mut salvage = Self::identify(source, (dir, spill_bytes), roster)?;

        let copy = dir.join("copy");
        let copied = match salvage.layout {
            Layout::Backup(_) => Archive::of_backup(source, (&copy, spill_bytes), roster, progress),
            Layout::Member | Layout::Replica => Archive::of_data_dir(source, (&copy, spill_bytes), roster),
        };
        match copied {
            Ok(archive) => (salvage.roster, salvage.copied) = (archive.roster.clone(), Some(archive)),
            Err(
                error @ (CopyError::Open(OpenError::Locked { .. })
                | CopyError::Storage(StorageError::Full { .. })),
            ) => return Err(error),
            Err(error) => {
                // The user knows the source's name, not the copy's.
                let named = |text: String, path: &Path| {
                    text.replace(&*path.to_string_lossy(), &source.to_string_lossy())
                };
                salvage.damage = Some(named(named(error.to_string(), &copy.join("work")), &copy));
                fs::remove_dir_all(&copy).ok();
            }
        }

        let size = salvage.copied.as_ref().map(|archive| archive.view().size);
        let latest = salvage.copied.as_ref().and_then(|archive| archive.checkpoint.clone());
        if let Some(latest) = latest.filter(|latest| Some(latest.body.size) == size) {
            salvage.notes = vec![latest];
        } else if !matches!(salvage.layout, Layout::Backup(_)) {
            let remains = Remains::new(&salvage.evidence());
            let origin = &roster.founding().origin;
            salvage.notes =
                remains.checkpoint_segments().flat_map(|bytes| notes_in(&bytes, origin)).collect();
            salvage.notes.sort_by_key(|note| std::cmp::Reverse(note.body.size));
        }

        Ok(salvage)
    }

    /// Determines the kind of source, from whichever of its small files are left.
    fn identify(source: &Path, (dir, spill_bytes): (&Path, u64), roster: &Roster) -> Result<Self, CopyError> {
        let founding = roster.founding();
        let foreign = |origin: &str| CopyError::Refused(format!("it belongs to another ledger, {origin}"));
        let (layout, notes, roster) = if Backup::is_at(source)? {
            let bytes = Backup::bytes_at(source).unwrap_or_default();
            let (own, offer) = Backup::blocks(&bytes);
            if let Some(own) = Roster::decode(own).ok().filter(|own| own.founding() != founding)
                && Backup::open(source).is_ok()
            {
                return Err(foreign(&own.founding().origin));
            }

            // The last checkpoint covers exactly its leaves. The one before is that of the offer's receipt.
            let notes = notes_in(&bytes, &founding.origin).into_iter().rev().collect();
            (
                Layout::Backup(Offer::decode(offer).ok()),
                notes,
                merged(roster, own).unwrap_or_else(|_| roster.clone()),
            )
        } else {
            let has_log = source.join(RAFT_DIR).exists();
            let layout = match Identity::load(&ReadOnlyDisk, source) {
                Ok(Some(identity)) if identity.ledger_id != founding.ledger_id() => {
                    return Err(foreign(&identity.origin));
                }
                Ok(Some(identity)) if identity.is_replica() => Layout::Replica,
                Ok(Some(_)) => Layout::Member,
                _ if has_log => Layout::Member,
                _ if source.join("ledger").exists() => Layout::Replica,
                Ok(None) => {
                    return Err(CopyError::Refused("it is neither a data directory nor a backup".into()));
                }
                Err(error) => return Err(CopyError::Refused(error.to_string())),
            };

            (
                layout,
                Vec::new(),
                stored_roster(roster.clone(), &ReadOnlyDisk, source).unwrap_or_else(|_| roster.clone()),
            )
        };

        Ok(Self {
            source: source.to_owned(),
            dir: dir.to_owned(),
            spill_bytes,
            layout,
            copied: None,
            notes,
            roster,
            damage: None,
        })
    }

    /// Its latest checkpoint that a roster proves. It may cover leaves that the source lacks.
    #[must_use]
    pub fn checkpoint(&self, roster: &Roster) -> Option<Checkpoint> {
        self.notes.iter().find_map(|note| cosigned(note, roster))
    }

    /// The directory of evidence files from which other sources can be completed.
    #[must_use]
    pub fn files(&self) -> PathBuf {
        self.copied.as_ref().map_or_else(|| self.evidence(), |archive| archive.dir().join("ledger"))
    }

    fn evidence(&self) -> PathBuf {
        self.source.join(if matches!(self.layout, Layout::Backup(_)) { EVIDENCE } else { "ledger" })
    }

    /// Rebuilds the source if it is damaged, or if a checkpoint proves leaves beyond its recovery point.
    /// `checkpoints` are all sources' verified ones, and `others` their [`Self::files`].
    ///
    /// # Errors
    /// If the new directory cannot be written.
    pub fn finish(
        mut self,
        roster: &Roster,
        (checkpoints, others): (&[Checkpoint], &[PathBuf]),
        progress: &Progress,
    ) -> Result<Salvaged, CopyError> {
        let suite = roster.founding().suite;
        let dir = self.dir.join("rebuilt");
        let copies: Vec<Remains> =
            [self.evidence()].iter().chain(others).map(|dir| Remains::new(dir)).collect();
        let copied = self.copied.as_ref().map(|archive| archive.view().size.0);

        let offer = match &self.layout {
            Layout::Backup(Some(offer)) => {
                offer.check(&roster.trust_file(), (TreeSize(0), suite.empty(Tree::Ledger))).ok()
            }
            _ => None,
        };
        let offered = offer.as_ref().map(|offer| (offer.manifest.size().0, offer.manifest.root().0));

        let stated = checkpoints.iter().chain(&self.notes).map(|note| (note.body.size.0, note.body.root.0));
        let mut roots = stated.chain(offered).collect::<Roots>();
        let held = copies[0].leaves();
        roots.retain(|(size, _)| copied.is_none_or(|copied| (copied + 1..=held).contains(size)));
        let matches = Hashes::new(suite, &copies, &roots).matches();

        let checkpoint =
            self.largest(checkpoints, roster, |note| matches.contains(&(note.body.size.0, note.body.root.0)));
        let cosigned = checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.body.size.0);
        let proven =
            offered.filter(|head| matches.contains(head)).map_or(cosigned, |(size, _)| size.max(cosigned));

        if copied >= Some(proven) {
            // The latest stored checkpoint may be damaged, or ahead of the leaves.
            let found = self.copied.as_ref().and_then(|archive| {
                self.largest(&[], roster, |note| archive.root_at(note.body.size) == Some(note.body.root))
            });
            self.copied.iter_mut().for_each(|archive| archive.checkpoint.clone_from(&found));
            return Ok(Salvaged { archive: self.copied, unused: Vec::new() });
        }

        let state_dir = state_dir(&self.dir, self.spill_bytes);
        let rebuild = Rebuild { dir: &dir, state_dir, roster, copies: &copies, roots: &roots, progress };
        let has_log = matches!(self.layout, Layout::Member) && copied.is_none();
        let from_log = if has_log { self.with_log(&rebuild, checkpoints, proven)? } else { None };
        let is_log_lost = has_log && from_log.is_none();
        let (rebuilt, checkpoint) = match from_log {
            Some(found) => found,
            None => (rebuild.write(proven, self.state_at(proven, &rebuild, offer.as_ref()))?, checkpoint),
        };

        let size = rebuilt.copy.machine.size().0;
        // Leaves beyond an intact recovery point or a backup's manifest were never completely written.
        let held = copied.or(offered.map(|(size, _)| size)).unwrap_or(held);
        let mut unused = unused(is_log_lost, cosigned..proven, size..held);
        unused.extend(rebuilt.wrong_signer.iter().map(|what| format!("an admission is invalid: {what}")));
        unused.extend(rebuilt.unmarked_below.map(|leaf| {
            format!("its reports below leaf {leaf} were deleted, but read as damaged because stubs are lost")
        }));

        let has_stub = (0..size).any(|leaf| rebuilt.losses.of(leaf) != Some(LostPart::Stub));
        let archive =
            has_stub.then(|| rebuilt.finish(checkpoint.as_ref(), roster, self.spill_bytes)).transpose()?;
        Ok(Salvaged { archive, unused })
    }

    /// The largest checkpoint that `fits`, of the verified ones and its own.
    fn largest(
        &self,
        verified: &[Checkpoint],
        roster: &Roster,
        fits: impl Fn(&Checkpoint) -> bool,
    ) -> Option<Checkpoint> {
        let own = self.notes.iter().filter(|note| fits(note)).find_map(|note| cosigned(note, roster));
        verified.iter().filter(|note| fits(note)).cloned().chain(own).max_by_key(|note| note.body.size)
    }

    /// Its state dump at `size` leaves. A backup's must be the one that the members signed.
    fn state_at(&self, size: u64, rebuild: &Rebuild<'_>, offer: Option<&CheckedOffer>) -> Option<State> {
        let founding = rebuild.roster.founding();
        let restore = |dump: DumpedState| {
            let ledger = match self.layout {
                Layout::Backup(_) => offer?
                    .restore(founding, || dump.reader(), Keep::InStore(rebuild.state_dir.storage()))
                    .ok(),
                Layout::Member | Layout::Replica => {
                    rebuild.state_dir.restore(founding, Some(dump.reader())).ok()
                }
            };
            Some((ledger?, Some(dump.reference.position)))
        };

        rebuild.copies[0]
            .dumps(founding.ledger_id())
            .filter(|dump| dump.reference.size.0 == size)
            .find_map(restore)
    }

    /// Rebuilds a member's leaves up to the oldest state that its log follows, and applies the log. `None` if
    /// that is not possible, or proves fewer leaves than `proven`.
    fn with_log(
        &self,
        rebuild: &Rebuild<'_>,
        checkpoints: &[Checkpoint],
        proven: u64,
    ) -> Result<Option<(Rebuilt, Option<Checkpoint>)>, CopyError> {
        let founding = rebuild.roster.founding();
        let Some(log) = Log::open(&self.source.join(RAFT_DIR), &self.dir.join(RAFT_DIR)) else {
            return Ok(None);
        };

        let dumps = rebuild.copies[0].dumps(founding.ledger_id());
        let mut states =
            dumps.filter(|dump| dump.reference.position.log_index.0 + 1 >= log.first.0).filter_map(|dump| {
                Some((
                    dump.reference.size.0,
                    (
                        rebuild.state_dir.restore(founding, Some(dump.reader())).ok()?,
                        Some(dump.reference.position),
                    ),
                ))
            });
        let empty = (log.first.0 == 0)
            .then(|| (0, (Ledger::found(founding).with_storage(rebuild.state_dir.storage(), None), None)));
        let Some((size, state)) = empty.or_else(|| states.next()) else { return Ok(None) };

        let mut rebuilt = rebuild.write(size, Some(state))?;
        if rebuilt.copy.machine.size().0 < size || !log.apply_to(&mut rebuilt.copy)? {
            return Ok(None);
        }

        let files = &rebuilt.copy.machine.files;
        let checkpoint = self.largest(checkpoints, rebuild.roster, |Checkpoint { body, .. }| {
            body.size <= files.size()
                && root_at(founding.suite, body.size, files).is_ok_and(|root| root == body.root)
        });
        let cosigned = checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.body.size.0);
        Ok((cosigned >= size.max(proven)).then_some((rebuilt, checkpoint)))
    }
}

/// The sentences of [`Salvaged::unused`].
fn unused(is_log_lost: bool, without_receipts: Range<u64>, unproven: Range<u64>) -> Vec<String> {
    let named = |leaves: Range<u64>| {
        (!leaves.is_empty()).then(|| format!("leaves {} to {}", leaves.start, leaves.end - 1))
    };
    let log = "its Raft log, which may have further leaves, is damaged or follows no intact state";
    let remedy = "add a receipt or checkpoint that ends within them, or give a current roster as --founding";
    let sentences = [
        is_log_lost.then(|| log.to_owned()),
        named(without_receipts)
            .map(|leaves| format!("its checkpoint is damaged, so {leaves} are kept without receipts")),
        named(unproven).map(|leaves| format!("{leaves} match no cosigned checkpoint; {remedy}")),
    ];
    sentences.into_iter().flatten().collect()
}
