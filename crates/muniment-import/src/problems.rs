//! Rows that are not in the ledger: each is named, and kept for another try.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, BufReader, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use muniment_core::Suite;
use muniment_intake::{KEPT, KEPT_AS_IS, KEPT_OF_CONTAINER, Writing};
use muniment_io::draft::{Draft, Readers};
use tempfile::NamedTempFile;

use crate::reader::Source;
use crate::spool::Text;
use crate::tally::Tally;
use crate::{Observer, Unusable};

/// A row as a file of rejects would have it.
pub(crate) struct RowText {
    pub(crate) writing: Writing,
    pub(crate) text: Text,
}

/// What went wrong up to now.
pub(crate) struct Problems {
    observer: Arc<dyn Observer>,
    /// Where rows are kept, if anywhere.
    rejects: Option<PathBuf>,
    /// The rows in each writing and under each [`beginning`] that there was: a file has but one of both.
    kept: Vec<(Writing, Vec<u8>, Draft)>,
    /// What the kept rows say of their places: a row may come from its log and from an earlier file of kept rows.
    places: Tally<1>,
    /// Files of kept rows that were read to their end.
    tried: Vec<(u64, u64)>,
    /// Rows that could not be read.
    pub(crate) unreadable: u64,
    /// Rows that the ledger did not take.
    pub(crate) refused: u64,
    /// Rows of which nobody could tell whether the ledger has them.
    pub(crate) doubtful: u64,
    /// Files that could not be read, or not to their end.
    pub(crate) files: u64,
}

impl Problems {
    pub(crate) fn new(observer: Arc<dyn Observer>, rejects: Option<PathBuf>, dir: &Path) -> io::Result<Self> {
        Ok(Self {
            observer,
            rejects,
            kept: Vec::new(),
            places: Tally::temporary(dir)?,
            tried: Vec::new(),
            unreadable: 0,
            refused: 0,
            doubtful: 0,
            files: 0,
        })
    }

    /// Says what is wrong.
    pub(crate) fn say(&self, what: impl Display) -> anyhow::Result<()> {
        Ok(self.observer.note(&what.to_string())?)
    }

    /// Keeps a row for another try, if that is wanted, after a remark about it if there is one. It is kept as its file has it: the next
    /// mapping may name another encoding.
    pub(crate) fn keep(
        &mut self,
        source: &Source,
        remark: &[u8],
        row: Option<&RowText>,
    ) -> anyhow::Result<()> {
        let (Some(rejects), Some(row)) = (&self.rejects, row) else { return Ok(()) };
        let place = Suite::Blake3.hash(&[remark]).0;
        if !remark.is_empty() && self.places.set_once(&std::array::from_fn(|at| place[at]), [1])?.is_some() {
            return Ok(());
        }
        let writing = row.writing;
        let first = beginning(writing, source.is_container_s, &source.header);
        let is_place = |(kept, begun, _): &(Writing, Vec<u8>, Draft)| *kept == writing && *begun == first;
        let position = match self.kept.iter().position(is_place) {
            Some(position) => position,
            None => {
                let draft = begin(rejects, &first)?;
                self.kept.push((writing, first, draft));
                self.kept.len() - 1
            }
        };
        let end: &[u8] = if remark.is_empty() { b"" } else { b"\n" };
        let draft = &mut self.kept[position].2;
        let written = draft.write_all(&[remark, end].concat());
        let written = written.and_then(|()| row.text.write_to(draft)).and_then(|()| draft.write_all(b"\n"));
        written.with_context(|| format!("write {}", rejects.display()))
    }

    /// Notes that all rows of a file were tried again.
    pub(crate) fn tried(&mut self, path: &Path) {
        self.tried.extend(identity(path));
    }

    /// Gives the kept rows their file; each further header its own. A file that still has others stays as it is, and so does one that
    /// was tried again where it is not certain that what it had `is_written`.
    pub(crate) fn finish(&mut self, is_written: bool) -> anyhow::Result<()> {
        if !is_written {
            self.tried.clear();
        }
        let Some(rejects) = &self.rejects else { return Ok(()) };
        let writing = || format!("write {}", rejects.display());
        if self.kept.is_empty() && identity(rejects).is_none_or(|found| self.tried.contains(&found)) {
            let first = beginning(Writing::Utf8, false, b"");
            let draft = begin(rejects, &first)?;
            self.kept.push((Writing::Utf8, first, draft));
        }
        for (_, _, mut file) in std::mem::take(&mut self.kept) {
            if let Draft::Beside(draft, place) = &mut file {
                let wanted = place.clone();
                for number in 2_u64.. {
                    if self.replaces(draft, place).with_context(writing)? {
                        break;
                    }
                    *place = numbered(&wanted, number);
                }
                if *place != wanted {
                    let (place, wanted) = (place.display(), wanted.display());
                    self.say(format_args!(
                        "rejected rows were saved to {place}, because {wanted} contains other rows"
                    ))?;
                }
            }
            file.finish().with_context(writing)?;
        }
        Ok(())
    }

    /// Whether no row is lost where a new file takes this place: all that are there were tried again, or are in the new file, too.
    fn replaces(&self, new: &NamedTempFile, place: &Path) -> io::Result<bool> {
        if identity(place).is_none_or(|found| self.tried.contains(&found)) {
            return Ok(true);
        }
        let old = File::open(place)?;
        let bytes = old.metadata()?.len();
        let read = |file: File| BufReader::new(file).take(bytes).bytes().map(Result::ok);
        Ok(read(old).eq(read(new.reopen()?)))
    }
}

/// Refuses a file for rejects that can't be made, before anything is written.
///
/// # Errors
/// If it is a directory, or in none.
pub fn check_rejects(rejects: &Path) -> Result<(), Unusable> {
    if rejects.is_dir() {
        return Err(Unusable(format!("--rejects {}: it is a directory; choose a file", rejects.display())));
    }
    let dir = rejects.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if dir.is_dir() {
        return Ok(());
    }
    let (rejects, dir) = (rejects.display(), dir.display());
    Err(Unusable(format!(
        "--rejects {rejects}: the directory {dir} does not exist; create it, or choose another file"
    )))
}

/// Which file a path leads to, if any.
pub(crate) fn identity(path: &Path) -> Option<(u64, u64)> {
    path.metadata().map(|found| (found.dev(), found.ino())).ok()
}

/// What stands before kept rows. By the first line the importer knows that the ledger has no row of the file, though it may have equal ones,
/// whether the mapping says what they are written in, and whether a container's runtime may have written lines among them.
fn beginning(writing: Writing, is_container_s: bool, header: &[u8]) -> Vec<u8> {
    let (mark, first) = match writing {
        Writing::Utf8 => ("\u{feff}", KEPT),
        Writing::Mapped { .. } => ("", KEPT_AS_IS),
    };
    let of_container = if is_container_s { KEPT_OF_CONTAINER } else { "" };
    let end: &[u8] = if header.is_empty() { b"" } else { b"\n" };
    [mark.as_bytes(), first.as_bytes(), of_container.as_bytes(), b"\n", header, end].concat()
}

fn begin(path: &Path, beginning: &[u8]) -> anyhow::Result<Draft> {
    let begun = Draft::create(path, Readers::Owner).and_then(|mut file| {
        file.write_all(beginning)?;
        Ok(file)
    });
    begun.with_context(|| format!("write {}", path.display()))
}

/// `rejects.csv`, `rejects-2.csv` and so on.
fn numbered(path: &Path, number: u64) -> PathBuf {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let numbered = path.with_file_name(format!("{stem}-{number}"));
    path.extension().map_or(numbered.clone(), |extension| numbered.with_extension(extension))
}
