//! Finds the grant of each row that has no number.
//!
//! Rows take the grants that they equal, and then those that have their start, if that leaves no choice. A row that
//! is left is a new grant only if it cannot be an edited row of a recorded one.

use std::collections::HashMap;

use super::recorded::{Recorded, is_suspended};
use super::row::{GrantRow, State};
use crate::grant::Grant;
use crate::sheet::stamp::Seen;
use crate::sheet::undoing::is_imported_by;

pub(super) enum Pairing {
    /// A position in [`Recorded::grants`].
    Known(usize),
    New,
    /// Why the row is neither, and the remedy.
    Unclear(String),
}

/// The result for each row. It does not depend on their order.
pub(super) fn pair(rows: &[GrantRow], recorded: &Recorded) -> Vec<Pairing> {
    let mut pairs = Pairs { rows, recorded, found: vec![None; rows.len()], claims: HashMap::new() };

    for (index, row) in rows.iter().enumerate() {
        row.known.into_iter().for_each(|position| pairs.join(index, position));
    }

    // Of a revoked grant and an equal one in force, the row in force means the second.
    for says_stopped in [false, true] {
        for index in pairs.left().into_iter().filter(|index| rows[*index].state.is_stopped() == says_stopped)
        {
            pairs.equal_to(&rows[index]).into_iter().for_each(|position| pairs.join(index, position));
        }
    }

    pairs.join_by_start(|_, row| recorded.with_scope_of(row));
    pairs.join_by_start(Pairs::of_other_scope);

    let pairing = |(row, found): (&GrantRow, &Option<usize>)| match found {
        Some(position) => Pairing::Known(*position),
        None => pairs.doubt(row).map_or(Pairing::New, Pairing::Unclear),
    };
    rows.iter().zip(&pairs.found).map(pairing).collect()
}

struct Pairs<'a> {
    rows: &'a [GrantRow],
    recorded: &'a Recorded,
    /// Each row's grant.
    found: Vec<Option<usize>>,
    /// For each grant that has a row, the state in that row.
    claims: HashMap<usize, State>,
}

impl Pairs<'_> {
    fn join(&mut self, index: usize, position: usize) {
        self.found[index] = Some(position);
        self.claims.entry(position).or_insert(self.rows[index].state);
    }

    fn left(&self) -> Vec<usize> {
        (0..self.rows.len()).filter(|index| self.found[*index].is_none()).collect()
    }

    fn grant(&self, position: usize) -> &Grant {
        &self.recorded.grants[position]
    }

    /// Of the grants that have a row's terms, it prefers one without a row, then one that is not revoked, and then
    /// the one with the nearest start.
    fn equal_to(&self, row: &GrantRow) -> Option<usize> {
        let is_equal = |position: &usize| {
            let grant = self.grant(*position);
            grant.pending_terms().iter().any(|terms| row.terms.are_met_by(terms, grant.now))
        };
        let rank = |position: &usize| {
            let grant = self.grant(*position);
            (
                self.claims.contains_key(position),
                grant.is_revoked(),
                grant.terms().valid.map(|valid| valid.from_ms),
            )
        };

        self.recorded.with_scope_of(row).into_iter().filter(is_equal).min_by_key(rank)
    }

    /// Joins a row and a grant with the same start, if each is the other's only choice.
    fn join_by_start(&mut self, candidates: impl Fn(&Self, &GrantRow) -> Vec<usize>) {
        let mut choices = Vec::new();
        let mut suitors: HashMap<usize, usize> = HashMap::new();

        // In a list, a row without a number is meant as a new grant.
        for index in self.left().into_iter().filter(|index| self.rows[*index].seen == Seen::Unknown) {
            let row = &self.rows[index];
            let mut fitting = candidates(self, row);
            fitting
                .retain(|position| !self.claims.contains_key(position) && self.has_start_of(*position, row));

            fitting.iter().for_each(|position| *suitors.entry(*position).or_default() += 1);
            if let [position] = fitting[..] {
                choices.push((index, position));
            }
        }

        for (index, position) in choices.into_iter().filter(|(_, position)| suitors[position] == 1) {
            self.join(index, position);
        }
    }

    /// The grants that a row may give other data sets or purposes: those that a sheet has made. If a stopped one has no
    /// row, this may be its row, and must not bring its terms to another.
    fn of_other_scope(&self, row: &GrantRow) -> Vec<usize> {
        // A grant is not stopped on a guess.
        if row.state.is_stopped() {
            return Vec::new();
        }
        let mut related = self.recorded.sharing_data(&row.parties, &row.data_sets);

        let is_unlisted = |position: &usize| !self.claims.contains_key(position);
        let stopped = Vec::from_iter(
            related.iter().copied().filter(is_unlisted).filter(|position| is_stopped(self.grant(*position))),
        );
        let are_all_stopped = related.iter().copied().filter(is_unlisted).count() == stopped.len();

        related.retain(|position| is_imported_by(&self.grant(*position).dossier.first, &row.actor));
        if stopped.is_empty() || are_all_stopped { related } else { Vec::new() }
    }

    fn has_start_of(&self, position: usize, row: &GrantRow) -> bool {
        self.grant(position).versions.iter().any(|terms| row.terms.starts_with(terms))
    }

    /// Why a row without a grant may not be a new one.
    fn doubt(&self, row: &GrantRow) -> Option<String> {
        let related = self.recorded.sharing_data(&row.parties, &row.data_sets);

        let may_return = |position: &&usize| {
            let is_acknowledged = self.claims.get(position).is_some_and(|state| state.is_stopped());

            is_stopped(self.grant(**position)) && (!is_acknowledged || self.has_start_of(**position, row))
        };
        if let Some(position) = related.iter().find(may_return).filter(|_| !row.state.is_stopped()) {
            return Some(format!(
                "grant {} gave this grantee this data, and was suspended or revoked. This row could undo that: \
                 remove it, or first record it with `muniment authorisation grant` or `amend`",
                self.grant(*position).leaf()
            ));
        }

        let may_be_meant = |position: &&usize| {
            let grant = self.grant(**position);
            let overlaps = grant.versions.iter().any(|terms| row.terms.overlaps(terms, self.recorded.now));
            !self.claims.contains_key(position) && (overlaps || self.has_start_of(**position, row))
        };
        let leaf = self.grant(*related.iter().find(may_be_meant)?).leaf();
        Some(format!(
            "grant {leaf} gives this grantee this data too, and no row is clearly its own. To change it, edit a fresh \
             list, or run `muniment authorisation amend {leaf}`. For a further grant, also list grant {leaf} as it is"
        ))
    }
}

/// Whether a grant is suspended, or has a revocation.
fn is_stopped(grant: &Grant) -> bool {
    grant.authorisation.revoked_from.is_some() || is_suspended(grant) && !grant.has_ended()
}
