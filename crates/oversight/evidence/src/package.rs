//! A package of evidence that has been verified (`docs/reference/data-format.md`, "Package").

pub(crate) mod bureaus;
pub(crate) mod catalogue;
mod corrected;
mod directory;
pub(crate) mod entry;
mod files;
pub(crate) mod follow_up;
pub(crate) mod licences;
mod listing;
pub(crate) mod manifest;
pub(crate) mod parties;
pub(crate) mod roster;
#[cfg(test)]
mod vectors;
mod verifier;
pub(crate) mod writer;
mod zip;

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::answer::AnswerVerifier;
use muniment_core::roster::Roster;
use muniment_core::trust::TrustFile;
use muniment_core::verify::ReceiptVerifier;
use muniment_core::{BureauNumber, LeafIndex, LedgerId, TreeSize, Verdict};
use muniment_reader::Corrections;

pub use self::bureaus::{Agreement, Bureaus, Title};
use self::entry::Entry;
use self::files::Files;
pub use self::listing::Unlisted;
use crate::{Fault, Stamp};

/// What the user knows about the ledger from another source than the package.
#[derive(Clone, Copy, Debug)]
pub enum Basis<'a> {
    /// Its ID, which authenticates the package's roster.
    LedgerId(LedgerId),
    /// Its trust file, with which the roster must agree.
    Trust(&'a TrustFile),
}

/// What is known about a checkpoint's token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stamping {
    /// A trusted authority made it.
    Verified(Stamp),
    /// It fits its note, but no CA was given, so anyone could have made it.
    NotVerified,
    /// It needs the authority's own verifier.
    Opaque,
    /// It proves no time here: it contradicts its checkpoint, or its authority or its form is not accepted.
    Refused(Fault),
}

/// One receipt of a package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// Whether the package has an answer, and this record is in it. A quorum signs the matches by their first values.
    pub is_in_answer: bool,
    /// Whether it matches the answer's question with the package's corrections.
    pub is_match: bool,
    /// Whether it is in the package only to prove a name.
    pub is_name: bool,
    /// Its flags.
    pub verdict: Verdict,
    /// Its kind's number.
    pub kind: u8,
    /// Whether only its stub is proven.
    pub is_withheld: bool,
    /// Whether it is confidential, and the package has its content.
    pub is_confidential: bool,
    /// The submitting bureau.
    pub submitter: BureauNumber,
    /// The size of its checkpoint.
    pub checkpoint: TreeSize,
    /// The package's corrections of this record by its own submitter.
    pub corrected_by: Vec<LeafIndex>,
    /// For a correction or a retry, the original to which its own corrections apply, if the package has that.
    pub(crate) corrects: Option<LeafIndex>,
}

/// How many records match a package's question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MatchCounts {
    /// With the package's corrections.
    pub matches: usize,
    /// By their first values. A quorum has signed that these are complete.
    pub signed: usize,
    /// Only after correction.
    pub gained: usize,
    /// Only before correction.
    pub lost: usize,
}

/// How many records have which kind of time stamp.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StampCounts {
    /// Under a verified token.
    pub verified: usize,
    /// Under a token that was not verified, is opaque or was refused.
    pub not_verified: usize,
    /// Under no token.
    pub not_stamped: usize,
}

/// A package whose files passed every check. It keeps only corrections, replies and cases in memory.
#[derive(Debug)]
pub struct Package {
    files: Files,
    receipts: ReceiptVerifier,
    has_authorities: bool,
    /// The last epoch that the [`Basis`] names.
    known_epoch: u64,
    /// The providers and consumers that its records name.
    pub(crate) parties: BTreeSet<String>,
    pub(crate) catalogue: catalogue::Catalogue,
    pub(crate) follow_up: follow_up::FollowUp,
    pub(crate) licences: licences::LicenceDecisions,
    corrections: Corrections,
    /// The official names that it proves.
    pub bureaus: Bureaus,
    /// The ledger's members over time, which follow from its ID.
    pub roster: Roster,
    /// The answer, if the records were selected by a question.
    pub answer: Option<AnswerVerifier>,
    /// The receipts.
    pub records: BTreeMap<LeafIndex, Row>,
    /// The tokens, by the size of their checkpoint.
    pub stamps: BTreeMap<TreeSize, Stamping>,
    /// Whether any proof depends on the keys of an epoch that has ended.
    pub rests_on_old_keys: bool,
}

impl Package {
    /// Why the result is undecidable although the records are verified: a token was refused, or is opaque and
    /// was to be verified.
    #[must_use]
    pub fn undecided(&self) -> Option<Fault> {
        self.stamps.iter().find_map(|(size, stamping)| match stamping {
            Stamping::Refused(fault) => Some(fault.clone()),
            Stamping::Opaque if self.has_authorities => {
                let why = "--tsa-ca cannot verify an opaque token: use its authority's own verifier";
                Some(Fault::undecidable(why).in_file(Entry::Opaque(*size)))
            }
            _ => None,
        })
    }

    /// The algorithm and digest of `MANIFEST`, which identify the package.
    #[must_use]
    pub fn digest(&self) -> &str {
        &self.files.digest
    }

    /// The files beside its own. Nothing about them is verified.
    #[must_use]
    pub const fn unlisted(&self) -> &Unlisted {
        &self.files.unlisted
    }

    /// Whether copying changed the line ends of its texts. They are verified as they were exported.
    #[must_use]
    pub const fn has_other_line_ends(&self) -> bool {
        self.files.has_other_line_ends.get()
    }

    /// The records, without those that only prove a name.
    pub fn case_records(&self) -> impl Iterator<Item = (LeafIndex, &Row)> {
        self.records.iter().filter(|(_, row)| !row.is_name).map(|(leaf, row)| (*leaf, row))
    }

    /// Counts [`Self::case_records`] by their time stamps.
    #[must_use]
    pub fn stamp_counts(&self) -> StampCounts {
        let mut counts = StampCounts::default();
        for (_, row) in self.case_records() {
            match self.stamps.get(&row.checkpoint) {
                Some(Stamping::Verified(_)) => counts.verified += 1,
                Some(_) => counts.not_verified += 1,
                None => counts.not_stamped += 1,
            }
        }
        counts
    }

    /// Counts the records that match the question.
    #[must_use]
    pub fn match_counts(&self) -> MatchCounts {
        let count =
            |is_counted: fn(&Row) -> bool| self.records.values().filter(|row| is_counted(row)).count();

        MatchCounts {
            matches: count(|row| row.is_match),
            signed: count(|row| row.is_in_answer),
            gained: count(|row| row.is_match && !row.is_in_answer),
            lost: count(|row| row.is_in_answer && !row.is_match),
        }
    }

    /// The number of confidential records whose content it has.
    #[must_use]
    pub fn confidential(&self) -> usize {
        self.records.values().filter(|row| row.is_confidential).count()
    }

    /// The number of records whose bodies are withheld.
    #[must_use]
    pub fn withheld(&self) -> usize {
        self.records.values().filter(|row| row.is_withheld).count()
    }
}
