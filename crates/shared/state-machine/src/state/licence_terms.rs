//! The object that rules version 5 keeps for a licence, in place of its history.

use muniment_core::{LeafIndex, UnixMillis};

use super::entities::Licence;
use super::history::Conditions;
use super::layout::layout;
use super::period::Period;

layout! {
    /// A licence from one issue until the next with a later start.
    pub struct LicenceTerm {
        /// The leaf that began it. Unknown for an issue before rules version 5.
        pub issue: Option<LeafIndex>,
        /// Its current validity, its suspensions and its revocation.
        pub licence: Licence,
        /// Its conditions as issued, and after each change. Never empty.
        pub history: Vec<Conditions>,
        /// From when it no longer counts: the next term's start or acceptance, whichever is later. It is 0
        /// for a term that was dropped before it began.
        pub superseded_from: UnixMillis,
    }
}

layout! {
    /// One holder's issue of a past term: one that had ended, and was recorded after a later term had begun.
    pub struct PastIssue {
        /// Its leaf.
        pub leaf: LeafIndex,
        /// Its validity.
        pub valid: Period,
        /// Whether each use needed the holder's consent.
        pub consent_required: bool,
        /// The holder's tag.
        pub holder: [u8; 32],
    }
}

layout! {
    /// A licence's terms, apart from what its [`Licence`] says of the newest.
    pub struct LicenceTerms {
        /// The terms before the newest, oldest first.
        pub earlier: Vec<LicenceTerm>,
        /// The newest term's [`LicenceTerm::issue`].
        pub issue: Option<LeafIndex>,
        /// The newest term's [`LicenceTerm::history`].
        pub history: Vec<Conditions>,
        /// The tags of the newest term's holders, except that of an issue before rules version 5.
        pub holders: Vec<[u8; 32]>,
        /// Whether a bureau decided about the licence while it owned the issuer's name.
        pub is_confirmed_by_owner: bool,
        /// When the first issue was accepted, or 0 if that was before rules version 5.
        pub known_since: UnixMillis,
        /// In the order of their leaves.
        pub past: Vec<PastIssue>,
    }
}

impl LicenceTerms {
    /// The leaf of the licence's first issue, unless that was before rules version 5.
    #[must_use]
    pub fn first_issue(&self) -> Option<LeafIndex> {
        self.earlier.first().map_or(self.issue, |first| first.issue)
    }
}
