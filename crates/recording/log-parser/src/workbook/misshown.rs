//! Cells whose format shows a person something other than their value.
//!
//! Such a cell is a fault only if an import needs it. So the workbook's text has a mark in its place.

use thiserror::Error;

use super::text::Place;

/// A mark begins with the character for lost text, so that no field of a mapping's record takes it.
const DATE_MARK: &str = "\u{fffd}date ";
const VALUE_MARK: &str = "\u{fffd}value ";

/// A workbook's cell that shows something other than its value. It has the cell's name, such as `C5`.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Misshown {
    /// Typing a month stores its first day, which as an end is a month early.
    #[error(
        "cell {0} shows only a part of its date, such as the month; give it a format with year, month and day, and \
         with the time if it has one, and check what it then shows"
    )]
    Date(String),
    /// The format pads, rounds, scales or hides the value, or adds text.
    #[error(
        "cell {0} shows something other than its value, such as added zeros or a unit; give it the format Text, and \
         type what it should say"
    )]
    Value(String),
}

impl Misshown {
    /// The fault that a cell of a workbook's text stands for, if any.
    #[must_use]
    pub fn of(cell: &str) -> Option<Self> {
        let name = |mark| cell.strip_prefix(mark).map(str::to_owned);
        name(DATE_MARK).map(Self::Date).or_else(|| name(VALUE_MARK).map(Self::Value))
    }

    pub(super) fn mark(&self) -> String {
        match self {
            Self::Date(name) => format!("{DATE_MARK}{name}"),
            Self::Value(name) => format!("{VALUE_MARK}{name}"),
        }
    }
}

/// A cell's name in a spreadsheet, such as `AB12`.
pub(super) fn name_of((row, column): Place) -> String {
    let mut name = (u64::from(row) + 1).to_string();

    for left in std::iter::successors(Some(column), |left| (left / 26).checked_sub(1)) {
        name.insert(0, char::from(b'A' + (left % 26) as u8));
    }
    name
}
