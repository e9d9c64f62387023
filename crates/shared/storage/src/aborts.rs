//! `ABORTED`: the log entry that crashed the node when it was applied, recorded to break a crash loop.

use std::path::Path;

use muniment_core::LogIndex;

use crate::data_dir::DataDir;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::replace::{exists, read_file, replace_file};

const FILE: &str = "ABORTED";
const TITLE: &str = "muniment/v1/aborted";

/// How many times in a row applying one entry crashed the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Aborts {
    /// The entry.
    pub log_index: LogIndex,
    /// The number of crashes, at least 1.
    pub count: u32,
    /// The build that crashed. Another build may succeed.
    pub build: String,
}

impl Aborts {
    /// Returns `None` if the file is absent or malformed: it is only a hint, not evidence.
    fn load(disk: &dyn Disk, path: &Path) -> Result<Option<Self>, StorageError> {
        if !exists(disk, path)? {
            return Ok(None);
        }
        let text = String::from_utf8(read_file(disk, path)?).unwrap_or_default();
        Ok(Self::parse(&text))
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.strip_suffix('\n')?.split('\n');
        let title = lines.next()?;
        let log_index = lines.next()?;
        let count = lines.next()?;
        let build = lines.next()?;
        if title != TITLE || lines.next().is_some() {
            return None;
        }
        let log_index = LogIndex(log_index.parse().ok()?);
        let count = count.parse().ok()?;
        Some(Self { log_index, count, build: build.to_owned() })
    }

    fn text(&self) -> String {
        format!("{TITLE}\n{}\n{}\n{}\n", self.log_index.0, self.count, self.build)
    }
}

impl DataDir {
    /// Returns the entry at which this build last crashed during apply, and how often it did.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn aborts(&self, build: &str) -> Result<Option<Aborts>, StorageError> {
        let found = Aborts::load(&*self.disk(), &self.path().join(FILE))?;
        Ok(found.filter(|aborts| aborts.build == build))
    }

    /// Records that applying the entry is crashing the node. Durable on return.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn record_abort(&self, log_index: LogIndex, build: &str) -> Result<Aborts, StorageError> {
        let before = self.aborts(build)?.filter(|aborts| aborts.log_index == log_index);
        let count = before.map_or(0, |aborts| aborts.count).saturating_add(1);
        let aborts = Aborts { log_index, count, build: build.to_owned() };
        replace_file(&*self.disk(), &self.path().join(FILE), aborts.text().as_bytes())?;
        Ok(aborts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_whole_text_is_read() {
        let aborts = Aborts { log_index: LogIndex(7), count: 2, build: "0.1.0".to_owned() };
        let text = aborts.text();
        assert_eq!(Aborts::parse(&text), Some(aborts));
        for end in 0..text.len() {
            assert_eq!(Aborts::parse(&text[..end]), None, "cut at {end}");
        }
        assert_eq!(Aborts::parse(&format!("{text}\n")), None);
    }
}
