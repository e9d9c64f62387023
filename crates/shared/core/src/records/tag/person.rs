//! A person's identifier, in the one form that is hashed.

use std::fmt;

use thiserror::Error;

use crate::identifier::{is_scheme, is_space};
use crate::limits::IDENTIFIER_BYTES_MAX;
use crate::personal_data::resident_check;

/// A person's identifier: `scheme:VALUE`. It is personal data, so it cannot be printed.
#[derive(Clone, PartialEq, Eq)]
pub struct Person(String);

/// Why a text is not a person's identifier. The text itself is never shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum PersonError {
    /// No colon.
    #[error("a person's identifier has no scheme: write scheme:value, such as cn-id:<number>")]
    NoScheme,
    /// The scheme's name is invalid.
    #[error("the scheme of a person's identifier must be 2 to 32 characters out of a-z, 0-9 and hyphen")]
    Scheme,
    /// Nothing after the colon.
    #[error("a person's identifier has no value after its scheme")]
    NoValue,
    /// A character that could be written in more than one way.
    #[error(
        "a person's identifier has a space or a character outside visible ASCII at position {position} of its \
         value; remove spaces, and replace full-width characters"
    )]
    Character {
        /// Position in the trimmed value, from 1.
        position: usize,
    },
    /// Longer than any identifier may be.
    #[error("a person's identifier has {bytes} bytes, at most {IDENTIFIER_BYTES_MAX} are allowed")]
    TooLong {
        /// Bytes found.
        bytes: usize,
    },
}

/// Why an identifier's tag would not find its person. The identifier itself is never shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Damage {
    /// It has `,`, `;`, `|` or a quote.
    #[error("a person's identifier has a separator or a quote; give one identifier, without quotes")]
    Separator,
    /// A `cn-id` in the form that was replaced in 1999.
    #[error("a resident number has the old 15 digits; use the person's number of 18 characters")]
    OldResidentNumber,
    /// A `cn-id` of another form.
    #[error("a resident number must be 17 digits and a check character; compare it with its source")]
    ResidentNumberForm,
    /// A `cn-id` with a typing error.
    #[error("a resident number has a wrong check character; compare it with its source")]
    CheckCharacter,
}

impl Person {
    /// Trims the scheme and the value, and puts the value in upper case.
    ///
    /// # Errors
    /// [`PersonError`] says which rule the text breaks.
    pub fn parse(text: &str) -> Result<Self, PersonError> {
        let (scheme, value) = text.split_once(':').ok_or(PersonError::NoScheme)?;
        let (scheme, value) = (scheme.trim_matches(is_padding), value.trim_matches(is_padding));

        if !is_scheme(scheme) {
            return Err(PersonError::Scheme);
        }
        if value.is_empty() {
            return Err(PersonError::NoValue);
        }
        if let Some(at) = value.bytes().position(|byte| !byte.is_ascii_graphic()) {
            return Err(PersonError::Character { position: at + 1 });
        }

        let bytes = scheme.len() + 1 + value.len();
        if bytes > IDENTIFIER_BYTES_MAX {
            return Err(PersonError::TooLong { bytes });
        }
        Ok(Self(format!("{scheme}:{}", value.to_ascii_uppercase())))
    }

    /// Looks for signs that this is not one person's identifier. A tag can be computed either way.
    ///
    /// # Errors
    /// [`Damage`].
    pub fn check(&self) -> Result<(), Damage> {
        if self.0.contains([',', ';', '|', '"', '\'', '`']) {
            return Err(Damage::Separator);
        }
        let Some(number) = self.0.strip_prefix("cn-id:") else { return Ok(()) };
        let is_digits = |text: &[u8]| text.iter().all(u8::is_ascii_digit);
        match number.as_bytes().split_at_checked(17) {
            Some((digits, [check])) if is_digits(digits) && *check == resident_check(digits) => Ok(()),
            Some((digits, [b'0'..=b'9' | b'X'])) if is_digits(digits) => Err(Damage::CheckCharacter),
            None if number.len() == 15 && is_digits(number.as_bytes()) => Err(Damage::OldResidentNumber),
            _ => Err(Damage::ResidentNumberForm),
        }
    }

    /// The identifier itself. Keep it out of records, logs and errors.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Person {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Person(..)")
    }
}

/// What [`crate::spelling::text`] trims, as a fixed list: a tag must not change with Unicode's tables.
const fn is_padding(character: char) -> bool {
    is_space(character)
        || matches!(character, '\t'..='\r' | '\u{85}' | '\u{200b}' | '\u{2028}' | '\u{2029}' | '\u{feff}')
}
