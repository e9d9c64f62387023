//! A provider's covered report covers the consumer's report of the same access, if that only lacks the citation.
//!
//! The recipient of passed-on data may not read the grant, and so cannot find it. The ledger has compared the grant
//! with the provider's report alone, so the consumer's must state nothing more.
//!
//! The reverse does not hold. The rules do not ask whether a cited grant is the provider's, so a consumer could answer
//! a provider's report with a grant that it has made itself.

use muniment_core::limits::FUTURE_MS;
use muniment_core::{Flag, Verdict};

use super::exchange::{Exchange, Status};
use super::report::Report;
use crate::finding::{Finding, LatePaperwork};

/// The fields that the rules compare with a grant only if a report states them.
const CHECKED_IF_STATED: [&str; 3] = ["items", "purpose", "rows"];

/// Clears or removes the findings that the provider's report covers. Their reports must still have them.
pub(super) fn apply(exchange: &mut Exchange) {
    if exchange.may_lack_half() {
        return assume_expired_cover(exchange);
    }

    let is_pair = matches!(exchange.status(), Status::Matched | Status::Mismatched) && !exchange.is_claim;
    let [one, other] = &mut exchange.reports[..] else { return };
    let (provider, consumer) = if one.is_consumer { (&*other, one) } else { (&*one, other) };

    if !is_pair || !speaks_for(provider, consumer) {
        return;
    }

    let mut findings = std::mem::take(&mut consumer.findings);
    findings.retain_mut(|finding| {
        if !only_lacks_citation(finding) {
            return true;
        }

        let was_never_open = provider.is_covered && is_settled_before(provider, consumer);
        if was_never_open && !is_followed_up(finding) {
            exchange.covered_by_provider.push(finding.leaf);
            return false;
        }

        clear(finding, provider, consumer);
        true
    });
    consumer.findings = findings;
}

/// The expiry of a provider's report must not give the consumer's a finding.
fn assume_expired_cover(exchange: &mut Exchange) {
    let is_excused = |report: &&mut Report| report.is_consumer && report.is_accepted_near_floor;
    let Some(consumer) = exchange.reports.first_mut().filter(is_excused) else { return };

    let removed =
        consumer.findings.extract_if(.., |finding| only_lacks_citation(finding) && !is_followed_up(finding));
    exchange.covered_by_provider.extend(removed.map(|finding| finding.leaf));
}

/// Whether another bureau's report cites a grant for all that the consumer's states.
fn speaks_for(provider: &Report, consumer: &Report) -> bool {
    let is_independent = provider.submitter != consumer.submitter && !provider.is_unattributed();
    let is_cited = !provider.value("authorisation").is_empty();

    let is_checked = |field: &&str| consumer.value(field).is_empty() || !provider.value(field).is_empty();
    // A grant need cover only one instant of a claimed time, and a historic report may precede its grant.
    let is_same_time = consumer.from_ms <= provider.from_ms.saturating_add(FUTURE_MS)
        && provider.last_ms <= consumer.last_ms.saturating_add(FUTURE_MS)
        && (consumer.is_historic || !provider.is_historic);

    // Other rows or bytes are a finding of their own, and do not make the use less lawful.
    let is_same_use = provider.agrees_on_use(consumer);

    is_independent && is_cited && is_same_use && is_same_time && CHECKED_IF_STATED.iter().all(is_checked)
}

/// A finding that a decision has joined with the other side's follows that one.
fn only_lacks_citation(finding: &Finding) -> bool {
    finding.is_outside_grant()
        && Verdict(finding.flags) == Verdict::NONE.with(Flag::A01)
        && finding.is_in_the_records()
        && finding.other_leaf.is_none()
}

fn is_settled_before(provider: &Report, consumer: &Report) -> bool {
    let is_first = provider.last_change() < consumer.leaf;
    is_first && late_paperwork(provider).is_none() && consumer.corrections.is_empty()
}

/// The grantor's last record that a report needed.
fn late_paperwork(report: &Report) -> Option<LatePaperwork> {
    let all = report.findings.iter().filter_map(|finding| finding.late_paperwork);
    all.max_by_key(|paperwork| paperwork.leaf)
}

fn is_followed_up(finding: &Finding) -> bool {
    finding.reply.is_some() || finding.case.is_some() || finding.first_decided_in.is_some()
}

/// Leaves the finding open, unless the provider's report is covered today.
fn clear(finding: &mut Finding, provider: &Report, consumer: &Report) {
    if !provider.is_covered {
        finding.is_state_uncertain |= provider.cites_withheld;
        return;
    }

    let own_cover = LatePaperwork { leaf: provider.last_change(), bureau: provider.submitter, delay_ms: 0 };
    let later_cover = late_paperwork(provider);
    let cover = later_cover.unwrap_or(own_cover);

    // A citation that the consumer has added itself stays unchecked for those who may not read the grant.
    if consumer.value("authorisation").is_empty() || later_cover.is_some() {
        finding.late_paperwork = Some(cover);
    } else {
        finding.is_corrected = true;
    }
    finding.is_not_rechecked = false;
    finding.is_reply_withheld &= finding.awaits_reply();

    for decided in finding.closing.iter_mut().chain(&mut finding.acceptance) {
        decided.changed_by = decided.changed_by.max(Some(cover.leaf).filter(|leaf| *leaf > decided.leaf));
    }
}
