//! Rows to be printed in order. They wait in a temporary file, because another bureau can make them too many for
//! the memory.

use std::cell::RefCell;

use muniment_reader::Spool;
use serde::ser::{Error as _, SerializeSeq as _};
use serde::{Serialize, Serializer};
use serde_json::{Value, to_value};

use super::listing::print_json;
use super::sheet;
use crate::cli::RowsFormat;

/// Rows are printed in the order of their keys, and otherwise as they were added.
pub(super) struct LongList<K = ()> {
    format: RowsFormat,
    /// The JSON of each row, or of its cells.
    rows: RefCell<Spool<K, String>>,
}

impl<K: Ord + Sync> LongList<K> {
    pub(super) fn new(format: RowsFormat) -> Self {
        Self { format, rows: RefCell::new(Spool::new()) }
    }

    /// Calls the function that the format needs.
    pub(super) fn push<J: Serialize, E: From<muniment_reader::Error>>(
        &mut self,
        key: K,
        cells: impl FnOnce() -> Vec<String>,
        json: impl FnOnce() -> Result<J, E>,
    ) -> Result<(), E> {
        let row = if self.format == RowsFormat::Json { to_value(json()?) } else { to_value(cells()) };
        Ok(self.rows.get_mut().push(key, &row.expect("a row has only text keys").to_string())?)
    }

    pub(super) fn print(&self, columns: &[&'static str]) -> anyhow::Result<()> {
        if self.format == RowsFormat::Json {
            return Ok(print_json(self)?);
        }

        sheet::print_each(columns, |visit| self.each_row(visit), self.format)
    }

    fn each_row(&self, visit: &mut dyn FnMut(Vec<String>) -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.rows.borrow_mut().each(|cells| visit(serde_json::from_str(&cells)?))
    }
}

impl<K: Ord + Sync> Serialize for LongList<K> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut array = serializer.serialize_seq(None)?;
        let mut failure = None;

        let read = self.rows.borrow_mut().each(|row| {
            failure = array.serialize_element(&serde_json::from_str::<Value>(&row)?).err();
            anyhow::ensure!(failure.is_none());
            Ok(())
        });

        // The serializer's own error says whether its output was closed.
        read.map_err(|error| failure.unwrap_or_else(|| S::Error::custom(error)))?;
        array.end()
    }
}
