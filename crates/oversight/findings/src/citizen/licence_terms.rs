//! Who held a licence when.
//!
//! The ledger's replay of a licence does not suffice. It knows no corrections. Before rules version 5, it also drops
//! the former owner's term when a name's new owner issues the licence again.

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, UnixMillis};
use muniment_state_machine::rules::is_past_term;
use muniment_state_machine::state::period::Period;

use super::search::body;

/// The terms of one licence, in the order of their records.
#[derive(Default)]
pub(super) struct LicenceTerms {
    terms: Vec<Term>,
    /// The issues of the terms that were recorded after a later one had begun, with their validity.
    past: Vec<(Period, Vec<LeafIndex>)>,
}

struct Term {
    /// One for each holder.
    issues: Vec<LeafIndex>,
    submitter: BureauNumber,
    /// When it begins. After that no change moves it, since a renewal leaves the holders their earlier uses.
    start_ms: u64,
    /// When its holders took over: its start, with corrections.
    held_from_ms: u64,
    /// The start of its validity as the ledger's rules know it: after changes, and without corrections.
    valid_from_ms: u64,
    /// Each value that `valid_from_ms` has had.
    starts: Vec<UnixMillis>,
}

impl Term {
    /// Whether an issue with this start adds a holder.
    const fn is_joined_from(&self, valid_from_ms: u64) -> bool {
        valid_from_ms == self.valid_from_ms || valid_from_ms <= self.start_ms
    }
}

impl LicenceTerms {
    /// Adds a record if it is an issue or a change. Records must come in the order of their leaves.
    pub(super) fn add(&mut self, stated: &LedgerRecord, corrected: &LedgerRecord) {
        if self.is_past_issue(stated) {
            self.add_past(corrected);
            return;
        }

        let Some(valid_from_ms) = start_of_validity(stated) else { return };
        let is_issue = matches!(body(stated), Some(Body::LicenceIssued(_)));
        let submitter = stated.stub.submitter;
        let accepted_ms = stated.stub.accepted_at.0;
        let held_from_ms = start_of_validity(corrected).unwrap_or(valid_from_ms);

        let takes_over_ms = valid_from_ms.max(accepted_ms);
        let term = Term {
            issues: vec![stated.leaf],
            submitter,
            start_ms: valid_from_ms,
            held_from_ms,
            valid_from_ms,
            starts: vec![UnixMillis(valid_from_ms)],
        };

        match self.terms.last_mut() {
            Some(newest) if !is_issue => {
                if accepted_ms < newest.start_ms && valid_from_ms != newest.start_ms {
                    newest.start_ms = valid_from_ms;
                    newest.held_from_ms = held_from_ms;
                }
                newest.valid_from_ms = valid_from_ms;
                newest.starts.push(UnixMillis(valid_from_ms));
            }
            None if !is_issue => {}
            // The later terms that have not begun are dropped.
            Some(newest) if newest.start_ms > takes_over_ms => {
                self.terms.retain(|earlier| earlier.held_from_ms <= takes_over_ms);
                self.terms.push(term);
            }
            // Nobody joins another bureau's term, which may be from before the issuer's name had an owner.
            Some(newest) if submitter == newest.submitter && newest.is_joined_from(valid_from_ms) => {
                newest.issues.push(stated.leaf);
            }
            _ => self.terms.push(term),
        }
    }

    fn is_past_issue(&self, stated: &LedgerRecord) -> bool {
        let Some(Body::LicenceIssued(issued)) = body(stated) else { return false };
        let own = self.terms.iter().filter(|term| term.submitter == stated.stub.submitter);
        let starts: Vec<_> = own.flat_map(|term| &term.starts).copied().collect();

        stated.stub.rules >= RulesVersion::LICENCE_TERMS
            && is_past_term(&Period::of(issued.valid.as_ref()), stated.stub.accepted_at, &starts)
    }

    fn add_past(&mut self, issue: &LedgerRecord) {
        let Some(Body::LicenceIssued(issued)) = body(issue) else { return };
        let valid = Period::of(issued.valid.as_ref());

        match self.past.iter_mut().find(|(known, _)| known.from == valid.from) {
            Some((_, issues)) => issues.push(issue.leaf),
            None => self.past.push((valid, vec![issue.leaf])),
        }
    }

    /// The issues that name the holders at a time. Before any term, those are the first holders.
    pub(super) fn issues_at(&self, time_ms: u64) -> &[LeafIndex] {
        if let Some((_, issues)) = self.past.iter().rfind(|(valid, _)| valid.contains(UnixMillis(time_ms))) {
            return issues;
        }

        let begun = self.terms.iter().rfind(|term| term.held_from_ms <= time_ms);
        begun.or(self.terms.first()).map_or(&[], |term| &term.issues)
    }
}

fn start_of_validity(found: &LedgerRecord) -> Option<u64> {
    let valid = match body(found)? {
        Body::LicenceIssued(issued) => issued.valid,
        Body::LicenceChanged(changed) => changed.valid,
        _ => return None,
    };
    Some(valid.unwrap_or_default().from_ms)
}
