//! Numbers by name in a file: a hash table that takes little memory, however many names it has.
//!
//! Changes wait in memory and are written together in the order of the file, where many of them share a page. A process that is killed
//! loses them, and leaves a file without its mark, which nobody opens again.

use std::cell::RefCell;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use foldhash::{HashMap, HashMapExt as _};
use muniment_core::Suite;

use crate::key::Name;

/// First bytes of the file; the last is the format's version.
const MAGIC: &[u8; 8] = b"munimp\0\x04";
const HEAD_BYTES: usize = 64;
/// Bytes that are read and written together. The first page has the head, each further one as many slots as fit.
const PAGE_BYTES: usize = 4_096;
/// Pages with slots of a new table.
const PAGES: u64 = 16;
/// Words of bits that say which names are in the file, at most: 4 MiB.
const HINTS_MAX: u64 = 1 << 19;
/// Changes that wait at most: what a `HashMap` of 2^16 buckets holds before it doubles.
const WAITING_MAX: usize = (1 << 16) / 8 * 7;
const NAME_BYTES: usize = size_of::<Name>();

type Page = [u8; PAGE_BYTES];

/// `N` numbers for each name; a name whose numbers are all 0 is not there.
pub(crate) struct Tally<const N: usize> {
    file: File,
    /// Where it is kept; none = gone with the process.
    path: Option<PathBuf>,
    dir: PathBuf,
    /// Pages with slots.
    pages: u64,
    /// Names in the file.
    used: u64,
    /// The sum of all names in the file with their numbers: by it damage is found.
    sum: u128,
    /// What is not in the file yet.
    waiting: HashMap<Name, [u32; N]>,
    /// A bit for each of many names, set if one of them is in the file: most names that are asked for are new, and cost no read.
    hints: Vec<u64>,
    /// The page that a name was last looked for in, with its number: names that are asked for in their order share pages.
    last: RefCell<(Option<u64>, Box<Page>)>,
}

impl<const N: usize> Tally<N> {
    const SLOT_BYTES: usize = NAME_BYTES + 4 * N;
    const PAGE_SLOTS: u64 = (PAGE_BYTES / Self::SLOT_BYTES) as u64;

    /// An empty table for this process alone.
    pub(crate) fn temporary(dir: &Path) -> io::Result<Self> {
        Self::with_pages(None, dir, PAGES)
    }

    /// An empty table in a file, which replaces what was there.
    pub(crate) fn create(path: &Path, dir: &Path) -> io::Result<Self> {
        Self::with_pages(Some(path.to_owned()), dir, PAGES)
    }

    fn with_pages(path: Option<PathBuf>, dir: &Path, pages: u64) -> io::Result<Self> {
        let file = match &path {
            None => tempfile::tempfile_in(dir)?,
            Some(path) => {
                // Whoever has the old one open goes on with it.
                let draft = path.with_extension("new");
                let file =
                    OpenOptions::new().read(true).write(true).create(true).truncate(true).open(&draft)?;
                fs::rename(&draft, path)?;
                file
            }
        };
        file.set_len(place(pages))?;
        Ok(Self::of(file, path, dir, pages))
    }

    /// A table in a file of so many pages, about whose names nothing is known.
    fn of(file: File, path: Option<PathBuf>, dir: &Path, pages: u64) -> Self {
        // 8 to 16 bits for each name.
        let hints = (pages * Self::PAGE_SLOTS / 8).next_power_of_two().min(HINTS_MAX);
        let hints = vec![0; usize::try_from(hints).unwrap_or_default()];
        let last = RefCell::new((None, Box::new([0; PAGE_BYTES])));
        Self { file, path, dir: dir.to_owned(), pages, used: 0, sum: 0, waiting: HashMap::new(), hints, last }
    }

    /// Opens a table that [`Self::finish`] left with this mark, and takes the mark away until it is finished again. Answers the
    /// number it was left with, too; none where there is no such table, or it is damaged.
    pub(crate) fn open(path: &Path, dir: &Path, mark: &Name) -> io::Result<Option<(Self, u64)>> {
        let file = match OpenOptions::new().read(true).write(true).open(path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let mut head = [0; HEAD_BYTES];
        if file.read_exact_at(&mut head, 0).is_err() || head[..8] != *MAGIC || head[8..24] != *mark {
            return Ok(None);
        }
        let number = |at: usize| head[at..at + 8].iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
        let (pages, used, with) = (number(24), number(32), number(40));
        let bytes = file.metadata()?.len();
        if pages == 0 || pages > bytes || bytes != place(pages) {
            return Ok(None);
        }
        let mut table = Self::of(file, Some(path.to_owned()), dir, pages);
        let (mut sum, mut hints): (u128, _) = (0, std::mem::take(&mut table.hints));
        table.each(|name, numbers| {
            sum = sum.wrapping_add(term(name, numbers));
            let (word, bit) = hint(name, hints.len());
            hints[word] |= bit;
            Ok(())
        })?;
        (table.used, table.sum, table.hints) = (used, sum, hints);
        if head[..] != table.head(mark, with) {
            return Ok(None);
        }
        table.file.write_all_at(&[0; HEAD_BYTES], 0)?;
        Ok(Some((table, with)))
    }

    /// Marks the table as whole, once it is on disk. What a crash leaves has no mark and is not opened again.
    pub(crate) fn finish(&mut self, mark: &Name, with: u64) -> io::Result<()> {
        self.write()?;
        self.waiting = HashMap::new();
        self.file.sync_data()?;
        self.file.write_all_at(&self.head(mark, with), 0)?;
        self.file.sync_data()
    }

    /// What the file of a whole table begins with.
    fn head(&self, mark: &Name, with: u64) -> Vec<u8> {
        let numbers = [self.pages, self.used, with].map(u64::to_be_bytes).concat();
        let seal = Suite::Blake3.hash(&[&self.sum.to_be_bytes(), &numbers]);
        [&MAGIC[..], mark, &numbers, &seal.0[..16]].concat()
    }

    /// The numbers of a name.
    pub(crate) fn get(&self, name: &Name) -> io::Result<[u32; N]> {
        if let Some(numbers) = self.waiting.get(name) {
            return Ok(*numbers);
        }
        let (word, bit) = hint(name, self.hints.len());
        if self.hints[word] & bit == 0 {
            return Ok([0; N]);
        }
        let (held, page) = &mut *self.last.borrow_mut();
        let mut number = self.page_of(name);
        loop {
            if held.take() != Some(number) {
                self.file.read_exact_at(&mut page[..], place(number))?;
            }
            *held = Some(number);
            match find(page, name) {
                Some((_, numbers)) => return Ok(numbers),
                None => number = (number + 1) % self.pages,
            }
        }
    }

    /// Sets the numbers of a name.
    pub(crate) fn set(&mut self, name: &Name, numbers: [u32; N]) -> io::Result<()> {
        self.waiting.insert(*name, numbers);
        if self.waiting.len() < WAITING_MAX { Ok(()) } else { self.write() }
    }

    /// Sets the numbers of a name that is not there; else answers those that it has.
    pub(crate) fn set_once(&mut self, name: &Name, numbers: [u32; N]) -> io::Result<Option<[u32; N]>> {
        match self.get(name)? {
            none if none == [0; N] => self.set(name, numbers).map(|()| None),
            found => Ok(Some(found)),
        }
    }

    /// Calls `visit` with each name and its numbers, nearly in the order of the names.
    pub(crate) fn each(
        &mut self,
        mut visit: impl FnMut(&Name, [u32; N]) -> io::Result<()>,
    ) -> io::Result<()> {
        self.write()?;
        let mut page = [0; PAGE_BYTES];
        for number in 0..self.pages {
            self.file.read_exact_at(&mut page, place(number))?;
            for (name, numbers) in slots(&page).filter(|(_, numbers)| *numbers != [0; N]) {
                visit(&name, numbers)?;
            }
        }
        Ok(())
    }

    /// Writes what waits.
    fn write(&mut self) -> io::Result<()> {
        if self.waiting.is_empty() {
            return Ok(());
        }
        self.last.get_mut().0 = None;
        let mut waiting: Vec<_> = self.waiting.drain().collect();
        waiting.sort_unstable_by_key(|(name, _)| u128::from_be_bytes(*name));
        let needed = self.used + waiting.len() as u64;
        if needed > self.room() {
            self.grow(needed)?;
        }
        let (mut page, mut number) = ([0; PAGE_BYTES], None);
        for (name, numbers) in waiting {
            let mut wanted = self.page_of(&name);
            let (at, before) = loop {
                if number != Some(wanted) {
                    if let Some(number) = number {
                        self.file.write_all_at(&page, place(number))?;
                    }
                    self.file.read_exact_at(&mut page, place(wanted))?;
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
            let (word, bit) = hint(&name, self.hints.len());
            self.hints[word] |= bit;
            self.used += u64::from(before == [0; N]);
            self.sum = self.sum.wrapping_add(term(&name, numbers)).wrapping_sub(term(&name, before));
        }
        number.map_or(Ok(()), |number| self.file.write_all_at(&page, place(number)))
    }

    /// Names that the file may have: a quarter of all slots stays free, so that a name is nearly always in its own page.
    const fn room(&self) -> u64 {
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

    /// The page of a name; where that is full, it is in the next. Names are hashes, and stand in the file in their order.
    fn page_of(&self, name: &Name) -> u64 {
        let hash = name[..4].iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
        (hash * self.pages) >> 32
    }
}

/// Which of so many words, a power of two, has a name's bit, and the bit. By other bytes of the name than those that say where it is.
fn hint(name: &Name, words: usize) -> (usize, u64) {
    let hash = name[8..].iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte));
    ((hash >> 6) & (words - 1), 1 << (hash & 63))
}

/// Where a page is.
const fn place(number: u64) -> u64 {
    (number + 1) * PAGE_BYTES as u64
}

/// Where in a page a name is, or would be, with its numbers; none where all slots are others'.
fn find<const N: usize>(page: &Page, name: &Name) -> Option<(usize, [u32; N])> {
    let (slot_bytes, slots) = (Tally::<N>::SLOT_BYTES, PAGE_BYTES / Tally::<N>::SLOT_BYTES);
    // Other bytes of the name than those that say which page it is.
    let first = usize::from(u16::from_be_bytes([name[4], name[5]])) % slots;
    (first..slots).chain(0..first).find_map(|slot| {
        let at = slot * slot_bytes;
        let (found, bytes) = page[at..at + slot_bytes].split_at(NAME_BYTES);
        let numbers = numbers(bytes);
        (found == name || numbers == [0; N]).then_some((at, numbers))
    })
}

/// What a name with its numbers adds to a table's sum. Names are hashes, so that no other damage is likely to add the same.
fn term<const N: usize>(name: &Name, numbers: [u32; N]) -> u128 {
    let numbers = numbers.iter().fold(0, |all: u128, number| all << 32 | u128::from(*number));
    u128::from_be_bytes(*name).wrapping_mul(numbers)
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
    for (number, bytes) in numbers.iter_mut().zip(bytes.chunks_exact(4)) {
        *number = bytes.iter().fold(0, |sum, byte| sum << 8 | u32::from(*byte));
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
        let (mut tally, with) = Tally::<1>::open(&path, dir.path(), &mark).unwrap().expect("it is whole");
        assert_eq!(with, 99);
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
        drop(tally);
        assert!(Tally::<1>::open(&path, dir.path(), &mark).unwrap().is_none(), "it was not finished");
    }
}
