//! A record that is ready for review.

use muniment_client::{Client, LedgerRecord, Prepared};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Record, Role, Time, Visibility};
use muniment_core::{BureauNumber, Condition, Nature, record};
use muniment_reader::ReadPoint;

use crate::RefusalKind::Invalid;
use crate::{Result, Sharing, Warnings};

/// A record that has not been submitted. [`Self::prepare`] completes and checks it.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The record.
    pub record: Record,
    /// Consequences that its author may not expect.
    pub warnings: Warnings,
    /// Set for an access whose exchange ID must be free. It is what to tell the author if the ledger answers
    /// with a duplicate that has no leaf.
    pub if_repeated: Option<String>,
    /// Whether its author has stated when it occurred. Otherwise it occurs now.
    pub is_dated: bool,
}

impl Draft {
    /// Completes and checks the record, and gives it a request ID with its condition.
    pub fn prepare(&self, client: &Client, read_point: ReadPoint) -> Result<Prepared> {
        let mut prepared = client.prepare(self.record.clone())?;
        let is_decision =
            record::kind(&self.record).is_some_and(|kind| kind.row().nature == Nature::Decision);

        if self.if_repeated.is_some() {
            prepared.request_id = prepared.request_id.with_condition(Condition::FreeExchange);
        } else if is_decision {
            prepared.request_id = read_point.condition(prepared.request_id);
        }
        Ok(prepared)
    }

    /// Makes it confidential if one of the records that it follows is.
    pub(crate) fn following<'a>(
        mut self,
        sharing: &Sharing<'_>,
        earlier: impl IntoIterator<Item = &'a LedgerRecord>,
    ) -> Self {
        let confidential = earlier.into_iter().filter(|found| found.stub.confidential).last();
        let Some(record) = confidential.and_then(|found| found.record.as_ref()) else { return self };

        if !sharing.is_supervisor(BureauNumber(record.supervisor)) {
            let problem = format!(
                "it follows a confidential record, but {} is no supervisor",
                sharing.bureaus.label(record.supervisor)
            );

            // Another bureau must not be able to get the caller's record flagged. But it may have recorded the
            // caller's own entry or licence, which a plain record would disclose.
            let is_own = sharing.client.bureau() == Some(BureauNumber(record.submitter));
            let is_taken_over = matches!(
                self.record.body,
                Some(
                    Body::CatalogueUpdated(_)
                        | Body::LicenceIssued(_)
                        | Body::LicenceChanged(_)
                        | Body::LicenceSuspended(_)
                        | Body::LicenceRevoked(_)
                )
            );
            if !is_own && !is_taken_over {
                self.warnings.push(format!("{problem}, so this one is not confidential"));
                return self;
            }
            self.warnings.push(format!("{problem}, so it gets flag V01"));
        }

        self.record.visibility = record.visibility;
        self.record.supervisor = record.supervisor;
        self
    }
}

impl Sharing<'_> {
    /// A record of something that happens now.
    pub(crate) fn draft(&self, body: Body) -> Draft {
        let record = Record { occurred_at: Some(Time::at(self.now)), body: Some(body), ..Record::default() };
        Draft { record, warnings: Warnings::default(), if_repeated: None, is_dated: false }
    }

    /// As [`Self::draft`] for a fact, which must name the system that acted.
    pub(crate) fn draft_fact(&self, body: Body) -> Draft {
        let mut draft = self.draft(body);
        draft.record.actor = Some(Actor { system: "system:muniment".to_owned(), ..Actor::default() });
        draft
    }

    fn is_supervisor(&self, number: BureauNumber) -> bool {
        self.bureaus
            .0
            .get(&number.0)
            .is_some_and(|bureau| bureau.state.roles.contains(&Role::Supervisor.into()))
    }

    /// Makes a draft confidential, under a supervising bureau.
    ///
    /// # Errors
    /// If that bureau is unknown, or is no supervisor.
    pub fn make_confidential(&self, draft: &mut Draft, supervisor: &str) -> Result<()> {
        let number = self.find_bureau(supervisor)?;
        if !self.is_supervisor(number) {
            return Err(Invalid.because(format!("{supervisor} is no supervisor: see `muniment bureau list`")));
        }

        draft.record.set_visibility(Visibility::Hidden);
        draft.record.supervisor = number.0;
        Ok(())
    }
}
