//! Reads a registry's files on a thread of its own, and forwards their rows in chunks.

use std::sync::Arc;

use muniment_core::limits::BATCH_RECORDS_MAX;
use muniment_core::tag::{KeyError, Person};
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_intake::{IntakeError, Position, Row, RowError, RowFault, Rows};
use parking_lot::Mutex;
use tokio::sync::mpsc::Sender;

use crate::input_file::InputFile;
use crate::key::ImportKey;
use crate::problems::{Problems, RowText, can_save};
use crate::reader::Source;
use crate::spool::Spool;
use crate::{Counts, Job, Observer, Progress, Unusable};

/// A new licence has at most two records, so its chunk is usually one batch.
const CHUNK_ROWS: usize = BATCH_RECORDS_MAX / 2;

/// A row with its records.
pub(super) struct LicenceRow {
    pub(super) issue: Option<Record>,
    /// A suspension or revocation.
    pub(super) end: Option<Record>,
    pub(super) holder: Option<Person>,
    /// Why the issue has no holder tag. It cannot be written then, but the ledger may have it already.
    pub(super) untagged: Option<Box<RowError>>,
    pub(super) source: Arc<Source>,
    pub(super) at: Position,
    pub(super) text: Option<RowText>,
}

pub(super) struct Reader {
    pub(super) job: Job,
    pub(super) key: ImportKey,
    pub(super) observer: Arc<dyn Observer>,
    pub(super) problems: Arc<Mutex<Problems>>,
    pub(super) chunks: Sender<Vec<LicenceRow>>,
    pub(super) chunk: Vec<LicenceRow>,
    pub(super) spool: Spool,
    pub(super) counts: Counts,
}

impl Reader {
    /// Reads all files, or until the writer stops.
    pub(super) fn read(mut self, files: &[InputFile]) -> anyhow::Result<Counts> {
        let (mut before, total) = (0, files.iter().map(|file| file.bytes).sum());
        let read = files.iter().try_for_each(|file| {
            let read = self.file(file, (before, total));
            before += file.bytes;
            read.or_else(|error| self.problems.lock().failed_file(error, self.job.strict))
        });
        // The rows before an error are valid.
        let flushed = self.flush();
        read.and(flushed).map(|()| self.counts)
    }

    /// `before` is the size of the earlier files, and `total` that of all.
    fn file(&mut self, file: &InputFile, (before, total): (u64, u64)) -> anyhow::Result<()> {
        let mut rows = file.open(&self.job, &self.problems)?.without_formers();
        let source = Source::new(&file.path, &rows);
        let read = loop {
            if self.counts.rows.is_multiple_of(1_000) {
                let bytes = before + rows.bytes_read();
                self.observer.progress(Progress::Importing { bytes, total, rows: self.counts.rows });
            }
            match rows.next() {
                None => break Ok(()),
                Some(Err(IntakeError::File(error))) => break Err(error),
                Some(Err(IntakeError::Row(error))) => self.bad_row(&error, &rows, &source)?,
                Some(Ok(row)) => self.row(row, &rows, &source)?,
            }
            self.counts.rows += 1;
        };
        self.counts.add_file(&rows);
        read?;
        self.problems.lock().finished_file(&file.path, &rows)
    }

    fn row(&mut self, row: Row, rows: &Rows, source: &Arc<Source>) -> anyhow::Result<()> {
        let Row { mut record, end, holder, unwritable, is_unfinished, at, .. } = row;
        if is_unfinished {
            return self.bad_row(&RowError::unfinished(&source.file.display().to_string(), at), rows, source);
        }
        // A licence can outlive its year's tag key, and must still be recognised and revoked.
        let is_bad = |error: &&RowError| !matches!(error.fault, RowFault::TagKey(KeyError::Destroyed(_)));
        if let Some(error) = unwritable.as_deref().filter(is_bad) {
            return self.bad_row(error, rows, source);
        }
        let (issue, end) = if let Some(Body::LicenceIssued(issue)) = &mut record.body {
            self.key.salt(issue);

            (Some(record), end.map(|end| *end))
        } else {
            (None, Some(record))
        };
        let (source, text) = (Arc::clone(source), self.text(rows)?);
        self.chunk.push(LicenceRow { issue, end, holder, untagged: unwritable, source, at, text });
        if self.chunk.len() < CHUNK_ROWS { Ok(()) } else { self.flush() }
    }

    fn bad_row(&mut self, error: &RowError, rows: &Rows, source: &Source) -> anyhow::Result<()> {
        if rows.is_rejects_file() && matches!(error.fault, RowFault::LongRow { .. }) {
            // Stop the import. Otherwise the rejects file would be replaced, and the rows that this overlong
            // row spans would be lost.
            return Err(Unusable(error.to_string()).into());
        }
        let text = if can_save(&error.fault) { self.text(rows)? } else { None };
        let mut problems = self.problems.lock();
        problems.bad_row(error, self.job.strict)?;
        problems.save_reject(source, b"", text.as_ref())
    }

    /// The text of the current row, if rejected rows are saved.
    fn text(&mut self, rows: &Rows) -> anyhow::Result<Option<RowText>> {
        self.job.rejects.is_some().then(|| RowText::new(rows, &mut self.spool)).transpose()
    }

    /// Fails if the writer has stopped, which reports the reason itself.
    fn flush(&mut self) -> anyhow::Result<()> {
        let sent = self.chunks.blocking_send(std::mem::take(&mut self.chunk));
        sent.map_err(|_| anyhow::anyhow!("the writer has stopped"))
    }
}
