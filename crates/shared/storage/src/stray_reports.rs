//! Removes the copies of reports that repairs and installations leave outside the evidence files.

use std::path::Path;

use crate::damaged::{DAMAGED, REPAIR};
use crate::data_dir::DataDir;
use crate::disk::Disk;
use crate::error::{At as _, StorageError};
use crate::ledger::LedgerFile;
use crate::put_in_place::INCOMING;

impl DataDir {
    /// Removes damaged and fetched copies of the first `segments` segments of reports. Also removes the Raft
    /// logs that were set aside, whose entries cannot be told apart. Durable on return.
    ///
    /// No repair or fetch may be under way.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn remove_stray_reports(&self, segments: u32) -> Result<(), StorageError> {
        let disk = self.disk();
        let present = disk.list(self.path()).at("list", self.path())?;

        present
            .iter()
            .filter(|entry| entry.is_dir && [DAMAGED, INCOMING, REPAIR].contains(&entry.name.as_str()))
            .try_for_each(|entry| remove_below(&*disk, &self.path().join(&entry.name), segments))
    }
}

fn remove_below(disk: &dyn Disk, dir: &Path, segments: u32) -> Result<(), StorageError> {
    for entry in disk.list(dir).at("list", dir)? {
        let path = dir.join(&entry.name);
        if entry.is_dir {
            remove_below(disk, &path, segments)?;
        } else if dir.ends_with("raft") || is_report_segment(&path, segments) {
            disk.remove_file(&path).at("remove", &path)?;
        }
    }

    disk.sync_dir(dir).at("flush directory", dir)
}

fn is_report_segment(path: &Path, segments: u32) -> bool {
    // The name of a segment of records has three components.
    let name = path.ancestors().nth(3).and_then(|root| path.strip_prefix(root).ok()?.to_str());
    name.and_then(LedgerFile::parse).is_some_and(|file| file.is_report_segment_below(segments))
}
