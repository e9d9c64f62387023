//! What a question matches (`docs/reference/data-format.md`, "Answer"), for both members and verifiers.

use thiserror::Error;

use crate::limits::IDENTIFIER_BYTES_MAX;
use crate::terms::{Field, Term, terms_of};
use crate::v1::{Period, Question, Record};
use crate::{BureauNumber, Hash, Kind, Stub, Suite, canonical, record};

/// The maximum number of values in one list of a question.
pub const VALUES_MAX: usize = 64;

/// Why a member refuses a question.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{field} {what}")]
pub struct QuestionError {
    /// The field of the question.
    pub field: &'static str,
    /// What is wrong with it.
    pub what: String,
}

impl Question {
    /// `H("muniment/v1/question" 00 canonical bytes)`.
    #[must_use]
    pub fn digest(&self, suite: Suite) -> Hash {
        suite.hash(&[b"muniment/v1/question\0", &canonical::encode(self)])
    }

    /// Checks the limits. Verifiers do not, so that limits can change.
    ///
    /// # Errors
    /// [`QuestionError`] names the field.
    pub fn check(&self) -> Result<(), QuestionError> {
        let refuse = |field, what: String| Err(QuestionError { field, what });

        let lists = self.term_lists();
        let counts = lists.iter().map(|(field, terms)| (*field, terms.len()));
        let counts = counts.chain([("kinds", self.kinds.len()), ("submitters", self.submitters.len())]);
        if let Some((field, count)) = counts.into_iter().find(|(_, count)| *count > VALUES_MAX) {
            return refuse(field, format!("has {count} values; at most {VALUES_MAX} are allowed"));
        }

        for (field, term) in lists.iter().flat_map(|(field, terms)| terms.iter().map(|term| (*field, term))) {
            let length = term.value().len();
            if matches!(term.field, Field::SubjectTag | Field::HolderTag | Field::Certificate) && length != 32
            {
                return refuse(field, format!("has a value of {length} bytes instead of 32"));
            }
            if !(1..=IDENTIFIER_BYTES_MAX).contains(&length) {
                return refuse(field, format!("has a value of {length} bytes; 1 to 256 are allowed"));
            }
        }

        let is_kind = |number: &u32| u8::try_from(*number).ok().and_then(Kind::from_number).is_some();
        if let Some(number) = self.kinds.iter().find(|number| !is_kind(number)) {
            return refuse("kinds", format!("has {number}, which is no kind"));
        }

        let is_empty = |period: Period| period.to_ms != 0 && period.to_ms <= period.from_ms;
        match [("occurred", self.occurred), ("accepted", self.accepted)]
            .into_iter()
            .find(|(_, period)| period.is_some_and(is_empty))
        {
            Some((field, _)) => refuse(field, "must end after it begins".to_owned()),
            None => Ok(()),
        }
    }

    /// The lists of index terms that are set, with their field names. A match has one term of each.
    #[must_use]
    pub fn term_lists(&self) -> Vec<(&'static str, Vec<Term<'_>>)> {
        fn terms<T: AsRef<[u8]>>(field: Field, values: &[T]) -> Vec<Term<'_>> {
            values.iter().map(|value| Term::bytes(field, value.as_ref())).collect()
        }
        let lists = [
            ("providers", terms(Field::Provider, &self.providers)),
            ("consumers", terms(Field::Consumer, &self.consumers)),
            ("data_sets", terms(Field::DataSet, &self.data_sets)),
            ("authorisations", self.authorisations.iter().copied().map(Term::authorisation).collect()),
            ("licences", terms(Field::Licence, &self.licences)),
            ("subject_tags", terms(Field::SubjectTag, &self.subject_tags)),
            ("holder_tags", terms(Field::HolderTag, &self.holder_tags)),
            ("exchanges", terms(Field::Exchange, &self.exchanges)),
            ("certificates", terms(Field::Certificate, &self.certificates)),
        ];

        lists.into_iter().filter(|(_, terms)| !terms.is_empty()).collect()
    }

    /// Whether a match depends on more than a leaf's stub. The end of a claimed time is only in the record.
    #[must_use]
    pub fn needs_records(&self) -> bool {
        self.occurred.is_some() || !self.term_lists().is_empty()
    }

    /// Whether it needs records only because of a claimed time in whole UTC days. Any bureau may ask such a
    /// question: a withheld match reveals no more than the last day of its claimed time.
    #[must_use]
    pub fn is_by_days(&self) -> bool {
        let is_days =
            |period: Period| [period.from_ms, period.to_ms].iter().all(|ms| ms.is_multiple_of(86_400_000));
        self.occurred.is_some_and(is_days) && self.term_lists().is_empty()
    }

    /// Whether it looks up single exchanges, licences or persons among what a bureau has submitted. A department may ask
    /// that without naming a party, if it wants no signatures: its answer then lacks the other departments' matches.
    #[must_use]
    pub fn is_lookup_by(&self, bureau: BureauNumber) -> bool {
        let has_key = !self.exchanges.is_empty() || self.misses_confidential();
        has_key && self.submitters == [bureau.0]
    }

    /// Whether confidential records are left out, because they lack the index terms that it asks for.
    #[must_use]
    pub const fn misses_confidential(&self) -> bool {
        !(self.licences.is_empty() && self.subject_tags.is_empty() && self.holder_tags.is_empty())
    }

    /// Whether a leaf with this stub can match.
    #[must_use]
    pub fn admits(&self, stub: &Stub) -> bool {
        let has = |list: &[u32], value: u32| list.is_empty() || list.contains(&value);
        let from = stub.occurred_at.0;
        let latest = if stub.imprecise { u64::MAX } else { from };
        let has_flag = self.flags_any == 0 || self.flags_any & stub.verdict.0 != 0;

        has_flag
            && has(&self.kinds, stub.kind.into())
            && has(&self.submitters, stub.submitter.0)
            && touches(self.accepted, stub.accepted_at.0, stub.accepted_at.0)
            && touches(self.occurred, from, latest)
    }

    /// Whether a leaf matches. `record` is `None` if the ledger wrote it.
    #[must_use]
    pub fn matches(&self, stub: &Stub, record: Option<&Record>) -> bool {
        let has_terms = || {
            let terms = record.and_then(|record| Some(terms_of(record, record::kind(record)?)));
            let terms = terms.unwrap_or_default();
            self.term_lists().iter().all(|(_, wanted)| wanted.iter().any(|term| terms.contains(term)))
        };
        let is_in_time = record.and_then(|record| record.occurred_at).is_none_or(|time| {
            touches(self.occurred, time.from_ms, time.until_ms.checked_sub(1).unwrap_or(time.from_ms))
        });
        self.admits(stub) && is_in_time && has_terms()
    }
}

/// Whether a question's period overlaps `[from_ms, until_ms)`. An absent one overlaps everything.
#[must_use]
pub fn overlaps(period: Option<Period>, from_ms: u64, until_ms: u64) -> bool {
    period.is_none_or(|period| period.from_ms < until_ms && (period.to_ms == 0 || from_ms < period.to_ms))
}

/// As [`overlaps`], but for `[first_ms, last_ms]`. Evidence may state the time 2^64 - 1.
fn touches(period: Option<Period>, first_ms: u64, last_ms: u64) -> bool {
    period.is_none_or(|period| period.from_ms <= last_ms && (period.to_ms == 0 || first_ms < period.to_ms))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::record::Body;
    use crate::v1::{AccessExecuted, Leaf, Time, Visibility};
    use crate::{Flag, RetentionClass, RulesVersion, UnixMillis, Verdict};

    fn leaf() -> (Stub, Record) {
        let access = AccessExecuted {
            provider: "org:p".to_owned(),
            consumer: "org:c".to_owned(),
            authorisation: Some(Leaf { index: 0 }),
            subject_tags: vec![vec![1; 32]],
            ..AccessExecuted::default()
        };
        let record = Record {
            occurred_at: Some(Time { from_ms: 100, until_ms: 200 }),
            body: Some(Body::AccessExecuted(access)),
            ..Record::default()
        };
        let stub = Stub {
            kind: 48,
            rules: RulesVersion(1),
            class: RetentionClass::ThreeYears,
            historic: false,
            confidential: false,
            imprecise: true,
            submitter: BureauNumber(2),
            accepted_at: UnixMillis(500),
            verdict: Verdict::NONE.with(Flag::A03),
            occurred_at: UnixMillis(100),
            content: Hash([0; 32]),
        };
        (stub, record)
    }

    fn texts(values: &[&str]) -> Vec<String> {
        values.iter().map(|value| (*value).to_owned()).collect()
    }

    #[test]
    fn every_condition_must_hold_and_any_value_of_a_list_will_do() {
        let (stub, record) = leaf();
        let (all, period) = (Question::default, |from_ms, to_ms| Some(Period { from_ms, to_ms }));
        for (question, expected) in [
            (all(), true),
            (Question { providers: texts(&["org:x", "org:p"]), authorisations: vec![0], ..all() }, true),
            (Question { providers: texts(&["org:c"]), ..all() }, false),
            (Question { providers: texts(&["org:p"]), consumers: texts(&["org:p"]), ..all() }, false),
            (Question { kinds: vec![50, 48], submitters: vec![2], flags_any: 0b101, ..all() }, true),
            (Question { kinds: vec![50], ..all() }, false),
            (Question { submitters: vec![0], ..all() }, false),
            (Question { flags_any: 0b11, ..all() }, false),
            (Question { occurred: period(199, 0), accepted: period(500, 501), ..all() }, true),
            (Question { occurred: period(200, 0), ..all() }, false),
            (Question { occurred: period(0, 101), ..all() }, true),
            (Question { occurred: period(0, 100), ..all() }, false),
            (Question { accepted: period(0, 500), ..all() }, false),
        ] {
            assert_eq!(question.matches(&stub, Some(&record)), expected, "{question:?}");
            assert_eq!(question.check(), Ok(()));
        }
    }

    #[test]
    fn a_confidential_record_is_not_found_by_its_subjects() {
        let (stub, mut record) = leaf();
        let question = Question { subject_tags: vec![vec![1; 32]], ..Question::default() };
        assert!(question.matches(&stub, Some(&record)) && question.misses_confidential());
        record.set_visibility(Visibility::Hidden);
        assert!(!question.matches(&stub, Some(&record)));
    }

    #[test]
    fn a_question_beyond_the_limits_is_refused_by_field() {
        let all = Question::default;
        for (question, field) in [
            (Question { authorisations: vec![1; 65], ..all() }, "authorisations"),
            (Question { submitters: vec![1; 65], ..all() }, "submitters"),
            (Question { data_sets: texts(&[""]), ..all() }, "data_sets"),
            (Question { exchanges: vec!["x".repeat(257)], ..all() }, "exchanges"),
            (Question { holder_tags: vec![vec![1; 31]], ..all() }, "holder_tags"),
            (Question { kinds: vec![256 + 48], ..all() }, "kinds"),
            (Question { occurred: Some(Period { from_ms: 5, to_ms: 5 }), ..all() }, "occurred"),
        ] {
            assert_eq!(question.check().unwrap_err().field, field);
        }
    }
}
