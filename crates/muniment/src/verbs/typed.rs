//! Names and IDs that people type, in the spelling of records. A mistyped value would get an empty answer that is
//! proven complete, so one that no record can have is refused.

use muniment_core::identifier::{Identifier, IdentifierError};
use muniment_core::personal_data::PersonalData;
use muniment_core::spelling;

/// The most bytes of an exchange ID.
const EXCHANGE_BYTES_MAX: usize = 128;

/// The spellings that a search asks for. The first is the usual one.
#[derive(Clone, Debug)]
pub(super) struct Spellings(pub(super) Vec<String>);

impl Spellings {
    /// Of a `SCHEME:VALUE`.
    pub(super) fn of_identifier(text: &str) -> Result<Self, String> {
        spelling::spellings(text).map(Self).map_err(impossible)
    }

    /// Of an exchange ID.
    pub(super) fn of_exchange(text: &str) -> Result<Self, String> {
        let mut all = vec![spelling::text(text).into_owned(), text.to_owned()];
        all.dedup();
        if !(1..=EXCHANGE_BYTES_MAX).contains(&all[0].len()) || all[0].contains(char::is_control) {
            return Err(format!(
                "no record can have it: an ID is one line of 1 to {EXCHANGE_BYTES_MAX} bytes"
            ));
        }
        match muniment_core::personal_data::find_in_code(&all[0]) {
            // A serial number can look like a resident number.
            None | Some(PersonalData::ResidentNumber) => Ok(Self(all)),
            Some(found) => Err(format!("no record can have it: it appears to contain {found}")),
        }
    }
}

/// The one spelling of a `SCHEME:VALUE`. A tidy, valid identifier is meant as it is.
pub(super) fn identifier(text: &str) -> Result<String, String> {
    if spelling::text(text) == text && Identifier::parse(text).is_ok() {
        return Ok(text.to_owned());
    }
    spelling::identifier(text).map_err(impossible)
}

fn impossible(error: IdentifierError) -> String {
    format!("no record can have it: {error}")
}
