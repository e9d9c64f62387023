//! An on-disk hash table from names to counters, which uses little memory however many names it has.
//!
//! Changes are buffered and written together in file order, so that many share a page. After a kill, a stored
//! table opens as it was last finished: changed pages are in an [`Undo`] log, and a new or grown table has
//! another name until it is finished.

use std::cell::RefCell;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use foldhash::{HashMap, HashMapExt as _};
use muniment_core::Suite;
use muniment_io::state_dir;

use crate::key::Name;
use crate::undo::{Undo, log_path, remove_if_present};

/// First bytes of the file; the last is the format's version.
const MAGIC: &[u8; 8] = b"munimp\0\x05";
pub(crate) const HEAD_BYTES: usize = 64;
/// The unit of reading and writing. The first page has the header, and each other as many slots as fit.
pub(crate) const PAGE_BYTES: usize = 4_096;
/// The number of slot pages in a new table.
const PAGES: u64 = 16;
/// The most words in `filter`: 4 MiB.
const FILTER_WORDS_MAX: u64 = 1 << 19;
/// The most buffered changes: what a `HashMap` of 2^16 buckets holds before it doubles.
const PENDING_MAX: usize = (1 << 16) / 8 * 7;
const NAME_BYTES: usize = size_of::<Name>();

pub(crate) type Page = [u8; PAGE_BYTES];

/// Empties a stored table that has another mark, without reading its names.
pub(crate) fn empty_unless_marked(path: &Path, mark: &Name) -> io::Result<()> {
    let file = state_dir::open(path, OpenOptions::new().read(true).write(true))?;
    let mut head = [0; HEAD_BYTES];
    if file.read_exact_at(&mut head, 0).is_ok() && head[8..24] == *mark {
        return Ok(());
    }

    // The table goes first: without its undo log, it could open with unfinished changes.
    file.set_len(0)?;
    remove_if_present(&log_path(path))?;
    remove_if_present(&draft_path(path))
}

/// Maps each name to `N` numbers. A name whose numbers are all 0 is absent.
pub(crate) struct Tally<const N: usize> {
    file: File,
    /// The file's path, or `None` for a temporary table.
    path: Option<PathBuf>,
    /// Present once the file is at `path`.
    undo: Option<Undo>,
    dir: PathBuf,
    /// The number of slot pages.
    pages: u64,
    /// The number of names in the file.
    used: u64,
    /// A checksum over all names in the file and their numbers, to detect damage to a stored table.
    sum: u128,
    /// The changes that are not in the file yet.
    pending: HashMap<Name, [u32; N]>,
    /// A Bloom filter of the file's names, one bit each. Most requested names are new, and then need no read.
    filter: Vec<u64>,
    /// The page that was searched last, with its number. Names that are requested in order share pages.
    last: RefCell<(Option<u64>, Box<Page>)>,
}

impl<const N: usize> Tally<N> {
    const SLOT_BYTES: usize = NAME_BYTES + 4 * N;
    const PAGE_SLOTS: u64 = (PAGE_BYTES / Self::SLOT_BYTES) as u64;

    pub(crate) fn temporary(dir: &Path) -> io::Result<Self> {
        Self::with_pages(None, dir, PAGES)
    }

    /// An empty table in a file, which replaces what was there when it is finished.
    pub(crate) fn create(path: &Path, dir: &Path) -> io::Result<Self> {
        Self::with_pages(Some(path.to_owned()), dir, PAGES)
    }

    fn with_pages(path: Option<PathBuf>, dir: &Path, pages: u64) -> io::Result<Self> {
        let file = match &path {
            None => tempfile::tempfile_in(dir)?,
            Some(path) => {
                // Replace the file by a rename, so that open handles keep the old one.
                state_dir::draft(dir)?.persist(draft_path(path))?
            }
        };
        file.set_len(page_offset(pages))?;
        Ok(Self::from_file(file, path, dir, pages))
    }

    /// Wraps a file with this many pages, without reading its names.
    fn from_file(file: File, path: Option<PathBuf>, dir: &Path, pages: u64) -> Self {
        // 8 to 16 bits for each name.
        let filter = (pages * Self::PAGE_SLOTS / 8).next_power_of_two().min(FILTER_WORDS_MAX);
        let filter = vec![0; usize::try_from(filter).unwrap_or_default()];
        let last = RefCell::new((None, Box::new([0; PAGE_BYTES])));
        Self {
            file,
            path,
            undo: None,
            dir: dir.to_owned(),
            pages,
            used: 0,
            sum: 0,
            pending: HashMap::new(),
            filter,
            last,
        }
    }

    /// Opens a table as [`Self::finish`] last left it with this mark. Also returns its stored cursor. `None`
    /// if there is no such table, or it is damaged.
    pub(crate) fn open(path: &Path, dir: &Path, mark: &Name) -> io::Result<Option<(Self, u64)>> {
        remove_if_present(&draft_path(path))?;
        let file = match state_dir::open(path, OpenOptions::new().read(true).write(true)) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };

        let mut head = [0; HEAD_BYTES];
        if file.read_exact_at(&mut head, 0).is_err() || head[..8] != *MAGIC || head[8..24] != *mark {
            return Ok(None);
        }
        Undo::restore(path, &file, &head)?;

        let number = |at: usize| head[at..at + 8].iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
        let (pages, used, cursor) = (number(24), number(32), number(40));
        let bytes = file.metadata()?.len();
        if pages == 0 || pages > bytes || bytes != page_offset(pages) {
            return Ok(None);
        }

        let mut table = Self::from_file(file, Some(path.to_owned()), dir, pages);
        table.used = used;
        if !table.load()? || head[..] != table.head(mark, cursor) {
            return Ok(None);
        }

        table.undo = Some(Undo::begin(path, &head)?);
        Ok(Some((table, cursor)))
    }

    /// Computes the checksum and the filter from the file. Returns whether each name is on a page where it is
    /// found, which the checksum does not show.
    fn load(&mut self) -> io::Result<bool> {
        let mut page = [0; PAGE_BYTES];

        for number in 0..self.pages {
            self.file.read_exact_at(&mut page, page_offset(number))?;

            for (name, numbers) in slots(&page).filter(|(_, numbers)| *numbers != [0; N]) {
                self.sum = self.sum.wrapping_add(checksum_term(&name, numbers));
                let (word, bit) = filter_bit(&name, self.filter.len());
                self.filter[word] |= bit;

                if self.page_of(&name) != number && self.get(&name)? != numbers {
                    return Ok(false);
                }
            }
        }

        Ok(true)
    }

    /// Flushes the table, and makes this the state that [`Self::open`] returns.
    pub(crate) fn finish(&mut self, mark: &Name, cursor: u64) -> io::Result<()> {
        self.write()?;
        self.pending = HashMap::new();
        self.file.sync_data()?;

        // The undo log applies only to the old header. So this write commits the changes, or for a new file
        // the rename does.
        let head = self.head(mark, cursor);
        self.file.write_all_at(&head, 0)?;
        self.file.sync_data()?;

        let Some(path) = &self.path else { return Ok(()) };
        if self.undo.is_none() {
            fs::rename(draft_path(path), path)?;
        }
        self.undo = Some(Undo::begin(path, &head)?);

        Ok(())
    }

    /// The header of a complete table.
    fn head(&self, mark: &Name, cursor: u64) -> Vec<u8> {
        let numbers = [self.pages, self.used, cursor].map(u64::to_be_bytes).concat();
        let checksum = Suite::Blake3.hash(&[&self.sum.to_be_bytes(), &numbers]);
        [&MAGIC[..], mark, &numbers, &checksum.0[..16]].concat()
    }

    pub(crate) fn get(&self, name: &Name) -> io::Result<[u32; N]> {
        if let Some(numbers) = self.pending.get(name) {
            return Ok(*numbers);
        }

        let (word, bit) = filter_bit(name, self.filter.len());
        if self.filter[word] & bit == 0 {
            return Ok([0; N]);
        }

        let (held, page) = &mut *self.last.borrow_mut();
        let mut number = self.page_of(name);
        loop {
            if held.take() != Some(number) {
                self.file.read_exact_at(&mut page[..], page_offset(number))?;
            }
            *held = Some(number);
            match find(page, name) {
                Some((_, numbers)) => return Ok(numbers),
                None => number = (number + 1) % self.pages,
            }
        }
    }

    pub(crate) fn set(&mut self, name: &Name, numbers: [u32; N]) -> io::Result<()> {
        self.pending.insert(*name, numbers);
        if self.pending.len() < PENDING_MAX { Ok(()) } else { self.write() }
    }

    /// Sets the numbers of an absent name. Otherwise returns its existing numbers.
    pub(crate) fn set_once(&mut self, name: &Name, numbers: [u32; N]) -> io::Result<Option<[u32; N]>> {
        match self.get(name)? {
            none if none == [0; N] => self.set(name, numbers).map(|()| None),
            found => Ok(Some(found)),
        }
    }

    /// Calls `visit` with each name and its numbers, nearly in the order of their positions.
    pub(crate) fn each(
        &mut self,
        mut visit: impl FnMut(&Name, [u32; N]) -> io::Result<()>,
    ) -> io::Result<()> {
        self.write()?;
        let mut page = [0; PAGE_BYTES];
        for number in 0..self.pages {
            self.file.read_exact_at(&mut page, page_offset(number))?;
            for (name, numbers) in slots(&page).filter(|(_, numbers)| *numbers != [0; N]) {
                visit(&name, numbers)?;
            }
        }
        Ok(())
    }

    fn write(&mut self) -> io::Result<()> {
        if self.pending.is_empty() {
            return Ok(());
        }

        self.last.get_mut().0 = None;
        let mut pending: Vec<_> = self.pending.drain().collect();
        pending.sort_unstable_by_key(|(name, _)| position(name));

        let needed = self.used + pending.len() as u64;
        if needed > self.capacity() {
            self.grow(needed)?;
        }

        let mut page = [0; PAGE_BYTES];
        let mut number = None;
        for (name, numbers) in pending {
            let mut wanted = self.page_of(&name);
            let (at, before) = loop {
                if number != Some(wanted) {
                    if let Some(number) = number {
                        self.file.write_all_at(&page, page_offset(number))?;
                    }
                    self.file.read_exact_at(&mut page, page_offset(wanted))?;
                    if let Some(undo) = &mut self.undo {
                        undo.save(page_offset(wanted), &page)?;
                    }
                    number = Some(wanted);
                }
                match find(&page, &name) {
                    Some(found) => break found,
                    None => wanted = (wanted + 1) % self.pages,
                }
            };

            let (slot_name, slot_numbers) = page[at..at + Self::SLOT_BYTES].split_at_mut(NAME_BYTES);
            slot_name.copy_from_slice(&name);
            slot_numbers.copy_from_slice(numbers.map(u32::to_be_bytes).as_flattened());

            let (word, bit) = filter_bit(&name, self.filter.len());
            self.filter[word] |= bit;
            self.used += u64::from(before == [0; N]);
            if self.path.is_some() {
                let change = checksum_term(&name, numbers).wrapping_sub(checksum_term(&name, before));
                self.sum = self.sum.wrapping_add(change);
            }
        }

        number.map_or(Ok(()), |number| self.file.write_all_at(&page, page_offset(number)))
    }

    /// The most names the file may hold. A quarter of the slots stay free, so names rarely overflow a page.
    const fn capacity(&self) -> u64 {
        self.pages * Self::PAGE_SLOTS / 4 * 3
    }

    fn grow(&mut self, needed: u64) -> io::Result<()> {
        let mut pages = self.pages;
        while pages * Self::PAGE_SLOTS / 4 * 3 < needed {
            pages *= 2;
        }

        let mut larger = Self::with_pages(self.path.clone(), &self.dir, pages)?;
        self.each(|name, numbers| larger.set(name, numbers))?;
        larger.write()?;
        *self = larger;
        Ok(())
    }

    /// The page of a name, which overflows into the next. The pages are in the order of positions.
    fn page_of(&self, name: &Name) -> u64 {
        ((position(name) >> 32) * self.pages) >> 32
    }
}

/// Where a stored table is until it is first finished.
fn draft_path(path: &Path) -> PathBuf {
    path.with_extension("new")
}

/// A name's hash position. It combines both 8-byte halves, because many names have one half in common.
fn position(name: &Name) -> u64 {
    let halves = name.as_chunks().0;
    u64::from_be_bytes(halves[0]) ^ u64::from_be_bytes(halves[1])
}

/// Returns the word and the bit for a name in a filter of `words` words, a power of two. It uses other bits
/// of the position than the page does.
fn filter_bit(name: &Name, words: usize) -> (usize, u64) {
    let hash = usize::try_from(position(name) & 0xffff_ffff).unwrap_or_default();
    ((hash >> 6) & (words - 1), 1 << (hash & 63))
}

const fn page_offset(number: u64) -> u64 {
    (number + 1) * PAGE_BYTES as u64
}

/// Returns the offset and numbers of a name's slot in a page, or of the free slot that it would take. Returns
/// `None` if other names fill the page.
fn find<const N: usize>(page: &Page, name: &Name) -> Option<(usize, [u32; N])> {
    let (slot_bytes, slots) = (Tally::<N>::SLOT_BYTES, PAGE_BYTES / Tally::<N>::SLOT_BYTES);
    // Use other bits of the position than those that choose the page.
    let first = usize::try_from(position(name) & 0xffff).unwrap_or_default() % slots;
    (first..slots).chain(0..first).find_map(|slot| {
        let at = slot * slot_bytes;
        let (found, bytes) = page[at..at + slot_bytes].split_at(NAME_BYTES);
        let numbers = numbers(bytes);
        (found == name || numbers == [0; N]).then_some((at, numbers))
    })
}

/// What a name and its numbers add to the checksum. Names are hashes, so damage is unlikely to keep the sum.
fn checksum_term<const N: usize>(name: &Name, numbers: [u32; N]) -> u128 {
    match numbers[..] {
        [number] => u128::from_be_bytes(*name).wrapping_mul(number.into()),
        _ if numbers == [0; N] => 0,
        _ => {
            let digest = Suite::Blake3.hash(&[name, numbers.map(u32::to_be_bytes).as_flattened()]);
            u128::from_be_bytes(digest.0.as_chunks().0[0])
        }
    }
}

fn slots<const N: usize>(page: &Page) -> impl Iterator<Item = (Name, [u32; N])> {
    page.chunks_exact(Tally::<N>::SLOT_BYTES).map(|slot| {
        let mut name = [0; NAME_BYTES];
        name.copy_from_slice(&slot[..NAME_BYTES]);
        (name, numbers(&slot[NAME_BYTES..]))
    })
}

fn numbers<const N: usize>(bytes: &[u8]) -> [u32; N] {
    let mut numbers = [0; N];
    for (number, bytes) in numbers.iter_mut().zip(bytes.as_chunks().0) {
        *number = u32::from_be_bytes(*bytes);
    }
    numbers
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(number: u32) -> Name {
        let mut name = [0; 16];
        name.copy_from_slice(&Suite::Blake3.hash(&[&number.to_be_bytes()]).0[..16]);
        name
    }

    #[test]
    fn a_page_that_was_read_is_read_again_once_it_has_changed() {
        let dir = tempfile::tempdir().unwrap();
        let mut tally = Tally::<1>::temporary(dir.path()).unwrap();
        for number in 1..4 {
            tally.set(&name(0), [number]).unwrap();
            tally.write().unwrap();
            assert_eq!(tally.get(&name(0)).unwrap(), [number]);
        }
    }

    /// The markers of all rows with IDs from one mapping share 8 of their 16 bytes. If they all fell into one
    /// page, inserting them would take quadratic time.
    #[test]
    fn names_that_share_a_half_are_spread_over_all_pages() {
        let dir = tempfile::tempdir().unwrap();
        let tally = Tally::<1>::temporary(dir.path()).unwrap();
        for shared in [0..8, 8..16] {
            let page = |number| {
                let mut name = name(number);
                name[shared.clone()].fill(7);
                tally.page_of(&name)
            };
            let pages: std::collections::BTreeSet<u64> = (0..500).map(page).collect();
            assert!(pages.into_iter().eq(0..PAGES));
        }
    }

    #[test]
    fn every_number_is_found_again_whatever_the_table_grew_to() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("table");
        let mark = [7; 16];
        let mut tally = Tally::<1>::create(&path, dir.path()).unwrap();
        for number in 1..20_000 {
            tally.set(&name(number), [number]).unwrap();
        }
        tally.set(&name(5), [6]).unwrap();
        tally.finish(&mark, 99).unwrap();
        drop(tally);

        assert!(Tally::<1>::open(&path, dir.path(), &[8; 16]).unwrap().is_none(), "another mark");
        let (mut tally, cursor) = Tally::<1>::open(&path, dir.path(), &mark).unwrap().expect("it is whole");
        assert_eq!(cursor, 99);
        for number in 1..20_000 {
            let expected = if number == 5 { 6 } else { number };
            assert_eq!(tally.get(&name(number)).unwrap(), [expected], "{number}");
        }
        assert_eq!(tally.get(&name(20_000)).unwrap(), [0]);
        let mut count = 0;
        tally
            .each(|_, _| {
                count += 1;
                Ok(())
            })
            .unwrap();
        assert_eq!(count, 19_999);
    }

    const MARK: Name = [7; 16];

    /// Stores a table in which the first 100 names have only ones, with the cursor 1.
    fn stored(dir: &Path) -> PathBuf {
        let path = dir.join("table");
        let mut tally = Tally::<8>::create(&path, dir).unwrap();
        for number in 0..100 {
            tally.set(&name(number), [1; 8]).unwrap();
        }

        tally.finish(&MARK, 1).unwrap();
        path
    }

    #[test]
    fn a_table_whose_writer_was_killed_opens_as_it_was_last_finished() {
        let dir = tempfile::tempdir().unwrap();
        let path = stored(dir.path());
        let before = fs::read(&path).unwrap();
        let open = || Tally::<8>::open(&path, dir.path(), &MARK).unwrap().expect("it opens");

        // The table grows only for the last count.
        for counts in [[0, 0], [50, 200], [50, 5_000]] {
            let (mut tally, _) = open();
            for count in counts {
                (0..count).for_each(|number| tally.set(&name(number), [count; 8]).unwrap());
                tally.write().unwrap();
            }
            drop(tally);

            assert_eq!(open().1, 1);
            assert!(fs::read(&path).unwrap() == before, "{counts:?}");
            assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "no other file is left");
        }

        // This kill comes after the new header, and before the undo log is removed.
        let (mut tally, _) = open();
        tally.set(&name(0), [2; 8]).unwrap();
        tally.write().unwrap();
        let log = fs::read(path.with_extension("undo")).unwrap();
        tally.finish(&MARK, 2).unwrap();
        fs::write(path.with_extension("undo"), log).unwrap();

        let (tally, cursor) = open();
        assert_eq!((tally.get(&name(0)).unwrap(), cursor), ([2; 8], 2));
    }

    #[test]
    fn a_table_with_a_changed_byte_or_exchanged_pages_does_not_open() {
        let dir = tempfile::tempdir().unwrap();
        let path = stored(dir.path());
        let whole = fs::read(&path).unwrap();
        let opens = |bytes: &[u8]| {
            fs::write(&path, bytes).unwrap();
            Tally::<8>::open(&path, dir.path(), &MARK).unwrap().is_some()
        };

        let slot = whole.windows(NAME_BYTES).position(|bytes| bytes == name(0)).unwrap();
        for offset in (0..HEAD_BYTES).chain(slot..slot + Tally::<8>::SLOT_BYTES) {
            let mut damaged = whole.clone();
            damaged[offset] ^= 0x80;
            assert!(!opens(&damaged), "{offset}");
        }

        let mut exchanged = whole.clone();
        exchanged[PAGE_BYTES..3 * PAGE_BYTES].rotate_left(PAGE_BYTES);
        assert!(!opens(&exchanged));
        assert!(opens(&whole));
    }
}
