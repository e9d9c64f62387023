//! The floor below which nodes may delete the bodies of reports (`docs/operate/retention.md`).

use crate::encoding::lines::decimal;
use crate::invitation::MEMBERSHIP_DOCUMENT;
use crate::v1::record::Body;
use crate::v1::{PolicyAdopted, Question};
use crate::{Kind, LeafIndex, RetentionClass, Stub, UnixMillis};

const DAY_MS: u64 = 86_400_000;
/// A floor is at least this old when it is approved. Any three years have at most so many days.
pub const AGE_MIN_MS: u64 = 1_096 * DAY_MS;
/// The time from a floor's adoption until it takes effect.
pub const NOTICE_MS: u64 = 30 * DAY_MS;
/// What was accepted this close to a held record stays too, since it may be the other half of its exchange or
/// delivery.
pub const HOLD_MARGIN_MS: u64 = 64 * DAY_MS;
/// The class of the records that can expire.
pub const CLASS: RetentionClass = RetentionClass::ThreeYears;

const TITLE: &str = "muniment/v1/retention\n";

/// What a proposal of a floor says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposed {
    /// The floor. A floor of 0 lets nothing expire.
    pub before: UnixMillis,
    /// The leaf that last adopted or cancelled a floor, or 0. Thus no vote outlives a later decision.
    pub after: LeafIndex,
}

/// The body of a record that proposes a floor.
#[must_use]
pub fn proposal(before: UnixMillis, after: LeafIndex) -> Body {
    let document = format!("{TITLE}before {}\nafter leaf {}\n", before.0, after.0).into_bytes();
    Body::PolicyAdopted(PolicyAdopted { version: MEMBERSHIP_DOCUMENT, document })
}

/// Whether a record's body is meant to propose a floor.
#[must_use]
pub fn is_proposal(body: &Body) -> bool {
    terms(body).is_some()
}

/// The floor that a record's body proposes, if it has exactly the form of [`proposal`].
#[must_use]
pub fn proposed(body: &Body) -> Option<Proposed> {
    let lines = str::from_utf8(terms(body)?).ok()?.strip_prefix("before ")?.strip_suffix('\n')?;
    let (before, after) = lines.split_once("\nafter leaf ")?;

    Some(Proposed { before: UnixMillis(decimal(before)?), after: LeafIndex(decimal(after)?) })
}

fn terms(body: &Body) -> Option<&[u8]> {
    let Body::PolicyAdopted(PolicyAdopted { version: MEMBERSHIP_DOCUMENT, document }) = body else {
        return None;
    };
    document.strip_prefix(TITLE.as_bytes())
}

/// Whether a leaf is expired under a floor. Its claimed time plays no part.
#[must_use]
pub fn is_expired(stub: &Stub, before: UnixMillis) -> bool {
    stub.class == CLASS && stub.accepted_at < before
}

/// Whether records of a kind can expire.
#[must_use]
pub fn can_expire(kind: Kind) -> bool {
    kind.row().class == CLASS
}

/// Whether a question can match a report that was accepted before a time.
#[must_use]
pub fn reaches_before(question: &Question, time: UnixMillis) -> bool {
    let is_report =
        |number: &u32| u8::try_from(*number).ok().and_then(Kind::from_number).is_some_and(can_expire);
    let has_reports = question.kinds.is_empty() || question.kinds.iter().any(is_report);

    has_reports && question.accepted.map_or(0, |period| period.from_ms) < time.0
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            rng_seed: RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn a_floor_survives_its_proposal(before: u64, after: u64) {
            let terms = Proposed { before: UnixMillis(before), after: LeafIndex(after) };
            prop_assert_eq!(proposed(&proposal(terms.before, terms.after)), Some(terms));
        }

        #[test]
        fn a_floor_has_one_spelling(
            text in "before [+0 ]?[0-9]{0,21}\r?\nafter leaf [+0 ]?[0-9]{0,21}(\r?\n){0,2}"
        ) {
            let document = format!("{TITLE}{text}").into_bytes();
            let body = Body::PolicyAdopted(PolicyAdopted { version: MEMBERSHIP_DOCUMENT, document });

            prop_assert!(is_proposal(&body));
            prop_assert!(proposed(&body).is_none_or(|terms| proposal(terms.before, terms.after) == body));
        }
    }
}
