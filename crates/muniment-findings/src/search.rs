//! Searches that one question cannot answer: by a bureau's party list, and by corrected values.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::parties::Entry;
use muniment_core::question::VALUES_MAX;
use muniment_core::terms::{Field, terms_of};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Question, Record, Side};
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Stub, UnixMillis, Verdict, record};
use muniment_io::UsageError;
use muniment_ledger::rules::Rechecked;
use serde::Serialize;

use crate::corrections::{Correction, digest, items, spelled};
use crate::names::Parties;
use crate::read::{Reader, Source, days, earliest_acceptance, of_kinds};
use crate::view::View;

/// The most corrected records of one submitter that a search fetches.
pub const EXAMINED_MAX: usize = 1_000;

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

/// The records that match a question only with their corrected values.
#[derive(Debug, Default)]
pub struct CorrectedMatches {
    /// In leaf order.
    pub records: Vec<LedgerRecord>,
    /// How many further records might, but were not fetched.
    pub unexamined: usize,
}

impl CorrectedMatches {
    /// The warning that some records were not examined.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        Some(self.unexamined).filter(|count| *count > 0).map(|count| {
            format!(
                "NOT EXAMINED: {count} more corrected records, because only the latest {EXAMINED_MAX} of each \
                 submitter are; narrow the question"
            )
        })
    }
}

impl Reader<'_> {
    /// Finds the records that match one of some questions only after correction, by their values or by the flags
    /// that those would get. Neither has an index, so it fetches the targets of the corrections that may matter:
    /// the latest `examined_max` of each submitter.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn corrected_matches(
        &mut self,
        questions: &[Question],
        examined_max: usize,
    ) -> anyhow::Result<CorrectedMatches> {
        let (targets, unexamined) = self.corrected_targets(questions, examined_max);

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
        Ok(CorrectedMatches { records, unexamined })
    }

    /// The records to examine, and the number of those that are left out.
    fn corrected_targets(&self, questions: &[Question], examined_max: usize) -> (BTreeSet<LeafIndex>, usize) {
        let lists: Vec<_> = questions.iter().flat_map(Question::term_lists).collect();
        let values: BTreeSet<&[u8]> =
            lists.iter().flat_map(|(_, terms)| terms).map(|term| term.value()).collect();
        let has_time = questions.iter().any(|question| question.occurred.is_some());
        let has_flag = questions.iter().any(asks_for_gained_flag);

        let mut targets: BTreeMap<BureauNumber, BTreeSet<LeafIndex>> = BTreeMap::new();
        let mut unexamined = BTreeSet::new();
        for (target, correction) in self.context.corrections.all().rev() {
            let may_move = has_time && correction.new_start().is_some();
            let may_flag = has_flag && FLAGGED_FIELDS.contains(&correction.name());
            if !(may_move || may_flag || mentions(correction, &values, questions)) {
                continue;
            }

            let examined = targets.entry(correction.submitter).or_default();
            if examined.len() < examined_max || examined.contains(&target) {
                examined.insert(target);
            } else {
                unexamined.insert(target);
            }
        }

        (targets.into_values().flatten().collect(), unexamined.len())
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
