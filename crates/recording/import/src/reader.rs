//! Reads the files in order, and forwards the rows that the ledger does not have.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::Sender;

use futures::SinkExt as _;
use futures::channel::mpsc;
use futures::executor::block_on;
use muniment_client::{Client, Prepared};
use muniment_core::Hash;
use muniment_log_parser::{Former, IntakeError, Position, RowError, RowFault, Rows};
use muniment_proto::header::Freshness;
use parking_lot::Mutex;

use crate::input_file::InputFile;
use crate::neighbours::Presence;
use crate::origin::Origin;
use crate::problems::{Problems, RowText, can_save};
use crate::quotas::Quotas;
use crate::recognise::{Found, Recogniser};
use crate::spool::Spool;
use crate::{EqualRows, ImportError, Job, Observer, Progress};

/// Reads rows on a thread of its own.
pub(crate) struct Reader {
    pub(crate) client: Client,
    pub(crate) job: Job,
    pub(crate) recogniser: Recogniser,
    /// Bad rows that are held back until their positions are known.
    pub(crate) held: Vec<Held>,
    pub(crate) observer: Arc<dyn Observer>,
    /// Bytes of the files that were read, and of all files.
    pub(crate) bytes: (u64, u64),
    pub(crate) problems: Arc<Mutex<Problems>>,
    /// The channel that takes batches of records to the writer.
    pub(crate) records: mpsc::Sender<Vec<Prepared>>,
    pub(crate) batch: Vec<Prepared>,
    pub(crate) batch_bytes: usize,
    pub(crate) sent: Sender<Sent>,
    pub(crate) spool: Spool,
    pub(crate) quotas: Quotas,
    pub(crate) counts: Counts,
}

/// A row that produced no record.
pub(crate) struct Held {
    error: RowError,
    /// The digest of the file up to it.
    digest: Hash,
    /// Its text, if rejected rows are saved.
    text: Option<RowText>,
}

pub(crate) struct Source {
    pub(crate) file: PathBuf,
    /// The CSV header, which is needed to read its rows.
    pub(crate) header: Vec<u8>,
    pub(crate) is_container_log: bool,
}

impl Source {
    pub(crate) fn new(file: &Path, rows: &Rows) -> Arc<Self> {
        let header = rows.header().to_vec();
        let is_container_log = rows.is_container_log();
        Arc::new(Self { file: file.to_owned(), header, is_container_log })
    }
}

/// The source of a record that was sent, for reporting it if the ledger refuses it.
pub(crate) struct Sent {
    pub(crate) source: Arc<Source>,
    pub(crate) at: Position,
    pub(crate) text: Option<RowText>,
    /// The row's position line for a rejects file.
    pub(crate) position_line: Vec<u8>,
}

/// Rows that were read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// All rows.
    pub rows: u64,
    /// Rows that the ledger already had.
    pub known: u64,
    /// Known rows that were treated as copies of rows from other files.
    pub copied: u64,
    /// Rows written although the ledger has equal ones, because the log looks rotated or the user said so.
    pub repeated: u64,
    /// Lines that were skipped, for example by the mapping's `only`. They are not included in `rows`.
    pub skipped: u64,
    /// Values that the ledger would refuse, and that were replaced by the mapping's `refused` substitute.
    pub withheld: u64,
    /// Rows in which a field took the mapping's fallback value.
    pub fallbacks: u64,
    /// Runs of NUL bytes in place of rows.
    pub holes: u64,
}

impl Counts {
    /// Adds a file's counts of skipped rows, replaced values and holes.
    pub fn add_file(&mut self, rows: &Rows) {
        self.skipped += rows.skipped();
        self.withheld += rows.withheld();
        self.fallbacks += rows.fallbacks();
        self.holes += rows.holes();
    }
}

/// Returns an error message if a file has lines but no row, which is probably a mistake in the mapping.
#[must_use]
pub fn no_rows_message(file: &Path, rows: &Rows) -> Option<String> {
    let file = file.display();
    let without_selector = rows.without_selector();
    let remarks = rows.remarks();

    if !rows.lacks_rows() {
        return None;
    }
    if without_selector > 0 {
        return Some(format!(
            "{file}: every row was skipped, {without_selector} of them because no row has the field that the \
             mapping's `only` names: correct `only`, or set `remark` to match lines that are not rows"
        ));
    }

    Some(format!(
        "{file}: no rows found; {remarks} container log lines are on another stream, or on stderr and do \
         not match the mapping: check that this is the right log, and the mapping's `format`, `row` and \
         `stream`"
    ))
}

/// The most bad rows to hold back until their positions are known.
const HELD_MAX: usize = 256;

/// A batch is sent when its records have this many bytes. Each becomes at least one Raft entry, whose fixed cost
/// is that of about a hundred records.
const BATCH_BYTES: usize = 256 * 1024;

/// Why a row was not written, and what to do.
const AMBIGUOUS_ROW: &str = "the row has no ID and matches a record in the ledger: pass `--equal-rows same` if it is the same \
     event, or `--equal-rows other` if not";

/// The writer has stopped taking records, and reports the reason itself.
struct Stopped;

impl Reader {
    /// Reads all files, or until the writer stops.
    pub(crate) fn read(mut self, files: &[InputFile]) -> Result<(Counts, Recogniser), ImportError> {
        let read = self.files(files);
        // The rows before an error are valid. If the writer has stopped, it reports why.
        drop(self.flush());
        read?;
        Ok((self.counts, self.recogniser))
    }

    fn files(&mut self, files: &[InputFile]) -> Result<(), ImportError> {
        for file in files {
            self.report_progress(0);
            match self.file(file) {
                Ok(Ok(())) => {}
                Ok(Err(Stopped)) => break,
                Err(error) => self.problems.lock().failed_file(error, self.job.strict)?,
            }
            self.bytes.0 += file.bytes;
        }
        Ok(())
    }

    fn file(&mut self, file: &InputFile) -> Result<Result<(), Stopped>, ImportError> {
        let mut rows = file.open(&self.job, &self.problems)?;
        let read = self.rows(&mut rows, &file.path);
        self.counts.add_file(&rows);
        if matches!(read, Ok(Ok(()))) {
            self.problems.lock().finished_file(&file.path, &rows)?;
        }
        read
    }

    fn rows(&mut self, rows: &mut Rows, path: &Path) -> Result<Result<(), Stopped>, ImportError> {
        let source = Source::new(path, rows);
        let is_rejects_file = rows.is_rejects_file();
        // A pipe's next row may not arrive for hours.
        let is_live = !std::fs::metadata(path).is_ok_and(|metadata| metadata.is_file());
        if is_rejects_file {
            // Its position lines are encrypted with the key.
            block_on(self.recogniser.history.check_key())?;
        }

        self.recogniser.begin(is_rejects_file);
        while let Some(row) = rows.next() {
            self.counts.rows += 1;
            if self.counts.rows.is_multiple_of(1_000) {
                self.report_progress(rows.bytes_read());
            }

            match row {
                Ok(mut row) => {
                    block_on(self.recogniser.history.cover_row(&mut row))?;

                    if let Some(id) = row.refused_id.take() {
                        self.recogniser.key.withhold_exchange(&mut row.record, &id);
                    }
                    for Former { record, refused_id, .. } in &mut row.formers {
                        refused_id.iter().for_each(|id| self.recogniser.key.withhold_exchange(record, id));
                    }
                    // A container log that was rotated within a row may have been concatenated again.
                    for digest in rows.digests_if_rotated().collect::<Vec<_>>() {
                        if self.recogniser.has_at(&digest, &row)? {
                            rows.continue_as_rotated(digest);
                            break;
                        }
                    }

                    let text = self.text(rows)?;
                    self.recogniser.add_row(row, rows.digest(), text, rows.position_line())?;
                }
                Err(IntakeError::Row(error)) => {
                    if matches!(error.fault, RowFault::MayBeTail) {
                        self.recogniser.begins_within_row();
                    }
                    self.bad_row(error, rows, &source)?;
                    continue;
                }
                Err(IntakeError::File(error)) => {
                    // The rows before the error are valid.
                    if let Err(stopped) = self.finish_file(&source)? {
                        return Ok(Err(stopped));
                    }
                    return Err(error.into());
                }
            }

            if let Err(stopped) = self.send(&source)? {
                return Ok(Err(stopped));
            }
            if is_live && self.flush().is_err() {
                return Ok(Err(Stopped));
            }
        }
        self.finish_file(&source)
    }

    /// `read` is how many bytes of the current file were read.
    fn report_progress(&self, read: u64) {
        let (before, total) = self.bytes;
        self.observer.progress(Progress::Importing { bytes: before + read, total, rows: self.counts.rows });
    }

    /// The text of the current row, if rejected rows are saved.
    fn text(&mut self, rows: &Rows) -> io::Result<Option<RowText>> {
        self.job.rejects.is_some().then(|| RowText::new(rows, &mut self.spool)).transpose()
    }

    fn finish_file(&mut self, source: &Arc<Source>) -> Result<Result<(), Stopped>, ImportError> {
        self.recogniser.end()?;
        self.report_held(source)?;
        if let Err(stopped) = self.send(source)? {
            return Ok(Err(stopped));
        }
        // The next file may be a pipe that is idle for hours.
        Ok(self.flush())
    }

    /// Reports the current row, which is bad, and saves it with its position in its log. If the user has
    /// already corrected and imported it, it counts as known.
    fn bad_row(&mut self, error: RowError, rows: &Rows, source: &Source) -> Result<(), ImportError> {
        let text = if can_save(&error.fault) { self.text(rows)? } else { None };
        if self.job.strict || rows.is_rejects_file() {
            if let RowFault::LongRow { .. } = error.fault {
                // Stop the import, so that the rejects file is not replaced. No other file has the rows that
                // this overlong row spans.
                return Err(ImportError::Unusable(error.to_string()));
            }
            self.unreadable(&error)?;
            let mut problems = self.problems.lock();
            return Ok(problems.save_reject(source, rows.position_line(), text.as_ref())?);
        }

        // No lookup can find the record that the user made of it.
        block_on(self.recogniser.history.cover_all())?;
        self.held.push(Held { error, digest: rows.digest(), text });
        if self.recogniser.knows_positions() || self.held.len() > HELD_MAX {
            self.report_held(source)?;
        }
        Ok(())
    }

    fn report_held(&mut self, source: &Source) -> Result<(), ImportError> {
        for Held { error, digest, text } in std::mem::take(&mut self.held) {
            if self.recogniser.was_corrected(&digest)? {
                self.counts.known += 1;
                continue;
            }
            self.unreadable(&error)?;
            let mut problems = self.problems.lock();
            problems.save_reject(source, &self.recogniser.bad_row_position_line(&digest), text.as_ref())?;
        }
        Ok(())
    }

    fn unreadable(&self, error: &RowError) -> Result<(), ImportError> {
        self.problems.lock().bad_row(error, self.job.strict)
    }

    /// Reports a row that the ledger may or may not have.
    fn ambiguous(&self, found: &Found, source: &Source) -> io::Result<()> {
        let mut problems = self.problems.lock();
        problems.ambiguous += 1;
        problems.report(format_args!("{}: {}: {AMBIGUOUS_ROW}", source.file.display(), found.at))?;
        problems.save_reject(source, &self.recogniser.position_line(found.origin), found.text.as_ref())
    }

    /// Reports a row that must not be written.
    fn unwritable(&self, error: &RowError, found: &Found, source: &Source) -> Result<(), ImportError> {
        self.unreadable(error)?;
        let mut problems = self.problems.lock();
        Ok(problems.save_reject(source, &self.recogniser.position_line(found.origin), found.text.as_ref())?)
    }

    /// Sends the records that the ledger does not have.
    fn send(&mut self, source: &Arc<Source>) -> Result<Result<(), Stopped>, ImportError> {
        while let Some(mut found) = self.recogniser.next_decided()? {
            match (found.presence, self.job.equal_rows) {
                _ if found.has_other_persons => {
                    let file = source.file.display().to_string();
                    let fault = RowFault::OtherPersons;
                    self.unwritable(&RowError { file, at: found.at, field: None, fault }, &found, source)?;
                    continue;
                }
                (Presence::Known, _) => {
                    self.counts.known += 1;
                    self.counts.copied += u64::from(found.is_from_other_file);
                    if found.origin.is_some_and(Origin::was_corrected) {
                        // The user corrected this row, but the ledger has it from another file. Mark it as
                        // corrected, or the next import of its log would report it again.
                        self.recogniser.mark_same(&found)?;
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
                (Presence::Ambiguous, None) => {
                    self.ambiguous(&found, source)?;
                    continue;
                }
                (Presence::Repeated | Presence::Ambiguous | Presence::Copied, decision) => {
                    // A corrected row is reported again unless the decision is also stored for its position.
                    if decision.is_some() || found.presence == Presence::Copied {
                        self.recogniser.mark_same(&found)?;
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

            if !found.allowances.is_empty() {
                block_on(self.quotas.load(&self.client, &found.allowances, Freshness::Linearizable))?;
                if self.quotas.charge(&mut found.record, &found.allowances) {
                    self.recogniser.rename(&mut found);
                }
            }

            let blind = self.recogniser.assign_position(&mut found)?;
            let Found { record, at, text, origin, .. } = found;
            let prepared = self.client.prepare_with(*record, blind)?;

            let sent = Sent {
                source: Arc::clone(source),
                at,
                text,
                position_line: self.recogniser.position_line(origin),
            };
            self.batch_bytes += prepared.record.bytes.len();
            self.batch.push(prepared);

            let is_stopped =
                self.sent.send(sent).is_err() || self.batch_bytes >= BATCH_BYTES && self.flush().is_err();
            if is_stopped {
                return Ok(Err(Stopped));
            }
        }
        Ok(Ok(()))
    }

    fn flush(&mut self) -> Result<(), Stopped> {
        self.batch_bytes = 0;
        match std::mem::take(&mut self.batch) {
            batch if batch.is_empty() => Ok(()),
            batch => block_on(self.records.send(batch)).map_err(|_| Stopped),
        }
    }
}
