//! Suspending, resuming and revoking a licence from [`Sharing::own_licence`].

use std::collections::BTreeMap;

use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceRevoked, LicenceSuspended};
use muniment_reader::words::time;
use muniment_state_machine::state::period::Period;

use super::{Licence, is_cancelled, stated, typed_period};
use crate::RefusalKind::Invalid;
use crate::history::body;
use crate::{Draft, Result, Sharing};

const NOT_EARLIER: &str = "it takes effect when it is recorded, not earlier";

impl Sharing<'_> {
    /// Drafts a suspension. By default it starts now, and has no end.
    ///
    /// # Errors
    /// If the period is over, or the licence is revoked or already suspended for all of it.
    pub async fn suspend_licence(
        &self,
        licence: &Licence,
        from: Option<UnixMillis>,
        until: Option<UnixMillis>,
        reason: &str,
    ) -> Result<Draft> {
        self.require_licence_rules().await?;
        licence.ensure_unrevoked()?;
        let period = typed_period(from.unwrap_or(licence.now), until)?;

        let Some(remaining) = period.overlap(&Period { from: licence.now, ..Period::ALWAYS }) else {
            return Err(Invalid.because(format!("--until is in the past, but {NOT_EARLIER}")));
        };
        if licence.is_suspended_throughout(&remaining) {
            return Err(licence.conflict(
                "is suspended already for that time. To end a suspension earlier, use `muniment licence resume`",
            ));
        }

        let mut draft = self.draft_suspension(licence, &period, reason);
        if period.from < licence.now {
            draft.warnings.push(NOT_EARLIER.to_owned());
        }
        Ok(draft)
    }

    /// Drafts the end of each suspension that runs at a time, by default now. There is at least one draft, and the
    /// first has the warnings.
    ///
    /// # Errors
    /// If the licence is revoked, or not suspended then.
    pub async fn resume_licence(
        &self,
        licence: &Licence,
        at: Option<UnixMillis>,
        reason: &str,
    ) -> Result<Vec<Draft>> {
        self.require_licence_rules().await?;
        licence.ensure_unrevoked()?;
        let at = at.unwrap_or(licence.now);

        let mut drafts = Vec::new();
        for Period { from, .. } in licence.stated_suspensions_at(at) {
            let shortened = Period { from, until: at.max(UnixMillis(from.0 + 1)) };
            drafts.push(self.draft_suspension(licence, &shortened, reason));
        }

        let Some(first) = drafts.first_mut() else {
            return Err(licence.conflict(&format!(
                "has no suspension to end at {}. To cancel a scheduled one, give its start as --at",
                time(at)
            )));
        };

        if at < licence.now {
            first.warnings.push("it ends in the past, so the uses since then count as valid".to_owned());
        }
        for later in licence.suspensions(licence.newest()).filter(|period| period.from > at.max(licence.now))
        {
            first.warnings.push(format!("it is suspended again from {}", time(later.from)));
        }
        Ok(drafts)
    }

    /// Drafts a revocation, from `effective` or else from when it is recorded.
    ///
    /// # Errors
    /// If the licence is revoked by then.
    pub fn revoke_licence(
        &self,
        licence: &Licence,
        effective: Option<UnixMillis>,
        reason: &str,
    ) -> Result<Draft> {
        licence.ensure_unrevoked()?;

        let from = effective.unwrap_or(licence.now);
        if let Some(known) = licence.newest().revoked_from.filter(|known| *known <= from) {
            let problem = format!("is revoked from {}, which can only be brought forward", time(known));
            return Err(licence.conflict(&problem));
        }

        let revocation = LicenceRevoked {
            licence: licence.number.clone(),
            issuer: licence.issuer.clone(),
            effective_ms: from.0,
            reason: reason.to_owned(),
        };

        let mut draft = self.draft_about(licence, Body::LicenceRevoked(revocation));
        draft.warnings.extend((from < licence.now).then(|| NOT_EARLIER.to_owned()));
        Ok(draft)
    }

    fn draft_suspension(&self, licence: &Licence, period: &Period, reason: &str) -> Draft {
        let suspension = LicenceSuspended {
            licence: licence.number.clone(),
            issuer: licence.issuer.clone(),
            period: Some(stated(period)),
            reason: reason.to_owned(),
        };
        self.draft_about(licence, Body::LicenceSuspended(suspension))
    }
}

impl Licence {
    fn is_suspended_throughout(&self, period: &Period) -> bool {
        self.terms().all(|term| {
            let Some(part) = term.held.overlap(period) else { return true };
            term.suspensions.iter().any(|known| known.from <= part.from && part.until <= known.until)
        })
    }

    /// The suspensions that run at a time, as their records state them. A record ends a suspension by repeating
    /// that start, while the replay has only the time from its acceptance.
    fn stated_suspensions_at(&self, at: UnixMillis) -> impl Iterator<Item = Period> {
        let term = self.replayed.term_at(at);
        let mut by_start = BTreeMap::new();

        for found in self.decisions.iter().filter(|found| found.leaf > term.issue) {
            if let Some(Body::LicenceSuspended(suspension)) = body(found) {
                let period = Period::of(suspension.period.as_ref());
                by_start.insert(period.from, period);
            }
        }
        by_start.into_values().filter(move |period| period.contains(at) && !is_cancelled(period))
    }
}
