//! Putting fetched bytes behind this node's own evidence files, also after a crash; and what a crash leaves of a repair's.

use std::path::Path;

use muniment_core::TreeSize;
use muniment_core::reader::Reader;

use crate::damaged::{PLACING, REPAIR};
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::ledger::current::{CURRENT_FILE, Current, write_block};
use crate::ledger::derived_point::{DERIVED_FILE, DERIVING_FILE};
use crate::ledger::{LedgerFile, list};
use crate::manifest::{Manifest, ManifestFile, ranges};
use crate::replace::{exists, read_file, remove_dir, replace_file, sync_dirs};
use crate::twice::remove_both;

/// Where files are fetched to.
pub(crate) const INCOMING: &str = "ledger.incoming";
/// What is fetched and where it begins, beside the files: they count until this node has come so far by itself.
const MANIFEST_FILE: &str = "MANIFEST";
/// The evidence files in use.
const LEDGER: &str = "ledger";

/// From where to where.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// A sync point of this node. Its files reach at least as far.
    pub(crate) base: Current,
    pub(crate) manifest: Manifest,
}

impl Plan {
    /// Writes it down: the base as a block, then the manifest.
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

    /// Bytes of a file that this node has.
    pub(crate) fn start(&self, name: &str) -> u64 {
        LedgerFile::parse(name).and_then(|file| self.base.lengths.get(&file).copied()).unwrap_or(0)
    }

    /// The files of which something is to be fetched.
    pub(crate) fn files(&self) -> Vec<ManifestFile> {
        let mut files = self.manifest.files();
        files.retain(|file| self.start(&file.name) < file.bytes);
        files
    }
}

/// Puts what `ledger.incoming` holds into `ledger`, whose `CURRENT` comes last. Done again after a crash it comes to the same.
pub(crate) fn put_in_place(disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
    let (ledger, incoming) = (data_dir.join(LEDGER), data_dir.join(INCOMING));
    let (Some(plan), Some(current)) = (Plan::load(disk, &incoming)?, Current::load(disk, &incoming)?) else {
        return Err(StorageError::corrupt(&incoming.join(MANIFEST_FILE), 0, "it is missing"));
    };
    let files = plan.files();
    for ManifestFile { name, .. } in &files {
        let path = ledger.join(name);
        let parent = path.parent().unwrap_or(&ledger);
        disk.create_dir_all(parent).at("create", parent)?;
    }
    // A file that is moved into a directory which a crash then takes back is gone.
    sync_dirs(disk, &ledger)?;
    disk.sync_dir(data_dir).at("flush directory", data_dir)?;
    for ManifestFile { name, .. } in files {
        let (fetched, path, start) = (incoming.join(&name), ledger.join(&name), plan.start(&name));
        if start > 0 {
            append(disk, &fetched, &path, start)?;
        } else if exists(disk, &fetched)? {
            disk.rename(&fetched, &path).at("put in place", &path)?;
        }
    }
    // Members signed for it, and this node's log goes on from here: it is its derived point, too, and no older one is awaited.
    current.clone().common().store_as(disk, &ledger.join(DERIVED_FILE))?;
    remove_both(disk, &ledger.join(DERIVING_FILE))?;
    sync_dirs(disk, &ledger)?;
    current.store(disk, &ledger)?;
    // A directory goes name by name. First the one that says that there is something to finish.
    let finished = incoming.join(CURRENT_FILE);
    disk.remove_file(&finished).at("remove", &finished)?;
    disk.sync_dir(&incoming).at("flush directory", &incoming)?;
    remove_dir(disk, &incoming)
}

/// Writes the bytes of a file behind the first `start` of another.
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

/// Finishes what a crash interrupted in [`put_in_place`]. What is still being fetched stays, if this node has not come so far by
/// itself.
pub(crate) fn recover(disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
    let (ledger, incoming) = (data_dir.join(LEDGER), data_dir.join(INCOMING));
    if exists(disk, &incoming.join(CURRENT_FILE))? {
        return put_in_place(disk, data_dir);
    }
    // One that can't be read is of another build, or a crash kept a part of it.
    if let Ok(Some(plan)) = Plan::load(disk, &incoming) {
        let held = match Current::load(disk, &ledger) {
            // Another file may take its place.
            Err(error) if error.is_of_content() => None,
            held => held?,
        };
        let held = held.map_or(TreeSize(0), |current| current.point.size);
        if held < plan.manifest.size() {
            return Ok(());
        }
    }
    remove_dir(disk, &incoming)
}

/// Clears up after a repair that ended while it put its checked copies in place.
///
/// Where a damaged file was moved aside and its copy is not there yet, another repair is sure to come, and gets the copies back: they may have
/// bytes that no other member has whole. Otherwise none may come that would remove them, and what is still damaged is fetched again.
pub(crate) fn clear_placing(disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
    let (placing, ledger, repair) = (data_dir.join(PLACING), data_dir.join(LEDGER), data_dir.join(REPAIR));
    for file in list(disk, &placing)?.into_keys() {
        if !exists(disk, &file.path(&ledger))? {
            remove_dir(disk, &repair)?;
            disk.rename(&placing, &repair).at("rename", &placing)?;
            return disk.sync_dir(data_dir).at("flush directory", data_dir);
        }
    }
    remove_dir(disk, &placing)
}
