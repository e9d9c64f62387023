//! Writes cells that a spreadsheet leaves alone, and reads a row's cells by their column.

use muniment_core::{cells, spelling};

use super::Row;
use crate::RefusalKind::Invalid;
use crate::{Error, Result};

/// What a list puts between values.
pub(super) const JOINER: &str = "; ";

/// Puts an apostrophe before a text that a spreadsheet might take for a number, a date or a truth value.
pub(super) fn guarded(text: &str) -> String {
    /// The letters that `1E5`, `9:30 am` and `Mar-26` have.
    const WORDS: [&str; 16] = [
        "", "e", "am", "pm", "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov",
        "dec",
    ];

    let is_letter = |character: &char| character.is_alphabetic() && !"年月日时分秒".contains(*character);
    let letters = String::from_iter(text.chars().filter(is_letter)).to_lowercase();
    let may_be_number = text.contains(char::is_numeric) && WORDS.contains(&&*letters);
    let is_truth = ["true", "false"].iter().any(|truth| text.eq_ignore_ascii_case(truth));

    let needs_guard = may_be_number || is_truth || text.starts_with('\'');
    if needs_guard { format!("'{text}") } else { text.to_owned() }
}

/// Removes the apostrophes of [`guarded`], and those that keep a CSV file's cells from being formulas.
pub(super) fn unguarded(cell: &str) -> String {
    cell.strip_prefix('\'').unwrap_or(cell).replace(";'", ";")
}

/// Whether a cell has a formula's error, or what is left of text that an encoding could not hold.
fn is_damaged(cell: &str) -> bool {
    cells::ERRORS.contains(&cell) || cell.contains("??") || cell.contains('\u{fffd}')
}

pub(super) fn yes_or_no(truth: bool) -> String {
    if truth { "yes" } else { "no" }.to_owned()
}

/// An empty cell means no.
pub(super) fn truth(text: &str) -> Result<bool, String> {
    cells::truth(text).or(text.is_empty().then_some(false)).ok_or_else(|| "give yes or no".to_owned())
}

/// A state or another choice, as it is compared.
pub(super) fn word(text: &str) -> String {
    cells::one_line(&text.to_lowercase()).replace(['-', '_'], " ")
}

pub(super) struct Cells<'a> {
    pub(super) columns: &'static [&'static str],
    pub(super) row: &'a Row,
    /// What a list has now for the row's entry or grant, if that is known.
    pub(super) listed: Vec<String>,
}

impl Cells<'_> {
    fn position(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|name| *name == column)
    }

    fn stated(&self, column: &str) -> Option<&str> {
        self.row.cells.get(self.position(column)?)?.as_deref()
    }

    /// A cell's text, or an empty one if the sheet does not state it.
    pub(super) fn text(&self, column: &str) -> String {
        unguarded(self.stated(column).unwrap_or_default())
    }

    /// As [`Self::text`], but fails if the cell cannot be read.
    pub(super) fn readable(&self, column: &str) -> Result<String> {
        self.unreadable(column).map_or_else(|| Ok(self.text(column)), Err)
    }

    /// Why an entry or a grant is changed. It is only a remark, so an unreadable one is left out.
    pub(super) fn reason(&self) -> String {
        if self.unreadable("reason").is_some() {
            String::new()
        } else {
            cells::one_line(&self.text("reason"))
        }
    }

    fn unreadable(&self, column: &str) -> Option<Error> {
        let fault = self.row.faults.get(&self.position(column)?)?;
        Some(Invalid.because(format!("column `{column}`: {fault}")))
    }

    /// Parses a cell, unless it is not stated or is as the list has it. So a value that is recorded already never
    /// meets a check that came later.
    pub(super) fn changed<T>(
        &self,
        column: &str,
        parse: impl FnOnce(&str) -> Result<T, String>,
    ) -> Result<Option<T>> {
        let Some(cell) = self.stated(column) else { return Ok(None) };
        if let Some(unreadable) = self.unreadable(column) {
            return Err(unreadable);
        }

        let plain = |cell: &str| cells::one_line(&spelling::text(&unguarded(cell)));
        let listed = self.position(column).and_then(|position| self.listed.get(position));
        if listed.is_some_and(|listed| plain(listed) == plain(cell)) {
            return Ok(None);
        }

        if is_damaged(&unguarded(cell)) {
            let remedy = "it has a formula without a result, or has lost characters: type its value, and save the sheet as .xlsx";
            return Err(self.fault(column, remedy));
        }
        parse(&unguarded(cell)).map(Some).map_err(|remedy| self.fault(column, &remedy))
    }

    pub(super) fn fault(&self, column: &str, remedy: &str) -> Error {
        const SHOWN_MAX: usize = 60;

        if let Some(unreadable) = self.unreadable(column) {
            return unreadable;
        }

        let shown = String::from_iter(self.text(column).chars().take(SHOWN_MAX));
        Invalid.because(format!("column `{column}` has {shown:?}: {remedy}"))
    }
}
