//! Submitting, withdrawing, approving and refusing an application.

use std::collections::BTreeSet;

use muniment_core::UnixMillis;
use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    ApplicationWithdrawn, AuthorisationDenied, AuthorisationGranted, Leaf, Period, SharingApplied,
    SharingMode,
};

use super::{Application, ApplicationFilter, State};
use crate::RefusalKind::{Conflict, Invalid};
use crate::catalogue::{Entry, ensure_shared, item_codes};
use crate::grant::Changes;
use crate::limits::{DATA_SETS_MAX, distinct};
use crate::names::codes;
use crate::{Draft, RefusalCode, Result, Sharing, Warning, WarningCode};

/// An application, with names as they were typed.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// One of the caller's parties, if the bureau does not apply for itself.
    pub applicant: Option<String>,
    /// The bureau that provides the data sets, if their names need it.
    pub provider: Option<String>,
    /// The data sets, all of one provider.
    pub data_sets: Vec<String>,
    /// The items. None means all.
    pub items: Vec<String>,
    /// The purposes. At least one is needed.
    pub purposes: Vec<String>,
    /// The legal basis.
    pub basis: String,
    /// The scenario in which the data is used.
    pub scenario: String,
    /// The persons or objects concerned.
    pub scope: String,
    /// How the data should be transferred.
    pub mode: SharingMode,
    /// The start of the period, if not now.
    pub from: Option<UnixMillis>,
    /// Its end, exclusive.
    pub until: Option<UnixMillis>,
    /// The expected rows a month, or 0.
    pub rows_per_month: u64,
}

impl Sharing<'_> {
    /// Drafts an application. Also returns the entries of its data sets, where the caller may read them.
    ///
    /// # Errors
    /// If a name is unknown, the data is not shared, or the same application waits already.
    pub async fn apply(&self, request: Request) -> Result<(Draft, Vec<Entry>)> {
        let applicant = self.own_party(request.applicant.as_deref())?;
        let provider = request.provider.as_deref().map(|name| self.find_provider(name)).transpose()?;

        let mut data_sets = BTreeSet::new();
        let mut entries = Vec::new();
        for name in distinct("data set", &request.data_sets, DATA_SETS_MAX)? {
            let (code, entry) = self.data_set(name, provider.clone()).await?;
            data_sets.insert(code);
            entries.extend(entry);
        }

        for entry in &entries {
            ensure_shared(entry)?;

            let actual = &entry.current.provider;
            let fault = if self.is_same_party(actual, &applicant) {
                "that is the applicant itself"
            } else if provider.as_ref().is_some_and(|provider| !provider.provides(entry)) {
                "check the provider"
            } else if !self.is_same_party(actual, &entries[0].current.provider) {
                "apply to each provider separately"
            } else {
                continue;
            };
            return Err(Invalid.coded(
                RefusalCode::WrongProvider,
                format!("{} is provided by {}: {fault}", entry.current.data_set, self.label(actual)),
            ));
        }

        let period = Period {
            from_ms: request.from.unwrap_or(self.now).0,
            to_ms: request.until.map_or(0, |end| end.0),
        };
        self.ensure_period(period)?;

        let terms = SharingApplied {
            applicant,
            data_sets: Vec::from_iter(data_sets),
            items: item_codes(&request.items, &entries, REPEATED_MAX)?,
            basis: request.basis,
            scenario: request.scenario,
            scope: request.scope,
            mode: request.mode.into(),
            period: Some(period),
            purposes: codes(&request.purposes),
            expected_rows_per_month: request.rows_per_month,
        };
        self.ensure_not_waiting(&terms).await?;

        Ok((self.draft(Body::SharingApplied(terms)), entries))
    }

    /// The names and the prefixes in which the caller may apply for an entry's data set.
    ///
    /// # Errors
    /// If the data is not shared.
    pub fn applicants_for(&self, entry: &Entry) -> Result<Vec<String>> {
        ensure_shared(entry)?;

        let mut applicants = self.acting_parties()?;
        applicants.retain(|applicant| !self.is_same_party(&entry.current.provider, applicant));
        Ok(applicants)
    }

    /// Drafts a grant with an application's terms, apart from some changes.
    ///
    /// It starts no earlier than now, unless the changes say so. Otherwise every approval would also allow what
    /// the applicant took while it waited.
    ///
    /// # Errors
    /// If the application is not the caller's to decide, or a change is invalid.
    pub async fn approve(&self, application: &Application, changes: Changes) -> Result<Draft> {
        self.ensure_acts_as(
            application.dossier.provider_bureau,
            &application.dossier.provider,
            "approve this application",
        )?;
        ensure_state(application, &[State::Waiting])?;

        let asked = application.terms.clone();
        let copied = AuthorisationGranted {
            application: citation(application),
            grantor: application.dossier.provider.clone(),
            grantee: asked.applicant,
            data_sets: asked.data_sets,
            purposes: asked.purposes,
            legal_basis: asked.basis,
            valid: self.remaining(asked.period),
            ..AuthorisationGranted::default()
        };

        // The applicant may not have been able to check its items against the entry.
        let items = changes.items.or(Some(asked.items));
        let terms = self.change_terms(copied, Changes { items, ..changes }).await?;
        let mut draft = self.draft_grant(terms).await?.following(self, [&application.dossier.first]);

        // Any bureau can apply in such a name, and make it look like another's.
        let applicant = &application.terms.applicant;
        if self.parties.owner(applicant).is_none() {
            let bureau = self.bureaus.name(application.dossier.first.stub.submitter);
            let text = format!("{applicant} is on no party list, and {bureau} has applied in that name");
            draft.warnings.push(Warning::coded(WarningCode::UnlistedApplicant, text));
        }
        Ok(draft)
    }

    /// Drafts an application's refusal.
    ///
    /// # Errors
    /// If it is not the caller's to decide.
    pub fn refuse(&self, application: &Application, reason: String) -> Result<Draft> {
        self.ensure_acts_as(
            application.dossier.provider_bureau,
            &application.dossier.provider,
            "refuse this application",
        )?;
        ensure_state(application, &[State::Waiting])?;

        let grantor = application.dossier.provider.clone();
        let denial = AuthorisationDenied { application: citation(application), grantor, reason };
        Ok(self.draft(Body::AuthorisationDenied(denial)).following(self, [&application.dossier.first]))
    }

    /// Drafts an application's withdrawal.
    ///
    /// # Errors
    /// If it is not the caller's, or is decided.
    pub fn withdraw_application(&self, application: &Application, reason: String) -> Result<Draft> {
        self.ensure_acts_as(
            application.dossier.consumer_bureau,
            &application.terms.applicant,
            "withdraw this application",
        )?;
        ensure_state(application, &[State::Waiting, State::Lapsed])?;

        let withdrawal = ApplicationWithdrawn { application: citation(application), reason };
        Ok(self.draft(Body::ApplicationWithdrawn(withdrawal)).following(self, [&application.dossier.first]))
    }

    /// A command that is run again must not apply twice.
    async fn ensure_not_waiting(&self, terms: &SharingApplied) -> Result<()> {
        let filter = ApplicationFilter {
            applicant: Some(terms.applicant.clone()),
            applicant_bureau: self.client.bureau(),
            data_set: terms.data_sets.first().cloned(),
            waiting_only: true,
            ..ApplicationFilter::default()
        };
        let from_now =
            |terms: &SharingApplied| SharingApplied { period: self.remaining(terms.period), ..terms.clone() };

        let ensure_differs = |known: Application| {
            if from_now(&known.terms) != from_now(terms) {
                return Ok(());
            }

            Err(Conflict.coded(
                RefusalCode::AlreadyApplied,
                format!("application {} asks for the same, and still waits", known.leaf()),
            ))
        };
        Box::pin(self.each_application::<crate::Error>(filter, ensure_differs)).await
    }
}

const fn citation(application: &Application) -> Option<Leaf> {
    Some(Leaf { index: application.leaf().0 })
}

fn ensure_state(application: &Application, allowed: &[State]) -> Result<()> {
    let problem = match application.state {
        state if allowed.contains(&state) => return Ok(()),
        State::Lapsed => "has lapsed, because one of its data sets was withdrawn".to_owned(),
        State::Approved(grant) => format!("is approved already, as grant {grant}"),
        state => format!("is {} already", state.name()),
    };
    Err(Conflict.coded(RefusalCode::Decided, format!("application {} {problem}", application.leaf())))
}
