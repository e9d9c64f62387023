//! Appends fetched bytes to the local evidence files, even after a crash, and cleans up interrupted repairs.

use std::path::Path;

use muniment_core::TreeSize;
use muniment_core::reader::Reader;

use crate::damaged::{PLACING, REPAIR};
use crate::disk::Disk;
use crate::duplicated::remove_both;
use crate::error::{At, StorageError};
use crate::ledger::current::{CURRENT_FILE, Current, write_block};
use crate::ledger::snapshots::{DERIVED_FILE, DERIVING_FILE};
use crate::ledger::{LedgerFile, list};
use crate::manifest::{Manifest, ManifestFile, ranges};
use crate::replace::{exists, read_file, remove_dir, replace_file, sync_dirs};

/// The directory into which a snapshot's files are fetched.
pub(crate) const INCOMING: &str = "ledger.incoming";
/// The file with a fetch's `Plan`. The fetched files are kept until this node reaches that size by itself.
const MANIFEST_FILE: &str = "MANIFEST";
/// The evidence files in use.
const LEDGER: &str = "ledger";

/// The start and the target of a fetch.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// A recovery point of this node. The local files are at least this long.
    pub(crate) base: Current,
    pub(crate) manifest: Manifest,
}

impl Plan {
    /// Stores the plan: the length-prefixed base, then the manifest.
    pub(crate) fn store(&self, disk: &dyn Disk, incoming: &Path) -> Result<(), StorageError> {
        let mut bytes = Vec::new();
        write_block(&mut bytes, &self.base.encode());
        bytes.extend_from_slice(&self.manifest.encode());
        replace_file(disk, &incoming.join(MANIFEST_FILE), &bytes)
    }

    pub(crate) fn load(disk: &dyn Disk, incoming: &Path) -> Result<Option<Self>, StorageError> {
        let path = incoming.join(MANIFEST_FILE);
        if !exists(disk, &path)? {
            return Ok(None);
        }
        let bytes = read_file(disk, &path)?;
        let mut reader = Reader::new(&bytes);
        let base = reader.block().map_err(|error| StorageError::corrupt(&path, 0, error.to_string()))?;
        let base = Current::decode(&path, base)?;
        let manifest = reader.take(reader.left()).unwrap_or_default();
        Ok(Some(Self { base, manifest: Manifest::decode(manifest)? }))
    }

    /// The length of a file in `base`, which is where fetching starts.
    pub(crate) fn start(&self, name: &str) -> u64 {
        LedgerFile::parse(name).and_then(|file| self.base.lengths.get(&file).copied()).unwrap_or(0)
    }

    /// The files that have bytes to fetch.
    pub(crate) fn files(&self) -> Vec<ManifestFile> {
        let mut files = self.manifest.files();
        files.retain(|file| self.start(&file.name) < file.bytes);
        files
    }
}

/// Moves the data in `ledger.incoming` into `ledger`, and replaces `CURRENT` last. Repeatable after a crash.
pub(crate) fn put_in_place(disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
    let ledger = data_dir.join(LEDGER);
    let incoming = data_dir.join(INCOMING);
    let (Some(plan), Some(current)) = (Plan::load(disk, &incoming)?, Current::load(disk, &incoming)?) else {
        return Err(StorageError::corrupt(&incoming.join(MANIFEST_FILE), 0, "it is missing"));
    };

    let mut files = plan.files();
    files.retain(|file| LedgerFile::parse(&file.name).is_none_or(|file| !current.deleted.contains(file)));

    for ManifestFile { name, .. } in &files {
        let path = ledger.join(name);
        let parent = path.parent().unwrap_or(&ledger);
        disk.create_dir_all(parent).at("create", parent)?;
    }

    // Flush the directories first: a file moved into a directory that a crash then undoes would be lost.
    sync_dirs(disk, &ledger)?;
    disk.sync_dir(data_dir).at("flush directory", data_dir)?;

    for ManifestFile { name, .. } in files {
        let fetched = incoming.join(&name);
        let path = ledger.join(&name);
        let start = plan.start(&name);
        if start > 0 {
            append(disk, &fetched, &path, start)?;
        } else if exists(disk, &fetched)? {
            disk.rename(&fetched, &path).at("put in place", &path)?;
        }
    }

    // The members signed this point and the local log continues from it. So it becomes the certified
    // snapshot, and any pending one is obsolete.
    current.clone().common().store_as(disk, &ledger.join(DERIVED_FILE))?;
    remove_both(disk, &ledger.join(DERIVING_FILE))?;
    sync_dirs(disk, &ledger)?;
    current.store(disk, &ledger)?;

    // Removing a directory is not atomic, so first remove the file that marks an unfinished installation.
    let finished = incoming.join(CURRENT_FILE);
    disk.remove_file(&finished).at("remove", &finished)?;
    disk.sync_dir(&incoming).at("flush directory", &incoming)?;
    remove_dir(disk, &incoming)
}

/// Writes the content of `from` at offset `start` of `to`.
fn append(disk: &dyn Disk, from: &Path, to: &Path, start: u64) -> Result<(), StorageError> {
    let source = disk.open(from).at("open", from)?;
    let target = disk.open(to).at("open", to)?;
    for (offset, length) in ranges(0, source.len().at("measure", from)?) {
        let mut buffer = vec![0; usize::try_from(length).expect("a range is small")];
        source.read_at(&mut buffer, offset).at("read", from)?;
        target.write_at(&buffer, start + offset).at("write", to)?;
    }
    target.sync_data().at("flush", to)
}

/// Finishes an interrupted [`put_in_place`]. Keeps a partial fetch, unless this node reached its size itself.
pub(crate) fn recover(disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
    let ledger = data_dir.join(LEDGER);
    let incoming = data_dir.join(INCOMING);
    if exists(disk, &incoming.join(CURRENT_FILE))? {
        return put_in_place(disk, data_dir);
    }

    // An unreadable plan comes from another build, or a crash left only part of it.
    if let Ok(Some(plan)) = Plan::load(disk, &incoming) {
        let local = match Current::load(disk, &ledger) {
            // A damaged `CURRENT` is not fatal here, because another file may replace it.
            Err(error) if error.is_damage() => None,
            local => local?,
        };
        let local = local.map_or(TreeSize(0), |current| current.point.size);
        if local < plan.manifest.size() {
            return Ok(());
        }
    }

    remove_dir(disk, &incoming)
}

/// Cleans up after a repair that was interrupted while it moved its checked copies into place.
///
/// If a damaged file was moved aside and its copy is not in place yet, another repair must follow. It gets
/// the copies back, because they may have bytes that are intact on no other member. Otherwise no repair may
/// follow to remove them, so they are removed now, and any file that is still damaged is fetched again.
pub(crate) fn clear_placing(disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
    let placing = data_dir.join(PLACING);
    let ledger = data_dir.join(LEDGER);
    let repair = data_dir.join(REPAIR);
    for file in list(disk, &placing)?.into_keys() {
        if !exists(disk, &file.path(&ledger))? {
            remove_dir(disk, &repair)?;
            disk.rename(&placing, &repair).at("rename", &placing)?;
            return disk.sync_dir(data_dir).at("flush directory", data_dir);
        }
    }
    remove_dir(disk, &placing)
}
