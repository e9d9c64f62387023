//! A member's word on the flagged uses of a licence whose decisions the caller cannot read.
//!
//! A relying bureau may not read a renewal, but any bureau may ask whether a licence was valid at some time. The
//! response says nothing about the holder. It is not signed, and so can only clear a flag.

use std::collections::BTreeMap;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUse, LicenceUsed, Record, Time};
use muniment_core::{LeafIndex, Verdict};
use muniment_proto::v1::check_access_request::Access;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse, LicenceStatus};
use muniment_reader::reads::CONCURRENCY;
use muniment_reader::{Error, Parties, Result, Source};

use super::LicenceKey;

/// All of a use on which L01 and L02 depend. The member is told nothing else.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Check {
    pub(super) licence: LicenceKey,
    from_ms: u64,
    until_ms: u64,
    consent_digest: Vec<u8>,
}

impl Check {
    /// `None` unless the record is the use of a licence.
    pub(super) fn of(record: &Record, parties: &Parties) -> Option<Self> {
        let Some(Body::LicenceUsed(used)) = &record.body else { return None };
        let Time { from_ms, until_ms } = record.occurred_at?;

        let licence = LicenceKey::of_use(parties, used);
        Some(Self { licence, from_ms, until_ms, consent_digest: used.consent_digest.clone() })
    }

    fn request(&self) -> CheckAccessRequest {
        let used = LicenceUsed {
            licence: self.licence.number.clone(),
            issuer: self.licence.issuer.clone(),
            // Some name is required, and none changes the result.
            relying: self.licence.issuer.clone(),
            // A mere check can be spared L02.
            mode: LicenceUse::Shown.into(),
            consent_digest: self.consent_digest.clone(),
            ..LicenceUsed::default()
        };

        CheckAccessRequest {
            access: Some(Access::LicenceUsed(used)),
            occurred_at: Some(Time { from_ms: self.from_ms, until_ms: self.until_ms }),
            as_corrected: true,
            ..CheckAccessRequest::default()
        }
    }
}

/// What a member has said about one check.
#[derive(Debug)]
pub(super) struct Checked {
    verdict: Verdict,
    /// The first leaf that the member had not applied.
    end: LeafIndex,
}

impl Checked {
    /// `None` unless the member says that it knows the licence. An unknown one has no flags either.
    fn of(response: CheckAccessResponse) -> Option<Self> {
        if matches!(response.licence_status(), LicenceStatus::Unspecified | LicenceStatus::Unknown) {
            return None;
        }
        Some(Self { verdict: Verdict(response.verdict?.bits), end: LeafIndex(response.header?.tree_size) })
    }

    /// The flags that the use at a leaf would get today. `None` if the member lacks that leaf, since it may also
    /// lack the revocation before it.
    pub(super) fn flags_for(&self, report: LeafIndex) -> Option<Verdict> {
        (report < self.end).then_some(self.verdict)
    }
}

/// Makes one call for each check. Those that the member cannot tell are left out.
pub(super) async fn ask(source: &dyn Source, checks: Vec<Check>) -> Result<BTreeMap<Check, Checked>> {
    let call = |check: Check| async move {
        let response = source.check(check.request()).await?;
        Ok::<_, Error>(response.and_then(Checked::of).map(|checked| (check, checked)))
    };
    let mut responses = stream::iter(checks).map(call).buffered(CONCURRENCY).boxed();

    let mut told = BTreeMap::new();
    while let Some(response) = responses.try_next().await? {
        told.extend(response);
    }
    Ok(told)
}
