//! One use that both sides' reports show is one finding. A reply about either report applies to it. So does a
//! decision, unless the other report shows more than the decider's did.

use super::report::Report;
use crate::finding::{Decided, Duplicate, Finding, Ruling, State};

/// A finding about a use, with its report.
#[derive(Clone, Copy)]
pub(super) struct Half<'a> {
    pub(super) finding: &'a Finding,
    pub(super) report: &'a Report,
}

/// Joins each of an exchange's findings in a bureau's own report with the same finding in the other side's.
pub(super) fn join<'a>(findings: &mut [Finding], report_of: impl Fn(&Finding) -> &'a Report) {
    findings.sort_by_key(|finding| finding.leaf);
    let single = findings.iter_mut().filter(|finding| finding.is_about_use() && finding.other_leaf.is_none());
    let (own, mut others): (Vec<_>, Vec<_>) = single.partition(|finding| finding.is_in_own_record());

    for own in own {
        let half = Half { finding: own, report: report_of(own) };
        let mut same = others.iter().enumerate().filter(|(_, other)| are_of_both_sides(own, other));
        let found = same.find_map(|(position, other)| {
            Some((position, joined(half, Half { finding: other, report: report_of(other) }, None)?))
        });

        if let Some((position, [joined_own, joined_other])) = found {
            *own = joined_own;
            *others.remove(position) = joined_other;
        }
    }
}

/// Whether one is in a bureau's own report, and the other says the same about it in another's.
pub(super) fn are_of_both_sides(one: &Finding, other: &Finding) -> bool {
    let has_lost_name = one.bureau.and(other.bureau).is_none() && one.name == other.name;
    let has_same_bureau = one.bureau == other.bureau || has_lost_name;

    one.kind == other.kind && has_same_bureau && one.is_in_own_record() != other.is_in_own_record()
}

/// Both findings, of which one has become the other's duplicate. `None` if they must stay apart. `paired_in` is a
/// decision before which their reports were paired.
pub(super) fn joined(one: Half<'_>, other: Half<'_>, paired_in: Option<u64>) -> Option<[Finding; 2]> {
    if precedence(other, one) > precedence(one, other) {
        return joined(other, one, paired_in).map(|[other, one]| [one, other]);
    }

    let is_one_use = match decided_in(one.finding) {
        Some(leaf) if one.finding.state() == State::Established => decision_includes(one, other, leaf),
        Some(leaf) => decision_includes(one, other, paired_in.unwrap_or(leaf)),
        None => {
            // One side's correction does not clear what the other side still reports.
            let is_shown_alike = one.finding.is_in_the_records() == other.finding.is_in_the_records();
            is_shown_alike && one.report.data_set() == other.report.data_set()
        }
    };

    let may_join = paired_in.is_some() || may_join_afterwards(one, other);

    (is_one_use && may_join).then(|| count_once(one.finding.clone(), other))
}

/// No correction carries a decision over to another use, or to one that was decided otherwise.
fn may_join_afterwards(decided: Half<'_>, other: Half<'_>) -> bool {
    let Some(leaf) = decided_in(decided.finding) else { return true };

    let [said, other_said] = [decided, other].map(|half| half.report.said_before(leaf));
    let was_near = said.days().window(false).touches(other_said.days());
    let has_other_id = said.id() != decided.report.said_today().id();
    let excuses_another = has_other_id && decided.finding.state() != State::Established;

    let mut corrections = decided.report.corrections.iter().chain(&other.report.corrections);
    let is_corrected_since = corrections.any(|correction| correction.leaf > leaf);
    let overturns = decided_in(other.finding).is_some() && other.finding.state() != decided.finding.state();

    was_near && !excuses_another && !(overturns && is_corrected_since)
}

/// The greater half counts: by the table of states, or else the one with more rows, or else the bureau's own.
fn precedence(half: Half<'_>, other: Half<'_>) -> impl Ord {
    let Finding { closing, acceptance, .. } = half.finding;
    let decisions = [closing, acceptance].map(|decision| decision.as_ref().map(|decided| decided.leaf));

    let before = decided_in(half.finding).unwrap_or(u64::MAX);
    let [rows, other_rows] = [half, other].map(|half| half.report.said_before(before).statement().rows);

    (decisions, is_more(rows, other_rows), half.finding.is_in_own_record())
}

fn decided_in(finding: &Finding) -> Option<u64> {
    finding.closing.as_ref().or(finding.acceptance.as_ref()).map(|decided| decided.leaf)
}

/// Whether the decision about one half holds for the other too, by what both said before a leaf.
fn decision_includes(decided: Half<'_>, other: Half<'_>, before: u64) -> bool {
    let [said, other_said] = [decided, other].map(|half| half.report.said_before(before));
    let seen = decided.finding.values(said.statement());
    let shown = other.finding.values(other_said.statement());

    let is_decided_alike =
        decided_in(other.finding).is_some() && other.finding.state() == decided.finding.state();
    shown.what == seen.what && (is_decided_alike || !is_more(shown.rows, seen.rows))
}

/// A report with 0 rows does not state them.
const fn is_more(rows: u64, than: u64) -> bool {
    than != 0 && rows > than
}

fn count_once(mut counted: Finding, other: Half<'_>) -> [Finding; 2] {
    let mut duplicate = other.finding.clone();

    let is_shown_by_both = counted.is_in_the_records() == duplicate.is_in_the_records();
    counted.is_shown_by_both = is_shown_by_both;
    counted.other_leaf = Some(duplicate.leaf);
    counted.noticed_ms = counted.noticed_ms.min(duplicate.noticed_ms);

    take_over_answers(&mut counted, &duplicate);
    if is_shown_by_both && counted.late_paperwork.is_none() && duplicate.late_paperwork.is_some() {
        // One side's correction does not hide the late paperwork that the other's report needed.
        counted.late_paperwork = duplicate.late_paperwork;
        counted.is_corrected = false;
    }
    if counted.late_paperwork.is_some() && counted.delayed_paperwork().is_none() {
        // The delay may count only by the grantor's own report.
        counted.late_paperwork = duplicate.delayed_paperwork().or(counted.late_paperwork);
    }

    for decided in counted.closing.iter_mut().chain(&mut counted.acceptance) {
        decided.changed_by = decided.changed_by.max(changed_by(other.report, decided));
    }

    let established = counted.decision().filter(|_| counted.state() == State::Established);
    if let Some(decided) = established.filter(|decided| changed_by(other.report, decided).is_some()) {
        let said = other.report.said_before(decided.leaf);
        duplicate.decided_values.get_or_insert_with(|| said.statement().into());
    }

    duplicate.is_shown_by_both = is_shown_by_both;
    duplicate.other_leaf = Some(counted.leaf);
    duplicate.case = counted.pending_case().or(duplicate.case);
    duplicate.is_closing_withheld = counted.is_closing_withheld;
    duplicate.is_reply_withheld = false;
    duplicate.is_state_uncertain = counted.is_uncertain();
    duplicate.duplicate = Some(Duplicate::of(&counted));
    [counted, duplicate]
}

fn take_over_answers(counted: &mut Finding, duplicate: &Finding) {
    let replies = counted.reply.iter().chain(&duplicate.reply);
    counted.reply = replies.max_by_key(|reply| reply.leaf).cloned();
    counted.case = counted.pending_case().or(duplicate.pending_case()).or(counted.case).or(duplicate.case);

    if counted.closing.as_ref().is_some_and(|closing| closing.ruling() == Ruling::PartlyUpheld) {
        // That closing leaves the state to an acceptance, and then to the records.
        counted.acceptance = counted.acceptance.take().or_else(|| duplicate.acceptance.clone());
        if duplicate.is_in_the_records() {
            counted.is_corrected = false;
            counted.late_paperwork = None;
        }
    }

    // A provider that learns every outcome knows this state, whatever else may be withheld.
    let is_known = counted.is_closing_withheld && counted.is_settled_by_closing();
    counted.is_state_uncertain |= duplicate.is_state_uncertain && !is_known;
    counted.is_reply_withheld &= counted.awaits_reply();
}

/// What is new in the other side's report since a decision. The report itself is news only after a dismissal.
fn changed_by(report: &Report, decided: &Decided) -> Option<u64> {
    let corrected = report.corrections.last().map(|correction| correction.leaf);
    let reported = (decided.ruling() == Ruling::Dismissed).then_some(report.leaf);

    corrected.or(reported).filter(|leaf| *leaf > decided.leaf)
}
