//! A record's index terms in one allocation, which the secondary index keeps until it has read them.

use std::fmt;

use muniment_core::terms::{Field, Term};

/// For each term: its field's number, its value's length (u16), and the value. `Debug` does not show them.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct PackedTerms(Vec<u8>);

impl PackedTerms {
    pub(crate) fn of(terms: &[Term<'_>]) -> Self {
        let mut bytes = Vec::with_capacity(terms.iter().map(|term| 3 + term.value().len()).sum());

        for term in terms {
            let length = u16::try_from(term.value().len()).expect("a value is shorter than its record");
            bytes.push(term.field.number());
            bytes.extend_from_slice(&length.to_be_bytes());
            bytes.extend_from_slice(term.value());
        }
        Self(bytes)
    }

    /// The terms, each with its value as bytes.
    pub fn unpack(&self) -> impl Iterator<Item = Term<'_>> {
        let mut bytes = self.0.as_slice();

        std::iter::from_fn(move || {
            let (&[number, high, low], rest) = bytes.split_first_chunk()?;
            let (value, rest) = rest.split_at(u16::from_be_bytes([high, low]).into());
            bytes = rest;

            let field = Field::ALL.iter().find(|field| field.number() == number)?;
            Some(Term::bytes(*field, value))
        })
    }
}

impl fmt::Debug for PackedTerms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PackedTerms({})", self.0.len())
    }
}
