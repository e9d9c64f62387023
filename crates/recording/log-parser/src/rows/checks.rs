//! Checks whether a row is truncated, two rows in one, or other program output.

use muniment_core::Kind;
use serde::de::IgnoredAny;

use super::{Rows, without_padding};
use crate::container::Stream;
use crate::envelope::list_with;
use crate::error::RowFault;
use crate::fields::{Fields, UNEXPECTED_END};
use crate::mapping::Format;
use crate::spelling::Spelling;
use crate::suffix::{may_end_match, may_lack_beginning};

impl Rows {
    /// Whether the current row may still be being written. A complete JSON object is always finished.
    pub(super) fn is_unfinished(&self) -> bool {
        let is_truncated = || match self.mapping.format {
            Format::JsonLines | Format::Json => {
                matches!(self.fields(), Err(RowFault::NotAnObject { what: UNEXPECTED_END, .. }))
            }
            Format::Csv if self.mapping.is_register() => self.looks_cut_off(),
            Format::Text(_) | Format::Csv => true,
        };
        self.texts.is_open
            && self.may_grow
            && !self.texts.origin.is_incomplete
            && self.check_one_row().is_ok()
            && is_truncated()
    }

    /// Whether a registry's last row, which has no line ending, may lack more than that.
    fn looks_cut_off(&self) -> bool {
        let text = self.texts.text();
        let has_open_quote = text.iter().filter(|byte| **byte == b'"').count() % 2 == 1;
        if has_open_quote || self.texts.is_garbled || self.fields().is_err() {
            return true;
        }

        let is_closed_by_quote = text.ends_with(b"\"");
        let may_be_cut =
            |column: &String| self.mapping.may_be_cut(column, self.last_cell(), self.last_cell_bytes);
        !is_closed_by_quote && self.header.names.last().is_some_and(may_be_cut)
    }

    /// Whether a register's file, read to its end, is what a failed export leaves. A registry has licences, while any
    /// other register may be a header alone.
    pub(super) fn is_failed_export(&self) -> bool {
        let has_no_rows = self.number + self.skipped == 0;
        let is_blank =
            if self.mapping.reads_csv() { self.header.text.is_empty() } else { self.bytes_read() == 0 };
        let is_registry = self.mapping.kind() == Kind::LicenceIssued;

        self.mapping.is_register() && !self.is_rejects_file() && has_no_rows && (is_blank || is_registry)
    }

    /// The last cell of the current CSV row.
    pub(super) fn last_cell(&self) -> &[u8] {
        self.texts.columns().and_then(Iterator::last).unwrap_or_default()
    }

    /// Whether a container wrote the line to a stream other than the mapping's `stream`.
    pub(super) fn is_in_other_stream(&self) -> bool {
        let rows = self.mapping.stream;
        let stream = self.texts.origin.stream;
        // Rows in a rejects file do not keep their original stream.
        rows.is_some() && stream.is_some() && rows != stream && !self.is_rejects_file()
    }

    /// Whether the mapping's `remark` marks the line as not a row.
    pub(super) fn matches_remark(&self) -> bool {
        // A program may begin a sentence with a quoted name.
        let is_one = || matches!(self.check_one_row(), Ok(()) | Err(RowFault::TextAfterQuote));
        self.mapping.is_remark(self.texts.text()) && is_one()
    }

    /// Whether the line is on a container's stderr and is other program output, not a row.
    pub(super) fn is_stderr_output(&self) -> bool {
        // A partial row or one in another encoding may also fail to match the pattern.
        let is_whole =
            || !self.texts.origin.is_incomplete && self.check_one_row().is_ok() && !self.texts.is_garbled;
        self.mapping.stream.is_none()
            && self.texts.origin.stream == Some(Stream::Stderr)
            && !self.looks_like_row()
            && (!matches!(self.mapping.format, Format::Text(_)) || is_whole())
    }

    /// Whether the line matches the `row` pattern or, in other formats, starts with a brace.
    pub(super) fn looks_like_row(&self) -> bool {
        let text = self.texts.text();
        match &self.mapping.format {
            Format::Text(pattern) => pattern.is_match(text),
            Format::JsonLines | Format::Json | Format::Csv => text.trim_ascii_start().starts_with(b"{"),
        }
    }

    /// Refuses a row that may contain another one, because the line ending between them is lost.
    pub(super) fn check_one_row(&self) -> Result<(), RowFault> {
        let raw = self.raw();
        let has_nul = match (self.texts.columns(), &self.mapping.format) {
            _ if !raw.contains(&0) => false,
            // Some databases pad cells with NUL bytes, also empty ones. If only the last cell is padded, they
            // replace lost data. If the mapping sets `quotes`, NUL bytes inside quotes are text.
            (Some(cells), _) => {
                let table = self.texts.table().filter(|_| self.mapping.quotes.is_some());
                let table = table.filter(|table| table.closes_quotes(self.texts.text().iter().copied()));
                let unquoted = table.map(|table| table.unquoted_cells(self.texts.text())).unwrap_or_default();
                let cells = cells.enumerate().map(|(position, cell)| match unquoted.get(position) {
                    Some(false) => &[],
                    _ => cell,
                });

                let cells: Vec<&[u8]> = cells.collect();
                let is_padded = |cell: &&[u8]| cell.ends_with(&[0]);
                let is_truncated = cells.last().is_some_and(|last| last.ends_with(&[0, 0]))
                    && cells.iter().filter(|cell| is_padded(cell)).count() == 1;
                is_truncated || cells.iter().any(|cell| without_padding(cell).contains(&0))
            }
            (None, Format::Text(_)) => {
                // A caller may have sent a single NUL byte. In UTF-16, every second byte is NUL.
                let count = raw.iter().filter(|byte| **byte == 0).count();
                4 * count > raw.len() || count > 1 && raw.windows(2).any(|pair| pair == [0, 0])
            }
            (None, _) => without_padding(raw).contains(&0),
        };

        match has_nul {
            true => Err(RowFault::NulBytes),
            false if self.has_row_in_cell() => Err(RowFault::RowInCell),
            false if self.mapping.is_joined(self.texts.text()) => Err(RowFault::Joined),
            false
                if self
                    .texts
                    .table()
                    .is_some_and(|table| !table.closes_quotes(self.texts.text().iter().copied())) =>
            {
                Err(RowFault::TextAfterQuote)
            }
            false => Ok(()),
        }
    }

    /// Whether lines of a multi-line CSV row would be rows themselves if quotes were ordinary characters.
    /// Reading them as a cell loses rows if a quote is unclosed, and reading them as rows lets the author of
    /// a cell forge rows. So they are rejected, unless the mapping sets `quotes`, which makes them a cell.
    fn has_row_in_cell(&self) -> bool {
        let Some(table) = self.texts.table().filter(|_| self.mapping.quotes.is_none()) else { return false };
        let text = self.texts.text();
        let is_end = |byte: &u8| matches!(byte, b'\r' | b'\n');
        if !text.iter().any(is_end) {
            return false;
        }

        // A cell seldom ends with a separator, so a quote after one probably opens another row's cell.
        let last = text.rsplit(is_end).next().unwrap_or_default();
        let quote = last.iter().position(|byte| *byte == b'"').unwrap_or(0);
        let opens_cell = quote > 0 && last[quote - 1] == table.separator;

        let mut table = table.without_quotes();
        let is_row = |line: &[u8]| {
            table.begin();
            let is_whole = table.feed(line) || table.feed(b"\n");
            let is_record =
                |fields: Fields| self.mapping.record(&fields, &self.import, &mut Vec::new(), false).is_ok();
            is_whole && self.cells(&table, Spelling::Current).is_ok_and(is_record)
        };

        let lines: Vec<bool> = text.split(is_end).map(is_row).collect();
        // The first line looks like a row if the cell is last in its row, and the last line if it is first.
        matches!(
            &lines[..],
            [first, between @ .., last] if *last && (*first || opens_cell) || between.contains(&true)
        )
    }

    /// Whether the NUL bytes before the row may have replaced its start, which could change an address. If a
    /// log was truncated while being written, they start the file and the next row is complete.
    pub(super) fn may_lack_beginning(&self) -> bool {
        let is_behind_rows = self.number + self.skipped > 0;
        self.texts.holes.is_before
            && is_behind_rows
            && match &self.mapping.format {
                Format::Text(pattern) => may_lack_beginning(pattern, self.texts.text()),
                Format::Csv => true,
                Format::JsonLines | Format::Json => false,
            }
    }

    /// Refuses a JSON object whose time is only in the items of a list, because each item is a row.
    pub(super) fn check_not_envelope(&self) -> Result<(), RowFault> {
        let is_json = matches!(self.mapping.format, Format::JsonLines | Format::Json);
        let path = is_json.then(|| list_with(self.texts.text(), &self.mapping.time_fields())).flatten();
        path.filter(|path| self.mapping.rows.as_ref() != Some(path))
            .map_or(Ok(()), |path| Err(RowFault::Envelope { path }))
    }

    pub(super) fn is_whole_object(&self) -> bool {
        matches!(self.mapping.format, Format::JsonLines | Format::Json)
            && serde_json::from_slice::<IgnoredAny>(self.texts.text()).is_ok()
    }

    /// Whether the line may be the end of a row whose first parts a container wrote to another file.
    pub(super) fn may_be_tail(&self) -> bool {
        let text = self.texts.text().trim_ascii();
        let count = |sign: u8| text.iter().filter(|byte| **byte == sign).count();
        self.texts.origin.is_first
            && match &self.mapping.format {
                Format::Text(pattern) => !pattern.is_match(text) && may_end_match(pattern, text),
                Format::JsonLines | Format::Json => {
                    !text.starts_with(b"{") && text.ends_with(b"}") && count(b'}') > count(b'{')
                }
                Format::Csv => false,
            }
    }
}
