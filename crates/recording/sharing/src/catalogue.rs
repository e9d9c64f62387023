//! The catalogue: which data sets there are, and on what conditions they are shared.

mod drafts;
mod lookup;
mod provider;

use muniment_client::Dossier;
use muniment_core::Kind;
use muniment_core::v1::record::Body;
use muniment_core::v1::{CataloguePublished, CatalogueUpdated, ShareClass, SharingMode};
use muniment_proto::v1::ListDossiersRequest;
use muniment_state_machine::has_common_catalogue;

pub use self::drafts::Description;
pub use self::lookup::ensure_shared;
pub(crate) use self::lookup::{full_codes, item_codes};
pub use self::provider::Provider;
use crate::history::{body, misfiled, records};
use crate::{Error, Event, Result, Sharing};

/// A catalogue entry as it is now.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The newest version that the caller may read.
    pub current: CataloguePublished,
    /// Its first record, and at least its last two.
    pub dossier: Dossier,
}

/// Whether a data set can be applied for, granted and used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryState {
    /// It can.
    Shared,
    /// It cannot, until its provider updates the entry.
    NotShared,
    /// It never can again.
    Withdrawn,
}

impl EntryState {
    /// Its name in tables and JSON, which have the class of sharing beside it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Shared | Self::NotShared => "published",
            Self::Withdrawn => "withdrawn",
        }
    }
}

impl Entry {
    /// Its present state, by the newest version that the caller may read.
    #[must_use]
    pub fn state(&self) -> EntryState {
        if self.dossier.is_closed {
            EntryState::Withdrawn
        } else if self.current.share_class() == ShareClass::NotShared {
            EntryState::NotShared
        } else {
            EntryState::Shared
        }
    }

    /// Whether this version is withheld from other bureaus.
    #[must_use]
    pub fn is_confidential(&self) -> bool {
        let newest =
            records(&self.dossier).rfind(|found| found.stub.kind != Kind::CatalogueWithdrawn.number());
        self.dossier.first.stub.confidential || newest.is_some_and(|found| found.stub.confidential)
    }

    fn of(dossier: Dossier) -> Result<Self> {
        let Some(Body::CataloguePublished(first)) = body(&dossier.first) else {
            return Err(misfiled(&dossier));
        };

        let mut current = first;
        for later in &dossier.later {
            match body(later) {
                Some(Body::CatalogueUpdated(CatalogueUpdated { entry: Some(entry) }))
                    if entry.data_set == first.data_set =>
                {
                    current = entry;
                }
                Some(Body::CatalogueWithdrawn(withdrawal)) if withdrawal.data_set == first.data_set => {}
                _ => return Err(misfiled(&dossier)),
            }
        }

        Ok(Self { current: current.clone(), dossier })
    }
}

/// A class of sharing, for people.
#[must_use]
pub const fn share_class_name(class: ShareClass) -> &'static str {
    match class {
        ShareClass::Unconditional => "unconditional",
        ShareClass::Conditional => "conditional",
        ShareClass::NotShared => "not shared",
        ShareClass::Unspecified => "",
    }
}

/// A mode of sharing, for people.
#[must_use]
pub fn mode_name(mode: SharingMode) -> String {
    let name = mode.as_str_name().trim_start_matches("SHARING_MODE_");
    if mode == SharingMode::Unspecified { String::new() } else { name.to_lowercase() }
}

/// Which entries to list.
#[derive(Clone, Debug, Default)]
pub struct Search {
    /// Words that must each occur in the code or the title.
    pub text: String,
    /// Who provides them.
    pub provider: Option<Provider>,
    /// Whether to include withdrawn entries.
    pub with_withdrawn: bool,
}

impl Sharing<'_> {
    /// Visits the first matching entries, in the order of their publication.
    pub async fn each_entry<E: From<Error>>(
        &self,
        search: Search,
        limit: usize,
        mut visit: impl FnMut(Entry) -> Result<(), E>,
    ) -> Result<(), E> {
        let request = ListDossiersRequest {
            text: search.text,
            provider_bureau: search.provider.as_ref().map_or(0, |provider| provider.bureau.0),
            open_only: !search.with_withdrawn,
            brief: true,
            ..ListDossiersRequest::default()
        };

        // A node selects only by bureau, so a party's entries may lie anywhere among its bureau's.
        let is_for_party = search.provider.as_ref().is_some_and(|provider| provider.party.is_some());
        let mut pages =
            self.pages(Kind::CataloguePublished, request, if is_for_party { usize::MAX } else { limit });

        let mut visited = 0;
        while visited < limit
            && let Some(page) = pages.next().await?
        {
            for dossier in page {
                let entry = Entry::of(dossier)?;
                if visited < limit
                    && search.provider.as_ref().is_none_or(|provider| provider.provides(&entry))
                {
                    visited += 1;
                    visit(entry)?;
                }
            }
        }
        Ok(())
    }

    /// All of an entry's records that the caller may read.
    pub async fn entry_history(&self, entry: &Entry) -> Result<Vec<Event>> {
        let request =
            ListDossiersRequest { leaf_index: Some(entry.dossier.first.leaf.0), ..Default::default() };
        let whole = self.dossiers(Kind::CataloguePublished, request, 1).await?.pop();

        let whole = Entry::of(whole.ok_or_else(|| misfiled(&entry.dossier))?)?;
        Ok(self.history(&whole.dossier))
    }

    /// Whether the rules in force let every bureau read the others' entries.
    #[must_use]
    pub fn is_catalogue_common(&self) -> bool {
        has_common_catalogue(self.rules)
    }

    async fn entries(&self, request: ListDossiersRequest, limit: usize) -> Result<Vec<Entry>> {
        let request = ListDossiersRequest { brief: true, ..request };
        self.dossiers(Kind::CataloguePublished, request, limit).await?.into_iter().map(Entry::of).collect()
    }
}
