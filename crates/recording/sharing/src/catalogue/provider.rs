//! The provider that somebody names, to choose among catalogue entries.

use muniment_core::BureauNumber;

use super::Entry;
use crate::RefusalKind::Unknown;
use crate::{Result, Sharing};

/// A providing bureau with all its parties, or one of those parties.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Provider {
    /// The bureau that acts for the provider.
    pub bureau: BureauNumber,
    /// The party's name in records, unless the whole bureau is meant.
    pub party: Option<String>,
}

impl Provider {
    /// Whether the entry is this provider's.
    #[must_use]
    pub fn provides(&self, entry: &Entry) -> bool {
        let is_of_party = self.party.as_ref().is_none_or(|party| *party == entry.current.provider);
        entry.dossier.provider_bureau == Some(self.bureau) && is_of_party
    }
}

impl From<BureauNumber> for Provider {
    fn from(bureau: BureauNumber) -> Self {
        Self { bureau, party: None }
    }
}

impl Sharing<'_> {
    /// Finds a provider by the name of a bureau, or of a party on a bureau's list.
    ///
    /// # Errors
    /// As [`Self::party`].
    pub fn find_provider(&self, typed: &str) -> Result<Provider> {
        let name = self.party(typed)?;

        self.provider_called(&name)
            .ok_or_else(|| Unknown.because(format!("{name} is on no party list: see `muniment party list`")))
    }

    /// The provider with this name in records, if a bureau owns the name.
    pub(crate) fn provider_called(&self, name: &str) -> Option<Provider> {
        let bureau = self.parties.owner(name)?;
        let party = self.bureau_with(name).is_none().then(|| name.to_owned());
        Some(Provider { bureau, party })
    }
}
