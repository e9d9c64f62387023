//! Applies typed changes to authorisation terms.

use std::collections::BTreeSet;

use muniment_core::UnixMillis;
use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::{AuthorisationGranted, Period};
use muniment_reader::words::time;

use crate::RefusalKind::Invalid;
use crate::catalogue::{Entry, ensure_shared, item_codes};
use crate::limits::{DATA_SETS_MAX, distinct};
use crate::names::codes;
use crate::{RefusalCode, Result, Sharing};

/// Authorisation terms, with names as they were typed. Whatever is absent stays as it was.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// Data sets to cover too.
    pub added_data_sets: Vec<String>,
    /// Data sets to cover no longer.
    pub removed_data_sets: Vec<String>,
    /// The items. An empty list means all.
    pub items: Option<Vec<String>>,
    /// The purposes. An empty list means any.
    pub purposes: Option<Vec<String>>,
    /// The processor, or `Some(None)` for none.
    pub processor: Option<Option<String>>,
    /// The legal basis.
    pub basis: Option<String>,
    /// The start of the validity.
    pub from: Option<UnixMillis>,
    /// Its end, exclusive, or `Some(None)` for none.
    pub until: Option<Option<UnixMillis>>,
    /// The rows that may be read in all. 0 means no limit.
    pub quota_rows: Option<u64>,
    /// Whether the grantee may pass data on.
    pub onward_allowed: Option<bool>,
}

impl Sharing<'_> {
    /// Fails unless the caller may grant an entry's data set.
    pub fn ensure_grantable(&self, entry: &Entry) -> Result<()> {
        let action = format!("grant {}", entry.current.data_set);
        self.ensure_acts_as(entry.dossier.provider_bureau, &entry.current.provider, &action)?;
        ensure_shared(entry)
    }

    /// Terms without a grantor get the provider of their data sets.
    pub(crate) async fn change_terms(
        &self,
        mut terms: AuthorisationGranted,
        changes: Changes,
    ) -> Result<AuthorisationGranted> {
        terms.data_sets = self.change_data_sets(terms.data_sets, &changes).await?;

        let entries = self.entries_of(&terms.data_sets).await?;
        for entry in &entries {
            let data_set = &entry.current.data_set;
            self.ensure_grantable(entry)?;

            if terms.grantor.is_empty() {
                terms.grantor.clone_from(&entry.current.provider);
            } else if !self.is_same_party(&terms.grantor, &entry.current.provider) {
                return Err(Invalid.because(format!("{data_set} has another provider: grant it separately")));
            }
        }

        if let Some(items) = changes.items {
            terms.items = item_codes(&items, &entries, REPEATED_MAX)?;
        }
        if let Some(processor) = changes.processor {
            terms.processor = processor.map(|name| self.party(&name)).transpose()?.unwrap_or_default();
        }

        let known = terms.valid.unwrap_or_default();
        let valid = Period {
            from_ms: changes.from.map_or(known.from_ms, |from| from.0),
            to_ms: changes.until.map_or(known.to_ms, |until| until.map_or(0, |until| until.0)),
        };
        self.ensure_period(valid)?;

        Ok(AuthorisationGranted {
            purposes: changes.purposes.map_or(terms.purposes, |purposes| codes(&purposes)),
            legal_basis: changes.basis.unwrap_or(terms.legal_basis),
            valid: Some(valid),
            quota_rows: changes.quota_rows.unwrap_or(terms.quota_rows),
            onward_allowed: changes.onward_allowed.unwrap_or(terms.onward_allowed),
            ..terms
        })
    }

    async fn change_data_sets(&self, known: Vec<String>, changes: &Changes) -> Result<Vec<String>> {
        let mut data_sets = BTreeSet::from_iter(known);

        for name in distinct("data set", &changes.added_data_sets, DATA_SETS_MAX)? {
            data_sets.insert(self.own_entry(name).await?.current.data_set);
        }
        for name in distinct("data set", &changes.removed_data_sets, DATA_SETS_MAX)? {
            let code = self.own_entry(name).await?.current.data_set;
            if !data_sets.remove(&code) {
                return Err(Invalid.because(format!("{code} cannot be removed: the terms do not have it")));
            }
        }

        if data_sets.is_empty() {
            return Err(Invalid.because("no data set would be left: refuse or revoke instead"));
        }
        Ok(Vec::from_iter(data_sets))
    }

    pub(crate) fn ensure_period(&self, period: Period) -> Result<()> {
        if period.to_ms == 0 || period.from_ms < period.to_ms {
            return Ok(());
        }

        let start =
            if period.from_ms == self.now.0 { "now".to_owned() } else { time(UnixMillis(period.from_ms)) };
        let end = time(UnixMillis(period.to_ms));
        Err(Invalid.coded(
            RefusalCode::WrongPeriod,
            format!("the period would start {start}, but end {end}: check --from and --until"),
        ))
    }

    /// The part of a period that is not past.
    pub(crate) fn remaining(&self, period: Option<Period>) -> Option<Period> {
        period.map(|period| Period { from_ms: period.from_ms.max(self.now.0), ..period })
    }
}
