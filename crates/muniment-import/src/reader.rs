//! Reads files one after another, and hands on the rows that the ledger does not have.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::Context as _;
use futures::SinkExt as _;
use futures::channel::mpsc;
use futures::executor::block_on;
use muniment_client::{Client, Prepared};
use muniment_core::Hash;
use muniment_intake::{FileError, Former, IntakeError, Position, RowError, RowFault, Rows};

use crate::moments::Presence;
use crate::named::Named;
use crate::origin::Origin;
use crate::problems::{Problems, RowText, identity};
use crate::recognise::{Found, Recogniser};
use crate::spool::Spool;
use crate::{EqualRows, Job, Observer, Progress, Unusable};

/// Reads rows on a thread of its own.
pub(crate) struct Reader {
    pub(crate) client: Client,
    pub(crate) job: Job,
    pub(crate) recogniser: Recogniser,
    /// Rows that are no records, until it is certain where they stand.
    pub(crate) held: Vec<Held>,
    pub(crate) observer: Arc<dyn Observer>,
    /// Bytes of the files that were read, and of all files.
    pub(crate) bytes: (u64, u64),
    pub(crate) problems: Arc<Mutex<Problems>>,
    /// Where records go, and what is to be said of each where the ledger does not take it.
    pub(crate) records: mpsc::Sender<Vec<Prepared>>,
    /// Records that go there next.
    pub(crate) together: Vec<Prepared>,
    pub(crate) sent: Sender<Sent>,
    pub(crate) spool: Spool,
    pub(crate) counts: Counts,
}

/// A row that is no record.
pub(crate) struct Held {
    error: RowError,
    /// The digest of the file up to it.
    digest: Hash,
    /// Its text, if it is kept for another try.
    text: Option<RowText>,
}

/// A file that rows come from.
pub(crate) struct Source {
    pub(crate) file: PathBuf,
    /// What its rows mean nothing without.
    pub(crate) header: Vec<u8>,
    /// Whether their log is a container's.
    pub(crate) is_container_s: bool,
}

/// Where a record comes from.
pub(crate) struct Sent {
    pub(crate) source: Arc<Source>,
    pub(crate) at: Position,
    pub(crate) text: Option<RowText>,
    /// What a file of kept rows says of where it stood.
    pub(crate) remark: Vec<u8>,
}

/// Rows that were read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// All of them.
    pub rows: u64,
    /// Those that the ledger had.
    pub known: u64,
    /// Among these: those that came from other files, and were taken for copies.
    pub copied: u64,
    /// Those that were written though the ledger has equal ones: rotated logs look so, or the user said it.
    pub repeated: u64,
    /// Further ones that the mapping passed over.
    pub passed_over: u64,
    /// Values that the ledger refuses, and in whose place the mapping says something else.
    pub withheld: u64,
    /// Among these: exchange IDs that rules version 3 would take as they are.
    pub serials: u64,
    /// Rows of which a field took the mapping's fallback value.
    pub fallbacks: u64,
    /// Stretches of zeros in place of rows.
    pub holes: u64,
}

impl Counts {
    /// Adds what the mapping passed over in a file, and what it withheld.
    pub fn add_passed_over(&mut self, rows: &Rows) {
        self.passed_over += rows.passed_over();
        self.withheld += rows.withheld();
        self.serials += rows.serials();
        self.fallbacks += rows.fallbacks();
        self.holes += rows.holes();
    }
}

/// What is wrong with a file that has lines and no row as the mapping describes them, most likely a mistake in it.
#[must_use]
pub fn without_row(file: &Path, rows: &Rows) -> Option<String> {
    let (file, untold, remarks) = (file.display(), rows.untold(), rows.remarks());
    if !rows.lacks_rows() {
        return None;
    }
    if untold > 0 {
        return Some(format!(
            "{file}: every row was skipped, {untold} of them because no row has the field that the \
             mapping's `only` names: correct `only`, or set `remark` to match lines that are not rows"
        ));
    }
    Some(format!(
        "{file}: no rows found; {remarks} container log lines are on another stream, or on stderr and do \
         not match the mapping: check that this is the right log, and the mapping's `format`, `row` and \
         `stream`"
    ))
}

/// Rows that are held back at most until it is certain where they stood.
const HELD_MAX: usize = 256;

/// Records that are handed on at once: one by one they would wake the sender for each.
pub(crate) const TOGETHER: usize = 256;

/// Why a row was not written, and what to do.
const DOUBT: &str = "the row has no ID and matches a record in the ledger: pass `--equal-rows same` if it is the same \
     event, or `--equal-rows other` if not";

/// Nobody takes records any more, and whoever did says why.
struct Stopped;

impl Reader {
    /// Reads all files, or up to where the ledger takes no more.
    pub(crate) fn read(mut self, files: &[Named]) -> anyhow::Result<(Counts, Recogniser)> {
        let read = self.files(files);
        // What came before an error is good. Where nobody takes it, whoever did says why.
        drop(self.hand_on());
        read?;
        Ok((self.counts, self.recogniser))
    }

    fn files(&mut self, files: &[Named]) -> anyhow::Result<()> {
        for file in files {
            self.report_progress(0);
            match self.file(file) {
                Ok(Ok(())) => {}
                Ok(Err(Stopped)) => break,
                Err(error) => {
                    // What is wrong with the mapping or the call is wrong for every file.
                    let ends_all = matches!(error.downcast_ref(), Some(FileError::Citation { .. }));
                    if self.job.strict || ends_all || !error.is::<FileError>() {
                        return Err(error);
                    }
                    self.bad_file(&error)?;
                }
            }
            self.bytes.0 += file.bytes;
        }
        Ok(())
    }

    fn file(&mut self, file: &Named) -> anyhow::Result<Result<(), Stopped>> {
        let path = file.path.as_path();
        let mut rows =
            Rows::open(path, &self.job.mapping, self.job.import.clone())?.growing(!self.job.complete);
        let is_rejects = |rejects: &PathBuf| identity(rejects) == identity(path);
        if !rows.were_kept() && self.job.rejects.as_ref().is_some_and(is_rejects) {
            let what = "--rejects would overwrite this log: choose another file";
            return Err(Unusable(format!("{}: {what}", path.display())).into());
        }
        if file.was_replaced() {
            let what = "the file was rotated or rewritten after the import began; import it again, together with \
                 the rotated file";
            self.bad_file(format_args!("{}: {what}", path.display()))?;
        }
        let read = self.rows(&mut rows, path);
        if rows.were_kept() && matches!(read, Ok(Ok(()))) {
            self.problems.lock().unwrap_or_else(PoisonError::into_inner).tried(path);
        }
        self.counts.add_passed_over(&rows);
        if let Some(what) = without_row(path, &rows).filter(|_| matches!(read, Ok(Ok(())))) {
            self.bad_file(what)?;
        }
        if matches!(read, Ok(Ok(()))) {
            rows.warnings().iter().try_for_each(|warning| self.observer.note(warning))?;
        }
        read
    }

    fn rows(&mut self, rows: &mut Rows, path: &Path) -> anyhow::Result<Result<(), Stopped>> {
        let (header, is_kept) = (rows.header().to_vec(), rows.were_kept());
        let is_container_s = rows.is_container_s();
        let source = Arc::new(Source { file: path.to_owned(), header, is_container_s });
        // The next row of a pipe may be written in hours.
        let is_live = !std::fs::metadata(path).is_ok_and(|metadata| metadata.is_file());
        self.recogniser.begin(is_kept);
        while let Some(row) = rows.next() {
            self.counts.rows += 1;
            if self.counts.rows.is_multiple_of(1_000) {
                self.report_progress(rows.bytes_read());
            }
            match row {
                Ok(mut row) => {
                    if let Some(id) = row.refused_id.take() {
                        self.recogniser.key.name_exchange(&mut row.record, &id);
                    }
                    for Former { record, refused_id } in &mut row.formers {
                        refused_id.iter().for_each(|id| self.recogniser.key.name_exchange(record, id));
                    }
                    // The files of a container's log that were joined, because it was rotated within a row.
                    for digest in rows.digests_if_rotated().collect::<Vec<_>>() {
                        if self.recogniser.has_at(&digest, &row)? {
                            rows.go_on_as_rotated(digest);
                            break;
                        }
                    }
                    let text = self.text(rows)?;
                    self.recogniser.take(row, rows.digest(), text, rows.remark())?;
                }
                Err(IntakeError::Row(error)) => {
                    if matches!(error.fault, RowFault::Rest) {
                        self.recogniser.begins_within_row();
                    }
                    self.no_record(error, rows, &source)?;
                    continue;
                }
                Err(IntakeError::File(error)) => {
                    // What came before is good.
                    if let Err(stopped) = self.last(&source)? {
                        return Ok(Err(stopped));
                    }
                    return Err(error.into());
                }
            }
            if let Err(stopped) = self.send(&source)? {
                return Ok(Err(stopped));
            }
            if is_live && self.hand_on().is_err() {
                return Ok(Err(Stopped));
            }
        }
        self.last(&source)
    }

    /// `read` is how many bytes of the current file were read.
    fn report_progress(&self, read: u64) {
        let (before, total) = self.bytes;
        self.observer.progress(Progress::Importing { bytes: before + read, total, rows: self.counts.rows });
    }

    /// The text of the row read last, if rejected rows are kept.
    fn text(&mut self, rows: &Rows) -> anyhow::Result<Option<RowText>> {
        if self.job.rejects.is_none() {
            return Ok(None);
        }
        let row = rows.to_keep();
        let text = self
            .spool
            .put(&row)
            .with_context(|| format!("buffer a row in {}", self.spool.dir().display()))?;
        Ok(Some(RowText { writing: rows.writing().of_row(&row), text }))
    }

    fn last(&mut self, source: &Arc<Source>) -> anyhow::Result<Result<(), Stopped>> {
        self.recogniser.end()?;
        self.name_held(source)?;
        if let Err(stopped) = self.send(source)? {
            return Ok(Err(stopped));
        }
        // The next file may be a pipe that says nothing for hours.
        Ok(self.hand_on())
    }

    /// Takes the row read last, which is no record: it is named, and kept for another try with the place where it stands in its log. If
    /// somebody did that before and corrected it, the ledger has it.
    fn no_record(&mut self, error: RowError, rows: &Rows, source: &Source) -> anyhow::Result<()> {
        // The rest of a row comes with its log, as does what only the log can tell, and what is too long is nowhere else.
        let is_whole = !matches!(
            error.fault,
            RowFault::Unfinished
                | RowFault::Cut
                | RowFault::EitherLine
                | RowFault::OpenQuoteAtEnd
                | RowFault::LongRow { .. }
                | RowFault::FarTooLarge
        );
        let text = if is_whole { self.text(rows)? } else { None };
        if self.job.strict || rows.were_kept() {
            if let RowFault::LongRow { .. } = error.fault {
                // The file stays as it is: nothing else has the rows within.
                return Err(Unusable(error.to_string()).into());
            }
            self.unreadable(&error)?;
            let mut problems = self.problems.lock().unwrap_or_else(PoisonError::into_inner);
            return problems.keep(source, rows.remark(), text.as_ref());
        }
        self.held.push(Held { error, digest: rows.digest(), text });
        if self.recogniser.knows_places() || self.held.len() > HELD_MAX {
            self.name_held(source)?;
        }
        Ok(())
    }

    fn name_held(&mut self, source: &Source) -> anyhow::Result<()> {
        for Held { error, digest, text } in std::mem::take(&mut self.held) {
            if self.recogniser.was_mended(&digest)? {
                self.counts.known += 1;
                continue;
            }
            self.unreadable(&error)?;
            let mut problems = self.problems.lock().unwrap_or_else(PoisonError::into_inner);
            problems.keep(source, &self.recogniser.remark(&digest), text.as_ref())?;
        }
        Ok(())
    }

    /// Names a file of which rows were not read.
    fn bad_file(&self, what: impl Display) -> anyhow::Result<()> {
        let mut problems = self.problems.lock().unwrap_or_else(PoisonError::into_inner);
        problems.files += 1;
        problems.say(what)
    }

    /// Names a row that is no record.
    fn unreadable(&self, error: &RowError) -> anyhow::Result<()> {
        if self.job.strict {
            return Err(Unusable(error.to_string()).into());
        }
        let mut problems = self.problems.lock().unwrap_or_else(PoisonError::into_inner);
        problems.unreadable += 1;
        problems.say(error)
    }

    /// Names a row of which nobody can tell whether the ledger has it.
    fn doubtful(&self, found: &Found, source: &Source) -> anyhow::Result<()> {
        let mut problems = self.problems.lock().unwrap_or_else(PoisonError::into_inner);
        problems.doubtful += 1;
        problems.say(format_args!("{}: {}: {DOUBT}", source.file.display(), found.at))?;
        problems.keep(source, &self.recogniser.remark_of(found.origin), found.text.as_ref())
    }

    /// Reports a row that the ledger does not have, and that must not be written.
    fn unwritable(&self, error: &RowError, found: &Found, source: &Source) -> anyhow::Result<()> {
        self.unreadable(error)?;
        let mut problems = self.problems.lock().unwrap_or_else(PoisonError::into_inner);
        problems.keep(source, &self.recogniser.remark_of(found.origin), found.text.as_ref())
    }

    /// Sends the records that the ledger does not have.
    fn send(&mut self, source: &Arc<Source>) -> anyhow::Result<Result<(), Stopped>> {
        while let Some(mut found) = self.recogniser.next_certain()? {
            match (found.presence, self.job.equal_rows) {
                (Presence::Known, _) => {
                    self.counts.known += 1;
                    self.counts.copied += u64::from(found.is_of_another);
                    if found.origin.is_some_and(Origin::was_mended) {
                        // Another file had it, too, and names it again where nothing says that it was corrected.
                        self.recogniser.is_same(&found)?;
                    }
                    continue;
                }
                _ if found.is_unfinished => {
                    let file = source.file.display().to_string();
                    self.unreadable(&RowError::unfinished(&file, found.at))?;
                    continue;
                }
                (Presence::Absent, _) => {}
                (Presence::Repeated, None) | (_, Some(EqualRows::Other)) => {
                    self.counts.repeated += u64::from(found.unwritable.is_none());
                }
                (Presence::Doubtful, None) => {
                    self.doubtful(&found, source)?;
                    continue;
                }
                (Presence::Repeated | Presence::Doubtful | Presence::Copied, answer) => {
                    // A corrected row is named again where nothing says that its place was answered, too.
                    if answer.is_some() || found.presence == Presence::Copied {
                        self.recogniser.is_same(&found)?;
                    }
                    self.counts.known += 1;
                    self.counts.copied += 1;
                    continue;
                }
            }
            if let Some(error) = &found.unwritable {
                self.unwritable(error, &found, source)?;
                continue;
            }
            let blind = self.recogniser.place(&mut found)?;
            let Found { record, at, text, origin, .. } = found;
            let prepared = self.client.prepare_with(*record, blind)?;
            let sent =
                Sent { source: Arc::clone(source), at, text, remark: self.recogniser.remark_of(origin) };
            self.together.push(prepared);
            let is_stopped =
                self.sent.send(sent).is_err() || self.together.len() >= TOGETHER && self.hand_on().is_err();
            if is_stopped {
                return Ok(Err(Stopped));
            }
        }
        Ok(Ok(()))
    }

    fn hand_on(&mut self) -> Result<(), Stopped> {
        match std::mem::take(&mut self.together) {
            together if together.is_empty() => Ok(()),
            together => block_on(self.records.send(together)).map_err(|_| Stopped),
        }
    }
}
