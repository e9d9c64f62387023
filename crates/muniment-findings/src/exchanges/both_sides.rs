//! One use that both sides' reports show is one finding. A reply or a decision about either report applies to it.

use super::report::Report;
use crate::finding::{Decided, Duplicate, Finding, Reason, Ruling};

/// Joins each finding in a bureau's own report with the same finding in the other side's.
pub(super) fn join(findings: &mut [Finding], reports: &[Report]) {
    findings.sort_by_key(|finding| finding.leaf);
    let of_uses = findings.iter_mut().filter(|finding| finding.is_about_use());
    let (own, mut others): (Vec<_>, Vec<_>) = of_uses.partition(|finding| finding.is_in_own_record());

    for own in own {
        let Some(position) = others.iter().position(|other| is_same(own, other, reports)) else { continue };
        let other = others.remove(position);

        if last_decisions(other) > last_decisions(own) {
            count_once(other, own, reports);
        } else {
            count_once(own, other, reports);
        }
    }
}

/// The leaves of a finding's closing and acceptance, which order findings as the table of states does.
fn last_decisions(finding: &Finding) -> [Option<u64>; 2] {
    [&finding.closing, &finding.acceptance].map(|decision| decision.as_ref().map(|decided| decided.leaf))
}

fn is_same(own: &Finding, other: &Finding, reports: &[Report]) -> bool {
    let has_lost_name = other.bureau.is_none() && own.name == other.name;
    if own.kind != other.kind || own.bureau != other.bureau && !has_lost_name {
        return false;
    }

    let decided_in = [own, other].into_iter().flat_map(last_decisions).max().flatten();
    let Some(decided_in) = decided_in else {
        // One side's correction does not clear what the other side still reports.
        return own.is_in_the_records() == other.is_in_the_records();
    };

    // No correction carries a decision over to another exchange.
    let mut corrections = reports.iter().flat_map(|report| &report.corrections);
    !corrections.any(|correction| correction.field == "exchange" && correction.leaf > decided_in)
}

fn count_once(counted: &mut Finding, duplicate: &mut Finding, reports: &[Report]) {
    let is_shown_by_both = counted.is_in_the_records() == duplicate.is_in_the_records();
    counted.is_shown_by_both = is_shown_by_both;
    counted.other_leaf = Some(duplicate.leaf);
    counted.noticed_ms = counted.noticed_ms.min(duplicate.noticed_ms);

    take_over_answers(counted, duplicate);
    if is_shown_by_both && counted.late_paperwork.is_none() && duplicate.late_paperwork.is_some() {
        // One side's correction does not hide the late paperwork that the other's report needed.
        counted.late_paperwork = duplicate.late_paperwork;
        counted.is_corrected = false;
    }

    if let Some(report) = reports.iter().find(|report| report.leaf == duplicate.leaf) {
        for decided in counted.closing.iter_mut().chain(&mut counted.acceptance) {
            decided.changed_by = decided.changed_by.max(changed_by(report, decided));
        }
    }

    duplicate.is_shown_by_both = is_shown_by_both;
    duplicate.other_leaf = Some(counted.leaf);
    duplicate.is_reply_withheld = false;
    duplicate.duplicate = Some(Duplicate { of: counted.leaf, reason: counted.reason().map(Reason::into) });
}

fn take_over_answers(counted: &mut Finding, duplicate: &Finding) {
    let replies = counted.reply.iter().chain(&duplicate.reply);
    counted.reply = replies.max_by_key(|reply| reply.leaf).cloned();
    counted.case = counted.case.or(duplicate.case);

    if counted.closing.as_ref().is_some_and(|closing| closing.ruling() == Ruling::PartlyUpheld) {
        // That closing leaves the state to an acceptance, and then to the records.
        counted.acceptance = counted.acceptance.take().or_else(|| duplicate.acceptance.clone());
        if duplicate.is_in_the_records() {
            counted.is_corrected = false;
            counted.late_paperwork = None;
        }
    }
    counted.is_reply_withheld &= counted.awaits_reply();
}

/// What is new in the other side's report since a decision. The report itself is news only after a dismissal.
fn changed_by(report: &Report, decided: &Decided) -> Option<u64> {
    let corrected = report.corrections.last().map(|correction| correction.leaf);
    let reported = (decided.ruling() == Ruling::Dismissed).then_some(report.leaf);

    corrected.or(reported).filter(|leaf| *leaf > decided.leaf)
}
