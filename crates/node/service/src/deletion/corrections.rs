//! The corrections that can bring a report under a legal hold or a case.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::correction::{field_name, replaces_value, spelled};
use muniment_core::terms::{Field, Term};
use muniment_core::v1::record::Body;
use muniment_core::{Hash, Kind, LeafIndex, Suite, v1};

use super::selection::Searcher;
use crate::refused::ApiResult;

/// No index leads from a value to the corrections that state it, so a node reads each correction once.
///
/// A later correction does not cancel an earlier one here. The later one may be confidential, and other bureaus'
/// searches then still list the report by the earlier value.
#[derive(Default)]
pub(super) struct Corrections {
    /// By the correction's leaf. It has only those that count, because their target has the same submitter.
    links: BTreeMap<LeafIndex, Link>,
    /// The key of the index term that a correction states, and the correction's leaf.
    stated_terms: BTreeSet<(Hash, LeafIndex)>,
    /// The first leaf that has not been read.
    until: LeafIndex,
}

/// What a correction changes.
#[derive(Clone, Copy)]
struct Link {
    /// The record at the end of its chain of corrections.
    original: LeafIndex,
    field: Option<HeldField>,
}

/// A field by which a hold selects.
#[derive(Clone, Copy)]
enum HeldField {
    DataSet,
    Grant,
}

impl Corrections {
    /// Reads the corrections that are new. It blocks.
    pub(super) fn catch_up(&mut self, searcher: &Searcher<'_>) -> ApiResult<()> {
        let reader = &searcher.reader;
        let question = v1::Question { kinds: vec![Kind::Corrected.number().into()], ..Default::default() };

        while self.until < searcher.end() {
            let page = searcher.page(&question, self.until)?;

            for leaf in page.leaves {
                let Some(Body::Corrected(correction)) = reader.verified_body(leaf)? else { continue };
                let target = correction.target.map(|target| LeafIndex(target.index));
                let Some(target) = target.filter(|target| *target < leaf) else { continue };

                if reader.stub(target)?.submitter == reader.stub(leaf)?.submitter {
                    self.add(leaf, target, &correction);
                }
            }
            self.until = page.until;
        }
        Ok(())
    }

    fn add(&mut self, leaf: LeafIndex, target: LeafIndex, correction: &v1::Corrected) {
        let field = match self.links.get(&target) {
            Some(parent) if replaces_value(&correction.field) => parent.field,
            _ => HeldField::from_path(&correction.field),
        };

        self.links.insert(leaf, Link { original: self.original(target), field });
        self.stated_terms.extend(field.and_then(|field| field.key(&correction.value)).map(|key| (key, leaf)));
    }

    /// The record that a correction is about. Any other leaf stands for itself.
    pub(super) fn original(&self, leaf: LeafIndex) -> LeafIndex {
        self.links.get(&leaf).map_or(leaf, |link| link.original)
    }

    /// The records to which the corrections from a leaf on have given an index term.
    pub(super) fn corrected_to(&self, term: &Term<'_>, from: LeafIndex) -> Vec<LeafIndex> {
        let key = key_of(term);
        let corrections = self.stated_terms.range((key, from)..=(key, LeafIndex(u64::MAX)));
        corrections.map(|(_, correction)| self.original(*correction)).collect()
    }
}

impl HeldField {
    fn from_path(path: &str) -> Option<Self> {
        match field_name(path) {
            "data_set" => Some(Self::DataSet),
            "authorisation" => Some(Self::Grant),
            _ => None,
        }
    }

    /// The key of the index term that a corrected value stands for.
    fn key(self, value: &str) -> Option<Hash> {
        Some(match self {
            Self::DataSet => key_of(&Term::bytes(Field::DataSet, spelled("data_set", value).as_bytes())),
            Self::Grant => key_of(&Term::authorisation(spelled("authorisation", value).parse().ok()?)),
        })
    }
}

/// These keys never leave the node's memory, so they need not use the ledger's suite.
fn key_of(term: &Term<'_>) -> Hash {
    term.key(Suite::Blake3)
}
