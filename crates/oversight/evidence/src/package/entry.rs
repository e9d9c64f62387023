//! The files that a package can have. No other name from a package is ever opened.

use std::fmt;

use muniment_core::receipt::RECEIPT_BYTES_MAX;
use muniment_core::roster::ROSTER_BYTES_MAX;
use muniment_core::{LeafIndex, TreeSize};

use crate::token::ANCHOR_BYTES_MAX;

const RECEIPTS: &str = "receipts";
const STAMPS: &str = "stamps";
pub(crate) const FOLDERS: [&str; 2] = [RECEIPTS, STAMPS];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Entry {
    Manifest,
    Readme,
    Answer,
    Roster,
    /// The whole roster, if `Roster` ends before a long member list.
    WholeRoster,
    Receipt(LeafIndex),
    Note(TreeSize),
    Token(TreeSize),
    Opaque(TreeSize),
}

impl Entry {
    /// The entry whose path is exactly `path`.
    pub(crate) fn parse(path: &str) -> Option<Self> {
        Self::in_any_case(path).filter(|entry| entry.to_string() == path)
    }

    /// The entry whose path is `path` in any ASCII case, which some file systems change.
    pub(crate) fn in_any_case(path: &str) -> Option<Self> {
        let number = path.split(['/', '.']).nth(1).and_then(|digits| digits.parse().ok()).unwrap_or(0);
        let (leaf, size) = (LeafIndex(number), TreeSize(number));
        let numbered = [Self::Receipt(leaf), Self::Note(size), Self::Token(size), Self::Opaque(size)];
        let fixed = [Self::Manifest, Self::Readme, Self::Answer, Self::Roster, Self::WholeRoster];
        numbered.into_iter().chain(fixed).find(|entry| entry.to_string().eq_ignore_ascii_case(path))
    }

    /// Whether the manifest lists it. Earlier releases refuse a manifest with a name that they do not know, and
    /// the whole roster needs no digest, because it follows from the ledger ID.
    pub(crate) const fn is_listed(self) -> bool {
        !matches!(self, Self::Manifest | Self::WholeRoster)
    }

    pub(crate) const fn bytes_max(self) -> usize {
        match self {
            Self::Manifest => 8 * 1024 * 1024,
            Self::Readme => 64 * 1024,
            Self::Answer => 1024 * 1024 * 1024,
            Self::Roster | Self::WholeRoster => ROSTER_BYTES_MAX,
            Self::Receipt(_) => RECEIPT_BYTES_MAX,
            Self::Note(_) | Self::Token(_) | Self::Opaque(_) => ANCHOR_BYTES_MAX,
        }
    }
}

/// The path below the package's root.
impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Manifest => f.write_str("MANIFEST"),
            Self::Readme => f.write_str("README.txt"),
            Self::Answer => f.write_str("answer"),
            Self::Roster => f.write_str("roster"),
            Self::WholeRoster => f.write_str("roster-all"),
            Self::Receipt(leaf) => write!(f, "{RECEIPTS}/{leaf}.txt"),
            Self::Note(size) => write!(f, "{STAMPS}/{size}.note"),
            Self::Token(size) => write!(f, "{STAMPS}/{size}.tst"),
            Self::Opaque(size) => write!(f, "{STAMPS}/{size}.opaque"),
        }
    }
}
