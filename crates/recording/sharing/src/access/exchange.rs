//! Compares a new report with those that have its exchange ID.

use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Side, Time};
use muniment_reader::DAY_MS;
use muniment_reader::words::time;

use super::recorded::Report;
use super::report::doubtful;
use super::{Citation, TypedAccess};
use crate::RefusalKind::{Conflict, Invalid};
use crate::{Result, Sharing};

impl Report {
    fn distance_ms(&self, time: Time) -> u64 {
        self.time.from_ms.max(time.from_ms).saturating_sub(self.time.end().0.min(time.end().0))
    }

    /// The values that both state, and that differ.
    fn differences(&self, body: &AccessExecuted) -> Vec<String> {
        let pairs = stated_values(&self.body).into_iter().zip(stated_values(body));
        pairs
            .filter(|((_, recorded), (_, new))| !recorded.is_empty() && !new.is_empty() && recorded != new)
            .map(|((name, recorded), (_, new))| format!("{name} {recorded:?}, not {new:?}"))
            .collect()
    }
}

impl Sharing<'_> {
    /// Fails if the caller has reported its side of this exchange, since a second report gets S03 or S04.
    pub(super) fn ensure_unreported(
        &self,
        typed: &TypedAccess,
        body: &AccessExecuted,
        reports: &[Report],
    ) -> Result<()> {
        let bureau = self.bureau()?;
        let own = reports.iter().filter(|report| report.submitter == bureau);
        let same_side = own.clone().filter(|report| report.body.side == body.side);
        let mut present = same_side.clone().filter(|report| report.has_id);

        let is_repeated = |report: &&Report| {
            let is_same_time = typed.at.is_none_or(|at| report.distance_ms(at) == 0);
            is_same_time && self.has_same_parties(&report.body, body) && report.differences(body).is_empty()
        };
        if let Some(Report { leaf, .. }) = present.clone().find(is_repeated) {
            return Err(Conflict.because(format!(
                "exchange {:?} is recorded already, as leaf {leaf}: for its receipt, run `muniment receipt get {leaf}`",
                body.exchange
            )));
        }

        // Readers would take an exact copy for a retry, even if it is meant as another access.
        let new = typed.record(body, typed.at);
        let is_copied = |report: &&Report| {
            report.original.body == new.body && report.original.occurred_at == new.occurred_at
        };
        if let Some(Report { leaf, .. }) = own.clone().find(is_copied) {
            return Err(Conflict.because(format!(
                "this repeats leaf {leaf} as it was before its correction: for another access, give a more exact --at"
            )));
        }

        if typed.as_typed {
            return Ok(());
        }
        if let Some(Report { leaf, .. }) = present.next_back() {
            return Err(Conflict.because(doubtful(&format!(
                "exchange {:?} is recorded already with other values, as leaf {leaf}: give another access its own \
                 ID, or change that one with `muniment record correct {leaf}`",
                body.exchange
            ))));
        }

        let had_id = |report: &&Report| matches!(&report.original.body, Some(Body::AccessExecuted(first)) if first.exchange.eq_ignore_ascii_case(&body.exchange));
        let Some(renamed) = same_side.clone().find(had_id) else { return Ok(()) };
        Err(Conflict.because(doubtful(&format!(
            "leaf {} had the exchange ID {:?} until it was corrected to {:?}. If this is another access, keep its \
             ID: it may get flag S03, whose finding that correction clears",
            renamed.leaf, body.exchange, renamed.body.exchange
        ))))
    }

    /// The recipient of passed-on data can neither find nor check the grant. So its citation is compared with the
    /// provider's.
    pub(super) fn ensure_cites_like_provider(
        &self,
        typed: &TypedAccess,
        body: &AccessExecuted,
        is_grant_withheld: bool,
        reports: &[Report],
    ) -> Result<()> {
        let is_providers = |report: &&Report| {
            let is_from_owner = self.parties.owner(&body.provider) == Some(report.submitter);
            let is_same_exchange = report.has_id && self.has_same_parties(&report.body, body);
            is_from_owner && is_same_exchange && report.body.side() == Side::Provider
        };
        let providers = reports.iter().rfind(is_providers).and_then(|report| report.body.authorisation);

        let doubt = match (body.authorisation, providers) {
            (None, Some(grant)) if typed.citation == Citation::Auto => format!(
                "the provider's report cites grant {leaf}: if it passed the data on under that grant, add \
                 --authorisation {leaf}",
                leaf = grant.index
            ),
            (Some(grant), _) if is_grant_withheld && providers != Some(grant) => format!(
                "your bureau may not read grant {}, and sees no report of this exchange in which the provider \
                 cites it: check the number",
                grant.index
            ),
            _ => return Ok(()),
        };
        Err(Invalid.because(doubtful(&doubt)))
    }

    /// Warns of what will not match the other side's report. Nothing is copied from it: each side speaks for itself.
    pub(super) fn compare_with_other_side(
        &self,
        typed: &TypedAccess,
        body: &AccessExecuted,
        claimed: Time,
        reports: &[Report],
    ) -> Result<Option<String>> {
        let is_other_side = |report: &&Report| {
            report.has_id && report.body.side != body.side && self.has_same_parties(&report.body, body)
        };
        let Some(other) =
            reports.iter().filter(is_other_side).min_by_key(|report| report.distance_ms(claimed))
        else {
            return Ok(None);
        };

        let subject = format!("the other side's report, leaf {},", other.leaf);
        if other.distance_ms(claimed) > DAY_MS {
            let dated = format!("{subject} is dated {}", time(UnixMillis(other.time.from_ms)));
            if typed.at.is_none() && !typed.as_typed {
                return Err(
                    Invalid.because(doubtful(&format!("{dated}: give the time of the access with --at")))
                );
            }
            return Ok(Some(format!("{dated}, so the two may not be paired")));
        }

        let differences = other.differences(body).join("; ");
        let remedy = "The side that is wrong can use `muniment record correct`";
        Ok((!differences.is_empty()).then(|| format!("{subject} has {differences}. {remedy}")))
    }

    fn has_same_parties(&self, one: &AccessExecuted, other: &AccessExecuted) -> bool {
        self.is_same_party(&one.provider, &other.provider)
            && self.is_same_party(&one.consumer, &other.consumer)
    }
}

/// A value that is not stated is empty.
fn stated_values(body: &AccessExecuted) -> [(&'static str, String); 5] {
    let outcome = body.outcome().as_str_name().trim_start_matches("OUTCOME_").to_lowercase();

    [
        ("data set", body.data_set.clone()),
        ("items", body.items.join(", ")),
        ("purpose", body.purpose.clone()),
        ("outcome", if body.outcome == 0 { String::new() } else { outcome }),
        ("rows", if body.rows == 0 { String::new() } else { body.rows.to_string() }),
    ]
}
