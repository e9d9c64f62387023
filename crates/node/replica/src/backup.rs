//! Backups: a certified snapshot in a directory (`docs/internals/node-format.md`, "Backups").
//!
//! The file `BACKUP` is written last and says which bytes count. Until then, any previous backup stands.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::executor::block_on;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::reader::Reader;
use muniment_core::roster::Roster;
use muniment_core::{LeafIndex, Suite, TreeSize, UnixMillis};
use muniment_raft::standalone::{Certified, Request};
use muniment_raft::{Environment as _, Feed, SystemEnvironment};
use muniment_state_machine::{Keep, Ledger};
use muniment_storage::disk::{Disk, DiskLock};
use muniment_storage::fsck::{Finding, LeafCheck, Part, Report};
use muniment_storage::ledger::DumpedState;
use muniment_storage::manifest::Manifest;
use muniment_storage::snapshot_dir::{SnapshotDir, held_bytes};
use muniment_storage::{FileDisk, Identity, ReadOnlyDisk, StorageError};

use crate::error::CopyError;
use crate::progress::Progress;
use crate::snapshot::Snapshot;
use crate::transfer::{Source, request_size, request_snapshot};

const BACKUP: &str = "BACKUP";
const FOUNDING: &str = "founding";
pub(super) const EVIDENCE: &str = "evidence";
const LOCK: &str = "LOCK";
/// The first bytes of `BACKUP`, with its version.
const MAGIC: &[u8; 10] = b"MUNIBACK\x00\x01";
const BACKUP_BYTES_MAX: u64 = 64 * 1024 * 1024;
/// The levels of directories in `evidence`, including itself.
const DEPTH_MAX: usize = 3;
/// Snapshots that one backup tries.
const ATTEMPTS: usize = 3;

/// A complete backup whose proofs are valid. [`Backup::verify`] also checks its files.
#[derive(Clone, Debug)]
pub struct Backup {
    dir: PathBuf,
    created_at: UnixMillis,
    pub(super) snapshot: Snapshot,
    checkpoint: Checkpoint,
}

/// The outcome of [`Backup::verify`].
#[derive(Debug)]
pub struct BackupCheck {
    /// `None` if the backup is incomplete, or its file `BACKUP` is damaged.
    pub backup: Option<Backup>,
    /// The damage found. File names are relative to the backup's directory.
    pub report: Report,
}

/// The evidence that a check reads.
#[derive(Clone, Copy)]
enum Scope<'a> {
    /// All that an earlier backup, if any, did not have.
    Beyond(Option<&'a Manifest>),
    Part(Part),
}

impl Backup {
    /// Whether a directory is a backup, complete or not.
    ///
    /// # Errors
    /// If it may not be read.
    pub fn is_at(dir: &Path) -> Result<bool, CopyError> {
        let has = |name| match dir.join(name).try_exists() {
            Err(error) if error.kind() == ErrorKind::NotADirectory => Ok(false),
            found => found.map_err(|error| CopyError::io("read", dir, &error)),
        };
        Ok(has(BACKUP)? || has(EVIDENCE)?)
    }

    /// When it was completed, by the clock of the machine that made it.
    #[must_use]
    pub const fn created_at(&self) -> UnixMillis {
        self.created_at
    }

    /// The cosigned checkpoint of exactly its leaves.
    #[must_use]
    pub const fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }

    /// The members up to that checkpoint, proven from the backup's own founding file.
    #[must_use]
    pub const fn roster(&self) -> &Roster {
        &self.snapshot.roster
    }

    /// The reports below this leaf are deleted; 0 if none is.
    #[must_use]
    pub const fn kept_from(&self) -> LeafIndex {
        self.manifest().kept_from()
    }

    /// The total length of its evidence files and its state dump.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.manifest().files().iter().map(|file| file.bytes).sum()
    }

    /// Reads and verifies a directory's file `BACKUP`.
    ///
    /// # Errors
    /// [`CopyError::Invalid`] if it is missing or damaged.
    pub fn open(dir: &Path) -> Result<Self, CopyError> {
        let invalid = |what| CopyError::Invalid(format!("{}: {what}", dir.join(BACKUP).display()));
        Self::read(dir)?.map_err(invalid)
    }

    /// The backup, or what is wrong with its file `BACKUP`.
    fn read(dir: &Path) -> Result<Result<Self, String>, CopyError> {
        [BACKUP, FOUNDING, EVIDENCE]
            .iter()
            .try_for_each(|name| refuse_special(&dir.join(name), DEPTH_MAX))?;
        match Self::bytes_at(dir) {
            Ok(bytes) => Ok(Self::decode(dir, &bytes)),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                Ok(Err("it is missing, so the backup is incomplete".to_owned()))
            }
            Err(error) => Err(CopyError::io("read", &dir.join(BACKUP), &error)),
        }
    }

    /// The content of a directory's file `BACKUP`; empty if it is too large.
    pub(super) fn bytes_at(dir: &Path) -> io::Result<Vec<u8>> {
        let path = dir.join(BACKUP);
        if fs::metadata(&path)?.len() > BACKUP_BYTES_MAX { Ok(Vec::new()) } else { fs::read(&path) }
    }

    /// The roster and the offer in a possibly damaged `BACKUP` file. A block that is not found is empty.
    pub(super) fn blocks(bytes: &[u8]) -> (&[u8], &[u8]) {
        let mut reader = Reader::new(bytes.get(MAGIC.len() + size_of::<u64>()..).unwrap_or_default());
        (reader.block().unwrap_or_default(), reader.block().unwrap_or_default())
    }

    fn decode(dir: &Path, bytes: &[u8]) -> Result<Self, String> {
        let content = bytes.split_last_chunk().filter(|(content, digest)| checksum(content) == **digest);
        let (content, _) = content.ok_or("its checksum does not match: it is changed or truncated")?;
        let content = content.strip_prefix(MAGIC).and_then(<[u8]>::split_first_chunk);
        let (time, certified) = content.ok_or("it has an unknown format; use the release that wrote it")?;

        let certified = Certified::decode(certified).map_err(|error| error.to_string())?;
        let roster = Roster::decode(&certified.roster).map_err(|error| error.to_string())?;
        let snapshot = Snapshot::verify(&certified, &roster, None).map_err(|error| error.to_string())?;
        let checkpoint = snapshot.checkpoint.clone().ok_or("it has no checkpoint of its leaves")?;

        Ok(Self {
            dir: dir.to_owned(),
            created_at: UnixMillis(u64::from_be_bytes(*time)),
            snapshot,
            checkpoint,
        })
    }

    /// Checks every byte of a backup against its cosigned checkpoint, except for the leaves outside `part`. It only
    /// reads.
    ///
    /// # Errors
    /// If the directory is no backup, or cannot be read. Damage is in the report.
    pub fn verify(dir: &Path, part: Option<Part>, progress: &Progress) -> Result<BackupCheck, CopyError> {
        if !Self::is_at(dir)? {
            let what = "is not a backup; name the directory that `munimentd backup create` wrote";
            return Err(CopyError::Refused(format!("{} {what}", dir.display())));
        }

        let whole = |file: &str, what: String| Finding { file: file.to_owned(), offset: 0, length: 0, what };
        let backup = match Self::read(dir)? {
            Ok(backup) => backup,
            Err(what) => {
                let report = Report { findings: vec![whole(BACKUP, what)], ..Report::default() };
                return Ok(BackupCheck { backup: None, report });
            }
        };

        progress.begin(backup.checkpoint.body.size, 0);
        let scope = part.map_or(Scope::Beyond(None), Scope::Part);
        let mut report = check(&backup.files(), scope, &backup.snapshot, progress)?;

        let founding = backup.roster().founding().encode();
        match fs::read(dir.join(FOUNDING)) {
            Ok(found) if found == founding => {}
            Ok(_) => report.findings.push(whole(FOUNDING, format!("it differs from the one in {BACKUP}"))),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                report.findings.push(whole(FOUNDING, "it is missing".to_owned()));
            }
            Err(error) => return Err(CopyError::io("read", &dir.join(FOUNDING), &error)),
        }

        Ok(BackupCheck { backup: Some(backup), report })
    }

    /// Backs up all that is committed, copying only what `dir` lacks. Returns the backup and the bytes added.
    /// Reports that the member has deleted are removed last, if the snapshot's floor covers them.
    ///
    /// # Errors
    /// [`CopyError`]. An earlier backup in `dir` stays valid.
    pub fn create(
        dir: &Path,
        roster: &Roster,
        feed: &dyn Feed,
        progress: &Progress,
    ) -> Result<(Self, u64), CopyError> {
        let (_lock, earlier) = claim(dir, roster)?;
        let roster = earlier.as_ref().map_or(roster, |earlier| later(roster, earlier.roster()));
        feed.set_roster(roster);

        let files = files_of(Arc::new(FileDisk), dir, roster);
        let base = earlier.as_ref().map(Self::manifest);
        let held = base.map(|base| (base.size(), base.root()));
        let held_size = held.map_or(TreeSize(0), |(size, _)| size);

        let size = block_on(request_size(feed)).map_err(CopyError::Member)?;
        if size < held_size {
            let what = format!("has {held_size} leaves, but the ledger has only {size}: it was rolled back");
            return Err(CopyError::Refused(format!(
                "{} {what}. Keep this backup as evidence",
                dir.display()
            )));
        }
        if size.0 == 0 {
            return Err(CopyError::Refused(
                "the ledger has no records yet, so there is nothing to back up".into(),
            ));
        }

        // An idle ledger's last leaf may certify its snapshot. Another snapshot would only add a leaf.
        let mut min_size = TreeSize(size.0.saturating_sub(1).max(1));
        let mut failure = CopyError::Member("the member has no checkpoint for its snapshot".to_owned());
        for _ in 0..ATTEMPTS {
            let certified = request_snapshot(feed, held_size, min_size)?;
            let snapshot = Snapshot::verify(&certified, roster, held)?;
            let manifest = &snapshot.offer.manifest;
            min_size = TreeSize(manifest.size().0 + 1);

            let is_current = manifest.size() >= size || manifest.leaf() == Some(manifest.size().next_leaf());
            if snapshot.checkpoint.is_none() || !is_current {
                continue;
            }

            match extend(&files, base, &snapshot, feed, progress) {
                Ok(bytes) => {
                    commit(dir, &files, certified, &snapshot)?;
                    // Ignore a failure: only a metric depends on this call.
                    block_on(feed.call(Request::BackedUp.encode())).ok();
                    return Ok((Self::open(dir)?, bytes));
                }
                Err(error @ (CopyError::Invalid(_) | CopyError::Member(_))) => failure = error,
                Err(error) => return Err(error),
            }
        }

        Err(failure)
    }

    pub(super) const fn manifest(&self) -> &Manifest {
        &self.snapshot.offer.manifest
    }

    pub(super) fn files(&self) -> SnapshotDir {
        files_of(Arc::new(ReadOnlyDisk), &self.dir, self.roster())
    }
}

/// Refuses a pipe or a device at or below a path, because reading one may never end. Whatever is missing or
/// unreadable is left to the checks that need it.
fn refuse_special(path: &Path, depth: usize) -> Result<(), CopyError> {
    if fs::metadata(path).is_ok_and(|found| !found.is_file() && !found.is_dir()) {
        return Err(CopyError::Refused(format!(
            "{} is not a regular file; copy the backup again",
            path.display()
        )));
    }
    let Some(below) = depth.checked_sub(1) else { return Ok(()) };
    fs::read_dir(path)
        .into_iter()
        .flatten()
        .flatten()
        .try_for_each(|entry| refuse_special(&entry.path(), below))
}

fn files_of(disk: Arc<dyn Disk>, dir: &Path, roster: &Roster) -> SnapshotDir {
    SnapshotDir::new(disk, &dir.join(EVIDENCE), Identity::of_replica(roster.founding()))
}

fn later<'a>(one: &'a Roster, other: &'a Roster) -> &'a Roster {
    if other.epoch() > one.epoch() { other } else { one }
}

fn checksum(bytes: &[u8]) -> [u8; 32] {
    Suite::Blake3.hash(&[bytes]).0
}

/// Locks a directory that is new, empty or a backup of this ledger. Returns its complete backup, if any.
fn claim(dir: &Path, roster: &Roster) -> Result<(Box<dyn DiskLock>, Option<Backup>), CopyError> {
    let refused = |what: String| CopyError::Refused(format!("{} {what}", dir.display()));
    let failed = |error| refused(format!("cannot be written: {error}"));
    // Only the owner may read the directory, because a backup has confidential records.
    let create = |dir: &Path| fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(failed);

    create(dir)?;
    let is_used = FileDisk.list(dir).map_err(failed)?.iter().any(|entry| entry.name != "lost+found");
    if is_used && !Backup::is_at(dir)? {
        return Err(refused("is neither empty nor a backup; name a new directory".to_owned()));
    }

    create(&dir.join(EVIDENCE))?;
    let lock = FileDisk.lock(&dir.join(LOCK)).map_err(|error| match error.kind() {
        ErrorKind::WouldBlock => refused("is being written by another backup; wait for it".to_owned()),
        _ => failed(error),
    })?;

    let earlier = dir.join(BACKUP).exists().then(|| Backup::read(dir)).transpose()?.transpose();
    let earlier =
        earlier.map_err(|what| refused(format!("is damaged ({BACKUP}: {what}); name a new directory")))?;
    match earlier.as_ref().map(|earlier| earlier.roster().founding()) {
        Some(other) if other != roster.founding() => {
            Err(refused(format!("is a backup of another ledger, {}; name a new directory", other.origin)))
        }
        _ => Ok((lock, earlier)),
    }
}

/// Copies and checks what a snapshot has beyond `base`. Returns how many bytes that is.
fn extend(
    files: &SnapshotDir,
    base: Option<&Manifest>,
    snapshot: &Snapshot,
    feed: &dyn Feed,
    progress: &Progress,
) -> Result<u64, CopyError> {
    const REMEDY: &str = "use the member's release. If `munimentd backup verify` then finds the earlier backup damaged, name a new \
         directory";

    base.map_or(Ok(()), |base| check_nothing_is_cut(base, &snapshot.offer.manifest))?;

    let missing = files.prepare(base, &snapshot.offer.manifest)?;
    let bytes = missing.iter().map(|file| file.bytes - held_bytes(base, &file.name)).sum();
    progress.begin(snapshot.offer.manifest.size(), bytes);

    // Copy the state dump first, because the member deletes it when it has a later snapshot.
    for about in missing.iter().rev() {
        let file = files.file(base, about).map_err(|error| match error {
            StorageError::Corrupt { path, what, .. } => {
                CopyError::Refused(format!("{} is damaged: {what}; name a new directory", path.display()))
            }
            other => other.into(),
        })?;
        progress.add_bytes(file.offset() - held_bytes(base, &about.name));
        Source::Member(feed).copy(&about.name, file, progress)?;
    }

    let Some(finding) = check(files, Scope::Beyond(base), snapshot, progress)?.findings.into_iter().next()
    else {
        return Ok(bytes);
    };

    files.trim(base)?;
    Err(CopyError::Invalid(format!("the copy is damaged, or needs a newer release: {finding}; {REMEDY}")))
}

/// Refuses a manifest that shortens an evidence file. Only the new bytes are read, so no later check would notice,
/// and [`commit`] would cut the file. The check of the files decides whether a segment may be omitted.
fn check_nothing_is_cut(base: &Manifest, manifest: &Manifest) -> Result<(), CopyError> {
    let dump = base.dump_name();
    for held in base.files().iter().filter(|file| Some(&file.name) != dump.as_ref()) {
        let offered = held_bytes(Some(manifest), &held.name);
        if (1..held.bytes).contains(&offered) {
            return Err(CopyError::Invalid(format!(
                "the member offers {offered} bytes of {}, but the backup has {}; keep the backup, and check the \
                 member with `munimentd fsck`",
                held.name, held.bytes
            )));
        }
    }

    Ok(())
}

/// Checks the state dump, and the evidence in `scope`.
fn check(
    files: &SnapshotDir,
    scope: Scope<'_>,
    Snapshot { roster, offer, .. }: &Snapshot,
    progress: &Progress,
) -> Result<Report, StorageError> {
    let manifest = &offer.manifest;
    let restore = |dump: DumpedState| -> Result<Ledger, Finding> {
        let file = manifest.dump_name().unwrap_or_default();
        let restored = offer.restore(roster.founding(), || dump.reader(), Keep::AdmissionKeys);
        restored.map_err(|error| Finding { file, offset: 0, length: 0, what: error.to_string() })
    };

    let leaves = match scope {
        Scope::Beyond(base) => manifest.size().0 - base.map_or(0, |base| base.size().0),
        Scope::Part(part) => part.stripes(manifest.size()).map(|stripe| stripe.end - stripe.start).sum(),
    };
    let check_evidence = |leaf_check: LeafCheck<'_>| match scope {
        Scope::Beyond(base) => files.check(base, manifest, leaf_check),
        Scope::Part(part) => files.check_part(part, manifest, leaf_check),
    };

    let mut report = match files.state(manifest)?.and_then(restore) {
        Ok(state) => check_evidence(&progress.check(leaves, state.view()))?,
        Err(finding) => {
            let mut report = check_evidence(&muniment_storage::fsck::check_leaves)?;
            report.findings.insert(0, finding);
            report
        }
    };
    report.findings.iter_mut().for_each(|finding| finding.file = format!("{EVIDENCE}/{}", finding.file));
    Ok(report)
}

/// Makes a snapshot, whose files have been checked, the directory's backup.
fn commit(
    dir: &Path,
    files: &SnapshotDir,
    mut certified: Certified,
    snapshot: &Snapshot,
) -> Result<(), StorageError> {
    // A backup is verified from an empty tree, so `held` needs no proof. Store the roster that verified it.
    certified.offer.held.clear();
    certified.roster = snapshot.roster.encode();

    let mut bytes = [MAGIC, &SystemEnvironment.now().0.to_be_bytes()[..], &certified.encode()].concat();
    bytes.extend_from_slice(&checksum(&bytes));

    files.commit(&dir.join(FOUNDING), &snapshot.roster.founding().encode())?;
    files.commit(&dir.join(BACKUP), &bytes)?;

    // A crash here leaves deleted reports, which the next backup removes.
    files.trim(Some(&snapshot.offer.manifest))
}
