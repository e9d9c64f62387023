//! What may be wrong with a row besides its values: it may be cut, two in one, something else that a program said, or in another encoding.

use encoding_rs::UTF_8;
use serde::de::IgnoredAny;

use super::{Rows, without_padding};
use crate::container::Stream;
use crate::ending::{may_end_match, may_lack_beginning};
use crate::envelope::list_with;
use crate::error::RowFault;
use crate::fields::{CUT, Fields};
use crate::input::Writing;
use crate::looks::{Looks, has_ascii_as_utf16, is_noise};
use crate::mapping::Format;
use crate::spelling::Spelling;

impl Rows {
    /// Whether the rest of the row read last may still be to come. An object that is whole says so itself.
    pub(super) fn is_unfinished(&self) -> bool {
        let is_cut = || match self.mapping.format {
            Format::JsonLines | Format::Json => {
                matches!(self.fields(), Err(RowFault::NotAnObject { what: CUT, .. }))
            }
            Format::Text(_) | Format::Csv => true,
        };
        self.texts.is_open
            && self.may_grow
            && !self.texts.written.is_cut
            && self.is_one_row().is_ok()
            && is_cut()
    }

    /// Whether a container wrote it where the mapping says that it writes no rows.
    pub(super) fn is_elsewhere(&self) -> bool {
        let (rows, stream) = (self.mapping.stream, self.texts.written.stream);
        // What was kept for another try stands in the lines of no runtime.
        rows.is_some() && stream.is_some() && rows != stream && !self.were_kept()
    }

    /// Whether the mapping says that it is no row.
    pub(super) fn is_told_remark(&self) -> bool {
        // A program may begin a sentence with a quoted name.
        let is_one = || matches!(self.is_one_row(), Ok(()) | Err(RowFault::TextBehindQuote));
        self.mapping.is_remark(self.texts.text()) && is_one()
    }

    /// Whether a container wrote it to stderr, and it is no row but what programs say besides.
    pub(super) fn is_remark(&self) -> bool {
        // Half of a row may not be as a whole one, and what is in another encoding matches nothing.
        let is_whole = || !self.texts.written.is_cut && self.is_one_row().is_ok() && self.misread().is_none();
        self.mapping.stream.is_none()
            && self.texts.written.stream == Some(Stream::Stderr)
            && !self.is_like_row()
            && (!matches!(self.mapping.format, Format::Text(_)) || is_whole())
    }

    /// Whether it has the outer form of a row.
    pub(super) fn is_like_row(&self) -> bool {
        let text = self.texts.text();
        match &self.mapping.format {
            Format::Text(pattern) => pattern.is_match(text),
            Format::JsonLines | Format::Json | Format::Csv => text.trim_ascii_start().starts_with(b"{"),
        }
    }

    /// Refuses a row in which another one may stand, because nothing parts them.
    pub(super) fn is_one_row(&self) -> Result<(), RowFault> {
        let raw = self.raw();
        let has_zeros = match (self.texts.columns(), &self.mapping.format) {
            _ if !raw.contains(&0) => false,
            // Some databases fill cells up with zeros, and write an empty one so. In the last cell alone they stand for what was lost. Where the
            // mapping says how cells end, what stands between quotes is a cell's text.
            (Some(cells), _) => {
                let table = self.texts.table().filter(|_| self.mapping.quotes.is_some());
                let table = table.filter(|table| table.closes_quotes(self.texts.text().iter().copied()));
                let bare = table.map(|table| table.bare_cells(self.texts.text())).unwrap_or_default();
                let cells = cells.enumerate().map(|(position, cell)| match bare.get(position) {
                    Some(false) => &[],
                    _ => cell,
                });
                let cells: Vec<&[u8]> = cells.collect();
                let is_padded = |cell: &&[u8]| cell.ends_with(&[0]);
                let is_cut = cells.last().is_some_and(|last| last.ends_with(&[0, 0]))
                    && cells.iter().filter(|cell| is_padded(cell)).count() == 1;
                is_cut || cells.iter().any(|cell| without_padding(cell).contains(&0))
            }
            (None, Format::Text(_)) => {
                // One may be a part of what somebody sent. In UTF-16 every other byte is one.
                let count = raw.iter().filter(|byte| **byte == 0).count();
                4 * count > raw.len() || count > 1 && raw.windows(2).any(|pair| pair == [0, 0])
            }
            (None, _) => without_padding(raw).contains(&0),
        };
        match has_zeros {
            true => Err(RowFault::Zeros),
            false if self.was_utf16 && has_ascii_as_utf16(raw) => Err(RowFault::AsciiInUtf16),
            false if self.has_row_in_cell() => Err(RowFault::RowInCell),
            false if self.mapping.is_joined(self.texts.text()) => Err(RowFault::Joined),
            false
                if self
                    .texts
                    .table()
                    .is_some_and(|table| !table.closes_quotes(self.texts.text().iter().copied())) =>
            {
                Err(RowFault::TextBehindQuote)
            }
            false => Ok(()),
        }
    }

    /// Whether lines of a table's row would be rows by themselves, if quotes were signs like others. Who reads them as a cell's text loses
    /// rows where a quote is not closed; who reads them as rows lets people write rows who may only write a cell. So they are neither, unless the
    /// mapping says how the table's program writes quotes: then a cell is what stands between them.
    fn has_row_in_cell(&self) -> bool {
        let Some(table) = self.texts.table().filter(|_| self.mapping.quotes.is_none()) else { return false };
        let (text, is_end) = (self.texts.text(), |byte: &u8| matches!(byte, b'\r' | b'\n'));
        if !text.iter().any(is_end) {
            return false;
        }
        // A cell's text seldom ends with a separator: there a row's own cell begins.
        let last = text.rsplit(is_end).next().unwrap_or_default();
        let quote = last.iter().position(|byte| *byte == b'"').unwrap_or(0);
        let opens_cell = quote > 0 && last[quote - 1] == table.separator;
        let mut table = table.without_quotes();
        let is_row = |line: &[u8]| {
            table.begin();
            let is_whole = table.take(line) || table.take(b"\n");
            let is_record =
                |fields: Fields| self.mapping.record(&fields, &self.import, &mut Vec::new(), false).is_ok();
            is_whole && self.cells(&table, Spelling::Current).is_ok_and(is_record)
        };
        let lines: Vec<bool> = text.split(is_end).map(is_row).collect();
        // Where the cell is a row's last one, the first line looks like a row; where it is the first one, the last line does.
        matches!(
            &lines[..],
            [first, between @ .., last] if *last && (*first || opens_cell) || between.contains(&true)
        )
    }

    /// Why the row read last would become other text than somebody wrote, if it would: it is read in the wrong encoding.
    pub(super) fn misread(&self) -> Option<RowFault> {
        let (encoding, is_read_as_utf8) = (self.texts.encoding, self.texts.encoding == UTF_8);
        let most_is_utf8 = self.writing != Writing::Mapped { looks_like_utf8: false };
        let is_another = match Looks::of(&self.texts.raw) {
            Looks::Ascii | Looks::Other => false,
            Looks::Utf8 => !is_read_as_utf8,
            // Where each byte is a sign, these are signs that nobody writes beside each other.
            Looks::LikeUtf8 if encoding.is_single_byte() => true,
            Looks::UnlikeUtf8 if is_read_as_utf8 && self.has_others => true,
            Looks::LikeUtf8 | Looks::UnlikeUtf8 => is_read_as_utf8 != most_is_utf8,
        };
        let encoding = encoding.name();
        let is_certain = self.mapping.encoding_is_certain;
        match self.other {
            _ if is_another && !is_certain && is_read_as_utf8 => Some(RowFault::LooksUnlikeUtf8),
            _ if is_another && !is_certain => Some(RowFault::LooksLikeUtf8 { encoding }),
            _ if self.texts.is_garbled && is_read_as_utf8 => Some(RowFault::NotUtf8),
            _ if self.texts.is_garbled => Some(RowFault::NotIn { encoding }),
            Some(other) if !is_certain && !self.texts.raw.is_ascii() => {
                Some(RowFault::LooksLikeOther { other: other.name(), encoding })
            }
            _ => None,
        }
    }

    /// Whether bytes of a row that are no signs are what somebody sent, for which the mapping may have other words, and not text in another
    /// encoding than the file is read in. They must not decide whether the row is meant.
    pub(super) fn may_be_sent(&self, fault: &RowFault, fields: &Fields) -> bool {
        matches!(fault, RowFault::NotUtf8 | RowFault::NotIn { .. })
            && (self.is_settled || self.mapping.encoding_is_certain || is_noise(&self.texts.raw))
            && self.mapping.is_meant_by_whole(fields)
    }

    /// Whether the row's beginning may be lost with what stood where zeros are now: an address would be another one. Where a log was emptied
    /// while it was written, zeros begin the file, and the row behind them is whole.
    pub(super) fn may_lack_beginning(&self) -> bool {
        let is_behind_rows = self.number + self.passed_over > 0;
        self.texts.holes.is_before
            && is_behind_rows
            && match &self.mapping.format {
                Format::Text(pattern) => may_lack_beginning(pattern, self.texts.text()),
                Format::Csv => true,
                Format::JsonLines | Format::Json => false,
            }
    }

    /// Refuses a JSON object whose time is only in the items of a list: each of those is a row.
    pub(super) fn is_no_envelope(&self) -> Result<(), RowFault> {
        let is_json = matches!(self.mapping.format, Format::JsonLines | Format::Json);
        let path = is_json.then(|| list_with(self.texts.text(), &self.mapping.time_fields())).flatten();
        path.filter(|path| self.mapping.rows.as_ref() != Some(path))
            .map_or(Ok(()), |path| Err(RowFault::Envelope { path }))
    }

    pub(super) fn is_whole_object(&self) -> bool {
        matches!(self.mapping.format, Format::JsonLines | Format::Json)
            && serde_json::from_slice::<IgnoredAny>(self.texts.text()).is_ok()
    }

    /// Whether it may be the end of a row whose first parts a container wrote to another file.
    pub(super) fn is_rest(&self) -> bool {
        let text = self.texts.text().trim_ascii();
        let count = |sign: u8| text.iter().filter(|byte| **byte == sign).count();
        self.texts.written.is_first
            && match &self.mapping.format {
                Format::Text(pattern) => !pattern.is_match(text) && may_end_match(pattern, text),
                Format::JsonLines | Format::Json => {
                    !text.starts_with(b"{") && text.ends_with(b"}") && count(b'}') > count(b'{')
                }
                Format::Csv => false,
            }
    }
}
