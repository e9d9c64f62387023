//! The results of one UTC day, in a file that never changes.
//!
//! Whatever points to some of its bytes has their checksum, from `HEAD` down. So a read checks just what it uses, and
//! nothing needs to be flushed.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry as MapEntry;
use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write as _};
use std::os::unix::fs::FileExt as _;
use std::sync::{Mutex, PoisonError};

use muniment_findings::exchanges::{Exchange, is_possible_day};
use muniment_findings::packed;
use muniment_findings::packing::Packed;
use muniment_findings::reports::{Entry, Uses};
use muniment_findings::sum::{Sign, Sum as _};
use muniment_reader::{DAY_MS, OnFile as _, Result};
use tempfile::NamedTempFile;
use xxhash_rust::xxh3::xxh3_64;

use super::counts::{Counts, HOUR_MS, Part};
use super::directory::StoreDir;
use super::tree::List;
use crate::unanswered;

const OPEN_FILES_MAX: usize = 16;

/// Some bytes of a day's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Blob {
    pub(super) day: u64,
    offset: u64,
    length: u32,
    pub(super) checksum: u64,
}

packed!(Blob { day, offset, length, checksum });

impl Blob {
    /// Whether it is in the file of this day, and records can claim that.
    pub(crate) const fn is_of_day(&self, day: u64) -> bool {
        self.day == day && is_possible_day(day)
    }
}

pub(super) struct DayIndex {
    pub(super) whole: Part,
    /// By hours since 1970.
    pub(super) hours: BTreeMap<u64, Part>,
    pub(super) findings: Blob,
    pub(super) exchanges: Blob,
    pub(super) uses: Blob,
    pub(super) omissions: Blob,
}

packed!(DayIndex { whole, hours, findings, exchanges, uses, omissions } if Self::has_possible_hours);

impl DayIndex {
    fn has_possible_hours(&self) -> bool {
        self.hours.keys().all(|hour| is_possible_day(hour / (DAY_MS / HOUR_MS)))
    }
}

/// A day's results, before they are written.
#[derive(Default)]
pub(crate) struct DayResults {
    pub(crate) hours: BTreeMap<u64, Counts>,
    pub(crate) findings: List<Entry>,
    pub(crate) exchanges: List<Exchange>,
    pub(crate) uses: Uses,
}

impl DayResults {
    /// Returns the file's index, and a checksum of the counts, which is the same whenever the day is judged alike.
    pub(crate) fn write(self, dir: &StoreDir, day: u64) -> io::Result<(Blob, u64)> {
        let mut writer = DayWriter::new(dir, day)?;

        let mut whole = Counts::default();
        let mut hours = BTreeMap::new();
        for (hour, counts) in self.hours {
            hours.insert(hour, writer.part(&counts)?);
            whole.merge(counts, Sign::Plus);
        }

        let index = DayIndex {
            whole: writer.part(&whole)?,
            hours,
            findings: self.findings.write(&mut writer)?,
            exchanges: self.exchanges.write(&mut writer)?,
            uses: writer.append(&self.uses.to_packed())?,
            omissions: writer.append(&whole.omissions.to_packed())?,
        };
        Ok((writer.finish(dir, &index)?, xxh3_64(&index.hours.to_packed())))
    }
}

pub(super) struct DayWriter {
    file: BufWriter<NamedTempFile>,
    day: u64,
    length: u64,
}

impl DayWriter {
    pub(super) fn new(dir: &StoreDir, day: u64) -> io::Result<Self> {
        Ok(Self { file: BufWriter::with_capacity(1 << 16, dir.draft()?), day, length: 0 })
    }

    /// Returns the place of the index, which also names the file.
    pub(super) fn finish(mut self, dir: &StoreDir, index: &impl Packed) -> io::Result<Blob> {
        let root = self.append(&index.to_packed())?;

        self.file.into_inner().map_err(io::Error::from)?.persist(dir.day_file(root))?;
        Ok(root)
    }

    pub(super) fn append(&mut self, bytes: &[u8]) -> io::Result<Blob> {
        let blob = Blob {
            day: self.day,
            offset: self.length,
            length: bytes.len().try_into().map_err(io::Error::other)?,
            checksum: xxh3_64(bytes),
        };

        self.file.write_all(bytes)?;
        self.length += u64::from(blob.length);
        Ok(blob)
    }

    fn part(&mut self, counts: &Counts) -> io::Result<Part> {
        Ok(Part {
            records: counts.records,
            figures: self.append(&counts.figures.to_packed())?,
            totals: self.append(&counts.totals.to_packed())?,
            tally: self.append(&counts.tally.to_packed())?,
        })
    }
}

/// The files that one `HEAD` names.
pub(super) struct DayFiles {
    dir: StoreDir,
    indexes: BTreeMap<u64, Blob>,
    /// Each with its length.
    open: Mutex<BTreeMap<u64, (File, u64)>>,
    /// It keeps the follower from removing them.
    _lock: File,
}

impl DayFiles {
    pub(super) fn new(dir: StoreDir, indexes: impl Iterator<Item = Blob>, lock: File) -> Self {
        let indexes = indexes.map(|index| (index.day, index)).collect();
        Self { dir, indexes, open: Mutex::default(), _lock: lock }
    }

    pub(super) fn index(&self, day: u64) -> Result<DayIndex> {
        self.unpack(self.indexes[&day])
    }

    pub(super) fn unpack<T: Packed>(&self, blob: Blob) -> Result<T> {
        self.decode(blob, T::from_packed)
    }

    pub(super) fn decode<T>(&self, blob: Blob, decode: impl FnOnce(&[u8]) -> Option<T>) -> Result<T> {
        let index = *self.indexes.get(&blob.day).ok_or_else(|| unanswered("the store lacks a day"))?;
        let path = || self.dir.day_file(index);

        let bytes = match self.read(index, blob) {
            Err(error) if matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::NotFound) => None,
            read => Some(read.on_file(format!("read {}", path().display()))?),
        };

        let intact = bytes.filter(|bytes| xxh3_64(bytes) == blob.checksum);
        intact.and_then(|bytes| decode(&bytes)).ok_or_else(|| {
            // The follower judges a day again when its file is gone.
            let is_gone = fs::remove_file(path()).is_ok() || !path().exists();
            let remedy = if is_gone { "" } else { " once you remove it" };
            unanswered(format!(
                "{} is damaged, and the follower will write it again{remedy}",
                path().display()
            ))
        })
    }

    fn read(&self, index: Blob, blob: Blob) -> io::Result<Vec<u8>> {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if open.len() > OPEN_FILES_MAX {
            open.clear();
        }

        let (file, length) = match open.entry(blob.day) {
            MapEntry::Occupied(entry) => entry.into_mut(),
            MapEntry::Vacant(entry) => {
                let file = File::open(self.dir.day_file(index))?;
                let length = file.metadata()?.len();
                entry.insert((file, length))
            }
        };

        // A pointer must not claim more memory than the file has bytes.
        if blob.offset.saturating_add(blob.length.into()) > *length {
            return Err(ErrorKind::UnexpectedEof.into());
        }

        let mut bytes = vec![0; blob.length as usize];
        file.read_exact_at(&mut bytes, blob.offset)?;
        Ok(bytes)
    }
}
