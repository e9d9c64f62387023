//! The check of a data directory, or of a ledger directory in it, as a whole.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

use muniment_core::TreeSize;

use super::frames::Frames;
use super::leaf_check::LeafCheck;
use super::leaves::{Leaves, lengths};
use super::report::Report;
use crate::data_dir::OpenError;
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::frame::FrameKind;
use crate::identity::{IDENTITY_FILE, Identity, IdentityError};
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::cursor::Sequence;
use crate::ledger::damage::Finding;
use crate::ledger::derived_point::{DERIVED_FILE, DERIVING_FILE};
use crate::ledger::{Tier, check_dump, counting, dump_names, dumps, list, log_index_of, read_dump};
use crate::log_end::{insist_on_log_end, insist_on_log_start};
use crate::replace::exists;
use crate::side_files::SideFile;
use crate::twice::{COPY_INSTEAD, copy_of, fault_of, has_damaged_copy};

/// What a node makes below its data directory when it first starts, and when it first promises something.
const WRITTEN: [&str; 4] = ["ledger", "raft", "VOTE", "PROMISES"];
/// What is said of a file that is not there.
const MISSING: &str = "it is missing";

/// Checks a node's data directory. It must not be in use.
///
/// # Errors
/// [`OpenError`] if the check can't be made: the directory is in use, of another format, or the disk fails. Damage is
/// no error but a [`Finding`].
pub fn fsck(disk: &Arc<dyn Disk>, data_dir: &Path, leaf_check: LeafCheck<'_>) -> Result<Report, OpenError> {
    let entries = disk.list(data_dir).at("list", data_dir)?;
    let was_written = entries.iter().any(|entry| WRITTEN.contains(&&*entry.name));
    // Before a lock is made there.
    if !was_written && !entries.iter().any(|entry| entry.name.starts_with(IDENTITY_FILE)) {
        return Err(OpenError::NoDataDir { path: data_dir.to_owned() });
    }
    let lock_path = data_dir.join("LOCK");
    let _lock = match disk.lock(&lock_path) {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            return Err(OpenError::Locked { path: lock_path });
        }
        other => other.at("lock", &lock_path)?,
    };
    let mut report = Report::default();
    let Some(identity) = load_identity(&**disk, data_dir, &mut report)? else { return Ok(report) };
    let (ledger_dir, raft_dir) = (data_dir.join("ledger"), data_dir.join("raft"));
    if !was_written {
        report.notes.push(
            "nothing was ever written here, or all of it is lost; any other members still have it".to_owned(),
        );
        return Ok(report);
    }
    let mut ledger = check_ledger(&**disk, &ledger_dir, &identity, leaf_check)?;
    drop_findings_in_missing_files(&mut ledger);
    check_small_files(&**disk, data_dir, &mut report)?;
    report.counts = ledger.counts;
    report.notes = ledger.notes;
    let in_data_dir = |finding: Finding| Finding { file: format!("ledger/{}", finding.file), ..finding };
    report.findings.extend(ledger.findings.into_iter().map(in_data_dir));
    if identity.is_replica() {
        return Ok(report);
    }
    let log = crate::raft_log::check(disk, &raft_dir).and_then(|log| {
        insist_on_log_start(&**disk, &ledger_dir, log.purged)?;
        insist_on_log_end(&**disk, &ledger_dir, &log)?;
        Ok(log.frames)
    });
    match log {
        Ok(frames) => report.counts.log_frames = frames,
        Err(StorageError::Corrupt { path, offset, what }) => {
            let file = path.strip_prefix(data_dir).unwrap_or(&path).display().to_string();
            report.find(file, offset, 0, what);
        }
        Err(error) => return Err(error.into()),
    }
    Ok(report)
}

/// Each header and row of a missing file is found wrong, too, which tells nothing more.
pub(crate) fn drop_findings_in_missing_files(report: &mut Report) {
    let missing = report.findings.iter().filter(|found| found.what == MISSING);
    let missing: BTreeSet<String> = missing.map(|found| found.file.clone()).collect();
    report.findings.retain(|found| found.what == MISSING || !missing.contains(&found.file));
}

/// Checks the copies of the files that lie there twice, and those of them that only Raft reads.
fn check_small_files(disk: &dyn Disk, data_dir: &Path, report: &mut Report) -> Result<(), StorageError> {
    let mut twice = vec![IDENTITY_FILE];
    for name in SideFile::ALL.map(SideFile::name) {
        match fault_of(disk, &data_dir.join(name))? {
            Some(what) => report.find(name, 0, 0, what),
            None => twice.push(name),
        }
    }
    let in_ledger = [CURRENT_FILE, DERIVED_FILE, DERIVING_FILE].map(|name| format!("ledger/{name}"));
    for name in in_ledger.iter().map(String::as_str).chain(twice) {
        let path = data_dir.join(name);
        if has_damaged_copy(disk, &path)? {
            let copy = copy_of(&path);
            let name = copy.strip_prefix(data_dir).unwrap_or(&copy).display().to_string();
            report.find(name, 0, 0, "its digest does not match; the next start rewrites it");
        }
    }
    Ok(())
}

/// Reads whose directory it is; from the copy if the file is damaged or lost. `None` if neither holds.
fn load_identity(
    disk: &dyn Disk,
    data_dir: &Path,
    report: &mut Report,
) -> Result<Option<Identity>, OpenError> {
    let (offset, what) = match Identity::load_from(disk, &data_dir.join(IDENTITY_FILE)) {
        Ok(Some(identity)) => return Ok(Some(identity)),
        Ok(None) => (0, MISSING.to_owned()),
        Err(IdentityError::Storage(StorageError::Corrupt { what, offset, .. })) => (offset, what),
        Err(error) => return Err(error.into()),
    };
    let copy = Identity::load(disk, data_dir).ok().flatten();
    let instead = if copy.is_some() { COPY_INSTEAD } else { "" };
    report.find(IDENTITY_FILE, offset, 0, format!("{what}{instead}"));
    Ok(copy)
}

/// Checks a ledger directory; findings name files below it.
pub(crate) fn check_ledger(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    leaf_check: LeafCheck<'_>,
) -> Result<Report, StorageError> {
    let mut report = Report::default();
    let Some(current) = load_point(disk, dir, identity, CURRENT_FILE, &mut report)? else {
        if report.is_sound() {
            report.find(CURRENT_FILE, 0, 0, MISSING);
        }
        return Ok(report);
    };
    check_current(disk, dir, identity, &current, leaf_check, &mut report)?;
    for name in [DERIVED_FILE, DERIVING_FILE] {
        if let Some(point) = load_point(disk, dir, identity, name, &mut report)? {
            check_derived_point(disk, dir, identity, (name, &point), &current, &mut report)?;
        }
    }
    // A start may go by any of the others. One without a place in the log was never whole.
    for name in dump_names(disk, dir)?.into_iter().filter(|name| log_index_of(name).is_some()) {
        let file = format!("world/{name}");
        let is_known = report.findings.iter().any(|found| found.file == file);
        match read_dump(disk, &dumps(dir).join(name), identity.ledger_id, None) {
            Err(StorageError::Corrupt { offset, what, .. }) if !is_known => {
                report.find(file, offset, 0, what)
            }
            Ok(_) | Err(StorageError::Corrupt { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(report)
}

/// Reads `CURRENT` or another file of its form; its copy if it is damaged or lost. `None` if there is none that holds.
fn load_point(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    name: &str,
    report: &mut Report,
) -> Result<Option<Current>, StorageError> {
    let path = dir.join(name);
    let (offset, what) = match Current::load_from(disk, &path) {
        Ok(Some(current)) if current.ledger_id == identity.ledger_id => return Ok(Some(current)),
        Ok(Some(_)) => (10, "it belongs to another ledger".to_owned()),
        Ok(None) => (0, MISSING.to_owned()),
        Err(StorageError::Corrupt { offset, what, .. }) => (offset, what),
        Err(error) => return Err(error),
    };
    match Current::load_from(disk, &copy_of(&path)) {
        Ok(Some(copy)) if copy.ledger_id == identity.ledger_id => {
            report.find(name, offset, 0, format!("{what}{COPY_INSTEAD}"));
            return Ok(Some(copy));
        }
        // There are none of them yet.
        Ok(None) if !exists(disk, &path)? => {}
        Ok(_) | Err(StorageError::Corrupt { .. }) => report.find(name, offset, 0, what),
        Err(error) => return Err(error),
    }
    Ok(None)
}

/// Checks a derived point: that the evidence files reach as far as it says, and its world dump.
fn check_derived_point(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    (name, point): (&str, &Current),
    current: &Current,
    report: &mut Report,
) -> Result<(), StorageError> {
    let reached = |file| current.lengths.get(file).copied().unwrap_or(0);
    let mut common = point.lengths.iter().filter(|(file, _)| file.is_common());
    if let Some((file, length)) = common.find(|(file, length)| reached(file) < **length) {
        let what = format!("{file} has {} bytes in the recovery point, {length} here", reached(file));
        report.find(name, 0, 0, what);
    }
    check_world(disk, dir, identity, point, report)
}

/// Checks the world dump that a point names.
fn check_world(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    point: &Current,
    report: &mut Report,
) -> Result<(), StorageError> {
    let Some(about) = &point.point.dump else { return Ok(()) };
    let file = format!("world/{}", about.file_name());
    match check_dump(disk, dir, identity.ledger_id, about) {
        Ok(_) => {}
        Err(StorageError::Corrupt { offset, what, .. }) => report.find(file, offset, about.bytes, what),
        Err(StorageError::Io { error, .. }) if error.kind() == io::ErrorKind::NotFound => {
            report.find(file, 0, 0, MISSING);
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Checks what a sync point has beyond another one of this node's, which is believed: `fsck`, for a part of a ledger. World dump and
/// checkpoints are not looked at.
pub(crate) fn check_beyond(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    (base, current): (&Current, &Current),
    leaf_check: LeafCheck<'_>,
    report: &mut Report,
) -> Result<(), StorageError> {
    check_lengths(disk, dir, current, report)?;
    Leaves::new(disk, dir, identity, (base, current), leaf_check)?.check(report)
}

/// Checks a ledger directory against a sync point.
pub(crate) fn check_current(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    current: &Current,
    leaf_check: LeafCheck<'_>,
    report: &mut Report,
) -> Result<(), StorageError> {
    check_beyond(disk, dir, identity, (&Current::empty(identity), current), leaf_check, report)?;
    for tier in Tier::ALL {
        let sequence = Sequence::Checkpoints(tier);
        let mut notes = Frames::new(disk, dir, sequence, lengths(current, sequence));
        while let Some(item) = notes.next(report)? {
            let is_pin = matches!(item.content, Some((FrameKind::Pin, _)));
            report.counts.checkpoints += u64::from(!is_pin);
        }
    }
    check_world(disk, dir, identity, current, report)
}

/// Hands every synced checkpoint note with its size to `each`, of one size the newest last. Damaged ones are left out.
pub(crate) fn notes_of(
    disk: &dyn Disk,
    dir: &Path,
    current: &Current,
    mut each: impl FnMut(TreeSize, Vec<u8>),
) -> Result<(), StorageError> {
    let mut report = Report::default();
    for sequence in [Tier::ForEver, Tier::Minutes, Tier::Made].map(Sequence::Checkpoints) {
        let mut notes = Frames::new(disk, dir, sequence, lengths(current, sequence));
        while let Some(item) = notes.next(&mut report)? {
            if let Some((FrameKind::Checkpoint, payload)) = item.content
                && let Some((size, note)) = payload.split_first_chunk()
            {
                each(TreeSize(u64::from_be_bytes(*size)), note.to_vec());
            }
        }
    }
    Ok(())
}

/// Files must be as long as the sync point says, and as its size needs. Longer is not yet synced: no damage.
fn check_lengths(
    disk: &dyn Disk,
    dir: &Path,
    current: &Current,
    report: &mut Report,
) -> Result<(), StorageError> {
    let found = list(disk, dir)?;
    for (file, synced) in &current.lengths {
        let length = found.get(file).copied().unwrap_or(0);
        if length < *synced && !found.contains_key(file) {
            report.find(file.relative(), 0, 0, MISSING);
        } else if length < *synced {
            report.find(
                file.relative(),
                length,
                0,
                format!("it has {length} bytes, but {synced} were synced"),
            );
        }
        if length > *synced {
            report.notes.push(format!("{file}: {} bytes beyond the recovery point", length - synced));
        }
    }
    let counting = counting(&found, &current.lengths);
    for (file, length) in &found {
        if !current.lengths.contains_key(file) {
            let is_over = !file.is_common() && !counting.contains(file);
            let why = if is_over { "no longer" } else { "not yet" };
            report.notes.push(format!("{file}: {length} bytes, {why} in a recovery point"));
        }
    }
    if let Some((bytes, width)) = current.other_rows() {
        let size = current.point.size;
        report.find(CURRENT_FILE, 0, 0, format!("{bytes} bytes of {width} for {size} leaves"));
    }
    Ok(())
}
