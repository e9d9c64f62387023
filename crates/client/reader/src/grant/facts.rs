//! Asks a member for what a grant's own records cannot tell.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_core::v1::{AccessExecuted, Outcome, Side, Time};
use muniment_core::{BureauNumber, Flag, LeafIndex, Reason, UnixMillis, Verdict};
use muniment_proto::v1::check_access_request::Access;
use muniment_proto::v1::{AuthorisationState, CheckAccessRequest};
use muniment_state_machine::state::entities::{Authorisation, AuthorisationVersion, Suspension};
use muniment_state_machine::state::period::Period;

use super::present::Stated;
use super::{PresentGrant, RowsUsed, has_ended, terms_at};
use crate::reads::CONCURRENCY;
use crate::{Ledger, Result, Source as _};

/// Whether a data set is shared does not depend on who asks for it.
const ANY_CONSUMER: &str = "org:any";

/// A provider's name, and the code of its data set.
type Provided = (String, String);

/// One member's word on the data sets and the counters of some grants.
///
/// First [`want`](Self::want) each grant, then [`read`](Self::read), and then take its [`present`](Self::present)
/// state. That can be repeated for each page of a list, and nothing is asked twice.
#[derive(Debug, Default)]
pub struct GrantFacts {
    /// The time to ask about, unless it is the ledger's present.
    past: Option<UnixMillis>,
    /// Each with the recipients of its grants.
    wanted_data_sets: BTreeMap<Provided, BTreeSet<String>>,
    wanted_rows: BTreeSet<LeafIndex>,
    /// `None` if the member has declined to say.
    is_shared: BTreeMap<Provided, Option<bool>>,
    rows_used: BTreeMap<LeafIndex, RowsUsed>,
}

impl GrantFacts {
    /// For the states at an earlier time. No quota counts as spent, because a member keeps only today's counters.
    #[must_use]
    pub fn of_past(time: UnixMillis) -> Self {
        Self { past: Some(time), ..Self::default() }
    }

    /// Notes what a grant's state at a time depends on.
    pub fn want(&mut self, authorisation: &Authorisation, at: UnixMillis) {
        let unknown = provided(authorisation, at).filter(|key| !self.is_shared.contains_key(key));
        for key in unknown {
            let processors = authorisation.versions.iter().map(|version| &version.processor);
            let recipients = processors.chain([&authorisation.grantee]).cloned();
            self.wanted_data_sets.entry(key).or_default().extend(recipients);
        }

        if has_quota(authorisation, at) {
            self.want_rows(authorisation);
        }
    }

    /// Also asks for a grant's counters if its state does not depend on them.
    pub fn want_rows(&mut self, authorisation: &Authorisation) {
        let leaf = leaf_of(authorisation);
        if !self.rows_used.contains_key(&leaf) {
            self.wanted_rows.insert(leaf);
        }
    }

    /// Makes one call for each wanted data set, and one for each wanted counter.
    pub async fn read(&mut self, ledger: Ledger<'_>) -> Result<()> {
        let past = self.past;
        let data_sets = stream::iter(std::mem::take(&mut self.wanted_data_sets));
        let checks = data_sets.map(|(key, recipients)| async move {
            is_shared(ledger, &key, &recipients, past).await.map(|is| (key, is))
        });

        let mut checks = checks.buffer_unordered(CONCURRENCY).boxed();
        while let Some((key, is_shared)) = checks.try_next().await? {
            self.is_shared.insert(key, is_shared);
        }

        let grants = stream::iter(std::mem::take(&mut self.wanted_rows));
        let counters =
            grants.map(|leaf| async move { rows_used(ledger, leaf).await.map(|rows| (leaf, rows)) });

        let mut counters = counters.buffer_unordered(CONCURRENCY).boxed();
        while let Some((leaf, rows)) = counters.try_next().await? {
            self.rows_used.extend(rows.map(|rows| (leaf, rows)));
        }
        Ok(())
    }

    /// A grant's state at a time. If that depends on something that was not read, it is not known.
    #[must_use]
    pub fn present(&self, authorisation: &Authorisation, at: UnixMillis) -> PresentGrant {
        let rows_used = self.rows_used.get(&leaf_of(authorisation)).copied();
        let are_rows_current = self.past.is_none();
        let lacks_rows = are_rows_current && has_quota(authorisation, at) && rows_used.is_none();

        let mut stated =
            Stated { unshared: Vec::new(), rows_used, are_rows_current, is_incomplete: lacks_rows };
        for key in provided(authorisation, at) {
            match self.is_shared.get(&key).copied().flatten() {
                Some(true) => {}
                Some(false) => stated.unshared.push(key.1),
                None => stated.is_incomplete = true,
            }
        }
        PresentGrant::new(authorisation, at, stated)
    }
}

impl PresentGrant {
    /// Reads one grant's state, with its counters.
    pub async fn read(ledger: Ledger<'_>, authorisation: &Authorisation, now: UnixMillis) -> Result<Self> {
        let mut facts = GrantFacts::default();
        facts.want(authorisation, now);
        facts.want_rows(authorisation);

        facts.read(ledger).await?;
        Ok(facts.present(authorisation, now))
    }

    /// The same from a member's response, for a caller that may not read the grant's records. `None` if the
    /// response has no terms.
    pub async fn read_stated(
        ledger: Ledger<'_>,
        stated: &AuthorisationState,
        now: UnixMillis,
    ) -> Result<Option<Self>> {
        match authorisation_of(stated) {
            Some(authorisation) => Self::read(ledger, &authorisation, now).await.map(Some),
            None => Ok(None),
        }
    }
}

fn leaf_of(authorisation: &Authorisation) -> LeafIndex {
    authorisation.versions[0].leaf
}

fn has_quota(authorisation: &Authorisation, at: UnixMillis) -> bool {
    !has_ended(authorisation, at) && terms_at(authorisation, at).quota_rows > 0
}

/// The data sets that a grant's state depends on.
fn provided(authorisation: &Authorisation, at: UnixMillis) -> impl Iterator<Item = Provided> {
    let codes = if has_ended(authorisation, at) { &[][..] } else { &terms_at(authorisation, at).data_sets };
    codes.iter().map(|code| (authorisation.grantor.clone(), code.clone()))
}

/// Lets the rules judge an access. Unlike the catalogue, that also tells of a confidential entry or change.
async fn is_shared(
    ledger: Ledger<'_>,
    (provider, data_set): &Provided,
    recipients: &BTreeSet<String>,
    past: Option<UnixMillis>,
) -> Result<Option<bool>> {
    // A department's check must name one of its parties.
    let own = recipients.iter().find(|name| ledger.client.acts_for().is_some_and(|scope| scope.covers(name)));

    let access = AccessExecuted {
        side: Side::Provider.into(),
        provider: provider.clone(),
        consumer: own.map_or(ANY_CONSUMER, String::as_str).to_owned(),
        data_set: data_set.clone(),
        outcome: Outcome::Succeeded.into(),
        ..AccessExecuted::default()
    };
    let request = CheckAccessRequest {
        access: Some(Access::AccessExecuted(access)),
        occurred_at: past.map(Time::at),
        ..CheckAccessRequest::default()
    };

    let response = ledger.check(request).await?;
    Ok(response.map(|response| !Verdict(response.verdict.map_or(0, |verdict| verdict.bits)).has(Flag::A10)))
}

/// `None` if the caller may not read them.
async fn rows_used(ledger: Ledger<'_>, leaf: LeafIndex) -> Result<Option<RowsUsed>> {
    match Box::pin(ledger.client.authorisation(leaf, ledger.freshness)).await {
        Ok(state) => Ok(Some(RowsUsed { provider: state.provider_rows, consumer: state.consumer_rows })),
        Err(error) if matches!(error.reason(), Some(Reason::NotPermitted | Reason::NotFound)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// A response lacks the applicant and the times of acceptance. The present state depends on neither.
pub(super) fn authorisation_of(stated: &AuthorisationState) -> Option<Authorisation> {
    let versions = stated.versions.iter().cloned().map(|version| AuthorisationVersion {
        leaf: LeafIndex(version.leaf_index),
        accepted_at: UnixMillis(0),
        effective: UnixMillis(version.effective_ms),
        valid: Period::of(version.valid.as_ref()),
        processor: version.processor,
        data_sets: version.data_sets,
        items: version.items,
        purposes: version.purposes,
        quota_rows: version.quota_rows,
        onward_allowed: version.onward_allowed,
    });
    let suspensions = stated.suspensions.iter().map(|suspension| Suspension {
        leaf: LeafIndex(suspension.leaf_index),
        period: Period::of(suspension.period.as_ref()),
    });

    let authorisation = Authorisation {
        submitter: BureauNumber(stated.submitter),
        grantor: stated.grantor.clone(),
        grantee: stated.grantee.clone(),
        applicant: None,
        versions: versions.map(Arc::new).collect(),
        suspensions: suspensions.collect(),
        revoked_from: stated.revoked_from_ms.map(UnixMillis),
    };
    (!authorisation.versions.is_empty()).then_some(authorisation)
}
