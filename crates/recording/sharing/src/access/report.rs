//! Drafts one side's report of an access.

use muniment_core::v1::{AccessExecuted, Side, Time};
use muniment_core::{LeafIndex, UnixMillis, Verdict};
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1::{CheckAccessRequest, check_access_request};
use muniment_reader::DAY_MS;
use muniment_reader::words::time;

use super::{Access, Citation, TypedAccess, if_offered, omissions};
use crate::RefusalKind::Invalid;
use crate::{Draft, Result, Sharing};

/// How far this machine's clock may be behind that of a typed time. It is well within what flag T02 allows.
const CLOCK_MARGIN_MS: u64 = 60_000;

impl Sharing<'_> {
    /// Drafts the caller's report of an access, covered or not, and gives the flags that it would get. Those are
    /// unknown if it cites a grant that the caller may not read, as the recipient of passed-on data does.
    ///
    /// # Errors
    /// As [`Self::access`], or if the caller is no party, has reported it already or leaves out rows under a quota.
    /// Unless `as_typed` is set, also if a value looks like a mistake, or another limited one is left out.
    pub async fn report_access(&self, mut typed: TypedAccess) -> Result<(Draft, Option<Verdict>)> {
        typed.at = typed.at.map(|at| self.until_now(at)).transpose()?;

        let access = Box::pin(self.access(&typed)).await?;
        self.ensure_may_report(&access)?;

        let reports = Box::pin(self.reports_of(&access.body)).await?;
        self.ensure_unreported(&typed, &access.body, &reports)?;

        let (claimed, verdict) = Box::pin(self.date_and_try_to_judge(&typed, &access)).await?;
        if !typed.as_typed {
            self.ensure_cites_like_provider(&typed, &access.body, verdict.is_none(), &reports)?;

            if let Some(verdict) = verdict {
                Box::pin(self.ensure_plausible(&typed, &access, claimed, verdict)).await?;
            }
        }

        let mut warnings = omissions::check(&typed, &access, claimed)?;
        warnings.extend(self.compare_with_other_side(&typed, &access.body, claimed, &reports)?);

        let if_repeated = (!typed.as_typed).then(|| exchange_taken(&access.body.exchange));
        let mut draft = Draft {
            record: typed.record(&access.body, Some(claimed)),
            warnings: warnings.into(),
            if_repeated,
            is_dated: typed.at.is_some(),
        };
        if let Some(grant) = &access.cited {
            let name = RecordName::Leaf(LeafIndex(grant.leaf_index));
            draft = draft.following(self, [&Box::pin(self.client.get(name, self.freshness)).await?]);
        }
        Ok((draft, verdict))
    }

    /// Cuts off the part of a span that is still to come, which a later grant could cover.
    fn until_now(&self, at: Time) -> Result<Time> {
        if at.from_ms > self.now.0 + CLOCK_MARGIN_MS {
            let start = time(UnixMillis(at.from_ms));
            return Err(
                Invalid.because(format!("--at {start} is in the future: record an access after it happens"))
            );
        }

        Ok(Time { until_ms: at.until_ms.min(self.now.0.max(at.from_ms) + CLOCK_MARGIN_MS), ..at })
    }

    fn ensure_may_report(&self, access: &Access) -> Result<()> {
        let AccessExecuted { provider, consumer, .. } = &access.body;
        let is_foreign = |name: &str| self.parties.owner(name).is_some() && !self.owns_name(name);

        let is_outsider = is_foreign(provider) && is_foreign(consumer);
        if access.side.is_none() && !is_outsider {
            return Err(Invalid.because(format!(
                "say for whom your bureau reports: --side provider for {provider}, or --side consumer for {consumer}"
            )));
        }

        let name = if access.side == Some(Side::Consumer) { consumer } else { provider };
        self.ensure_may_use(name, &format!("report for {name}"))
    }

    /// Only a grant's parties may have an access judged under it.
    async fn date_and_try_to_judge(
        &self,
        typed: &TypedAccess,
        access: &Access,
    ) -> Result<(Time, Option<Verdict>)> {
        let cites_unreadable = access.body.authorisation.is_some() && access.cited.is_none();

        match Box::pin(self.date_and_judge(typed, &access.body)).await {
            Err(error) if error.is_not_permitted() && cites_unreadable => {
                // Nothing would notice that the grant has ended since the access.
                let remedy =
                    "your bureau may not read the cited grant: give the time of the access with --at";
                Ok((typed.at.ok_or_else(|| Invalid.because(remedy))?, None))
            }
            judged => {
                let (claimed, verdict) = judged?;
                Ok((claimed, Some(omissions::recorded_flags(verdict, &access.body))))
            }
        }
    }

    /// Without a typed time the ledger gives one, so that this machine's clock cannot cause a flag.
    async fn date_and_judge(&self, typed: &TypedAccess, body: &AccessExecuted) -> Result<(Time, Verdict)> {
        let Some(at) = typed.at else {
            let checked = self.client.check_and_date(typed.record(body, None)).await?;
            return Ok((checked.record.occurred_at.unwrap_or(Time::at(self.now)), checked.verdict));
        };

        let request = CheckAccessRequest {
            access: Some(check_access_request::Access::AccessExecuted(body.clone())),
            occurred_at: Some(at),
            actor: typed.actor.clone(),
            ..CheckAccessRequest::default()
        };
        let response = self.client.check_access(request).await?;
        Ok((at, Verdict(response.verdict.map_or(0, |verdict| verdict.bits))))
    }

    /// Fails if a typing error or the default time is the likely cause of a flag, which would be permanent.
    async fn ensure_plausible(
        &self,
        typed: &TypedAccess,
        access: &Access,
        claimed: Time,
        verdict: Verdict,
    ) -> Result<()> {
        let refuse = |doubt: String| Err(Invalid.because(doubtful(&doubt)));

        if let Some(doubt) = self.doubt_about(access, verdict).await? {
            return refuse(doubt);
        }
        if verdict == Verdict::NONE || typed.citation == Citation::None {
            return Ok(());
        }

        if let Some(cited) = typed.citation.leaf()
            && let Some(covering) = self.covering_grant(typed, &access.body, claimed).await?
        {
            return refuse(format!(
                "grant {covering} covers this access, but {cited} does not: leave out --authorisation"
            ));
        }

        // The rules judge a span by its most favourable instant.
        let last_day = Time { from_ms: claimed.from_ms.saturating_sub(DAY_MS), until_ms: claimed.end().0 };
        if typed.at.is_none()
            && let Some(covering) = self.covering_grant(typed, &access.body, last_day).await?
        {
            return refuse(format!(
                "grant {covering} stopped covering this within the last day: give the time of the access with --at"
            ));
        }
        Ok(())
    }

    async fn covering_grant(
        &self,
        typed: &TypedAccess,
        body: &AccessExecuted,
        at: Time,
    ) -> Result<Option<LeafIndex>> {
        let record = typed.record(body, Some(at));
        let found = Box::pin(self.client.find_authorisation(&record, self.freshness)).await;

        let found = if_offered(found.map_err(Into::into))?;
        Ok(found.filter(|found| found.verdict == Verdict::NONE).and_then(|found| found.leaf))
    }
}

/// Adds the way to record a fact that only looks like a mistake.
pub(super) fn doubtful(doubt: &str) -> String {
    format!("{doubt} (to record it unchanged, add --as-typed)")
}

fn exchange_taken(exchange: &str) -> String {
    doubtful(&format!(
        "exchange {exchange:?} is recorded already, by another command or by a correction of a report's ID, so \
         nothing was written: give another access its own ID"
    ))
}
