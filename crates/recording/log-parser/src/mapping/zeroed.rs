//! Finds the numbers in a row that end as a spreadsheet leaves them. `rows/zeroed.rs` judges them.

use muniment_core::tag::{Damage, Person};

use super::Mapping;
use crate::error::RowFault;
use crate::fields::Fields;

/// The digits of a number that a spreadsheet keeps.
const KEPT_DIGITS: usize = 15;

/// A number that has only zeros after those digits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Zeroed {
    /// This shows the damage. The others may be genuine.
    ResidentWithWrongCheck,
    ValidResident,
    Licence,
}

/// Whether a text has a longer number than a spreadsheet keeps, with only zeros in the rest.
pub(crate) fn has_zeroed_number(text: &[u8]) -> bool {
    let is_zeroed = |word: &[u8]| {
        word.len() > KEPT_DIGITS
            && word[KEPT_DIGITS..].iter().all(|digit| *digit == b'0')
            && word.iter().all(u8::is_ascii_digit)
    };
    text.split(|byte| !byte.is_ascii_alphanumeric()).any(is_zeroed)
}

impl Mapping {
    /// The row's most telling number that ends so, with its field.
    pub(crate) fn zeroed(&self, fields: &Fields) -> Option<(String, Zeroed)> {
        let is_zeroed = |name: &str| {
            fields.get(name).is_some_and(|value| has_zeroed_number(value.to_string().as_bytes()))
        };

        let persons = match self.persons_in(fields) {
            Err((Some(name), RowFault::DamagedPerson(Damage::CheckCharacter))) if is_zeroed(&name) => {
                return Some((name, Zeroed::ResidentWithWrongCheck));
            }
            found => found.unwrap_or_default(),
        };
        if persons.iter().filter_map(resident_number).any(has_zeroed_number) {
            return Some((self.persons.as_ref()?.target.path.to_owned(), Zeroed::ValidResident));
        }

        let name = self.licence_fields().find(|name| is_zeroed(name))?;
        Some((name.clone(), Zeroed::Licence))
    }

    /// Whether the row has a resident number that a spreadsheet would have changed. One with an X is text to it.
    pub(crate) fn has_intact_resident_number(&self, fields: &Fields) -> bool {
        let persons = self.persons_in(fields).unwrap_or_default();
        let is_intact = |number: &[u8]| !number.ends_with(b"X") && !has_zeroed_number(number);
        // Several numbers in one cell are text too.
        matches!(&persons[..], [person] if resident_number(person).is_some_and(is_intact))
    }
}

fn resident_number(person: &Person) -> Option<&[u8]> {
    person.expose().strip_prefix("cn-id:").map(str::as_bytes)
}
