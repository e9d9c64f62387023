//! Long numbers whose last digits a spreadsheet has set to zero.
//!
//! A spreadsheet keeps 15 digits, so a resident number comes back ending in 000. Ten in eleven then have a wrong
//! check character. The eleventh is another person's valid number, and only the rest of the file gives it away.

use std::path::PathBuf;

use super::{Import, Rows};
use crate::error::RowFault;
use crate::fields::Fields;
use crate::mapping::{Fault, Zeroed, has_zeroed_number};

/// What is known of such damage in a file.
pub(super) enum Zeroing {
    /// The file has not been searched. That takes a second pass, which waits until a row depends on it.
    Unsearched(PathBuf),
    /// No row of a pipe has told yet, and a pipe cannot be read ahead.
    Unknown,
    NotFound,
    Found,
}

impl Rows {
    /// The fault of the current row, if it has a number that a spreadsheet has probably changed.
    pub(super) fn zeroed_fault(&mut self, fields: &Fields) -> Option<Fault> {
        if !self.mapping.needs_tag_keys() {
            return None;
        }
        if matches!(self.zeroing, Zeroing::Unknown) && self.mapping.has_intact_resident_number(fields) {
            self.zeroing = Zeroing::NotFound;
        }
        if !has_zeroed_number(self.texts.text()) {
            return None;
        }

        let (field, zeroed) = self.mapping.zeroed(fields)?;
        if zeroed == Zeroed::ResidentWithWrongCheck {
            self.zeroing = Zeroing::Found;
        } else if let Zeroing::Unsearched(path) = &self.zeroing {
            let again = Self::open(path, &self.mapping, Import::clone(&self.import));
            self.zeroing = again.map_or(Zeroing::Unknown, Self::search_for_zeroing);
        }

        let fault = match self.zeroing {
            Zeroing::Found => RowFault::ZeroedNumber,
            Zeroing::Unknown if zeroed == Zeroed::ValidResident => RowFault::MayBeZeroed,
            _ => return None,
        };
        Some((Some(field), fault))
    }

    /// Reads to the first row that shows the damage. The first pass reports what cannot be read.
    fn search_for_zeroing(mut self) -> Zeroing {
        while let Ok(Some(row)) = self.texts.advance() {
            if row.is_err() || !has_zeroed_number(self.texts.text()) {
                continue;
            }
            let zeroed = self.fields().ok().and_then(|fields| self.mapping.zeroed(&fields));
            if matches!(zeroed, Some((_, Zeroed::ResidentWithWrongCheck))) {
                return Zeroing::Found;
            }
        }
        Zeroing::NotFound
    }
}
