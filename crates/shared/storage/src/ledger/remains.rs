//! Reading evidence files that may be damaged or incomplete, without their recovery point.
//!
//! Nothing that is read here is verified, and frame checksums are ignored: the caller checks every value
//! against a signed root. What cannot be read is `None`.

use std::cell::RefCell;
use std::collections::HashMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use muniment_core::{Hash, LeafIndex, LedgerId, RetentionClass, Stub};

use super::address::{ADDRESS_LENGTH, Address};
use super::dump_files::read_dump;
use super::dump_reader::DumpedState;
use super::extents::locate_row;
use super::file::{LedgerFile, ROWS_PER_FILE};
use super::state_dump::{directory, names};
use super::thinning::Tier;
use crate::frame::{FRAME_HEADER, FrameHeader};
use crate::read_only_disk::ReadOnlyDisk;
use crate::segment::{SEGMENT_BYTES, SEGMENT_HEADER};

const OPEN_MAX: usize = 32;
/// No record or admission is larger than a batch.
const PAYLOAD_BYTES_MAX: u64 = 1024 * 1024;

/// What is left in a directory of evidence files.
#[derive(Debug)]
pub struct Remains {
    dir: PathBuf,
    open: RefCell<HashMap<LedgerFile, Option<File>>>,
}

/// Where the frame of a record or an admission starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FrameStart {
    /// `None` for admissions.
    class: Option<RetentionClass>,
    segment: u32,
    offset: u64,
}

/// A leaf's address row.
#[derive(Clone, Copy, Debug)]
pub struct StoredAddress {
    /// The record's retention class.
    pub class: RetentionClass,
    /// The record's frame.
    pub record: FrameStart,
    /// The length of that frame's payload.
    pub record_bytes: u64,
    /// The record's digest.
    pub record_digest: Hash,
    /// The admission's frame.
    pub admission: Option<FrameStart>,
}

impl FrameStart {
    /// The first frame of a class's records, or with `None` of the admissions.
    #[must_use]
    pub const fn first(class: Option<RetentionClass>) -> Self {
        Self { class, segment: 0, offset: SEGMENT_HEADER as u64 }
    }

    /// The next frame, if this one's payload has that length.
    #[must_use]
    pub const fn after(self, payload_bytes: u64) -> Self {
        let offset = self.offset + FRAME_HEADER as u64 + payload_bytes;
        if offset < SEGMENT_BYTES {
            return Self { offset, ..self };
        }
        Self { segment: self.segment.saturating_add(1), ..Self::first(self.class) }
    }

    /// The next frame, if the segment is [closed by time](super::closes_reports) before it.
    #[must_use]
    pub const fn in_next_period(self) -> Self {
        if self.offset == SEGMENT_HEADER as u64 {
            return self;
        }
        Self { segment: self.segment.saturating_add(1), ..Self::first(self.class) }
    }

    const fn file(self) -> LedgerFile {
        match self.class {
            Some(class) => LedgerFile::Records(class, self.segment),
            None => LedgerFile::Admissions(self.segment),
        }
    }
}

impl Remains {
    /// The files in a data directory's `ledger` or a backup's `evidence`.
    #[must_use]
    pub fn new(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), open: RefCell::default() }
    }

    /// The number of leaves according to the stubs or the leaf hashes, whichever reach further.
    #[must_use]
    pub fn leaves(&self) -> u64 {
        let rows = |number: u32| {
            let stubs = self.length(LedgerFile::Stubs(number)).map(|bytes| bytes / Stub::LENGTH as u64);
            let rows = stubs.max(self.length(LedgerFile::Tree(0, number)).map(|bytes| bytes / 32))?;
            Some(u64::from(number) * ROWS_PER_FILE + rows.min(ROWS_PER_FILE))
        };
        (0..).map_while(rows).last().unwrap_or(0)
    }

    /// A leaf's stub.
    #[must_use]
    pub fn stub(&self, leaf: u64) -> Option<[u8; Stub::LENGTH]> {
        self.row(LedgerFile::Stubs, leaf)
    }

    /// A hash of the tree.
    #[must_use]
    pub fn node(&self, level: u8, index: u64) -> Option<Hash> {
        self.row(|number| LedgerFile::Tree(level, number), index).map(Hash)
    }

    /// A leaf's address row, if its checksum matches.
    #[must_use]
    pub fn address(&self, leaf: u64) -> Option<StoredAddress> {
        let row = self.row::<ADDRESS_LENGTH>(LedgerFile::Addresses, leaf)?;
        let Address { class, record, admission, record_digest, .. } = Address::decode(LeafIndex(leaf), &row)?;
        let start =
            |class, (segment, offset): (u32, u32)| FrameStart { class, segment, offset: offset.into() };
        Some(StoredAddress {
            class,
            record: start(Some(class), (record.segment, record.offset)),
            record_bytes: record.length.into(),
            record_digest,
            admission: admission.map(|position| start(None, position)),
        })
    }

    /// The length of a frame's payload, as its header states it.
    #[must_use]
    pub fn stated_bytes(&self, frame: FrameStart) -> Option<u64> {
        let mut header = [0; FRAME_HEADER];
        self.read(frame.file(), frame.offset, &mut header)?;
        Some(FrameHeader::read(&header).length.into())
    }

    /// The length of a frame's payload, if the frame reaches to `next` or else to the end of its file.
    #[must_use]
    pub fn bytes_until(&self, frame: FrameStart, next: Option<FrameStart>) -> Option<u64> {
        let next = next.filter(|next| next.file() == frame.file()).map(|next| next.offset);
        next.or_else(|| self.length(frame.file()))?.checked_sub(frame.offset + FRAME_HEADER as u64)
    }

    /// A frame's payload, if it has that length.
    #[must_use]
    pub fn payload(&self, frame: FrameStart, bytes: u64) -> Option<Vec<u8>> {
        let mut payload = vec![0; usize::try_from(bytes).ok().filter(|_| bytes <= PAYLOAD_BYTES_MAX)?];
        self.read(frame.file(), frame.offset + FRAME_HEADER as u64, &mut payload)?;
        Some(payload)
    }

    /// The content of each checkpoint segment.
    pub fn checkpoint_segments(&self) -> impl Iterator<Item = Vec<u8>> {
        let dirs =
            Tier::ALL.into_iter().filter_map(|tier| fs::read_dir(self.dir.join(tier.directory())).ok());
        dirs.flatten().filter_map(|entry| fs::read(entry.ok()?.path()).ok())
    }

    /// The state dumps whose digests match, the oldest first.
    pub fn dumps(&self, ledger_id: LedgerId) -> impl Iterator<Item = DumpedState> {
        let read = move |name| read_dump(&ReadOnlyDisk, &directory(&self.dir).join(name), ledger_id).ok();
        names(&ReadOnlyDisk, &self.dir).unwrap_or_default().into_iter().filter_map(read)
    }

    fn row<const WIDTH: usize>(&self, file: impl FnOnce(u32) -> LedgerFile, row: u64) -> Option<[u8; WIDTH]> {
        let (number, offset) = locate_row(row, WIDTH as u64);
        let mut bytes = [0; WIDTH];
        self.read(file(number), offset, &mut bytes).map(|()| bytes)
    }

    fn length(&self, file: LedgerFile) -> Option<u64> {
        fs::metadata(file.path(&self.dir)).ok().map(|found| found.len())
    }

    fn read(&self, file: LedgerFile, offset: u64, buffer: &mut [u8]) -> Option<()> {
        let mut open = self.open.borrow_mut();
        if open.len() > OPEN_MAX {
            open.clear();
        }
        let opened = open.entry(file).or_insert_with(|| File::open(file.path(&self.dir)).ok());
        opened.as_ref()?.read_exact_at(buffer, offset).ok()
    }
}
