//! Questions under a floor. Nodes may have deleted older reports, so none asks for them.

use muniment_core::answer::AnswerVerifier;
use muniment_core::retention::{AGE_MIN_MS, can_expire, reaches_before};
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, UnixMillis};
use muniment_proto::v1::RecordFilter;

use crate::words::time;

/// Says that a result lacks the older reports.
#[must_use]
pub fn in_words(floor: UnixMillis) -> String {
    format!("WITHOUT REPORTS accepted before {}, which have expired", time(floor))
}

/// The part of a question from the floor on. `None` if its period ends before that.
pub(crate) fn later_part(question: &Question, floor: UnixMillis) -> Option<Question> {
    let Period { from_ms, to_ms } = question.accepted.unwrap_or_default();
    let accepted = Some(Period { from_ms: from_ms.max(floor.0), to_ms });

    (to_ms == 0 || to_ms > floor.0).then(|| Question { accepted, ..question.clone() })
}

/// The part of a question before the floor, for the kinds that never expire. `None` if it has no such part.
pub(crate) fn earlier_part(question: &Question, floor: UnixMillis) -> Option<Question> {
    let lasting = (0..=u8::MAX).filter_map(Kind::from_number).filter(|kind| !can_expire(*kind));
    let is_asked = |number: &u32| question.kinds.is_empty() || question.kinds.contains(number);
    let kinds = Vec::from_iter(lasting.map(|kind| u32::from(kind.number())).filter(is_asked));

    let Period { from_ms, to_ms } = question.accepted.unwrap_or_default();
    let to_ms = if to_ms == 0 { floor.0 } else { to_ms.min(floor.0) };
    let accepted = Some(Period { from_ms, to_ms });

    (!kinds.is_empty() && from_ms < to_ms).then(|| Question { kinds, accepted, ..question.clone() })
}

/// The questions that together have all matches but the expired reports, in the order of their leaves. A question
/// for nothing else stays as it is, so that a node which has deleted them says so.
#[must_use]
pub fn parts(question: &Question, floor: UnixMillis) -> Vec<Question> {
    let parts = Vec::from_iter(earlier_part(question, floor).into_iter().chain(later_part(question, floor)));
    if parts.is_empty() || !reaches_before(question, floor) { vec![question.clone()] } else { parts }
}

/// The last of those parts, for a saved answer or a package, with a warning about what it leaves out.
///
/// A question whose period begins before the floor stays as it is, since a part of its answer would pass for all that
/// happened in that period. Nodes answer it whole while they have the reports, as under a hold, and else refuse it.
#[must_use]
pub fn one_part(question: &Question, floor: UnixMillis) -> (Question, Option<String>) {
    let start_ms = question.occurred.iter().chain(&question.accepted).map(|period| period.from_ms).max();
    if start_ms.is_some_and(|start_ms| start_ms < floor.0) {
        return (question.clone(), None);
    }

    match &parts(question, floor)[..] {
        [_, later] => {
            let warning = format!(
                "this is WITHOUT ANY RECORD accepted before {}, because evidence holds one question, and reports \
                 before that have expired. For older records of other kinds, ask again by their kinds",
                time(floor)
            );
            (later.clone(), Some(warning))
        }
        [only] if only != question => (only.clone(), Some(format!("this is {}", in_words(floor)))),
        _ => (question.clone(), None),
    }
}

/// The time from which an answer covers reports, if earlier ones could match and are old enough to be deleted.
///
/// Evidence does not prove a floor. But [`one_part`] begins a question at the floor, and nodes sign no answer that
/// lacks a deleted match.
#[must_use]
pub fn may_lack_deleted(answer: &AnswerVerifier) -> Option<UnixMillis> {
    let question = answer.question();
    let from_ms = question.accepted?.from_ms;
    let signed_ms = answer.checkpoint().cosigned.existed_no_later_than_s.saturating_mul(1_000);

    let has_reports = may_cut(question);
    let asks_for_earlier_events = question.occurred.unwrap_or_default().from_ms < from_ms;
    let is_old_enough = from_ms.saturating_add(AGE_MIN_MS) <= signed_ms;
    (has_reports && asks_for_earlier_events && is_old_enough).then_some(UnixMillis(from_ms))
}

/// As [`parts`], for the filter of a list. There is none if it selects only expired reports.
#[must_use]
pub fn filters(filter: Option<RecordFilter>, floor: UnixMillis) -> Vec<Option<RecordFilter>> {
    let whole = filter.clone().unwrap_or_default();
    let question = Question {
        kinds: whole.kinds.iter().map(|kind| kind.cast_unsigned()).collect(),
        accepted: Some(Period { from_ms: whole.accepted_from_ms, to_ms: whole.accepted_until_ms }),
        ..Question::default()
    };
    if !reaches_before(&question, floor) {
        return vec![filter];
    }

    let narrowed = |part: Question| {
        let Period { from_ms, to_ms } = part.accepted.unwrap_or_default();
        let kinds = part.kinds.iter().map(|kind| kind.cast_signed()).collect();
        Some(RecordFilter { kinds, accepted_from_ms: from_ms, accepted_until_ms: to_ms, ..whole.clone() })
    };
    earlier_part(&question, floor).into_iter().chain(later_part(&question, floor)).map(narrowed).collect()
}

/// Whether any floor could matter to a question.
pub(crate) fn may_cut(question: &Question) -> bool {
    reaches_before(question, UnixMillis(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reads::of_kinds;

    const FLOOR: UnixMillis = UnixMillis(100);

    fn accepted(from_ms: u64, to_ms: u64) -> Question {
        Question { accepted: Some(Period { from_ms, to_ms }), ..Question::default() }
    }

    #[test]
    fn without_a_floor_nothing_changes() {
        assert_eq!(parts(&Question::default(), UnixMillis(0)), [Question::default()]);
        assert_eq!(one_part(&Question::default(), UnixMillis(0)), (Question::default(), None));
        assert_eq!(filters(None, UnixMillis(0)), [None]);
    }

    #[test]
    fn evidence_about_a_period_that_begins_before_the_floor_is_not_narrowed() {
        let occurred =
            |from_ms, to_ms| Question { occurred: Some(Period { from_ms, to_ms }), ..Question::default() };

        for (from_ms, to_ms) in [(10, 100), (10, 101), (99, 0), (0, 200)] {
            for question in [occurred(from_ms, to_ms), accepted(from_ms, to_ms)] {
                assert_eq!(one_part(&question, FLOOR), (question, None));
            }
        }
        for question in [occurred(100, 0), Question::default()] {
            assert_eq!(one_part(&question, FLOOR).0.accepted, Some(Period { from_ms: 100, to_ms: 0 }));
        }
    }

    #[test]
    fn the_parts_cover_the_period_and_neither_asks_for_expired_reports() {
        for (question, expected) in [
            (Question::default(), [Some((0, 100)), Some((100, 0))]),
            (accepted(50, 150), [Some((50, 100)), Some((100, 150))]),
            (accepted(50, 100), [Some((50, 100)), None]),
            (accepted(100, 150), [None, Some((100, 150))]),
            (of_kinds(&[Kind::AccessExecuted]), [None, Some((100, 0))]),
        ] {
            let parts = [earlier_part(&question, FLOOR), later_part(&question, FLOOR)];
            for part in parts.iter().flatten() {
                assert!(part.check().is_ok() && !reaches_before(part, FLOOR), "{part:?}");
            }

            let periods = parts.map(|part| part?.accepted.map(|period| (period.from_ms, period.to_ms)));
            assert_eq!(periods, expected, "{question:?}");
        }
    }
}
