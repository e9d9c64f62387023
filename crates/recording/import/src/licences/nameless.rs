//! The bad rows of an export that do not show which licence they are about.
//!
//! Such a row may belong to any licence, unless what is readable of it rules that out.

use std::collections::BTreeSet;
use std::ops::RangeBounds;

use muniment_core::UnixMillis;
use muniment_core::tag::Person;
use muniment_core::v1::LicenceIssued;

use super::issuers::Issuers;
use super::listing::ListedTerm;

/// With more rows or text than this, no licence is ruled out.
const ROWS_MAX: usize = 10_000;
const BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Default)]
pub(super) struct NamelessRows {
    /// Their unreadable fields are empty.
    outlines: Vec<LicenceIssued>,
    bytes: usize,
    words: BTreeSet<Vec<u8>>,
}

impl NamelessRows {
    pub(super) fn add(&mut self, outline: LicenceIssued, text: &[u8]) {
        self.bytes += text.len();
        if !self.are_too_many() {
            self.outlines.push(outline);
            self.words.extend(words(text));
        }
    }

    /// Whether one of them may be a row of this term's licence, with one of these starts.
    pub(super) fn may_belong_to(
        &self,
        listed: &ListedTerm<'_>,
        starts: &impl RangeBounds<UnixMillis>,
        issuers: &Issuers,
    ) -> bool {
        let issue = listed.head.issue;
        let issuer = issuers.resolve(&issue.issuer);
        let names_holder = listed.persons().any(|person| self.may_name(person));

        let may_belong = |row: &LicenceIssued| {
            let fits_start = row.valid.is_none_or(|valid| starts.contains(&UnixMillis(valid.from_ms)));
            let fits_issuer = row.issuer.is_empty() || issuers.resolve(&row.issuer) == issuer;

            // A renewal can have other holders or another type. A row with both is taken for another licence's.
            let is_alike = names_holder || row.r#type.is_empty() || row.r#type == issue.r#type;
            let fits_number = if row.licence.is_empty() { is_alike } else { row.licence == issue.licence };

            fits_start && fits_issuer && fits_number
        };

        self.are_too_many() || self.outlines.iter().any(may_belong)
    }

    const fn are_too_many(&self) -> bool {
        self.outlines.len() > ROWS_MAX || self.bytes > BYTES_MAX
    }

    /// Whether a person's identifier may be in one of them, in whichever column.
    fn may_name(&self, person: &Person) -> bool {
        let name = person.expose();
        let identifier = name.split_once(':').map_or(name, |(_, identifier)| identifier);

        words(identifier.as_bytes()).all(|word| self.words.contains(&word))
    }
}

fn words(text: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    text.split(|byte| !byte.is_ascii_alphanumeric()).map(<[u8]>::to_ascii_uppercase)
}
