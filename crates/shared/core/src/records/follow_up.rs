//! Replies to findings, and cases against a bureau (`docs/findings.md`).
//!
//! Both are texts with a fixed beginning in existing kinds of record, because released verifiers cannot
//! decide a record with a new kind or field. Any other text is an ordinary annotation, or a private case.

use std::fmt;

use chrono::{DateTime, SecondsFormat};

use crate::v1::record::Body;
use crate::v1::{Annotated, CaseOpened, Leaf, Record};
use crate::{BureauNumber, LeafIndex, RulesVersion, Stub, UnixMillis};

const REPLY: &str = "muniment/v1/reply ";
const CASE: &str = "muniment/v1/case against ";
/// From then on, a time in UTC has no RFC 3339 form.
pub(crate) const YEAR_10000_MS: u64 = 253_402_300_800_000;

/// What was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum FindingType {
    /// A use that no authorisation covers.
    OutsideGrant = 0,
    /// The same, but refused.
    Attempt = 1,
    /// A use beyond the quota, by a recount of its submitter's reports.
    OverQuota = 2,
    /// A use of a licence or data set that was not to be used then.
    Withdrawn = 3,
    /// The other side has not reported the exchange.
    Missing = 4,
    /// The other side has reported it differently.
    Differs = 5,
    /// A flaw in how a record was submitted, such as lateness. It is no misuse.
    Form = 6,
}

impl FindingType {
    /// All types.
    pub const ALL: [Self; 7] = [
        Self::OutsideGrant,
        Self::Attempt,
        Self::OverQuota,
        Self::Withdrawn,
        Self::Missing,
        Self::Differs,
        Self::Form,
    ];

    /// Its name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        ["outside_grant", "attempt", "over_quota", "withdrawn", "missing", "differs", "form"][self as usize]
    }

    /// Its name in tables and options.
    #[must_use]
    pub fn label(self) -> String {
        self.name().replace('_', "-")
    }
}

/// What a bureau says about a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Answer {
    /// It is true. A claim becomes a fact.
    Accept = 0,
    /// There is a reason for it.
    Explain = 1,
    /// It is not true.
    Deny = 2,
}

impl Answer {
    /// All answers.
    pub const ALL: [Self; 3] = [Self::Accept, Self::Explain, Self::Deny];

    /// Its word in a reply.
    #[must_use]
    pub const fn word(self) -> &'static str {
        ["accept", "explain", "deny"][self as usize]
    }

    /// Its name in JSON and tables.
    #[must_use]
    pub const fn name(self) -> &'static str {
        ["accepted", "explained", "denied"][self as usize]
    }
}

/// The note of a reply, such as `muniment/v1/reply deny missing: We never called`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplyNote {
    /// What the bureau says.
    pub answer: Answer,
    /// Whether it answers all unanswered findings in the records of the target's submitter, up to the target.
    /// An acceptance cannot.
    pub is_for_all: bool,
    /// The type of the findings.
    pub kind: FindingType,
    /// The bureau's own words.
    pub text: String,
}

impl ReplyNote {
    /// `None` unless the note is a reply's.
    #[must_use]
    pub fn parse(note: &str) -> Option<Self> {
        let (head, text) = split(note.strip_prefix(REPLY)?)?;
        let (word, kind) = head.split_once(' ')?;
        let (word, is_for_all) = word.strip_suffix("-all").map_or((word, false), |word| (word, true));
        let answer = Answer::ALL.into_iter().find(|answer| answer.word() == word)?;
        let note = Self { answer, is_for_all, kind: finding_type(kind)?, text: text.to_owned() };
        (!is_for_all || answer != Answer::Accept).then_some(note)
    }

    /// A reply's note and target. `None` for any other record.
    #[must_use]
    pub fn of(leaf: LeafIndex, stub: &Stub, record: &Record) -> Option<(Self, LeafIndex)> {
        let Some(Body::Annotated(annotation)) = record.body.as_ref().filter(|_| counts(stub)) else {
            return None;
        };
        Self::parse(&annotation.note)
            .zip(annotation.target.map(|target| LeafIndex(target.index)).filter(|target| *target < leaf))
    }

    /// The body of this reply.
    #[must_use]
    pub fn about(&self, target: LeafIndex) -> Body {
        Body::Annotated(Annotated { target: Some(Leaf { index: target.0 }), note: self.to_string() })
    }
}

impl fmt::Display for ReplyNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = if self.is_for_all { "-all" } else { "" };
        write!(f, "{REPLY}{}{all} {}: {}", self.answer.word(), self.kind.label(), self.text)
    }
}

/// The ground of a case against a bureau, such as
/// `muniment/v1/case against 2 outside-grant answer-by 2027-01-15T16:00:00Z: Used for marketing`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CaseGround {
    /// The accused.
    pub bureau: BureauNumber,
    /// What it is accused of.
    pub kind: FindingType,
    /// When its reply is due.
    pub answer_by: UnixMillis,
    /// The supervisor's own words.
    pub text: String,
}

impl CaseGround {
    /// `None` unless the ground is that of a case against a bureau.
    #[must_use]
    pub fn parse(ground: &str) -> Option<Self> {
        let (head, text) = split(ground.strip_prefix(CASE)?)?;
        let words: Vec<&str> = head.splitn(5, ' ').collect();
        let [number, kind, "answer-by", time] = words[..] else { return None };

        let bureau =
            number.parse().ok().filter(|bureau: &u32| *bureau > 0 && bureau.to_string() == number)?;
        let answer_by: u64 = DateTime::parse_from_rfc3339(time).ok()?.timestamp_millis().try_into().ok()?;
        // chrono also takes U+2212 for a minus sign, which RFC 3339 does not.
        if !time.is_ascii() || answer_by >= YEAR_10000_MS {
            return None;
        }

        let bureau = BureauNumber(bureau);
        let answer_by = UnixMillis(answer_by);
        Some(Self { bureau, kind: finding_type(kind)?, answer_by, text: text.to_owned() })
    }

    /// The ground of a record that opens a case against a bureau.
    #[must_use]
    pub fn of(stub: &Stub, record: &Record) -> Option<Self> {
        let Some(Body::CaseOpened(case)) = record.body.as_ref().filter(|_| counts(stub)) else { return None };
        Self::parse(&case.ground)
    }

    /// The body of this case. `leaves` must ascend.
    #[must_use]
    pub fn about(&self, leaves: Vec<u64>) -> Body {
        Body::CaseOpened(CaseOpened { leaves, ground: self.to_string(), due_ms: 0 })
    }
}

impl fmt::Display for CaseGround {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = i64::try_from(self.answer_by.0).ok().and_then(DateTime::from_timestamp_millis);
        let time = time.map(|time| time.to_rfc3339_opts(SecondsFormat::AutoSi, true)).unwrap_or_default();
        write!(f, "{CASE}{} {} answer-by {time}: {}", self.bureau, self.kind.label(), self.text)
    }
}

/// Under earlier rules, some members may run a release that withholds the record from those it concerns.
fn counts(stub: &Stub) -> bool {
    stub.rules >= RulesVersion::FOLLOW_UP
}

/// Separates the fixed words from the free text.
fn split(rest: &str) -> Option<(&str, &str)> {
    rest.split_once(": ").or_else(|| Some((rest.strip_suffix(':')?, "")))
}

fn finding_type(label: &str) -> Option<FindingType> {
    FindingType::ALL.into_iter().find(|kind| kind.label() == label)
}

/// What a bureau learns of a closing that it may not read. It has neither the reasons nor the replies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ToldClosing {
    /// The accused.
    pub bureau: BureauNumber,
    /// The type of the findings.
    pub kind: FindingType,
    /// The supervisor's decision.
    pub outcome: crate::v1::Result,
    /// The records about which the bureau may learn it.
    pub leaves: Vec<LeafIndex>,
    /// The corrections that it includes, unless it is a dismissal.
    pub corrections: Vec<LeafIndex>,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::select;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn only_the_exact_forms_are_replies_and_cases() {
        let reply = ReplyNote::parse("muniment/v1/reply deny-all over-quota:").unwrap();
        assert_eq!(
            (reply.answer, reply.is_for_all, reply.kind),
            (Answer::Deny, true, FindingType::OverQuota)
        );
        for rest in
            ["accept-all missing: x", "deny missing", "deny  missing: x", "Deny missing: x", "deny: x"]
        {
            assert_eq!(ReplyNote::parse(&format!("{REPLY}{rest}")), None, "{rest}");
        }
        let case =
            CaseGround::parse(&format!("{CASE}2 form answer-by 1970-01-01T08:00:01+08:00: a: b")).unwrap();
        assert_eq!((case.bureau.0, case.answer_by.0, &*case.text), (2, 1_000, "a: b"));
        for (bureau, time) in [
            ("02", "2027-01-01T00:00:00Z"),
            ("+2", "2027-01-01T00:00:00Z"),
            ("0", "2027-01-01T00:00:00Z"),
            ("2", "2027-01-01T00:00:00"),
            ("2", "2027-02-30T00:00:00Z"),
            ("2", "2027-01-01T00:00:00\u{2212}01:00"),
            ("2", "9999-12-31T23:59:59-01:00"),
            ("2", "1969-01-01T00:00:00Z"),
        ] {
            assert_eq!(
                CaseGround::parse(&format!("{CASE}{bureau} form answer-by {time}: x")),
                None,
                "{time}"
            );
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(76), ..ProptestConfig::default() })]

        #[test]
        fn any_text_stays_text(
            text in "(muniment/v1/reply accept form: |[: ]|\\PC){0,12}",
            (answer, kind) in (select(&Answer::ALL), select(&FindingType::ALL)),
            (bureau, ms) in (1..=u32::MAX, 0..YEAR_10000_MS),
        ) {
            let is_for_all = answer != Answer::Accept && ms % 2 == 0;
            let reply = ReplyNote { answer, is_for_all, kind, text: text.clone() };
            prop_assert_eq!(ReplyNote::parse(&reply.to_string()), Some(reply));
            let case = CaseGround { bureau: BureauNumber(bureau), kind, answer_by: UnixMillis(ms), text };
            let written = case.to_string();
            prop_assert_eq!(CaseGround::parse(&written), Some(case.clone()));
            for (end, _) in written.char_indices() {
                let cut = CaseGround::parse(&written[..end]);
                prop_assert!(cut.is_none_or(|it| (it.bureau, it.answer_by) == (case.bureau, case.answer_by)));
            }
        }
    }
}
