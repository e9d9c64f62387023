//! Cells that show a person something other than their value.
//!
//! Such a cell is a fault only if an import needs it. So the workbook's text has a mark in its place. A rejects file
//! keeps the mark, and its row stays rejected until somebody types the value.

use std::fmt;

use super::ranges::{Place, name_of};
use crate::fields::LOST;

/// A workbook's cell that shows something other than its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Misshown {
    cause: Cause,
    /// The cell's name, such as `C5`.
    cell: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Typing a month stores its first day, which as an end is a month early.
    PartOfDate,
    /// The format pads, rounds, scales or hides the value, or adds text.
    OtherValue,
    /// A spreadsheet would compute the formula, and may show another result than the saved one.
    Uncomputed,
    Struck,
    /// A conditional format strikes the cell out, if a condition holds that only a spreadsheet can evaluate.
    MayBeStruck,
    MergedColumns,
    /// Each row would get the whole quota.
    MergedQuota,
}

/// The word for each cause in a mark. Rejects files have them.
const WORDS: [(Cause, &str); 7] = [
    (Cause::PartOfDate, "date"),
    (Cause::OtherValue, "value"),
    (Cause::Uncomputed, "formula"),
    (Cause::Struck, "struck"),
    (Cause::MayBeStruck, "conditional"),
    (Cause::MergedColumns, "merged"),
    (Cause::MergedQuota, "quota"),
];

impl Cause {
    /// The mark for a cell with this text. It begins with the character for lost text, so that no field of a mapping's
    /// record takes it.
    pub(crate) fn mark(self, place: Place, text: &str) -> String {
        let word = WORDS.iter().find(|(cause, _)| *cause == self).map_or("", |(_, word)| word);
        format!("{LOST}{word} {} {text}", name_of(place))
    }
}

impl Misshown {
    /// The fault that a cell of a workbook's text stands for, if any.
    #[must_use]
    pub fn of(cell: &str) -> Option<Self> {
        let (cause, name, _) = split_mark(cell)?;
        Some(Self { cause, cell: name.to_owned() })
    }
}

/// A mark's cause, its cell's name, and that cell's text.
fn split_mark(cell: &str) -> Option<(Cause, &str, &str)> {
    let (word, rest) = cell.strip_prefix(LOST)?.split_once(' ')?;
    let (cause, _) = WORDS.into_iter().find(|(_, known)| *known == word)?;

    let (name, text) = rest.split_once(' ').unwrap_or((rest, ""));
    Some((cause, name, text))
}

/// A cell's text, with or without a mark.
pub(crate) fn unmarked(cell: &str) -> &str {
    split_mark(cell).map_or(cell, |(_, _, text)| text)
}

/// A cell's text, if it is struck out.
pub(crate) fn struck_text(cell: &str) -> Option<&str> {
    split_mark(cell).filter(|(cause, ..)| *cause == Cause::Struck).map(|(_, _, text)| text)
}

impl fmt::Display for Misshown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fault = match self.cause {
            Cause::PartOfDate => {
                "shows only a part of its date, such as the month; give it a format with year, month and day, and \
                 check what it then shows"
            }
            Cause::OtherValue => {
                "shows something other than its value, such as added zeros or a unit; give it the format Text, and \
                 type what it should say"
            }
            Cause::Uncomputed => {
                "has a formula without a computed result; recalculate the whole workbook (in LibreOffice, with \
                 Ctrl+Shift+F9), and save it. If the result is empty or 0, replace the formula by its value"
            }
            Cause::Struck => {
                "has struck-out text; set the row's state to `revoked` (in a catalogue, `withdrawn`), or delete the \
                 text. An empty cell sets no limit"
            }
            Cause::MayBeStruck => {
                "may be struck out by a conditional format; remove the strike-through from that rule"
            }
            Cause::MergedColumns => {
                "is merged with the cell to its left; split them, and give each column its value"
            }
            Cause::MergedQuota => {
                "shares a merged quota with the row above, but each grant has its own; split the cells, and give each \
                 row its part"
            }
        };
        write!(f, "cell {} {fault}", self.cell)
    }
}

impl std::error::Error for Misshown {}
