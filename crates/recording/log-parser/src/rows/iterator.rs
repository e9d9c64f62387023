//! Finds a file's next row among its other lines, and gives its record or its fault.

use super::reading::Reading;
use super::{POSITION_PREFIX, Row, Rows, ambiguous_quotes, read_error};
use crate::error::{FileError, IntakeError, RowError, RowFault};
use crate::fields::Fields;
use crate::input::Kept;
use crate::mapping::Fault;
use crate::quotes::has_escaped_quote;
use crate::spelling::column_name;

impl Iterator for Rows {
    type Item = Result<Row, IntakeError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(reading) = self.further.next() {
            // Reading ends at an unfinished row, so `ended` shows whether this row is one.
            return Some(Ok(self.row(reading, self.number, self.ended)));
        }

        self.next_as(|rows, number, is_unfinished| {
            Ok(rows.record()?.map(|reading| rows.row(reading, number, is_unfinished)))
        })
    }
}

impl Rows {
    /// Advances to the next row that `read` does not skip. `read` gets the row's number, and whether it is unfinished.
    pub(super) fn next_as<T>(
        &mut self,
        read: impl Fn(&mut Self, u64, bool) -> Result<Option<T>, Fault>,
    ) -> Option<Result<T, IntakeError>> {
        let mut position_line = Vec::new();
        while !self.ended {
            let found = match self.texts.advance() {
                Ok(Some(found)) => found,
                // A log may be allocated ahead of its rows, but an export is written at once.
                Ok(None) if self.mapping.is_register() && self.holes() > 0 => {
                    return Some(Err(self.stop(|file, _| FileError::NulBytes { file })));
                }
                Ok(None) if self.is_failed_export() => {
                    return Some(Err(self.stop(|file, _| FileError::NoRows { file })));
                }
                Ok(None) => break,
                Err(source) => {
                    self.ended = true;
                    return Some(Err(read_error(self.file.clone(), self.number, source).into()));
                }
            };

            // The initial scan misses what was written later, or lies further on in a pipe.
            if self.mapping.lacks_quotes() && has_escaped_quote(self.texts.text()) {
                return Some(Err(self.stop(|file, _| ambiguous_quotes(file))));
            }
            if self.is_file
                && found.is_ok()
                && let Err(error) = self.check_encoding()
            {
                self.ended = true;
                return Some(Err(error.into()));
            }

            // Rejects files may have been concatenated.
            match Kept::of(self.raw()).filter(|_| self.is_rejects_file()) {
                None => {}
                same if same == self.rejects_marker => continue,
                Some(_) => return Some(Err(self.stop(|file, line| FileError::Joined { file, line }))),
            }

            // Concatenated CSV files repeat their headers, and spreadsheets leave empty rows.
            match found.is_ok().then(|| self.repeated_header()).flatten() {
                None => {}
                Some(true) => continue,
                Some(false) => {
                    return Some(Err(self.stop(|file, line| FileError::OtherHeader { file, line })));
                }
            }

            if self.is_rejects_file() && is_position_line(self.raw()) {
                position_line = self.raw().to_vec();
                continue;
            }

            self.position_line = std::mem::take(&mut position_line);
            self.digests.add_row(&self.texts);
            let number = self.number + 1;
            let at = self.texts.at;
            let is_unfinished = self.is_unfinished();

            // Stop here, because anything written meanwhile is the rest of this row and not a new one.
            self.ended = is_unfinished;
            self.last_cell_bytes = self.last_cell().len();
            let may_be_tail = self.may_be_tail();
            if !is_unfinished && self.skip_if_not_row(may_be_tail) {
                continue;
            }

            let found = self.check_whole(found, may_be_tail, is_unfinished).map_err(|fault| (None, fault));
            let row = found.and_then(|()| {
                let row = read(self, number, is_unfinished);
                row.map_err(|fault| if self.is_totals() { (None, RowFault::Totals) } else { fault })
            });

            let row = match row {
                Ok(Some(row)) => Ok(row),
                Err((field, fault @ RowFault::OpenQuoteAtEnd)) => {
                    Err(RowError { file: self.file.clone(), at, field, fault }.into())
                }
                _ if is_unfinished => Err(RowError::unfinished(&self.file, at).into()),
                Ok(None) => {
                    self.skipped += 1;
                    continue;
                }
                Err((field, fault)) => Err(RowError { file: self.file.clone(), at, field, fault }.into()),
            };

            self.number = number;
            return Some(row);
        }

        self.ended = true;
        None
    }

    /// Fails unless the current text is exactly one row. `found` is the result of splitting it off.
    fn check_whole(
        &self,
        found: Result<(), RowFault>,
        may_be_tail: bool,
        is_unfinished: bool,
    ) -> Result<(), RowFault> {
        match self.texts.origin.is_incomplete {
            // A complete JSON object can lack only its line ending, because the program crashed.
            true if !self.is_whole_object() => Err(RowFault::IncompleteLine),
            _ if self.texts.origin.is_ambiguous => Err(RowFault::AmbiguousLine),
            _ if may_be_tail => Err(RowFault::MayBeTail),
            _ if found.is_ok() && self.may_lack_beginning() => Err(RowFault::AfterNulBytes),
            _ if is_unfinished && found == Err(RowFault::OpenQuote) => Err(RowFault::OpenQuoteAtEnd),
            _ => found.and_then(|()| self.check_one_row()),
        }
    }

    /// If the current CSV row is another header, with most of the mapped columns, returns whether its columns
    /// are as before. An empty row gives `Some(true)` too.
    fn repeated_header(&self) -> Option<bool> {
        if self.is_empty() || !self.header.text.is_empty() && self.header.text == self.raw() {
            return Some(true);
        }

        let cells: Vec<&[u8]> = self.texts.columns()?.collect();
        let names = self.header.names.iter().enumerate().filter(|(_, name)| !name.is_empty());
        let is_present = |name: &str| {
            cells.iter().any(|cell| cell.trim_ascii().eq_ignore_ascii_case(name.as_bytes().trim_ascii()))
        };
        let found = names.clone().filter(|(_, name)| is_present(name)).count();

        // Some columns may have been renamed, or the header may follow an unfinished row on its line.
        let is_header =
            2 * found > names.clone().count() && !self.header.is_row(&cells, &self.mapping, &self.import);
        let has_moved = |(column, name): (usize, &String)| column_name(cells[column]) != column_name(name);
        is_header.then(|| cells.len() == self.header.names.len() && !names.clone().any(has_moved))
    }

    /// Ends reading with an error about the current line.
    fn stop(&mut self, fault: impl FnOnce(String, u64) -> FileError) -> IntakeError {
        self.ended = true;
        fault(self.file.clone(), self.texts.at.line).into()
    }

    /// Whether the current row is a CSV row of empty cells.
    fn is_empty(&self) -> bool {
        let is_empty = |cell: &[u8]| cell.trim_ascii().is_empty();
        !self.texts.is_open && self.texts.columns().is_some_and(|mut cells| cells.all(is_empty))
    }

    /// Counts the current line as skipped and returns true, if it is other server output and not a row.
    fn skip_if_not_row(&mut self, may_be_tail: bool) -> bool {
        let is_declared = self.matches_remark();
        let is_elsewhere = !is_declared && self.is_in_other_stream();
        if !(is_declared || is_elsewhere || !may_be_tail && self.is_stderr_output()) {
            return false;
        }

        self.skipped += 1;
        self.remark_lines += u64::from(is_declared);
        self.other_output += u64::from(!is_declared);
        self.rows_in_other_stream += u64::from(is_elsewhere && self.looks_like_row());
        true
    }

    /// Returns the row's record, or `None` if the mapping does not select the row.
    fn record(&mut self) -> Result<Option<Reading>, Fault> {
        if self.texts.is_garbled {
            return self.garbled_record();
        }

        let fields = self.fields().map_err(|fault| (None, fault))?;
        self.record_of(&fields, false)
    }

    /// Returns the record for these possibly garbled values, or `None` if the mapping skips the row.
    pub(super) fn record_of(&mut self, fields: &Fields, is_garbled: bool) -> Result<Option<Reading>, Fault> {
        self.mapping.check_shown(fields)?;

        if !self.mapping.selects(fields) {
            let lacks_selector = !self.mapping.has_selector(fields);
            if lacks_selector && self.texts.origin.is_unwrapped {
                return Err((None, RowFault::NotContainerLine));
            }
            if lacks_selector {
                self.check_not_envelope().map_err(|fault| (None, fault))?;
            }

            self.without_selector += u64::from(lacks_selector);
            return Ok(None);
        }

        if let Some(path) = &self.mapping.numbered_list
            && fields.get(path).is_some_and(|list| list.get(1).is_some())
        {
            return Err((None, RowFault::Envelope { path: path.clone() }));
        }

        if self.formatted_licence.is_none() && self.mapping.has_formatted_licence(fields) {
            self.formatted_licence = Some(self.texts.at);
        }

        if self.hidden_licence.is_none() && self.mapping.is_for_licences() && self.hidden().is_some() {
            self.hidden_licence = Some(self.texts.at);
        }

        let zeroed = self.zeroed_fault(fields);
        let readings = self.readings(fields, is_garbled).map_err(|fault| match fault.1 {
            RowFault::Missing | RowFault::MissingTime => {
                self.check_not_envelope().err().map_or(fault, |envelope| (None, envelope))
            }
            _ => fault,
        });

        let mut readings = readings.map_err(|fault| self.mapping.without_fallback(fault))?;
        self.fallbacks += u64::from(readings.iter().any(|reading| reading.notes.is_fallback));
        for reading in &mut readings {
            if zeroed.is_some() {
                reading.untagged.clone_from(&zeroed);
            }
            self.replaced_values += reading.replaced_values;
            if reading.notes.has_lost_reason {
                self.lost_reason.get_or_insert(self.texts.at);
            }
        }

        self.further = readings.into_iter();
        Ok(self.further.next())
    }
}

fn is_position_line(line: &[u8]) -> bool {
    let letters = line.strip_prefix(POSITION_PREFIX.as_bytes()).unwrap_or_default();
    letters.len() == 32 && letters.iter().all(|letter| (b'a'..=b'p').contains(letter))
}
