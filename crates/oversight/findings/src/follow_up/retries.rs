//! A case or a reply that names a retry is about the first report, unless it concerns the retry's own form.

use std::collections::BTreeSet;
use std::sync::Arc;

use muniment_core::follow_up::FindingType;
use muniment_core::{LeafIndex, UnixMillis};

use super::{FollowUp, Reply};

impl FollowUp {
    /// The leaves that cases and replies name.
    pub(crate) fn named(&self) -> BTreeSet<LeafIndex> {
        self.replies.keys().chain(self.cases_about.keys()).chain(self.told.keys()).copied().collect()
    }

    /// Whether a case or a reply names this leaf.
    pub(crate) fn names(&self, leaf: LeafIndex) -> bool {
        self.replies.contains_key(&leaf)
            || self.cases_about.contains_key(&leaf)
            || self.told.contains_key(&leaf)
    }

    /// The leaves of the cases that were opened at or after a time.
    pub(crate) fn opened_since(&self, since: UnixMillis) -> impl Iterator<Item = LeafIndex> {
        let opened = self.cases.values().filter(move |case| case.opened_at >= since);
        opened.flat_map(|case| case.leaves.iter().copied())
    }

    /// Gives a first report the cases and replies of its retry.
    pub(crate) fn link(&mut self, retry: LeafIndex, first: LeafIndex) {
        if self.first_reports.insert(retry, first).is_none() {
            self.pass_on_cases(retry, first);
            self.pass_on_told(retry, first);
            self.pass_on_replies(retry, first);
        }
    }

    /// The first report of a linked retry, or the linked retries of a first report.
    pub(crate) fn linked_with(&self, leaf: LeafIndex) -> impl Iterator<Item = LeafIndex> {
        let retries = self.first_reports.iter().filter(move |(_, first)| **first == leaf);
        retries.map(|(retry, _)| retry).chain(self.first_reports.get(&leaf)).copied()
    }

    fn pass_on_cases(&mut self, retry: LeafIndex, first: LeafIndex) {
        for opening in self.cases_about.get(&retry).cloned().unwrap_or_default() {
            let Some(case) = self.cases.get_mut(&opening) else { continue };
            let is_about_form = case.ground.as_ref().is_some_and(|ground| ground.kind == FindingType::Form);

            if !is_about_form && case.about.insert(first) {
                let cases = self.cases_about.entry(first).or_default();
                cases.push(opening);
                cases.sort_unstable();
            }
        }
    }

    fn pass_on_told(&mut self, retry: LeafIndex, first: LeafIndex) {
        let all = self.told.get(&retry).cloned().unwrap_or_default();
        for told in all.into_iter().filter(|told| told.kind != FindingType::Form) {
            self.told.entry(first).or_default().push(told);
        }
    }

    fn pass_on_replies(&mut self, retry: LeafIndex, first: LeafIndex) {
        let passed = self.replies_to(retry).iter().filter(|reply| reply.note.kind != FindingType::Form);
        let passed: Vec<Reply> = passed.map(|reply| Reply::clone(reply)).collect();

        for mut reply in passed {
            // A reply through a case retracts less than one that names the record, and that must stay so.
            if reply.through(retry).is_none() {
                reply.references.push(first.0);
                reply.references.sort_unstable();
            }

            let replies = self.replies.entry(first).or_default();
            if let Err(position) = replies.binary_search_by_key(&reply.leaf, |known| known.leaf) {
                replies.insert(position, Arc::new(reply));
            }
        }
    }
}
