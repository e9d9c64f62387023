//! Applications for data, and their decisions.

mod drafts;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muniment_client::Dossier;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, SharingApplied};
use muniment_core::{BureauNumber, Kind, LeafIndex};
use muniment_proto::v1::ListDossiersRequest;

pub use self::drafts::Request;
use crate::RefusalKind::{Invalid, Unknown};
use crate::catalogue::{Entry, EntryState};
use crate::choices::Choices;
use crate::history::{body, misfiled};
use crate::pages::Pages;
use crate::{Error, Event, RefusalCode, Result, Sharing};

/// An application as it is now.
#[derive(Clone, Debug)]
pub struct Application {
    /// What has become of it.
    pub state: State,
    /// What was applied for.
    pub terms: SharingApplied,
    /// While it is undecided, the entries of its data sets that the caller may read.
    pub entries: Vec<Arc<Entry>>,
    /// Its submission and its decision.
    pub history: Vec<Event>,
    /// Its records.
    pub dossier: Dossier,
}

/// What has become of an application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The provider has yet to decide.
    Waiting,
    /// The provider made this grant.
    Approved(LeafIndex),
    /// The provider refused it.
    Refused,
    /// The applicant withdrew it.
    Withdrawn,
    /// One of its data sets was withdrawn, so the rules accept no decision.
    Lapsed,
    /// A record that the caller may not read has ended it.
    Closed,
}

impl State {
    /// Its name in tables and JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Approved(_) => "approved",
            Self::Refused => "refused",
            Self::Withdrawn => "withdrawn",
            Self::Lapsed => "lapsed",
            Self::Closed => "closed",
        }
    }
}

impl Application {
    /// The number by which it is known.
    #[must_use]
    pub const fn leaf(&self) -> LeafIndex {
        self.dossier.first.leaf
    }
}

/// Selects the applications that meet every condition that is set.
#[derive(Clone, Debug, Default)]
pub struct ApplicationFilter {
    /// Its number.
    pub leaf: Option<LeafIndex>,
    /// The bureau that decides it. Here and below, a department's own bureau stands for the department.
    pub provider_bureau: Option<BureauNumber>,
    /// The bureau that acts for the applicant.
    pub applicant_bureau: Option<BureauNumber>,
    /// The applicant's name in records.
    pub applicant: Option<String>,
    /// The code of one of its data sets.
    pub data_set: Option<String>,
    /// Whether it must be [`State::Waiting`].
    pub waiting_only: bool,
}

impl Sharing<'_> {
    /// Visits the matching applications that the caller may read, the oldest first.
    pub async fn each_application<E: From<Error>>(
        &self,
        filter: ApplicationFilter,
        mut visit: impl FnMut(Application) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut pages = self.application_pages(&filter);

        while let Some(page) = pages.next().await? {
            self.applications_in(page, &filter).await?.into_iter().try_for_each(&mut visit)?;
        }
        Ok(())
    }

    fn application_pages(&self, filter: &ApplicationFilter) -> Pages<'_> {
        let request = ListDossiersRequest {
            leaf_index: filter.leaf.map(|leaf| leaf.0),
            provider_bureau: filter.provider_bureau.map_or(0, |bureau| bureau.0),
            consumer_bureau: filter.applicant_bureau.map_or(0, |bureau| bureau.0),
            consumer: filter.applicant.clone().unwrap_or_default(),
            data_sets: Vec::from_iter(filter.data_set.clone()),
            open_only: filter.waiting_only,
            ..ListDossiersRequest::default()
        };
        self.pages(Kind::SharingApplied, request, usize::MAX)
    }

    /// The matches in one of [`Self::application_pages`].
    async fn applications_in(
        &self,
        dossiers: Vec<Dossier>,
        filter: &ApplicationFilter,
    ) -> Result<Vec<Application>> {
        let applications = dossiers.into_iter().map(|dossier| self.application_of(dossier));
        let mut applications = applications.collect::<Result<Vec<_>>>()?;
        let undecided = applications.iter_mut().filter(|found| found.state == State::Waiting);
        self.add_entries(undecided.collect()).await?;

        // A member must not be able to choose whose application gets approved.
        applications.retain(|Application { terms, state, .. }| {
            filter.applicant.as_ref().is_none_or(|name| self.is_same_party(name, &terms.applicant))
                && filter.data_set.as_ref().is_none_or(|code| terms.data_sets.contains(code))
                && (*state == State::Waiting || !filter.waiting_only)
        });
        Ok(applications)
    }

    /// The only matching application that waits, or else the newest that matches.
    ///
    /// # Errors
    /// If none matches, or several wait.
    pub async fn application(&self, filter: ApplicationFilter) -> Result<Application> {
        let mut waiting = Choices::new();
        let mut ended = None;
        let sort = |found: Application| {
            if found.state == State::Waiting {
                waiting.push(found);
            } else {
                ended = Some(found);
            }
            Ok(())
        };
        Box::pin(self.each_application::<crate::Error>(filter, sort)).await?;

        let describe = |found: &Application| {
            let SharingApplied { applicant, data_sets, purposes, .. } = &found.terms;
            format!(
                "\n  {}: {} asks for {}, for {}",
                found.leaf(),
                self.label(applicant),
                data_sets.join(", "),
                purposes.join(", ")
            )
        };
        let waiting = waiting.only(describe).map_err(|choices| {
            Invalid.because(format!("several applications wait. Give the number of one:{choices}"))
        })?;

        let unknown = || {
            Unknown.coded(
                RefusalCode::NoApplication,
                format!("{} has no such application: see `muniment application list`", self.caller()),
            )
        };
        waiting.or(ended).ok_or_else(unknown)
    }

    pub(crate) fn application_of(&self, dossier: Dossier) -> Result<Application> {
        let Some(Body::SharingApplied(terms)) = body(&dossier.first) else { return Err(misfiled(&dossier)) };
        let cited = Some(Leaf { index: dossier.first.leaf.0 });

        let state = match dossier.later.as_slice() {
            [] if dossier.is_closed => State::Closed,
            [] => State::Waiting,
            [decision] => match body(decision) {
                Some(Body::AuthorisationGranted(grant)) if grant.application == cited => {
                    State::Approved(decision.leaf)
                }
                Some(Body::AuthorisationDenied(denial)) if denial.application == cited => State::Refused,
                Some(Body::ApplicationWithdrawn(withdrawal)) if withdrawal.application == cited => {
                    State::Withdrawn
                }
                _ => return Err(misfiled(&dossier)),
            },
            _ => return Err(misfiled(&dossier)),
        };

        Ok(Application {
            state,
            terms: terms.clone(),
            entries: Vec::new(),
            history: self.history(&dossier),
            dossier,
        })
    }

    /// Reads the entries of their data sets, which also show whether they have lapsed.
    pub(crate) async fn add_entries(&self, applications: Vec<&mut Application>) -> Result<()> {
        let codes: BTreeSet<String> =
            applications.iter().flat_map(|found| found.terms.data_sets.clone()).collect();

        let entries = self.entries_of(&Vec::from_iter(codes)).await?;
        let by_code: BTreeMap<String, Arc<Entry>> =
            entries.into_iter().map(|entry| (entry.current.data_set.clone(), Arc::new(entry))).collect();

        for application in applications {
            let codes = application.terms.data_sets.iter();
            application.entries = codes.filter_map(|code| by_code.get(code)).cloned().collect();

            let is_withdrawn = application.entries.iter().any(|entry| entry.state() == EntryState::Withdrawn);
            if is_withdrawn && application.state == State::Waiting {
                application.state = State::Lapsed;
            }
        }
        Ok(())
    }
}
