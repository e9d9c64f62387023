//! Names and IDs that people type, in the spelling of records. A mistyped value would get an empty answer
//! that is proven complete, so one that no record can have is refused.

use muniment_core::identifier::Identifier;
use muniment_core::personal_data::PersonalData;
use muniment_core::{personal_data, spelling};
use muniment_io::UsageError;

use crate::{Bureaus, Parties};

const EXCHANGE_BYTES_MAX: usize = 128;

/// The spellings that a typed value may have in records. Never empty; the first is the likeliest.
#[derive(Clone, Debug)]
pub struct Spellings(pub Vec<String>);

impl Spellings {
    /// Parses a `SCHEME:VALUE`. If it is already valid and normalised, it comes first unchanged.
    pub fn of_identifier(text: &str) -> Result<Self, String> {
        let mut all = spelling::spellings(text).map_err(|error| format!("no record can have it: {error}"))?;
        all.sort_by_key(|spelled| spelled != text || spelling::text(text) != text);
        Ok(Self(all))
    }

    /// Parses a `SCHEME:VALUE`, a bureau's name or number, or a listed party's plain name or title.
    pub fn of_party(text: &str, bureaus: &Bureaus, parties: &Parties) -> Result<Self, UsageError> {
        if text.contains(':') {
            return Self::of_identifier(text).map_err(|error| UsageError(format!("{text:?}: {error}")));
        }

        let bureau = match (bureaus.find(text), parties.listed_as(text).as_slice()) {
            (Ok(bureau), _) => bureau,
            (Err(unknown), []) => return Err(unknown),
            (Err(_), [party]) => return Ok(Self(vec![party.clone()])),
            (Err(_), several) => {
                return Err(UsageError(format!("{text:?} is ambiguous: give one of {}", several.join(", "))));
            }
        };

        let bureau = parties.of(bureau).filter(|bureau| !bureau.own_names.is_empty());
        Ok(Self(
            bureau.ok_or_else(|| UsageError("the ledger itself is no party".to_owned()))?.own_names.clone(),
        ))
    }

    /// A free text in its normalised form, and as it was typed.
    pub fn of_text(text: &str) -> Self {
        let mut all = vec![spelling::text(text).into_owned(), text.to_owned()];
        all.dedup();
        Self(all)
    }

    /// Parses an exchange ID.
    pub fn of_exchange(text: &str) -> Result<Self, String> {
        let all = Self::of_text(text);
        if !(1..=EXCHANGE_BYTES_MAX).contains(&all.0[0].len()) || all.0[0].contains(char::is_control) {
            return Err(format!(
                "no record can have it: an ID is one line of 1 to {EXCHANGE_BYTES_MAX} bytes"
            ));
        }

        match personal_data::find_in_code(&all.0[0]) {
            // A serial number can look like a resident number.
            None | Some(PersonalData::ResidentNumber) => Ok(all),
            Some(found) => Err(format!("no record can have it: it appears to contain {found}")),
        }
    }

    /// The spellings to search for. `with_earlier` adds the [`spelling::earlier_spellings`].
    pub fn searched(&self, with_earlier: bool) -> Vec<String> {
        let mut all = self.0.clone();
        for spelled in self.0.iter().filter(|_| with_earlier) {
            for other in spelling::earlier_spellings(spelled) {
                let is_possible = Identifier::parse(&other).is_ok() || other.len() <= EXCHANGE_BYTES_MAX;
                if is_possible && !all.contains(&other) {
                    all.push(other);
                }
            }
        }
        all
    }

    /// The first spelling that is known, or else the likeliest.
    pub fn choose(&self, is_known: impl Fn(&String) -> bool) -> String {
        self.searched(true).into_iter().find(is_known).unwrap_or_else(|| self.0[0].clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ledger_of_an_earlier_release_is_also_searched_for_its_spellings() {
        let typed = Spellings::of_identifier("user:Zo\u{eb} B").unwrap();
        assert_eq!(typed.searched(false), ["user:Zo\u{eb}%20B"]);
        let earlier = [
            "user:Zoe\u{308}%20B",
            "user:Zo\\xC3\\xAB%20B",
            "user:Zo\u{eb}%C2%A0B",
            "user:Zo\u{eb}%E3%80%80B",
        ];
        assert_eq!(typed.searched(true)[1..], earlier);
        assert_eq!(Spellings::of_identifier("org:clinic").unwrap().searched(true), ["org:clinic"]);
        assert_eq!(Spellings::of_identifier("dataset:50%").unwrap().0, ["dataset:50%", "dataset:50%25"]);
    }
}
