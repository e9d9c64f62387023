//! Objections to a provider's data, and their answers.

use std::collections::BTreeMap;

use muniment_client::{Dossier, LedgerRecord};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, ObjectionAnswered, ObjectionRaised, Result as Outcome};
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_io::shell::quote;
use muniment_proto::v1::ListDossiersRequest;
use muniment_reader::words::time;

use crate::RefusalKind::{Conflict, Invalid, Unknown};
use crate::application::{Application, ApplicationFilter};
use crate::catalogue::Provider;
use crate::grant::GrantFilter;
use crate::history::{body, misfiled, records};
use crate::{Draft, RefusalCode, Result, Sharing};

/// An objection.
#[derive(Clone, Debug)]
pub struct Objection {
    /// What the objector stated.
    pub raised: ObjectionRaised,
    /// Its records.
    pub dossier: Dossier,
}

impl Objection {
    pub(crate) fn of(dossier: Dossier) -> Result<Self> {
        match body(&dossier.first) {
            Some(Body::ObjectionRaised(raised)) => Ok(Self { raised: raised.clone(), dossier }),
            _ => Err(misfiled(&dossier)),
        }
    }

    /// What it concerns, and its ground.
    #[must_use]
    pub fn summary(&self) -> String {
        let ObjectionRaised { target, data_set, ground, .. } = &self.raised;
        let target = target.map(|leaf| format!(" leaf {}", leaf.index)).unwrap_or_default();
        format!("{data_set}{target}: {ground}").trim().to_owned()
    }
}

/// Whom an objection goes to.
struct Addressee {
    provider: String,
    /// A record of the entry, grant or application. If it is confidential, so is the objection.
    source: Option<LedgerRecord>,
}

impl Sharing<'_> {
    /// The objection with a number.
    ///
    /// # Errors
    /// If the caller may read none.
    pub async fn objection(&self, leaf: LeafIndex) -> Result<Objection> {
        let request = ListDossiersRequest { leaf_index: Some(leaf.0), ..Default::default() };
        let unknown =
            || Unknown.because(format!("{} has no objection {leaf}: see `muniment waiting`", self.caller()));
        self.objections(request).await?.pop().ok_or_else(unknown)
    }

    /// Drafts an objection to a data set. That and its provider are given as they were typed.
    ///
    /// # Errors
    /// If a name is unknown or ambiguous, no bureau would receive it, the time has passed, or the same objection
    /// waits already.
    pub async fn raise_objection(
        &self,
        data_set: &str,
        provider: Option<&str>,
        ground: String,
        due: Option<UnixMillis>,
    ) -> Result<Draft> {
        self.ensure_whole_bureau("raise an objection")?;

        let named = provider.map(|typed| self.find_provider(typed)).transpose()?;
        let (data_set, entry) = self.data_set(data_set, named.clone()).await?;

        let Addressee { provider, source } = match entry {
            Some(entry) if named.as_ref().is_some_and(|named| !named.provides(&entry)) => {
                let provider = self.label(&entry.current.provider);
                return Err(
                    Invalid.because(format!("{data_set} is provided by {provider}: correct --provider"))
                );
            }
            Some(entry) => Addressee { provider: entry.current.provider, source: Some(entry.dossier.first) },
            None => Box::pin(self.addressee_without_entry(&data_set, named)).await?,
        };

        due.map_or(Ok(()), |due| self.ensure_due_later(due))?;
        if self.parties.owner(&provider).is_none() {
            return Err(Conflict.because(format!(
                "{provider} is on no party list, so no bureau would receive this: ask its bureau to run `muniment party add`"
            )));
        }

        let request = ListDossiersRequest {
            consumer_bureau: self.bureau()?.0,
            data_sets: vec![data_set.clone()],
            open_only: true,
            ..ListDossiersRequest::default()
        };
        if let Some(known) =
            self.objections(request).await?.iter().find(|known| known.raised.ground == ground)
        {
            let leaf = known.dossier.first.leaf;
            return Err(Conflict.because(format!("objection {leaf} says the same, and still waits")));
        }

        let raised =
            ObjectionRaised { target: None, data_set, provider, due_ms: due.map_or(0, |due| due.0), ground };
        Ok(self.draft_fact(Body::ObjectionRaised(raised)).following(self, &source))
    }

    /// Finds the provider of a withheld entry in the caller's grants and applications.
    async fn addressee_without_entry(&self, data_set: &str, named: Option<Provider>) -> Result<Addressee> {
        let bureau = named.as_ref().map(|named| named.bureau);
        let party = named.and_then(|named| named.party);

        let mut known = self.known_providers(data_set).await?;
        let names = Vec::from_iter(known.keys().map(|known| quote(self.bureaus.name(*known))));

        let sole = known.keys().next().copied().filter(|_| known.len() == 1);
        if let Some(addressee) = bureau.or(sole).and_then(|chosen| known.remove(&chosen)) {
            return Ok(Addressee { provider: party.unwrap_or(addressee.provider), ..addressee });
        }
        if let Some(bureau) = bureau.filter(|_| self.accepts_unlisted) {
            let provider = party.map_or_else(|| self.party(&bureau.0.to_string()), Ok)?;
            return Ok(Addressee { provider, source: None });
        }

        let choices = if names.is_empty() { "BUREAU and --unlisted".to_owned() } else { names.join(" or ") };
        Err(Invalid
            .because(format!("your bureau can read no entry of {data_set}: give --provider {choices}")))
    }

    /// For each providing bureau, its newest grant to the caller, or else the caller's newest application.
    async fn known_providers(&self, data_set: &str) -> Result<BTreeMap<BureauNumber, Addressee>> {
        let own = Some(self.bureau()?);
        let data_set = Some(data_set.to_owned());
        let mut known = BTreeMap::new();

        let made =
            ApplicationFilter { applicant_bureau: own, data_set: data_set.clone(), ..Default::default() };
        let add_application = |application: Application| {
            let Some(bureau) = application.dossier.provider_bureau else { return Ok(()) };
            let provider = self.party(&bureau.0.to_string())?;
            known.insert(bureau, Addressee { provider, source: Some(application.dossier.first) });
            Ok(())
        };
        Box::pin(self.each_application::<crate::Error>(made, add_application)).await?;

        let held = GrantFilter { holder_bureau: own, data_set, ..Default::default() };
        for grant in self.grants(held).await? {
            let Some(bureau) = grant.dossier.provider_bureau else { continue };
            let provider = grant.authorisation.grantor;
            let source = records(&grant.dossier).rfind(|found| found.stub.confidential).cloned();
            known.insert(bureau, Addressee { provider, source });
        }
        Ok(known)
    }

    /// Drafts an objection's answer.
    ///
    /// # Errors
    /// If it is not the caller's to answer, or is answered.
    pub fn answer_objection(&self, objection: &Objection, outcome: Outcome, answer: String) -> Result<Draft> {
        let Dossier { first, provider, provider_bureau, is_closed, .. } = &objection.dossier;

        self.ensure_acts_as(*provider_bureau, provider, "answer this objection")?;
        if *is_closed {
            return Err(
                Conflict.coded(RefusalCode::Decided, format!("objection {} is answered already", first.leaf))
            );
        }

        let answered = ObjectionAnswered {
            objection: Some(Leaf { index: first.leaf.0 }),
            result: outcome.into(),
            answer,
        };
        Ok(self.draft(Body::ObjectionAnswered(answered)).following(self, [first]))
    }

    pub(crate) async fn objections(&self, request: ListDossiersRequest) -> Result<Vec<Objection>> {
        self.dossiers(Kind::ObjectionRaised, request, usize::MAX)
            .await?
            .into_iter()
            .map(Objection::of)
            .collect()
    }

    pub(crate) fn ensure_due_later(&self, due: UnixMillis) -> Result<()> {
        if due <= self.now {
            return Err(Invalid.because(format!("the due time {} has passed: give a later one", time(due))));
        }
        Ok(())
    }
}
