//! The caller's grants, with the indexes by which rows find them.

use std::collections::{BTreeSet, HashMap};

use muniment_core::v1::AuthorisationGranted;
use muniment_core::{LeafIndex, UnixMillis};

use super::row::GrantRow;
use crate::grant::{Grant, GrantFilter};
use crate::{Result, Sharing};

/// A grantor and a grantee, each by the first of its names.
pub(super) type Parties = [String; 2];

/// Lists of positions in [`Recorded::grants`], ascending.
type Index<K> = HashMap<K, Vec<usize>>;

pub(super) struct Recorded {
    /// Ascending by leaf.
    pub(super) grants: Vec<Grant>,
    /// No earlier than any grant's last record.
    pub(super) now: UnixMillis,
    /// By each data set of any version.
    by_data_set: Index<(Parties, String)>,
    /// By the data sets and the purposes of the present and the scheduled terms.
    by_scope: Index<(Parties, Vec<String>, Vec<String>)>,
}

impl Recorded {
    pub(super) async fn read(sharing: &Sharing<'_>) -> Result<Self> {
        let filter = GrantFilter { grantor_bureau: Some(sharing.bureau()?), ..GrantFilter::default() };
        let grants = sharing.grants(filter).await?;

        let mut by_data_set = Index::new();
        let mut by_scope = Index::new();
        for (position, grant) in grants.iter().enumerate() {
            let parties = parties_in(sharing, grant.terms());

            for code in BTreeSet::from_iter(grant.versions.iter().flat_map(|terms| &terms.data_sets)) {
                by_data_set.entry((parties.clone(), code.clone())).or_default().push(position);
            }
            let scopes = grant.pending_terms().iter().map(|terms| (&terms.data_sets, &terms.purposes));
            for (data_sets, purposes) in BTreeSet::from_iter(scopes) {
                by_scope
                    .entry((parties.clone(), data_sets.clone(), purposes.clone()))
                    .or_default()
                    .push(position);
            }
        }

        let now = grants.iter().map(|grant| grant.now).fold(sharing.now, UnixMillis::max);
        Ok(Self { grants, now, by_data_set, by_scope })
    }

    pub(super) fn position(&self, leaf: LeafIndex) -> Option<usize> {
        self.grants.binary_search_by_key(&leaf, Grant::leaf).ok()
    }

    /// The grants between two parties that have ever had one of these data sets.
    pub(super) fn sharing_data(&self, parties: &Parties, data_sets: &[String]) -> Vec<usize> {
        let lists =
            data_sets.iter().filter_map(|code| self.by_data_set.get(&(parties.clone(), code.clone())));

        let mut positions = Vec::from_iter(lists.flatten().copied());
        positions.sort_unstable();
        positions.dedup();
        positions
    }

    /// The grants with a row's data sets, and with its purposes if it states them.
    pub(super) fn with_scope_of(&self, row: &GrantRow) -> Vec<usize> {
        let Some(purposes) = &row.terms.purposes else {
            let mut related = self.sharing_data(&row.parties, &row.data_sets);
            related.retain(|position| self.grants[*position].terms().data_sets == row.data_sets);
            return related;
        };

        let scope = (row.parties.clone(), row.data_sets.clone(), purposes.clone());
        self.by_scope.get(&scope).cloned().unwrap_or_default()
    }

    /// The grants that give a row's grantee any of its data sets.
    pub(super) fn parallel_to(&self, row: &GrantRow) -> Vec<&Grant> {
        let related = self.sharing_data(&row.parties, &row.data_sets);
        let shares_data =
            |terms: &AuthorisationGranted| terms.data_sets.iter().any(|code| row.data_sets.contains(code));

        let grants = related.into_iter().map(|position| &self.grants[position]);
        grants.filter(|grant| grant.pending_terms().iter().any(shares_data)).collect()
    }
}

pub(super) fn parties_in(sharing: &Sharing<'_>, terms: &AuthorisationGranted) -> Parties {
    [&terms.grantor, &terms.grantee].map(|name| first_name(sharing, name))
}

pub(super) fn first_name(sharing: &Sharing<'_>, name: &String) -> String {
    sharing.parties.names_of(name).first().unwrap_or(name).clone()
}

pub(super) fn is_suspended(grant: &Grant) -> bool {
    grant.authorisation.suspensions.iter().any(|suspension| suspension.period.contains(grant.now))
}
