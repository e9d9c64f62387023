//! Checks a licence, and records its use in a way that does not accuse an honest user.
//!
//! Flags cannot show that a licence is genuine, because an unknown one raises none. Only its status can.

use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUse, Record, Time};
use muniment_core::{Flag, UnixMillis, Verdict};
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};

use crate::checked_access::{invalid, request_for};
use crate::client::Client;
use crate::error::Error;
use crate::licence_status::LicenceStatus;
use crate::submit::Submitted;

/// The flags of a late or early report. They say nothing about a licence at a given time.
const REPORTING_FLAGS: Verdict = Verdict::NONE.with(Flag::T01).with(Flag::T02);

/// Options of [`Client::check_licence`].
#[derive(Clone, Copy, Debug, Default)]
pub struct LicenceCheckOptions {
    /// Whether to submit [`LicenceCheck::record`], and wait for its receipt.
    pub record: bool,
    /// A stale check needs no majority, but may miss a revocation and cannot be recorded.
    pub freshness: Freshness,
}

/// The result of [`Client::check_licence`]. It rests on one member's word.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LicenceCheck {
    /// The licence's status at `judged_at`.
    pub status: LicenceStatus,
    /// Whether the licence requires its holder's consent, but the use states none.
    pub is_consent_missing: bool,
    /// The flags that the check found.
    pub verdict: Verdict,
    /// The time for which the licence was judged.
    pub judged_at: UnixMillis,
    /// The dated record of the use. Unless the use is allowed, its mode says that the licence was only checked.
    ///
    /// There is none for a given time or a stale check. Nor is there one if consent is missing, because even a
    /// check without consent would be a finding against the relying bureau.
    pub record: Option<Record>,
    /// The record's leaf and receipt, if it was submitted.
    pub submitted: Option<Submitted>,
}

impl LicenceCheck {
    /// Whether the licence is valid, and the use breaks no rule.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.status == LicenceStatus::Valid && self.verdict == Verdict::NONE
    }

    fn new(verdict: Verdict, response: &CheckAccessResponse) -> Self {
        Self {
            status: response.licence_status().into(),
            is_consent_missing: verdict.has(Flag::L02),
            verdict: Verdict(verdict.0 & !REPORTING_FLAGS.0),
            judged_at: UnixMillis(response.judged_at_ms),
            record: None,
            submitted: None,
        }
    }

    /// The record of a linearizable check of the present.
    fn dated(&self, mut planned: Record) -> Record {
        if !self.is_allowed()
            && let Some(Body::LicenceUsed(used)) = &mut planned.body
        {
            used.set_mode(LicenceUse::Checked);
        }

        planned.occurred_at = Some(Time::at(self.judged_at));
        planned
    }
}

impl Client {
    /// Tells whether a licence is valid, and optionally records its use.
    ///
    /// `planned` is the record of the use. If it has a time, the licence is judged for that time. Otherwise the
    /// check dates it as [`Self::check_and_date`] does, so a revocation that the check did not see does not flag
    /// it. Without a mode, the licence counts as only checked.
    ///
    /// # Errors
    /// [`Error::Record`] if `planned` is of another kind, or if a stale check or one for a given time is to be
    /// recorded. Otherwise as for any read, and for [`Self::submit`].
    ///
    /// Calling again after [`Error::OutcomeUnknown`] may record a second use. To avoid that, prepare and submit
    /// [`LicenceCheck::record`] yourself.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client) -> Result<(), Box<dyn std::error::Error>> {
    /// use muniment_client::LicenceCheckOptions;
    /// use muniment_core::v1;
    ///
    /// let planned = v1::Record {
    ///     actor: Some(v1::Actor { system: "system:counter".into(), ..Default::default() }),
    ///     body: Some(v1::record::Body::LicenceUsed(v1::LicenceUsed {
    ///         licence: "licence:F-17".into(),
    ///         issuer: "bureau:bozhou".into(),
    ///         relying: "bureau:hefei".into(),
    ///         mode: v1::LicenceUse::Shown.into(),
    ///         ..Default::default()
    ///     })),
    ///     ..Default::default()
    /// };
    ///
    /// let options = LicenceCheckOptions { record: true, ..Default::default() };
    /// let check = client.check_licence(planned, options).await?;
    /// if check.is_allowed() {
    ///     // Rely on the licence here.
    /// } else if check.is_consent_missing {
    ///     println!("ask for the holder's consent");
    /// } else {
    ///     println!("{}", check.status);
    /// }
    ///
    /// if let Some(receipt) = check.submitted.and_then(|submitted| submitted.receipt) {
    ///     std::fs::write("receipt.txt", &receipt.text)?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn check_licence(
        &self,
        mut planned: Record,
        options: LicenceCheckOptions,
    ) -> Result<LicenceCheck, Error> {
        let Some(Body::LicenceUsed(used)) = &mut planned.body else {
            return Err(invalid("body", "must be the use of a licence").into());
        };
        if used.mode == i32::from(LicenceUse::Unspecified) {
            used.set_mode(LicenceUse::Checked);
        }

        let occurred_at = planned.occurred_at.take();
        let is_current = occurred_at.is_none() && options.freshness == Freshness::Linearizable;
        if options.record && !is_current {
            let detail = "is set by a check that is recorded: leave it out, and allow no stale read";
            return Err(invalid("occurred_at", detail).into());
        }

        let request = CheckAccessRequest {
            occurred_at,
            stale_ok: options.freshness.into(),
            settle: is_current,
            ..request_for(&planned)?
        };
        let (verdict, response) = self.verdict_for(request).await?;

        let mut check = LicenceCheck::new(verdict, &response);
        if is_current && !check.is_consent_missing {
            check.record = Some(check.dated(planned));
        }

        if options.record
            && let Some(record) = &check.record
        {
            let prepared = self.prepare(record.clone())?;
            check.submitted = Some(Box::pin(self.submit(&prepared, Level::Cosigned)).await?);
        }
        Ok(check)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_absent_or_later_status_allows_nothing() {
        for licence_status in [0, 99] {
            let response = CheckAccessResponse { licence_status, ..CheckAccessResponse::default() };
            let check = LicenceCheck::new(Verdict::NONE, &response);

            assert_eq!(check.status, LicenceStatus::CannotTell);
            assert!(!check.is_allowed());
        }
    }
}
