//! Checks a whole data directory or ledger directory.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

use muniment_core::{TreeSize, UnixMillis};

use super::frames::Frames;
use super::leaf_check::LeafCheck;
use super::leaves::{Leaves, lengths};
use super::report::Report;
use super::reports::check_deleted;
use crate::data_dir::{OpenError, lock_data_dir};
use crate::disk::Disk;
use crate::duplicated::{RESTORED_FROM_COPY, copy_of, describe_damage, has_damaged_copy};
use crate::error::{At, StorageError};
use crate::frame::FrameKind;
use crate::identity::{IDENTITY_FILE, Identity, IdentityError};
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::cursor::Sequence;
use crate::ledger::damage::Finding;
use crate::ledger::snapshots::{DERIVED_FILE, DERIVING_FILE};
use crate::ledger::{Tier, check_dump, dump_names, dumps, list, live_segments, log_index_of, read_dump};
use crate::log_end::{check_log_end, check_log_start};
use crate::replace::exists;
use crate::side_files::SideFile;

/// The entries that a node creates in its data directory at its first start, or with its first durable state.
const NODE_ENTRIES: [&str; 4] = ["ledger", "raft", "VOTE", "PROMISES"];
const MISSING: &str = "it is missing";

/// Checks a node's data directory. It must not be in use.
///
/// # Errors
/// [`OpenError`] if the directory is in use or has another format, or if the disk fails. Damage is reported
/// as a [`Finding`], not as an error.
pub fn fsck(disk: &Arc<dyn Disk>, data_dir: &Path, leaf_check: LeafCheck<'_>) -> Result<Report, OpenError> {
    let entries = disk.list(data_dir).at("list", data_dir)?;
    let was_written = entries.iter().any(|entry| NODE_ENTRIES.contains(&&*entry.name));
    // Check this first, so that no lock file is created in an unrelated directory.
    if !was_written && !entries.iter().any(|entry| entry.name.starts_with(IDENTITY_FILE)) {
        return Err(OpenError::NoDataDir { path: data_dir.to_owned() });
    }

    let _lock = lock_data_dir(&**disk, data_dir)?;
    let mut report = Report::default();
    let Some(identity) = load_identity(&**disk, data_dir, &mut report)? else { return Ok(report) };

    let ledger_dir = data_dir.join("ledger");
    let raft_dir = data_dir.join("raft");
    if !was_written {
        report.notes.push(
            "nothing was ever written here, or all of it is lost; any other members still have it".to_owned(),
        );
        return Ok(report);
    }

    let mut ledger = check_ledger(&**disk, &ledger_dir, &identity, leaf_check, leaf_check.expired_before())?;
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
        check_log_start(&**disk, &ledger_dir, log.purged)?;
        check_log_end(&**disk, &ledger_dir, &log)?;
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

/// Drops the redundant findings about the headers and rows of a missing file.
pub(crate) fn drop_findings_in_missing_files(report: &mut Report) {
    let missing = report.findings.iter().filter(|found| found.what == MISSING);
    let missing: BTreeSet<String> = missing.map(|found| found.file.clone()).collect();
    report.findings.retain(|found| found.what == MISSING || !missing.contains(&found.file));
}

/// Checks the side files, and the copies of all duplicated files.
fn check_small_files(disk: &dyn Disk, data_dir: &Path, report: &mut Report) -> Result<(), StorageError> {
    let mut duplicated = vec![IDENTITY_FILE];
    for name in SideFile::ALL.map(SideFile::name) {
        match describe_damage(disk, &data_dir.join(name))? {
            Some(what) => report.find(name, 0, 0, what),
            None => duplicated.push(name),
        }
    }

    let in_ledger = [CURRENT_FILE, DERIVED_FILE, DERIVING_FILE].map(|name| format!("ledger/{name}"));
    for name in in_ledger.iter().map(String::as_str).chain(duplicated) {
        let path = data_dir.join(name);
        if has_damaged_copy(disk, &path)? {
            let copy = copy_of(&path);
            let name = copy.strip_prefix(data_dir).unwrap_or(&copy).display().to_string();
            report.find(name, 0, 0, "its digest does not match; the next start rewrites it");
        }
    }

    Ok(())
}

/// Reads the identity, or its copy if it is damaged or missing. `None` if neither is valid.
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
    let instead = if copy.is_some() { RESTORED_FROM_COPY } else { "" };
    report.find(IDENTITY_FILE, offset, 0, format!("{what}{instead}"));
    Ok(copy)
}

/// Checks a ledger directory. Paths in findings are relative to it. `floor` replaces the recorded one.
pub(crate) fn check_ledger(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    leaf_check: LeafCheck<'_>,
    floor: Option<UnixMillis>,
) -> Result<Report, StorageError> {
    let mut report = Report::default();
    let Some(mut current) = load_point(disk, dir, identity, CURRENT_FILE, &mut report)? else {
        if report.is_sound() {
            report.find(CURRENT_FILE, 0, 0, MISSING);
        }
        return Ok(report);
    };

    current.deleted.floor = floor.unwrap_or(current.deleted.floor);
    check_current(disk, dir, identity, &current, leaf_check, &mut report)?;
    for name in [DERIVED_FILE, DERIVING_FILE] {
        if let Some(point) = load_point(disk, dir, identity, name, &mut report)? {
            check_snapshot(disk, dir, identity, (name, &point), &current, &mut report)?;
        }
    }

    // A start may fall back to any other dump. A name without a log index is that of an unfinished dump.
    for name in dump_names(disk, dir)?.into_iter().filter(|name| log_index_of(name).is_some()) {
        let file = format!("world/{name}");
        let is_known = report.findings.iter().any(|found| found.file == file);
        match read_dump(disk, &dumps(dir).join(name), identity.ledger_id) {
            Err(StorageError::Corrupt { offset, what, .. }) if !is_known => {
                report.find(file, offset, 0, what)
            }
            Ok(_) | Err(StorageError::Corrupt { .. }) => {}
            Err(error) => return Err(error),
        }
    }

    Ok(report)
}

/// Reads a file in the format of `CURRENT`, or its copy if it is damaged or missing. `None` if both are.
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
            report.find(name, offset, 0, format!("{what}{RESTORED_FROM_COPY}"));
            return Ok(Some(copy));
        }
        // Neither the file nor its copy exists yet.
        Ok(None) if !exists(disk, &path)? => {}
        Ok(_) | Err(StorageError::Corrupt { .. }) => report.find(name, offset, 0, what),
        Err(error) => return Err(error),
    }

    Ok(None)
}

/// Checks a snapshot's state dump, and that the evidence files are at least as long as the snapshot says.
fn check_snapshot(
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

    check_state_dump(disk, dir, identity, point, report)
}

fn check_state_dump(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    point: &Current,
    report: &mut Report,
) -> Result<(), StorageError> {
    let Some(dump) = &point.point.dump else { return Ok(()) };
    let file = format!("world/{}", dump.file_name());

    match check_dump(disk, dir, identity.ledger_id, dump) {
        Ok(_) => {}
        Err(StorageError::Corrupt { offset, what, .. }) => report.find(file, offset, dump.bytes, what),
        Err(StorageError::Io { error, .. }) if error.kind() == io::ErrorKind::NotFound => {
            report.find(file, 0, 0, MISSING);
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Checks the evidence that `current` has beyond `base`, a trusted recovery point of this node. The state
/// dump and the checkpoints are not checked.
pub(crate) fn check_beyond(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    (base, current): (&Current, &Current),
    leaf_check: LeafCheck<'_>,
    report: &mut Report,
) -> Result<(), StorageError> {
    check_lengths(disk, dir, current, report)?;
    Leaves::new(disk, dir, identity, (base, current), leaf_check)?.check(report)?;
    check_deleted(disk, dir, current, report)
}

/// Checks a ledger directory against a recovery point.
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

    check_state_dump(disk, dir, identity, current, report)
}

/// Calls `each` for every flushed, undamaged checkpoint note. Of notes of one size, the newest is last.
pub(crate) fn for_each_note(
    disk: &dyn Disk,
    dir: &Path,
    current: &Current,
    mut each: impl FnMut(TreeSize, Vec<u8>),
) -> Result<(), StorageError> {
    let mut report = Report::default();
    for sequence in [Tier::Forever, Tier::Minutes, Tier::Recent].map(Sequence::Checkpoints) {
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

/// Checks that the files are as long as the recovery point and its tree size require. Extra bytes are
/// unflushed data, not damage.
pub(crate) fn check_lengths(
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

    let live = live_segments(&found, &current.lengths);
    for (file, length) in &found {
        if !current.lengths.contains_key(file) {
            let is_obsolete = !file.is_common() && !live.contains(file) || current.deleted.contains(*file);
            let why = if is_obsolete { "no longer" } else { "not yet" };
            report.notes.push(format!("{file}: {length} bytes, {why} in a recovery point"));
        }
    }

    if let Some((bytes, width)) = current.row_length_mismatch() {
        let size = current.point.size;
        report.find(CURRENT_FILE, 0, 0, format!("{bytes} bytes of {width} for {size} leaves"));
    }

    Ok(())
}
