//! The values of the row read last, in every format.

use serde_json::Value;

use super::{Rows, without_padding};
use crate::error::RowFault;
use crate::fields::{Fields, captures, object};
use crate::mapping::Format;
use crate::spelling::Spelling;
use crate::table::Table;

impl Rows {
    /// The row's values, or why there are none.
    pub(super) fn fields(&self) -> Result<Fields, RowFault> {
        self.fields_in(Spelling::Current)
    }

    /// The same in any spelling.
    pub(super) fn fields_in(&self, spelling: Spelling) -> Result<Fields, RowFault> {
        let (mapping, text) = (&self.mapping, self.texts.text());
        match &mapping.format {
            Format::JsonLines | Format::Json => object(without_padding(text), mapping.fields(), spelling),
            Format::Text(pattern) => captures(pattern, text, spelling),
            Format::Csv => {
                let table = self.texts.table().ok_or(RowFault::Missing)?;
                let released = (spelling != Spelling::Current).then(|| table.as_released(text)).flatten();
                self.cells(released.as_ref().unwrap_or(table), spelling)
            }
        }
    }

    /// The values of the row that a table took last.
    pub(super) fn cells(&self, table: &Table, spelling: Spelling) -> Result<Fields, RowFault> {
        let (header, columns) = (&self.header, table.columns());
        let names = if spelling == Spelling::Verbatim { &header.exact_names } else { &header.names };
        if columns.len() != names.len() {
            return Err(RowFault::ColumnCount { expected: names.len(), found: columns.len() });
        }
        let is_bare = |position: usize| table.bare_cells(self.texts.text()).get(position) == Some(&true);
        let mut is_respelled = table.has_spaced_quote || header.names != header.exact_names;
        let mut value = |position, column: &[u8]| {
            let raw = str::from_utf8(without_padding(column)).map_err(|_| RowFault::NotUtf8)?;
            // Release 0.2.0 took the quotes off a cell after a space only when it had split the row.
            let quoted = raw.strip_prefix(' ').filter(|_| spelling == Spelling::Trimmed && is_bare(position));
            let quoted = quoted.and_then(|rest| rest.trim().strip_prefix('"')?.strip_suffix('"'));
            let unquoted = quoted.map(|inner| inner.replace("\"\"", "\""));
            let text = spelling.value(unquoted.as_deref().unwrap_or(raw));
            is_respelled |= text != raw;
            // What databases export for a value that is not there. Between quotes it is a text.
            Ok(if text == r"\N" && is_bare(position) { Value::Null } else { Value::from(text) })
        };
        // A column that nobody maps has no name here, and is never decoded.
        let named = names.iter().zip(columns).enumerate().filter(|(_, (name, _))| !name.is_empty());
        let cells = named.map(|(position, (name, column))| Ok((name.clone(), value(position, column)?)));
        let cells = cells.collect::<Result<_, RowFault>>()?;
        Ok(Fields::new(cells, spelling, is_respelled))
    }
}
