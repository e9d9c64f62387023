//! Extracts the values of the current row, in every format.

use serde_json::Value;

use super::{Rows, without_padding};
use crate::csv_parser::CsvParser;
use crate::error::RowFault;
use crate::fields::{Fields, captures, object};
use crate::mapping::Format;
use crate::spelling::Spelling;
use crate::workbook::Cause;

impl Rows {
    pub(super) fn fields(&self) -> Result<Fields, RowFault> {
        self.fields_in(Spelling::Current)
    }

    pub(super) fn fields_in(&self, spelling: Spelling) -> Result<Fields, RowFault> {
        let mapping = &self.mapping;
        let text = self.texts.text();
        match &mapping.format {
            Format::JsonLines | Format::Json => object(without_padding(text), mapping.fields(), spelling),
            Format::Text(pattern) => captures(pattern, text, spelling),
            Format::Csv => {
                let table = self.texts.table().ok_or(RowFault::Missing)?;
                let legacy = (spelling != Spelling::Current).then(|| table.as_legacy(text)).flatten();
                self.cells(legacy.as_ref().unwrap_or(table), spelling)
            }
        }
    }

    /// The ways to read a damaged CSV row. The cells before the damage count from the left, and the others from the
    /// right. A cell that is not text is left out.
    pub(super) fn alignments(&self) -> impl Iterator<Item = Fields> {
        let names = &self.header.names;
        let cells: Vec<&[u8]> = self.texts.columns().into_iter().flatten().collect();
        let usable = cells.len().min(names.len());

        let value = |(name, cell): (&String, &&[u8])| {
            let text = str::from_utf8(without_padding(cell)).ok().filter(|_| !name.is_empty())?;
            Some((name.clone(), Value::from(Spelling::Current.value(text))))
        };
        (0..=usable).rev().map(move |before| {
            let left = names.iter().zip(&cells).take(before);
            let right = names.iter().rev().zip(cells.iter().rev()).take(usable - before);
            left.chain(right).filter_map(value).collect()
        })
    }

    /// The values of the row that `table` parsed last.
    pub(super) fn cells(&self, table: &CsvParser, spelling: Spelling) -> Result<Fields, RowFault> {
        let header = &self.header;
        let columns = table.columns();
        let names = if spelling == Spelling::Verbatim { &header.exact_names } else { &header.names };
        if columns.len() != names.len() {
            return Err(RowFault::ColumnCount { expected: names.len(), found: columns.len() });
        }

        let is_unquoted =
            |position: usize| table.unquoted_cells(self.texts.text()).get(position) == Some(&true);
        let mut is_respelled = table.has_spaced_quote || header.names != header.exact_names;
        let mut value = |position: usize, column: &[u8]| {
            let raw = str::from_utf8(without_padding(column)).map_err(|_| RowFault::NotUtf8)?;

            let place = self.place(position);
            let is_shared = !raw.is_empty() && self.arrangement.is_merged_from_above(place);
            if is_shared && self.mapping.is_quota(&names[position]) {
                return Ok(Value::from(Cause::MergedQuota.mark(place, raw)));
            }
            // A list has the ledger's own texts, in which neither `%20` nor `\N` stands for anything else.
            if self.mapping.reads_list() {
                return Ok(Value::from(muniment_core::spelling::text(raw)));
            }

            // Release 0.2.0 unquoted a cell that starts with a space only after splitting the row.
            let quoted =
                raw.strip_prefix(' ').filter(|_| spelling == Spelling::Trimmed && is_unquoted(position));
            let quoted = quoted.and_then(|rest| rest.trim().strip_prefix('"')?.strip_suffix('"'));
            let unquoted = quoted.map(|inner| inner.replace("\"\"", "\""));
            let text = spelling.value(unquoted.as_deref().unwrap_or(raw));
            is_respelled |= text != raw;
            // Databases export a null as `\N`. In quotes it is text.
            Ok(if text == r"\N" && is_unquoted(position) { Value::Null } else { Value::from(text) })
        };

        // An unmapped column has no name here, and is never decoded.
        let named = names.iter().zip(columns).enumerate().filter(|(_, (name, _))| !name.is_empty());
        let cells = named.map(|(position, (name, column))| Ok((name.clone(), value(position, column)?)));
        let cells = cells.collect::<Result<_, RowFault>>()?;
        Ok(self.mapping.unstruck_if_revoked(Fields::new(cells, spelling, is_respelled), &self.import))
    }
}
