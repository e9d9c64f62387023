//! Reads the rows of a workbook: which of its sheets has them, and what of a row is hidden.

use std::fmt;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use super::{Import, Rows, open_error};
use crate::error::FileError;
use crate::input::Opened;
use crate::mapping::Mapping;
use crate::quotes::Quotes;
use crate::workbook::{Place, SheetText, Workbook};

/// Why a person who looks at a sheet does not see all of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hidden {
    /// The row is hidden, or a filter leaves it out.
    Row,
    /// The row has a value in the hidden column of this name.
    Column(String),
}

impl fmt::Display for Hidden {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Row => write!(f, "is hidden or filtered out"),
            Self::Column(name) => write!(f, "has a value in the hidden column `{name}`"),
        }
    }
}

impl Rows {
    /// Opens the sheet that `import` names, or else the only visible one that has the mapping's columns.
    pub(super) fn of_workbook(
        name: &str,
        file: &File,
        mapping: &Mapping,
        import: Import,
    ) -> Result<Self, FileError> {
        let unreadable = |source| open_error(name, source);
        let refusal = |what: String| unreadable(io::Error::new(ErrorKind::Unsupported, what));

        let mut workbook = Workbook::open(file).map_err(unreadable)?;
        let visible = workbook.filled_sheets().map_err(unreadable)?;

        let mut mapping = mapping.clone();
        mapping.quotes = Some(Quotes::Doubled);
        let mapping = Arc::new(mapping);
        let import = Arc::new(import);

        let mut open = |sheet: &str| -> Result<Self, FileError> {
            let SheetText { text, arrangement } = workbook.sheet(sheet).map_err(unreadable)?;
            let opened = Opened::of_sheet(text).map_err(unreadable)?;
            Ok(Self { arrangement, ..Self::new(name, opened, Arc::clone(&mapping), Arc::clone(&import))? })
        };

        match (&import.sheet, &visible[..]) {
            (Some(named), _) if visible.contains(named) => return open(named),
            (Some(named), [_, ..]) => {
                return Err(refusal(format!(
                    "it has no visible sheet {named:?} with values; give --sheet one of {visible:?}"
                )));
            }
            (_, []) => {
                return Err(refusal(
                    "no visible sheet has values; check that this is the right workbook".into(),
                ));
            }
            (None, [only]) => return open(only),
            (None, _) => {}
        }

        // A sheet with another fault may be the one that is meant, so it counts as having the columns.
        let mut fitting = visible.iter().map(|sheet| (sheet, open(sheet))).filter(|(_, rows)| match rows {
            Err(FileError::Header { what, .. }) => !what.is_lack_of_columns(),
            _ => true,
        });

        match (fitting.next(), fitting.next()) {
            (Some((sheet, Ok(mut rows))), None) => {
                rows.header
                    .warnings
                    .push(format!("read only the sheet {sheet:?}, because no other has the columns"));
                Ok(rows)
            }
            (Some((_, Err(error))), None) => Err(error),
            (Some((one, _)), Some((other, _))) => Err(refusal(format!(
                "the sheets {one:?} and {other:?} may both have the rows; name the one to import with --sheet"
            ))),
            (None, _) => Err(refusal(format!(
                "none of the sheets {visible:?} has all columns; name one with --sheet, to see which it lacks"
            ))),
        }
    }

    /// What a workbook hides of the values that the current row's record needs.
    #[must_use]
    pub fn hidden(&self) -> Option<Hidden> {
        let (row, _) = self.place(0);
        if self.arrangement.hidden_rows.contains(&row) {
            return Some(Hidden::Row);
        }

        let hidden_columns = self.arrangement.hidden_columns.iter();
        let names = hidden_columns.filter_map(|column| self.header.names.get(*column as usize));
        let mut names = names.filter(|name| !name.is_empty()).peekable();

        let fields = names.peek().and_then(|_| self.fields().ok())?;
        let needed = names.find(|name| fields.get(name).is_some() && self.mapping.depends_on(name, &fields));
        needed.cloned().map(Hidden::Column)
    }

    /// Where a sheet has a cell of the current row. Each of its rows is one line.
    pub(super) fn place(&self, column: usize) -> Place {
        let row = self.texts.at.line.saturating_sub(1);
        (row.try_into().unwrap_or(u32::MAX), column.try_into().unwrap_or(u32::MAX))
    }
}
