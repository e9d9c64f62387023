//! Searches that one question cannot answer: by a bureau's party list, and by corrected values.

use std::borrow::Cow;
use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::limits::CLAIMED_TIME_MS;
use muniment_core::parties::Entry;
use muniment_core::question::{VALUES_MAX, overlaps};
use muniment_core::terms::{Field, terms_of};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Question, Record, Side};
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Stub, UnixMillis, Verdict, record};
use muniment_io::UsageError;
use muniment_state_machine::rules::Rechecked;
use serde::Serialize;

use crate::corrections::{Correction, Corrections, digest, items, spelled};
use crate::names::Parties;
use crate::read::{Reader, Source, days, earliest_acceptance, of_kinds};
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

/// The kinds whose corrected values replace the stated ones. A corrected grant or licence stays in force as it was.
const REPORTS: [Kind; 5] = [
    Kind::AccessExecuted,
    Kind::SubjectsListed,
    Kind::DataDelivered,
    Kind::DeliveryAcknowledged,
    Kind::LicenceUsed,
];

/// The exact names that stand for a bureau as provider or consumer.
#[derive(Debug, Default, Serialize)]
pub struct BureauNames {
    /// Its own names, those on its party list, and those under its prefixes that occur in the period.
    pub names: Vec<String>,
    /// The prefixes on its party list.
    pub prefixes: Vec<String>,
    /// With prefixes, later leaves than this tree size may have further names.
    pub tree_size: Option<u64>,
}

impl BureauNames {
    /// Finds the names. Prefixes have no index, so for those it scans the period of `within`, and only takes
    /// its times, kinds, flags and submitters into account.
    ///
    /// # Errors
    /// If a call fails, or a prefix needs a period that has a start.
    pub async fn read(
        source: &dyn Source,
        parties: &Parties,
        (bureau, side): (BureauNumber, Side),
        within: &Question,
    ) -> anyhow::Result<Self> {
        let Some(known) = parties.of(bureau) else { return Ok(Self::default()) };
        let (prefixes, listed): (Vec<_>, Vec<_>) =
            known.parties.iter().map(|it| it.code.clone()).partition(|it| Entry(it).prefix().is_some());
        let names = [known.own_names.clone(), listed].concat();
        let Some(prefix) = prefixes.first() else { return Ok(Self { names, prefixes, tree_size: None }) };
        if within.occurred.or(within.accepted).is_none_or(|period| period.from_ms == 0) {
            let why = format!(
                "the bureau's party list has the prefix {prefix}, which is found by reading a whole period: add --since"
            );
            return Err(UsageError(why).into());
        }
        let field = if side == Side::Consumer { Field::Consumer } else { Field::Provider };
        let mut found_names = BTreeSet::new();
        let mut visit = |found: &LedgerRecord| {
            let Some(record) = &found.record else { return Ok(()) };
            let terms = record::kind(record).map(|kind| terms_of(record, kind)).unwrap_or_default();
            let stated = terms
                .iter()
                .filter(|it| it.field == field)
                .map(|it| String::from_utf8_lossy(it.value()).into_owned());
            let corrected = if let Some(Body::Corrected(it)) = &record.body {
                Some(spelled("provider", &it.value))
            } else {
                None
            };
            let is_covered = |name: &String| {
                prefixes.iter().any(|it| Entry(it).covers(name))
                    && (known.is_suspended || parties.owner(name) == Some(bureau))
            };
            found_names.extend(
                stated
                    .chain(corrected)
                    .filter(|it| muniment_core::identifier::Identifier::parse(it).is_ok())
                    .filter(is_covered),
            );
            Ok(())
        };
        let occurred =
            within.occurred.and_then(|it| days(it.from_ms, if it.to_ms == 0 { u64::MAX } else { it.to_ms }));
        let Question { flags_any, kinds, submitters, accepted, .. } = within.clone();
        let basis = source
            .scan(
                Question { flags_any, kinds, submitters, accepted, occurred, ..Question::default() },
                &mut visit,
            )
            .await?;
        let accepted = Some(muniment_core::v1::Period { from_ms: earliest_acceptance(within), to_ms: 0 });
        source.scan(Question { accepted, ..of_kinds(&[Kind::Corrected]) }, &mut visit).await?;
        found_names.retain(|name| !names.contains(name));
        Ok(Self {
            names: names.into_iter().chain(found_names).collect(),
            prefixes,
            tree_size: basis.end.map(|end| end.0),
        })
    }
}

/// Splits a question with too many providers or consumers into questions that together have its matches.
#[must_use]
pub fn split(question: &Question) -> Vec<Question> {
    let parts = |names: &[String]| {
        if names.is_empty() {
            vec![Vec::new()]
        } else {
            names.chunks(VALUES_MAX).map(<[_]>::to_vec).collect()
        }
    };
    let rest = Question { providers: Vec::new(), consumers: Vec::new(), ..question.clone() };
    let pairs = parts(&question.providers)
        .into_iter()
        .flat_map(|providers| parts(&question.consumers).into_iter().map(move |it| (providers.clone(), it)));
    pairs.map(|(providers, consumers)| Question { providers, consumers, ..rest.clone() }).collect()
}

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

impl Corrections {
    /// The version of a record by which it is selected and sorted: for a report, that with its corrections.
    #[must_use]
    pub fn in_effect<'a>(&self, found: &'a LedgerRecord) -> Cow<'a, LedgerRecord> {
        let is_report = REPORTS.iter().any(|kind| kind.number() == found.stub.kind);
        if !is_report || self.of(found).next().is_none() {
            return Cow::Borrowed(found);
        }
        let Some(record) = self.current(found) else { return Cow::Borrowed(found) };

        let occurred_at = UnixMillis(record.occurred_at.unwrap_or_default().from_ms);
        let stub = Stub { occurred_at, ..found.stub };
        Cow::Owned(LedgerRecord { stub, record: Some(record), ..found.clone() })
    }

    /// Whether a record of an answer to one of some questions matches none of them after correction.
    #[must_use]
    pub fn is_corrected_away(&self, questions: &[Question], found: &LedgerRecord) -> bool {
        let Cow::Owned(corrected) = self.in_effect(found) else { return false };
        !questions.iter().any(|question| question.matches(&corrected.stub, corrected.record.as_ref()))
    }
}

impl Reader<'_> {
    /// Makes sure that the corrections of the records that were accepted at or after `since` are known. A record
    /// that claims a time in the future can match a question although it is older than [`corrected_since`].
    ///
    /// # Errors
    /// If a call fails.
    pub async fn cover_corrections(&mut self, since: UnixMillis) -> anyhow::Result<()> {
        Box::pin(self.read_corrections_since(Some(since))).await
    }

    /// Finds the records that match one of some questions only after correction, by their values or by the flags
    /// that those would get. Neither has an index, so it fetches the targets of the corrections that may matter.
    /// The records are in leaf order.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn corrected_matches(&mut self, questions: &[Question]) -> anyhow::Result<Vec<LedgerRecord>> {
        let targets = self.corrected_targets(questions);

        let mut records = Vec::new();
        let mut visit = |found: &LedgerRecord| {
            let is_stated =
                questions.iter().any(|question| question.matches(&found.stub, found.record.as_ref()));
            if !is_stated && self.matches_corrected(questions, found, GAINED_FLAGS) {
                records.push(found.clone());
            }
            Ok(())
        };
        Self::get_each(self.source, targets, &mut visit).await?;

        if questions.iter().any(asks_for_gained_flag) {
            Box::pin(self.prepare(|visit| records.iter().try_for_each(visit))).await?;
            records.retain(|found| {
                self.matches_corrected(questions, found, current_flags(&self.context.view(found)))
            });
        }
        Ok(records)
    }

    /// Those leaves of an answer that match no question after correction. It fetches only the corrected ones.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn corrected_away(
        &self,
        questions: &[Question],
        answer: impl Iterator<Item = LeafIndex>,
    ) -> anyhow::Result<Vec<LeafIndex>> {
        let corrections = &self.context.corrections;
        let targets = corrections.targets();
        let corrected = Vec::from_iter(answer.filter(|leaf| targets.contains(leaf)));

        let records = self.get_all(corrected).await?;
        let lost = records.iter().filter(|found| corrections.is_corrected_away(questions, found));
        Ok(lost.map(|found| found.leaf).collect())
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

    /// Whether a record has corrections, and matches with them if it has `gained` some flags.
    fn matches_corrected(&self, questions: &[Question], found: &LedgerRecord, gained: Verdict) -> bool {
        let is_corrected = self.context.corrections.of(found).next().is_some();
        let Some(record) = self.context.corrected_record(found).filter(|_| is_corrected) else {
            return false;
        };

        let stub = Stub {
            occurred_at: UnixMillis(record.occurred_at.unwrap_or_default().from_ms),
            verdict: Verdict(found.stub.verdict.0 | gained.0),
            ..found.stub
        };
        questions.iter().any(|question| question.matches(&stub, Some(&record)))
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
    let is_cited = |leaf| questions.iter().any(|it| it.authorisations.contains(&leaf));
    let is_listed = |item: &str| {
        values.contains(item.as_bytes()) || digest(item).is_some_and(|it| values.contains(&it[..]))
    };
    values.contains(spelled(correction.name(), &correction.value).as_bytes())
        || correction.name() == "authorisation" && correction.value.trim().parse().is_ok_and(is_cited)
        || items(&correction.value).into_iter().any(is_listed)
}

/// Whether a version of a record matches.
pub(crate) fn matches(question: &Question, found: &LedgerRecord, version: &Record) -> bool {
    let occurred_at = UnixMillis(version.occurred_at.unwrap_or_default().from_ms);
    question.matches(&Stub { occurred_at, ..found.stub }, Some(version))
}
