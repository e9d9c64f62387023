//! Who gives which data set to whom.

use muniment_core::v1::AccessExecuted;
use muniment_proto::v1::AuthorisationState;

use super::{TypedAccess, if_offered};
use crate::RefusalKind::{Invalid, Unknown};
use crate::catalogue::Entry;
use crate::grant::GrantFilter;
use crate::names::spellings;
use crate::{Result, Sharing};

pub(super) struct DataSet {
    pub(super) code: String,
    pub(super) entry: Option<Entry>,
    /// False if the caller cannot search the catalogue.
    is_looked_up: bool,
}

impl Sharing<'_> {
    pub(super) async fn accessed_data_set(&self, typed: &TypedAccess) -> Result<DataSet> {
        let provider = typed.provider.as_deref().map(|name| self.sought_party(name)).transpose()?;
        let chosen = match &provider {
            Some(name) => self.provider_called(name),
            // Several bureaus may use one title. A caller that names another's party as consumer means its own.
            None if self.has_foreign_consumer(typed)? => self.client.bureau().map(Into::into),
            None => None,
        };

        if let Some((code, entry)) = if_offered(self.data_set(&typed.data_set, chosen).await)? {
            return Ok(DataSet { code, entry, is_looked_up: true });
        }
        if provider.is_none() || !typed.data_set.contains(':') {
            return Err(Invalid.because(
                "this certificate's role cannot search the catalogue: \
                 give --provider, and --data-set as SCHEME:VALUE",
            ));
        }

        let mut codes = spellings(&typed.data_set)?;
        let unchanged = codes.iter().position(|code| *code == typed.data_set);
        Ok(DataSet { code: codes.swap_remove(unchanged.unwrap_or(0)), entry: None, is_looked_up: false })
    }

    pub(super) async fn provider_of(&self, typed: &TypedAccess, data_set: &DataSet) -> Result<String> {
        let recorded = self.recorded_provider(data_set).await?;
        let Some(name) = &typed.provider else {
            let remedy =
                format!("{} cannot see who provides {}: give --provider", self.caller(), data_set.code);
            return recorded.ok_or_else(|| Invalid.because(remedy));
        };

        // A bureau's plain name also stands for its department that provides the data.
        let bureau = self.find_bureau(name).ok().filter(|_| !name.contains(':'));
        match recorded {
            Some(recorded) if bureau.is_some() && self.parties.owner(&recorded) == bureau => Ok(recorded),
            _ => self.sought_party(name),
        }
    }

    pub(super) fn consumer_of(
        &self,
        typed: &TypedAccess,
        provider: &String,
        provides: bool,
    ) -> Result<String> {
        let consumer = match &typed.consumer {
            Some(name) => self.sought_party(name)?,
            None if provides => provider.clone(),
            None => self.own_party(None)?,
        };

        if self.is_same_party(provider, &consumer) {
            let provider = self.label(provider);
            return Err(
                Invalid.because(format!("{provider} provides this data: name its recipient with --consumer"))
            );
        }
        Ok(consumer)
    }

    /// Whether the caller acts for the provider. The publisher does so for a name without an owner.
    pub(super) fn provides(&self, provider: &str, data_set: &DataSet) -> bool {
        let entry = data_set.entry.as_ref().filter(|entry| entry.current.provider == provider);
        let publisher = entry.and_then(|entry| entry.dossier.provider_bureau);

        self.parties.owner(provider).or(publisher).is_some_and(|bureau| self.acts_as(Some(bureau), provider))
    }

    /// Fails for a typed name that no party list, catalogue entry or cited grant has.
    pub(super) fn ensure_names_known(
        &self,
        typed: &TypedAccess,
        body: &AccessExecuted,
        data_set: &DataSet,
        cited: Option<&AuthorisationState>,
    ) -> Result<()> {
        let mut known: Vec<&String> = data_set.entry.iter().map(|entry| &entry.current.provider).collect();
        if let Some(grant) = cited {
            known.extend([&grant.grantor, &grant.grantee]);
            known.extend(
                grant.versions.iter().flat_map(|terms| terms.data_sets.iter().chain([&terms.processor])),
            );
        }

        for (typed, name) in [(&typed.provider, &body.provider), (&typed.consumer, &body.consumer)] {
            if typed.is_some() && !known.contains(&name) {
                self.party(name)?;
            }
        }

        if data_set.is_looked_up || self.accepts_unlisted || known.contains(&&data_set.code) {
            return Ok(());
        }
        Err(Unknown.because(format!(
            "no grant confirms that {} gives {} to {}, and the catalogue cannot be searched: \
             if these names are right, add --unlisted",
            body.provider, body.data_set, body.consumer
        )))
    }

    fn has_foreign_consumer(&self, typed: &TypedAccess) -> Result<bool> {
        let Some(name) = &typed.consumer else { return Ok(false) };
        let consumer = self.sought_party(name)?;

        Ok(self.parties.owner(&consumer).is_some() && !self.owns_name(&consumer))
    }

    /// The provider that an access of a data set has by default, if the caller can see it.
    pub(crate) async fn default_provider(&self, code: &String) -> Result<Option<String>> {
        let entry = self.entries_of(std::slice::from_ref(code)).await?.pop();
        self.recorded_provider(&DataSet { code: code.clone(), entry, is_looked_up: true }).await
    }

    /// The provider in the catalogue, or in the caller's grants if the entry is withheld.
    async fn recorded_provider(&self, data_set: &DataSet) -> Result<Option<String>> {
        if data_set.entry.is_some() || !data_set.is_looked_up {
            return Ok(data_set.entry.as_ref().map(|entry| entry.current.provider.clone()));
        }

        let filter = GrantFilter { data_set: Some(data_set.code.clone()), ..GrantFilter::default() };
        Ok(self.grants(filter).await?.last().map(|grant| grant.terms().grantor.clone()))
    }
}
