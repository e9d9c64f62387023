//! Reports the rows that are not in the ledger, and saves them to rejects files.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, BufReader, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::Suite;
use muniment_io::draft::{Draft, Readers};
use muniment_log_parser::{
    FileError, KEPT, KEPT_AS_IS, KEPT_OF_CONTAINER, RowError, RowFault, Rows, Writing,
};
use tempfile::NamedTempFile;

use crate::error::During as _;
use crate::reader::{Source, no_rows_message};
use crate::spool::{Spool, Text};
use crate::tally::Tally;
use crate::{ImportError, Observer};

/// A row's text, as it is saved in a rejects file.
pub(crate) struct RowText {
    pub(crate) writing: Writing,
    pub(crate) text: Text,
}

impl RowText {
    /// Keeps the current row.
    pub(crate) fn new(rows: &Rows, spool: &mut Spool) -> io::Result<Self> {
        let row = rows.for_rejects();
        let text = spool.put(&row).during(|| format!("buffer a row in {}", spool.dir().display()))?;
        Ok(Self { writing: rows.writing().of_row(&row), text })
    }
}

/// Whether a bad row belongs in a rejects file. It does not if it is incomplete, can be understood only
/// within its log, or was too long to read.
pub(crate) const fn can_save(fault: &RowFault) -> bool {
    !matches!(
        fault,
        RowFault::Unfinished
            | RowFault::IncompleteLine
            | RowFault::AmbiguousLine
            | RowFault::OpenQuoteAtEnd
            | RowFault::LongRow { .. }
            | RowFault::FarTooLarge
    )
}

pub(crate) struct Problems {
    observer: Arc<dyn Observer>,
    rejects: Option<PathBuf>,
    /// One rejects file for each combination of encoding and [`preamble`], as a file has only one of each.
    drafts: Vec<(Writing, Vec<u8>, Draft)>,
    /// The saved rows' position lines. The same row may come from its log and from an earlier rejects file.
    positions: Tally<1>,
    /// The rejects files that were read to their end.
    retried: Vec<(u64, u64)>,
    pub(crate) unreadable: u64,
    pub(crate) refused: u64,
    /// Rows that the ledger may or may not have.
    pub(crate) ambiguous: u64,
    /// Files that could not be read, or not to their end.
    pub(crate) files: u64,
}

impl Problems {
    pub(crate) fn new(observer: Arc<dyn Observer>, rejects: Option<PathBuf>, dir: &Path) -> io::Result<Self> {
        Ok(Self {
            observer,
            rejects,
            drafts: Vec::new(),
            positions: Tally::temporary(dir)?,
            retried: Vec::new(),
            unreadable: 0,
            refused: 0,
            ambiguous: 0,
            files: 0,
        })
    }

    pub(crate) fn report(&self, what: impl Display) -> io::Result<()> {
        self.observer.note(&what.to_string())
    }

    /// Saves a row to the rejects file, if there is one, after its position line, if it has one. The row
    /// keeps its original bytes, because the next mapping may set another encoding.
    pub(crate) fn save_reject(
        &mut self,
        source: &Source,
        position_line: &[u8],
        row: Option<&RowText>,
    ) -> io::Result<()> {
        let (Some(rejects), Some(row)) = (&self.rejects, row) else { return Ok(()) };

        let place = Suite::Blake3.hash(&[position_line]).0;
        if !position_line.is_empty()
            && self.positions.set_once(&std::array::from_fn(|at| place[at]), [1])?.is_some()
        {
            return Ok(());
        }

        let writing = row.writing;
        let first = preamble(writing, source.is_container_log, &source.header);
        let is_match = |(kept, begun, _): &(Writing, Vec<u8>, Draft)| *kept == writing && *begun == first;
        let position = match self.drafts.iter().position(is_match) {
            Some(position) => position,
            None => {
                let draft = begin(rejects, &first)?;
                self.drafts.push((writing, first, draft));
                self.drafts.len() - 1
            }
        };

        let end: &[u8] = if position_line.is_empty() { b"" } else { b"\n" };
        let draft = &mut self.drafts[position].2;
        let written = draft.write_all(&[position_line, end].concat());
        let written = written.and_then(|()| row.text.write_to(draft)).and_then(|()| draft.write_all(b"\n"));
        written.during(|| format!("write {}", rejects.display()))
    }

    /// Reports a row that gives no record. That ends a strict import.
    pub(crate) fn bad_row(&mut self, error: &RowError, strict: bool) -> Result<(), ImportError> {
        if strict {
            return Err(ImportError::Unusable(error.to_string()));
        }
        self.unreadable += 1;
        Ok(self.report(error)?)
    }

    pub(crate) fn bad_file(&mut self, what: impl Display) -> io::Result<()> {
        self.files += 1;
        self.report(what)
    }

    /// Reports the error that ended a file, or returns it if it ends the import.
    pub(crate) fn failed_file(&mut self, error: ImportError, strict: bool) -> Result<(), ImportError> {
        match error {
            // An error in the mapping or the arguments affects every file.
            ImportError::File(FileError::Citation { .. }) => Err(error),
            ImportError::File(error) if !strict => Ok(self.bad_file(error)?),
            error => Err(error),
        }
    }

    /// Reports on a file that was read to its end. If it is a rejects file, all its rows were retried.
    pub(crate) fn finished_file(&mut self, path: &Path, rows: &Rows) -> io::Result<()> {
        if rows.is_rejects_file() {
            self.retried.extend(identity(path));
        }
        if let Some(what) = no_rows_message(path, rows) {
            self.bad_file(what)?;
        }
        rows.warnings().iter().try_for_each(|warning| self.report(warning))
    }

    /// Moves the rejects files into place, one for each header. An existing file with other rows is not
    /// replaced. Nor is one that was retried, unless `is_written` confirms that its rows reached the ledger.
    pub(crate) fn finish(&mut self, is_written: bool) -> io::Result<()> {
        if !is_written {
            self.retried.clear();
        }

        let Some(rejects) = &self.rejects else { return Ok(()) };
        let writing = || format!("write {}", rejects.display());

        if self.drafts.is_empty() && identity(rejects).is_none_or(|found| self.retried.contains(&found)) {
            let first = preamble(Writing::Utf8, false, b"");
            let draft = begin(rejects, &first)?;
            self.drafts.push((Writing::Utf8, first, draft));
        }

        for (_, _, mut file) in std::mem::take(&mut self.drafts) {
            if let Draft::Temporary(draft, place) = &mut file {
                let wanted = place.clone();
                for number in 2_u64.. {
                    if self.can_replace(draft, place).during(writing)? {
                        break;
                    }
                    *place = numbered(&wanted, number);
                }

                if *place != wanted {
                    let (place, wanted) = (place.display(), wanted.display());
                    self.report(format_args!(
                        "rejected rows were saved to {place}, because {wanted} contains other rows"
                    ))?;
                }
            }

            file.finish().during(writing)?;
        }
        Ok(())
    }

    /// Whether a new file can replace this one without loss: all its rows were retried, or are in both.
    fn can_replace(&self, new: &NamedTempFile, place: &Path) -> io::Result<bool> {
        if identity(place).is_none_or(|found| self.retried.contains(&found)) {
            return Ok(true);
        }
        let old = File::open(place)?;
        let bytes = old.metadata()?.len();
        let read = |file: File| BufReader::new(file).take(bytes).bytes().map(Result::ok);
        Ok(read(old).eq(read(new.reopen()?)))
    }
}

/// Checks that the rejects file can be created, before anything is written.
///
/// # Errors
/// If it is a directory, or its directory does not exist.
pub fn check_rejects(rejects: &Path) -> Result<(), ImportError> {
    if rejects.is_dir() {
        return Err(ImportError::Unusable(format!(
            "--rejects {}: it is a directory; choose a file",
            rejects.display()
        )));
    }

    let dir = rejects.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if dir.is_dir() {
        return Ok(());
    }

    let (rejects, dir) = (rejects.display(), dir.display());
    Err(ImportError::Unusable(format!(
        "--rejects {rejects}: the directory {dir} does not exist; create it, or choose another file"
    )))
}

/// The device and inode of a file, if it exists.
pub(crate) fn identity(path: &Path) -> Option<(u64, u64)> {
    path.metadata().map(|found| (found.dev(), found.ino())).ok()
}

/// The start of a rejects file. Its first line shows the importer that the ledger has none of its rows
/// (though it may have equal ones), whether they are in the mapping's encoding, and whether they may include
/// a container runtime's lines.
fn preamble(writing: Writing, is_container_log: bool, header: &[u8]) -> Vec<u8> {
    let (mark, first) = match writing {
        Writing::Utf8 => ("\u{feff}", KEPT),
        Writing::Mapped => ("", KEPT_AS_IS),
    };
    let of_container = if is_container_log { KEPT_OF_CONTAINER } else { "" };
    let end: &[u8] = if header.is_empty() { b"" } else { b"\n" };
    [mark.as_bytes(), first.as_bytes(), of_container.as_bytes(), b"\n", header, end].concat()
}

fn begin(path: &Path, preamble: &[u8]) -> io::Result<Draft> {
    let begun = Draft::create(path, Readers::Owner).and_then(|mut file| {
        file.write_all(preamble)?;
        Ok(file)
    });
    begun.during(|| format!("write {}", path.display()))
}

/// `rejects.csv`, `rejects-2.csv` and so on.
fn numbered(path: &Path, number: u64) -> PathBuf {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let numbered = path.with_file_name(format!("{stem}-{number}"));
    path.extension().map_or(numbered.clone(), |extension| numbered.with_extension(extension))
}
