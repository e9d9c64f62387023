//! Why a permit is denied, and the record of the attempt.

use std::fmt;

use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUse, Outcome, Record};
use muniment_core::{Flag, LeafIndex, Verdict};
use muniment_proto::v1::CheckAccessResponse;

use crate::flag_meaning::{meaning, meaning_for_planned};
use crate::licence_status::LicenceStatus;
use crate::submit::Submitted;

/// Why an access or a licence's use is not allowed. It rests on one member's word.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Denial {
    /// The flags that the check found. An unknown licence has none.
    pub verdict: Verdict,
    /// Each of those flags, with what it says about this request.
    pub reasons: Vec<(Flag, &'static str)>,
    /// For the use of a licence, its status.
    pub licence_status: Option<LicenceStatus>,
    /// The grant by which it was judged.
    pub grant: Option<LeafIndex>,
    /// As [`crate::FoundAuthorisation::unconfirmed`].
    pub unconfirmed: Option<LeafIndex>,
    /// The record of the refused access, or of the licence as only checked. There is none if consent is missing, or if
    /// it could not be written.
    pub attempt: Option<Submitted>,
}

impl Denial {
    /// `None` if the check allows the record.
    pub(super) fn of(
        verdict: Verdict,
        check: &CheckAccessResponse,
        record: &Record,
        unconfirmed: Option<LeafIndex>,
    ) -> Option<Self> {
        let is_licence = matches!(record.body, Some(Body::LicenceUsed(_)));
        let licence_status = is_licence.then(|| LicenceStatus::from(check.licence_status()));

        let is_allowed =
            verdict == Verdict::NONE && licence_status.is_none_or(|status| status == LicenceStatus::Valid);
        let reason = |flag: Flag| match &record.body {
            Some(Body::AccessExecuted(access)) => (flag, meaning_for_planned(flag, access)),
            _ => (flag, meaning(flag)),
        };

        (!is_allowed).then(|| Self {
            verdict,
            reasons: verdict.flags().map(reason).collect(),
            licence_status,
            grant: cited(record),
            unconfirmed,
            attempt: None,
        })
    }

    /// The record that says that nothing was served. Without consent, even that would be a finding.
    pub(super) fn attempt_of(&self, mut record: Record) -> Option<Record> {
        match &mut record.body {
            Some(Body::AccessExecuted(access)) => {
                access.set_outcome(Outcome::Refused);
                access.rows = 0;
                access.subjects = 0;
                access.response_bytes = 0;
                access.response_digest.clear();
            }
            Some(Body::LicenceUsed(used)) if !self.verdict.has(Flag::L02) => {
                used.set_mode(LicenceUse::Checked)
            }
            _ => return None,
        }
        Some(record)
    }
}

impl fmt::Display for Denial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.licence_status.filter(|status| *status != LicenceStatus::Valid), self.grant) {
            (Some(status), _) => return write!(f, "denied: the licence is {status}"),
            (None, Some(grant)) => write!(f, "denied with {} under the grant at leaf {grant}", self.verdict)?,
            (None, None) => write!(f, "denied with {}", self.verdict)?,
        }

        let reasons: Vec<&str> = self.reasons.iter().map(|(_, reason)| *reason).collect();
        write!(f, ": {}", reasons.join("; "))
    }
}
