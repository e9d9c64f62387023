//! Grants, and the changes to them.

mod drafts;
mod terms;

use muniment_client::{Dossier, LedgerRecord};
use muniment_core::terms::cited;
use muniment_core::v1::AuthorisationGranted;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_proto::v1::ListDossiersRequest;
use muniment_reader::grant::{GrantFacts, PresentGrant, has_ended};
use muniment_state_machine::rules;
use muniment_state_machine::state::entities::Authorisation;

pub use self::drafts::Step;
pub use self::terms::Changes;
use crate::RefusalKind::{Invalid, Unknown};
use crate::choices::Choices;
use crate::history::{body, misfiled, records};
use crate::pages::Pages;
use crate::{Error, Event, RefusalCode, Result, Sharing};

/// A grant's records. Whether it is usable depends on more: see [`Sharing::present`].
#[derive(Clone, Debug)]
pub struct Grant {
    /// Its versions, suspensions and revocation, as the rules have them.
    pub authorisation: Authorisation,
    /// The grant and its changes.
    pub history: Vec<Event>,
    /// Its records.
    pub dossier: Dossier,
    /// The present. It is no earlier than the last record, even if this machine's clock is slow.
    pub now: UnixMillis,
    /// The full terms of each of the authorisation's versions.
    pub(crate) versions: Vec<AuthorisationGranted>,
}

impl Grant {
    /// The number by which it is cited.
    #[must_use]
    pub const fn leaf(&self) -> LeafIndex {
        self.dossier.first.leaf
    }

    /// The terms that apply now.
    #[must_use]
    pub fn terms(&self) -> &AuthorisationGranted {
        &self.pending_terms()[0]
    }

    /// Whether it is revoked, or has expired with no extension scheduled.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        has_ended(&self.authorisation, self.now)
    }

    /// The terms that an amendment starts from. They may be scheduled.
    #[must_use]
    pub fn newest_terms(&self) -> &AuthorisationGranted {
        self.versions.last().unwrap_or(self.terms())
    }

    /// The last of the scheduled terms that will apply.
    #[must_use]
    pub fn scheduled_terms(&self) -> Option<&AuthorisationGranted> {
        let end = self.authorisation.revoked_from;
        let will_apply = |from: UnixMillis| self.now < from && end.is_none_or(|end| from < end);

        let position =
            self.authorisation.versions.iter().rposition(|version| will_apply(version.effective))?;
        self.versions.get(position).filter(|_| !self.has_ended())
    }

    /// When its last amendment takes effect, if that is still to come. No other amendment can take effect earlier.
    #[must_use]
    pub fn last_scheduled_amendment(&self) -> Option<UnixMillis> {
        self.authorisation.versions.last().map(|version| version.effective).filter(|from| *from > self.now)
    }

    pub(crate) fn is_revoked(&self) -> bool {
        self.authorisation.revoked_from.is_some_and(|from| from <= self.now)
    }

    /// The terms that apply now, and then those that are scheduled.
    pub(crate) fn pending_terms(&self) -> &[AuthorisationGranted] {
        let current = self.authorisation.versions.iter().rposition(|version| version.effective <= self.now);
        &self.versions[current.unwrap_or(0)..]
    }
}

/// The terms in a grant's first record, or in an amendment.
#[must_use]
pub fn terms_in(found: &LedgerRecord) -> Option<&AuthorisationGranted> {
    match body(found)? {
        Body::AuthorisationGranted(terms) => Some(terms),
        Body::AuthorisationAmended(amendment) => amendment.terms.as_ref(),
        _ => None,
    }
}

/// Selects the grants that meet every condition that is set.
#[derive(Clone, Debug, Default)]
pub struct GrantFilter {
    /// Its number.
    pub leaf: Option<LeafIndex>,
    /// The bureau that may change it. Here and below, a department's own bureau stands for the department.
    pub grantor_bureau: Option<BureauNumber>,
    /// The bureau that acts for its grantee or a processor.
    pub holder_bureau: Option<BureauNumber>,
    /// The grantee's name in records.
    pub grantee: Option<String>,
    /// The code of a data set in its present or scheduled terms.
    pub data_set: Option<String>,
    /// The least number.
    pub from: LeafIndex,
    /// The most grants to ask a member for.
    pub limit: Option<usize>,
}

impl Sharing<'_> {
    /// The matching grants that the caller may read, the oldest first.
    pub async fn grants(&self, filter: GrantFilter) -> Result<Vec<Grant>> {
        let mut grants = Vec::new();
        let add = |grant| {
            grants.push(grant);
            Ok(())
        };

        self.each_grant::<crate::Error>(filter, add).await?;
        Ok(grants)
    }

    /// As [`Self::grants`], for a list that may be too long to hold.
    pub async fn each_grant<E: From<Error>>(
        &self,
        filter: GrantFilter,
        mut visit: impl FnMut(Grant) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut pages = self.grant_pages(&filter);

        while let Some(page) = pages.next().await? {
            self.grants_in(page, &filter)?.into_iter().try_for_each(&mut visit)?;
        }
        Ok(())
    }

    /// As [`Self::each_grant`], with each one's present state.
    pub async fn each_present_grant<E: From<Error>>(
        &self,
        filter: GrantFilter,
        mut visit: impl FnMut(&Grant, &PresentGrant) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut facts = GrantFacts::default();
        let mut pages = self.grant_pages(&filter);

        while let Some(page) = pages.next().await? {
            let grants = self.grants_in(page, &filter)?;
            self.read_facts(&mut facts, &grants).await?;

            for grant in &grants {
                visit(grant, &facts.present(&grant.authorisation, grant.now))?;
            }
        }
        Ok(())
    }

    fn grant_pages(&self, filter: &GrantFilter) -> Pages<'_> {
        let request = ListDossiersRequest {
            leaf_index: filter.leaf.map(|leaf| leaf.0),
            provider_bureau: filter.grantor_bureau.map_or(0, |bureau| bureau.0),
            consumer_bureau: filter.holder_bureau.map_or(0, |bureau| bureau.0),
            consumer: filter.grantee.clone().unwrap_or_default(),
            data_sets: Vec::from_iter(filter.data_set.clone()),
            from_leaf: filter.from.0,
            ..ListDossiersRequest::default()
        };
        self.pages(Kind::AuthorisationGranted, request, filter.limit.unwrap_or(usize::MAX))
    }

    /// The matches in one of [`Self::grant_pages`].
    fn grants_in(&self, dossiers: Vec<Dossier>, filter: &GrantFilter) -> Result<Vec<Grant>> {
        let grants = dossiers.into_iter().map(|dossier| self.grant_of(dossier));
        let mut grants = grants.collect::<Result<Vec<_>>>()?;

        // A member also matches processors, and data sets that an amendment has removed.
        grants.retain(|grant| {
            let is_grantee = |name: &String| self.is_same_party(name, &grant.authorisation.grantee);
            let is_covered =
                |code: &String| grant.pending_terms().iter().any(|terms| terms.data_sets.contains(code));

            filter.grantee.as_ref().is_none_or(is_grantee) && filter.data_set.as_ref().is_none_or(is_covered)
        });
        Ok(grants)
    }

    /// The only matching grant that has not ended, or else the newest that matches.
    ///
    /// # Errors
    /// If none matches, or several have not ended.
    pub async fn find_grant(&self, filter: GrantFilter) -> Result<Grant> {
        let mut live = Choices::new();
        let mut ended = None;
        let sort = |grant: Grant| {
            if grant.has_ended() {
                ended = Some(grant);
            } else {
                live.push(grant);
            }
            Ok(())
        };
        Box::pin(self.each_grant::<crate::Error>(filter, sort)).await?;

        let mut facts = GrantFacts::default();
        self.read_facts(&mut facts, live.named()).await?;

        let describe = |grant: &Grant| {
            let AuthorisationGranted { grantee, data_sets, purposes, .. } = grant.terms();
            let purposes = if purposes.is_empty() { "any purpose".to_owned() } else { purposes.join(", ") };
            format!(
                "\n  {}: {} to {}, for {purposes}; {}",
                grant.leaf(),
                data_sets.join(", "),
                self.label(grantee),
                facts.present(&grant.authorisation, grant.now).state
            )
        };
        let live = live.only(describe).map_err(|choices| {
            Invalid.because(format!("several grants match. Give the number of one:{choices}"))
        })?;

        let unknown = || {
            Unknown.coded(
                RefusalCode::NoGrant,
                format!(
                    "{} has no such grant: see `muniment authorisation list --given` or `--held`",
                    self.caller()
                ),
            )
        };
        live.or(ended).ok_or_else(unknown)
    }

    /// Whether a grant is usable now, with its rows used.
    pub async fn present(&self, grant: &Grant) -> Result<PresentGrant> {
        Ok(Box::pin(PresentGrant::read(self.ledger(), &grant.authorisation, grant.now)).await?)
    }

    async fn read_facts(&self, facts: &mut GrantFacts, grants: &[Grant]) -> Result<()> {
        for grant in grants {
            facts.want(&grant.authorisation, grant.now);
        }
        Ok(Box::pin(facts.read(self.ledger())).await?)
    }

    /// Applies the rules' own code to a grant's records.
    fn grant_of(&self, dossier: Dossier) -> Result<Grant> {
        let first = &dossier.first;
        let replayed =
            first.record.as_ref().and_then(|record| rules::Grant::new(first.leaf, &first.stub, record, None));
        let mut replayed = replayed.ok_or_else(|| misfiled(&dossier))?;

        for later in &dossier.later {
            let record = later.record.as_ref().filter(|record| cited(record) == Some(first.leaf));
            replayed.apply(later.leaf, &later.stub, record.ok_or_else(|| misfiled(&dossier))?);
        }

        let versions = records(&dossier).filter_map(terms_in).cloned();

        Ok(Grant {
            authorisation: replayed.authorisation().clone(),
            history: self.history(&dossier),
            now: self.now.max(dossier.later.last().unwrap_or(first).stub.accepted_at),
            versions: versions.collect(),
            dossier,
        })
    }
}
