//! Finds how far back in claimed time a list must read to have all that happened since a time of the ledger.

use std::collections::BTreeSet;
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::limits::LATE_REPORT_MS;
use muniment_core::v1::{Period, Question};
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_reader::Result;
use muniment_reader::reads::{get_each, of_kinds};

use crate::context::expired_report_time;
use crate::exchanges::margin_ms;
use crate::finding::{Finding, FindingType};
use crate::follow_up::Decision;
use crate::read::Evaluator;

pub(crate) fn arose_in(finding: &Finding, period: &Range<UnixMillis>) -> bool {
    accepted_to_arise_in(finding, period).contains(&UnixMillis(finding.accepted_ms))
}

/// A half goes missing a day after its report, and must still reach those who ask since their last look.
pub fn accepted_to_arise_in(finding: &Finding, period: &Range<UnixMillis>) -> Range<UnixMillis> {
    let is_missing = finding.kind() == FindingType::Missing && finding.decision().is_none();
    let delay_ms = if is_missing { LATE_REPORT_MS } else { 0 };
    UnixMillis(period.start.0.saturating_sub(delay_ms))..period.end
}

/// The earliest claimed time that a finding can have if it arose at or after `since`, or has returned to
/// one of the `deciders`.
pub(crate) async fn earliest_claimed(
    evaluator: &mut Evaluator<'_>,
    since: UnixMillis,
    deciders: BTreeSet<BureauNumber>,
) -> Result<UnixMillis> {
    if since.0 <= LATE_REPORT_MS {
        return Ok(UnixMillis(0));
    }

    let mut earliest = earliest_touched(evaluator, since).await?;
    for decider in deciders {
        let returned = Box::pin(earliest_returned(evaluator, decider)).await?;
        earliest = earliest.min(returned.unwrap_or(earliest));
    }
    Ok(earliest)
}

/// Looks at the records that were accepted, corrected or decided since a time.
async fn earliest_touched(evaluator: &mut Evaluator<'_>, since: UnixMillis) -> Result<UnixMillis> {
    let plan = evaluator.plan().await?;
    let from_ms = since.0.saturating_sub(LATE_REPORT_MS);
    let corrections = evaluator.corrections();
    let deliveries = [Kind::DataDelivered, Kind::DeliveryAcknowledged].map(Kind::number);

    let mut earliest_ms = from_ms;
    let mut visit = |found: &LedgerRecord| {
        if evaluator.context.is_expired(found) {
            earliest_ms = earliest_ms.min(expired_report_time(found).0);
        } else if found.record.is_some() {
            let corrected = corrections.of(found).filter_map(|correction| correction.new_start());
            let start = corrected.fold(found.stub.occurred_at, UnixMillis::min);
            // The other half may be that much older, and differs only now.
            let margin = margin_ms(deliveries.contains(&found.stub.kind));
            earliest_ms = earliest_ms.min(start.0.saturating_sub(margin));
        }
        Ok(())
    };

    let kinds: Vec<Kind> =
        Kind::TABLE.iter().map(|row| row.kind).filter(|kind| kind.is_submitted()).collect();
    let question = Question { accepted: Some(Period { from_ms, to_ms: 0 }), ..of_kinds(&kinds) };
    Box::pin(plan.scan(evaluator.source, question, evaluator.basis.end, &mut visit)).await?;

    let older: BTreeSet<_> = corrections
        .all()
        .filter(|(_, correction)| correction.accepted_at.0 >= from_ms)
        .map(|(leaf, _)| leaf)
        .chain(evaluator.context.follow_up.decided_since(since))
        .collect();
    get_each(evaluator.source, older, &mut visit).await?;

    Ok(UnixMillis(earliest_ms))
}

/// Looks at what a bureau has decided: the corrected reports, and all uses, which late paperwork changes without
/// naming its record.
async fn earliest_returned(
    evaluator: &mut Evaluator<'_>,
    decider: BureauNumber,
) -> Result<Option<UnixMillis>> {
    let follow_up = &evaluator.context.follow_up;
    let corrected: BTreeSet<LeafIndex> = evaluator.corrections().all().map(|(target, _)| target).collect();
    let may_return = |leaf: &LeafIndex, decision: &Decision| {
        let is_about_report =
            matches!(decision.kind, FindingType::Missing | FindingType::Differs | FindingType::Form);
        decision.decider == decider.0 && (!is_about_report || corrected.contains(leaf))
    };
    let leaves: Vec<LeafIndex> = follow_up
        .decided_since(UnixMillis(0))
        .filter(|leaf| follow_up.decisions(*leaf, &[]).iter().any(|decision| may_return(leaf, decision)))
        .collect();

    let records = evaluator.get_all(leaves).await?;
    let views = evaluator.views(&records).await?;

    let findings = views.iter().flat_map(|view| &view.findings);
    let returned = findings.filter(|finding| finding.returns_to() == Some(decider.0));
    Ok(returned.map(|finding| UnixMillis(finding.occurred_ms)).min())
}
