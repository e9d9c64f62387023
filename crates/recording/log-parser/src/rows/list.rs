//! Reads a list that needs no mapping. It is opened and split like any mapped file, and gives cells instead of records.

use std::path::Path;

use super::{Hidden, Import, Rows};
use crate::error::{FileError, IntakeError, Position, RowFault};
use crate::fields::{scalar_text, with_ascii_digits};
use crate::mapping::{Fault, List, Mapping};

/// One row of a list.
#[derive(Clone, Debug)]
pub struct ListRow {
    /// Where it begins in the file.
    pub at: Position,
    /// A cell for each of the list's columns, or `None` if the file lacks that column. A cell may be
    /// [`Misshown`](crate::Misshown).
    pub cells: Vec<Option<String>>,
    /// As [`Rows::hidden`].
    pub hidden: Option<Hidden>,
}

/// The rows of a CSV file or a workbook that has the columns of a [`List`].
pub struct ListRows(Rows);

impl ListRows {
    /// Opens a file that has one of these lists.
    ///
    /// # Errors
    /// As [`Rows::open`].
    pub fn open(path: &Path, lists: &'static [List], import: Import) -> Result<Self, FileError> {
        Rows::open(path, &Mapping::of_lists(lists), import).map(Self)
    }

    /// The list that the file has. `None` if the file is empty.
    #[must_use]
    pub fn list(&self) -> Option<&'static List> {
        self.0.header.list
    }

    /// As [`Rows::warnings`].
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        self.0.warnings()
    }
}

impl Iterator for ListRows {
    type Item = Result<ListRow, IntakeError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next_as(|rows, _, _| rows.list_row())
    }
}

impl Rows {
    fn list_row(&self) -> Result<Option<ListRow>, Fault> {
        let Some(list) = self.header.list else { return Ok(None) };
        if self.is_totals() {
            return Err((None, RowFault::Totals));
        }

        let fields = self.fields().map_err(|fault| (None, fault))?;
        let cell = |column: &&str| {
            let text = fields.get(column).and_then(scalar_text).unwrap_or_default();
            let text = if list.numeric.contains(column) { with_ascii_digits(&text) } else { (&*text).into() };

            self.header.names.iter().any(|name| name == column).then(|| text.into_owned())
        };
        Ok(Some(ListRow {
            at: self.texts.at,
            cells: list.columns.iter().map(cell).collect(),
            hidden: self.hidden(),
        }))
    }
}
