//! Follows a registry that takes back a term which has begun, such as one with a mistyped start.
//!
//! The ledger cannot drop that term, so it is given the validity and the holders of the row that remains.

use muniment_core::UnixMillis;

use super::Comparison;
use crate::licences::conflict::Conflict;
use crate::licences::listing::ListedTerm;
use crate::licences::recorded::Term;

impl Comparison<'_> {
    /// Whether a row that starts before the current term replaces it, and is not just an old row.
    pub(super) fn takes_back(&self, listed: &ListedTerm<'_>, later: &[ListedTerm<'_>], term: &Term) -> bool {
        let valid = &listed.head.valid;
        let is_latest = later.iter().all(|next| next.head.valid.from > self.now)
            && self.lists_all_from(listed, valid.from);
        if !is_latest || !listed.may_be_issued() || term.start() > self.now {
            return false;
        }

        let agrees = valid.until == term.current().period.until && self.difference(listed, term).is_none();
        let may_replace = valid.contains(self.now) && self.is_from_registry(term.issue());
        if !listed.is_revoked() {
            return agrees || may_replace;
        }

        // A revocation is final, so it must not be that of an earlier term.
        let is_about_term = if listed.has_undated_revocation() {
            agrees
        } else {
            (agrees || may_replace) && !listed.is_revoked_at(term.listed_start())
        };
        term.ends.is_revoked_at(self.now) || is_about_term && !self.may_be_newer(term)
    }

    /// This precedes a transfer, because a continuation inherits the listed start of the term before it.
    pub(super) fn restore_start(&mut self, listed: &ListedTerm<'_>) -> Result<(), Conflict> {
        let ends = self.licence.ends(self.licence.newest_index());
        let is_revoked = ends.is_revoked_at(self.now) || listed.is_revoked_at(self.now);

        if is_revoked { Ok(()) } else { self.follow_validity(listed) }
    }

    /// Whether the newest term, with this start, would cover an earlier one that was suspended or revoked.
    pub(super) fn would_excuse_earlier_term(&self, from: UnixMillis, newest: &Term) -> bool {
        let start = newest.current().period.from;
        let earlier = &self.licence.terms[..self.licence.newest_index()];
        let covered = earlier.iter().filter(|term| from <= term.start());

        from < start
            && covered
                .flat_map(|term| term.ends.all())
                .any(|end| end.accepted_at < newest.issue().accepted_at)
    }
}
