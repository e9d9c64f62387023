//! Publishing, updating and withdrawing an entry.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::v1::record::Body;
use muniment_core::v1::{
    CataloguePublished, CatalogueUpdated, CatalogueWithdrawn, Item, ShareClass, SharingMode,
};

use super::Entry;
use super::lookup::{full_codes, item_codes};
use crate::RefusalKind::Conflict;
use crate::grant::{Grant, GrantFilter};
use crate::history::records;
use crate::limits::{ENTRY_ITEMS_MAX, ensure_short, next_version};
use crate::{Draft, RefusalCode, Result, Sharing, Warning, WarningCode};

/// What a provider says about a data set. Whatever is absent or empty stays as it was.
#[derive(Clone, Debug, Default)]
pub struct Description {
    /// The title. A new entry needs one.
    pub title: Option<String>,
    /// How freely it is shared. A new entry is conditional by default.
    pub share_class: Option<ShareClass>,
    /// The condition of sharing.
    pub condition: Option<String>,
    /// All modes that are offered.
    pub modes: Vec<SharingMode>,
    /// Whether it holds personal data.
    pub personal_data: Option<bool>,
    /// Items to add or change.
    pub items: Vec<Item>,
}

impl Description {
    pub(crate) fn applied_to(self, entry: CataloguePublished) -> CataloguePublished {
        let mut items: BTreeMap<String, Item> =
            entry.items.into_iter().map(|item| (item.code.clone(), item)).collect();
        for item in self.items {
            let known = items.entry(item.code.clone()).or_insert_with(|| item.clone());
            if !item.name.is_empty() {
                known.name = item.name;
            }
            if item.sensitivity != 0 {
                known.sensitivity = item.sensitivity;
            }
        }

        let modes: BTreeSet<i32> = self.modes.into_iter().map(i32::from).collect();
        CataloguePublished {
            title: self.title.unwrap_or(entry.title),
            items: items.into_values().collect(),
            share_class: self.share_class.map_or(entry.share_class, i32::from),
            condition: self.condition.unwrap_or(entry.condition),
            modes: if modes.is_empty() { entry.modes } else { Vec::from_iter(modes) },
            personal_data: self.personal_data.unwrap_or(entry.personal_data),
            ..entry
        }
    }
}

impl Sharing<'_> {
    /// Drafts a new entry, of the caller's bureau or one of its parties.
    ///
    /// # Errors
    /// If the code is taken, or the provider is not the caller's.
    pub async fn publish(
        &self,
        name: &str,
        provider: Option<&str>,
        description: Description,
    ) -> Result<Draft> {
        let provider = self.own_party(provider)?;
        ensure_short("data set", name)?;
        let mut codes = full_codes(name)?;

        if let Some(taken) = self.entries_of(&codes).await?.first() {
            let CataloguePublished { data_set, provider, .. } = &taken.current;
            let can_update = self.is_own_entry(taken) && !taken.dossier.is_closed;
            let remedy = if can_update { "update that entry, or choose" } else { "choose" };
            return Err(Conflict.coded(
                RefusalCode::CodeTaken,
                format!("{} has published {data_set} already: {remedy} another code", self.label(provider)),
            ));
        }

        let data_set = codes.swap_remove(0);
        if let Some(owner) = self.parties.owner(&data_set) {
            self.ensure_is(Some(owner), &format!("publish {data_set}, which is on its party list"))?;
        }

        let share_class = ShareClass::Conditional.into();
        let blank = CataloguePublished { data_set, provider, share_class, version: 1, ..Default::default() };
        Ok(self.draft(Body::CataloguePublished(description.applied_to(blank))))
    }

    /// Drafts an entry's next version. An item that is both removed and added is replaced.
    ///
    /// # Errors
    /// If the entry is not the caller's to change, or nothing would change.
    pub async fn update_entry(
        &self,
        entry: &Entry,
        changes: Description,
        removed_items: &[String],
    ) -> Result<Draft> {
        let removed = item_codes(removed_items, std::slice::from_ref(entry), ENTRY_ITEMS_MAX)?;

        let mut kept = entry.current.clone();
        kept.items.retain(|item| !removed.contains(&item.code));

        self.draft_update(entry, changes.applied_to(kept)).await
    }

    pub(crate) async fn draft_update(&self, entry: &Entry, mut next: CataloguePublished) -> Result<Draft> {
        self.ensure_changeable(entry)?;
        if next == entry.current {
            return Err(Conflict
                .coded(RefusalCode::Unchanged, format!("that would change nothing in {}", next.data_set)));
        }

        next.version = next_version(&next.data_set, next.version)?;
        let ends_sharing = next.share_class() == ShareClass::NotShared;
        let mut draft = self.draft(Body::CatalogueUpdated(CatalogueUpdated { entry: Some(next) }));
        if ends_sharing {
            draft.warnings.extend(self.warn_of_grants(entry).await?);
        }
        Ok(if entry.is_confidential() { draft.following(self, records(&entry.dossier)) } else { draft })
    }

    /// Drafts an entry's withdrawal, which is permanent.
    ///
    /// # Errors
    /// If the entry is not the caller's to change.
    pub async fn withdraw_entry(&self, entry: &Entry, reason: String) -> Result<Draft> {
        self.ensure_changeable(entry)?;

        let withdrawal = CatalogueWithdrawn { data_set: entry.current.data_set.clone(), reason };
        let mut draft = self.draft(Body::CatalogueWithdrawn(withdrawal));
        draft.warnings.extend(self.warn_of_grants(entry).await?);
        Ok(if entry.is_confidential() { draft.following(self, records(&entry.dossier)) } else { draft })
    }

    /// Fails unless the caller may update or withdraw an entry.
    pub fn ensure_changeable(&self, entry: &Entry) -> Result<()> {
        let data_set = &entry.current.data_set;
        self.ensure_acts_as(
            entry.dossier.provider_bureau,
            &entry.current.provider,
            &format!("change {data_set}"),
        )?;

        if entry.dossier.is_closed {
            return Err(Conflict.coded(
                RefusalCode::Withdrawn,
                format!("{data_set} was withdrawn: publish it under a new code"),
            ));
        }
        Ok(())
    }

    async fn warn_of_grants(&self, entry: &Entry) -> Result<Option<Warning>> {
        let data_set = Some(entry.current.data_set.clone());
        let grants = self.grants(GrantFilter { data_set, ..GrantFilter::default() }).await?;

        let live = Vec::from_iter(grants.iter().filter(|grant| !grant.has_ended()).map(Grant::leaf));
        if live.is_empty() {
            return Ok(None);
        }

        let numbers = Vec::from_iter(live.iter().map(ToString::to_string)).join(", ");
        let text = format!("every further use is flagged, even under these grants: {numbers}");
        Ok(Some(Warning::coded(WarningCode::EndsSharing, text).about(live)))
    }
}
