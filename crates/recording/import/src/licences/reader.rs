//! Reads a registry's files into an [`Export`], and reports their bad rows.

use std::sync::Arc;

use muniment_core::Kind;
use muniment_log_parser::{IntakeError, Row, RowError, RowFault, Rows};
use parking_lot::Mutex;

use super::export::Export;
use super::row::fault_of;
use crate::input_file::InputFile;
use crate::problems::{Problems, RowText, can_save};
use crate::reader::Source;
use crate::spool::Text;
use crate::{Counts, ImportError, Job, Observer, Progress};

pub(super) struct Reader {
    pub(super) job: Job,
    pub(super) observer: Arc<dyn Observer>,
    pub(super) problems: Arc<Mutex<Problems>>,
    pub(super) export: Export,
    pub(super) counts: Counts,
    /// Whether every row so far was read to its end.
    pub(super) is_whole: bool,
}

impl Reader {
    /// Reads all files.
    pub(super) fn read(mut self, files: &[InputFile]) -> Result<(Export, Counts), ImportError> {
        let total = files.iter().map(|file| file.bytes).sum();
        let mut before = 0;

        for file in files {
            if let Err(error) = self.file(file, (before, total)) {
                self.problems.lock().failed_file(error, self.job.strict)?;
                self.is_whole = false;
            }
            before += file.bytes;
        }

        let rows_stand_alone = self.job.mapping.kind() != Kind::LicenceIssued;
        self.export.is_whole = self.is_whole || rows_stand_alone;
        Ok((self.export, self.counts))
    }

    /// `before` is the size of the earlier files, and `total` that of all.
    fn file(&mut self, file: &InputFile, (before, total): (u64, u64)) -> Result<(), ImportError> {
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
        Ok(self.problems.lock().finished_file(&file.path, &rows)?)
    }

    fn row(&mut self, row: Row, rows: &Rows, source: &Arc<Source>) -> Result<(), ImportError> {
        if row.is_unfinished {
            return self.bad_row(
                &RowError::unfinished(&source.file.display().to_string(), row.at),
                rows,
                source,
            );
        }

        match fault_of(&row) {
            Some(error) => self.bad_row(error, rows, source),
            None => self.export.add(row, rows, source),
        }
    }

    fn bad_row(&mut self, error: &RowError, rows: &Rows, source: &Arc<Source>) -> Result<(), ImportError> {
        if rows.is_rejects_file() && matches!(error.fault, RowFault::LongRow { .. }) {
            // Stop the import. Otherwise the rejects file would be replaced, and the rows that this overlong
            // row spans would be lost.
            return Err(ImportError::Unusable(error.to_string()));
        }

        self.is_whole &= can_save(&error.fault);
        self.export.add_bad(Some(error), rows, source)?;

        let text = can_save(&error.fault).then(|| rows.for_rejects());
        let text = text
            .map(|text| RowText { writing: rows.writing().of_row(&text), text: Text::Short(text.into()) });

        let mut problems = self.problems.lock();
        problems.bad_row(error, self.job.strict)?;
        Ok(problems.save_reject(source, b"", text.as_ref())?)
    }
}
