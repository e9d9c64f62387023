//! Searches by corrected values, which no question can answer.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::limits::CLAIMED_TIME_MS;
use muniment_core::question::overlaps;
use muniment_core::v1::Question;
use muniment_core::{Flag, LeafIndex, Stub, UnixMillis, Verdict};
use muniment_reader::corrections::{Correction, digest, items, spelled};
use muniment_reader::reads::{earliest_acceptance, get_each};
use muniment_reader::{Result, floor};
use muniment_state_machine::rules::Rechecked;

use crate::read::Evaluator;
use crate::view::View;

/// The flags that a record can gain by a correction.
const GAINED_FLAGS: Verdict = Rechecked::FLAGS.with(Flag::A09);
/// The fields on which they depend.
const FLAGGED_FIELDS: [&str; 9] = [
    "authorisation",
    "provider",
    "consumer",
    "data_set",
    "items",
    "purpose",
    "occurred_at",
    "rows",
    "outcome",
];

/// The first time at which a correction of a record that matches a question can have been accepted.
#[must_use]
pub fn corrected_since(question: &Question) -> UnixMillis {
    UnixMillis(earliest_acceptance(question))
}

/// Whether a correction can change what matches a question.
#[must_use]
pub fn depends_on_corrections(question: &Question) -> bool {
    question.needs_records() || asks_for_gained_flag(question)
}

impl Evaluator<'_> {
    /// Makes sure that the corrections of the records that were accepted at or after `since` are known. A record
    /// that claims a time in the future can match a question although it is older than [`corrected_since`].
    pub async fn cover_corrections(&mut self, since: UnixMillis) -> Result<()> {
        Box::pin(self.read_corrections_since(Some(since))).await
    }

    /// The questions that have a question's matches without the expired reports, as a scan or a list gives them.
    #[must_use]
    pub fn unexpired(&self, question: &Question) -> Vec<Question> {
        floor::parts(question, self.context.floor)
    }

    /// Finds the records that match one of some questions only after correction, by their values or by the flags
    /// that those would get. Neither has an index, so it fetches the targets of the corrections that may matter.
    /// The records are in leaf order.
    ///
    /// The questions must be those that the members were asked. With wider ones, it would add expired reports that a
    /// hold keeps.
    pub async fn corrected_matches(&mut self, questions: &[Question]) -> Result<Vec<LedgerRecord>> {
        let is_in_answer = |found: &LedgerRecord| {
            questions.iter().any(|question| question.matches(&found.stub, found.record.as_ref()))
        };
        let is_candidate = |found: &LedgerRecord| {
            self.context.corrections.of(found).next().is_some() && !is_in_answer(found)
        };
        let mut records = self.fetch_corrected(self.corrected_targets(questions), is_candidate).await?;

        // A record that was moved into the period may have older corrections of its other fields.
        let earliest = records.iter().map(|found| found.stub.accepted_at).min();
        if let Some(since) = earliest {
            self.cover_corrections(since).await?;
        }
        records.retain(|found| self.is_gained(questions, found, GAINED_FLAGS));

        if questions.iter().any(asks_for_gained_flag) {
            Box::pin(self.prepare(|visit| records.iter().try_for_each(visit))).await?;
            records
                .retain(|found| self.is_gained(questions, found, current_flags(&self.context.view(found))));
        }
        Ok(records)
    }

    /// Fetches those records of an answer that may have corrections, in leaf order.
    pub async fn corrected_among(&self, answer: &BTreeSet<LeafIndex>) -> Result<Vec<LedgerRecord>> {
        let targets = self.context.corrections.targets().intersection(answer).copied().collect();
        self.fetch_corrected(targets, |found| answer.contains(&found.leaf)).await
    }

    /// Fetches the wanted records among the targets of some corrections, and among the first reports that those repeat.
    async fn fetch_corrected(
        &self,
        targets: BTreeSet<LeafIndex>,
        is_wanted: impl Fn(&LedgerRecord) -> bool + Sync,
    ) -> Result<Vec<LedgerRecord>> {
        let mut fetched = BTreeMap::new();
        let mut add = |found: &LedgerRecord| {
            if is_wanted(found) || found.stub.verdict.has(Flag::S04) {
                fetched.insert(found.leaf, found.clone());
            }
            Ok(())
        };
        get_each(self.source, targets, &mut add).await?;

        let mut records = Box::pin(self.with_copies_of_retries(fetched)).await?;
        records.retain(is_wanted);
        Ok(records)
    }

    /// The records that a correction may have brought into an answer.
    fn corrected_targets(&self, questions: &[Question]) -> BTreeSet<LeafIndex> {
        let lists: Vec<_> = questions.iter().flat_map(Question::term_lists).collect();
        let values: BTreeSet<&[u8]> =
            lists.iter().flat_map(|(_, terms)| terms).map(|term| term.value()).collect();
        let has_flag = questions.iter().any(asks_for_gained_flag);

        let may_matter = |correction: &Correction| {
            let is_asked = |question: &Question| {
                question.submitters.is_empty() || question.submitters.contains(&correction.submitter.0)
            };
            let may_move = questions.iter().any(|question| moves_into(correction, question));
            let may_flag = has_flag && FLAGGED_FIELDS.contains(&correction.name());
            questions.iter().any(is_asked)
                && (may_move || may_flag || mentions(correction, &values, questions))
        };

        let corrections = self.context.corrections.all();
        corrections.filter(|(_, correction)| may_matter(correction)).map(|(target, _)| target).collect()
    }

    /// Whether a record that no answer has is a match, if its corrected values get some further `flags`.
    fn is_gained(&self, questions: &[Question], found: &LedgerRecord, flags: Verdict) -> bool {
        let stub = Stub { verdict: Verdict(found.stub.verdict.0 | flags.0), ..found.stub };
        self.context.corrections.matches(questions, &LedgerRecord { stub, ..found.clone() }, false)
    }
}

const fn asks_for_gained_flag(question: &Question) -> bool {
    question.flags_any & GAINED_FLAGS.0 != 0
}

/// Whether a correction gives a record a start from which its time can reach into a question's period.
fn moves_into(correction: &Correction, question: &Question) -> bool {
    let Some(start) = correction.new_start() else { return false };
    question.occurred.is_some()
        && overlaps(question.occurred, start.0, start.0.saturating_add(CLAIMED_TIME_MS))
}

/// The flags of a record's corrected values.
fn current_flags(view: &View) -> Verdict {
    let rechecked = view.rechecked.unwrap_or(Verdict::NONE);
    let findings = view.findings.iter().filter(|finding| !finding.is_corrected);
    Verdict(findings.fold(rechecked.0, |flags, finding| flags | finding.flags))
}

/// Whether a correction's value, in any reading, is one that is searched for.
fn mentions(correction: &Correction, values: &BTreeSet<&[u8]>, questions: &[Question]) -> bool {
    let is_cited = |leaf| questions.iter().any(|question| question.authorisations.contains(&leaf));
    let is_listed = |item: &str| {
        values.contains(item.as_bytes()) || digest(item).is_some_and(|digest| values.contains(&digest[..]))
    };
    values.contains(spelled(correction.name(), &correction.value).as_bytes())
        || correction.name() == "authorisation" && correction.value.trim().parse().is_ok_and(is_cited)
        || items(&correction.value).into_iter().any(is_listed)
}
