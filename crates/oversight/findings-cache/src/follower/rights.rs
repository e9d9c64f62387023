//! Follows the bureau's right to read, which changes for earlier records too.
//!
//! What it gains by a name or a grant is fetched, in `revealed`. After a loss, or a gain that no question finds,
//! the store is rebuilt.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::parties::Entry;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_findings::grants::stated_terms;
use muniment_findings::packed;
use muniment_reader::licence_records::decided_licence;
use muniment_reader::statement::Statement;
use muniment_reader::{Error, Parties, Result};

use super::Scene;
use super::rows::Shelf;
use super::schedule::Cause;
use super::state::Memory;
use crate::store::Present;

#[derive(Default)]
pub(super) struct Rights {
    pub(super) reads_all: bool,
    /// The bureau's own names, and the entries of its party list. A department has only its own names, and the prefixes.
    pub(super) entries: BTreeSet<String>,
    /// A suspension changes who owned a name in the past.
    suspended: BTreeSet<u32>,
    /// The last governance record, and the rules version since then.
    governed_by: Option<(LeafIndex, u32)>,
    /// The tree size when the store was begun. No read was limited by earlier rights.
    pub(super) first_end: LeafIndex,
}

packed!(Rights { reads_all, entries, suspended, governed_by, first_end });

impl Rights {
    pub(super) fn of(present: &Present, first_end: LeafIndex) -> Self {
        let today = &present.governed.owners.today;
        let mut entries = BTreeSet::from_iter(today.owners.entries_of(present.bureau));
        if let Some(acts_for) = &present.acts_for {
            entries.retain(|entry| Entry(entry).prefix().is_some() || present.owns(entry));
            entries.extend(acts_for.entries().iter().filter(|entry| present.owns(entry)).cloned());
        }

        Self {
            reads_all: present.audience.reads_all,
            entries,
            suspended: today
                .bureaus()
                .filter(|bureau| bureau.is_suspended)
                .map(|bureau| bureau.bureau)
                .collect(),
            governed_by: present.governed.last.map(|(leaf, rules)| (leaf, rules.0.into())),
            first_end,
        }
    }
}

/// What a name meant when it was last looked at.
#[derive(Clone)]
pub(super) struct Name {
    pub(super) owner: Option<u32>,
    /// If it is a bureau's own name, the first of those. Folded counts are filed under it.
    first: Option<String>,
    /// Whether the bureau owns it, or may read by an object that it has recorded for it.
    is_relied_on: bool,
}

packed!(Name { owner, first, is_relied_on });

impl Name {
    fn today(text: &str, today: &Parties, is_relied_on: bool) -> Self {
        let bureau = today.bureaus().find(|bureau| bureau.own_names.iter().any(|own| own == text));
        let first = bureau.and_then(|bureau| bureau.own_names.first().cloned());
        Self { owner: today.owner(text).map(|owner| owner.0), first, is_relied_on }
    }
}

/// The names in a record that is no [`Statement`]. If the first has no owner, the submitter acts for it.
fn names_in_object<'a>(found: &'a LedgerRecord, record: &'a Record) -> Vec<&'a String> {
    if let Some(terms) = stated_terms(record) {
        return vec![&terms.grantor, &terms.grantee, &terms.processor];
    }

    match &record.body {
        Some(Body::CataloguePublished(entry)) => vec![&entry.provider],
        Some(Body::SharingApplied(application)) => vec![&application.applicant],
        Some(Body::OnwardTransferConsented(consent)) => vec![&consent.provider, &consent.recipient],
        Some(Body::DataRecalled(recall)) => vec![&recall.provider],
        Some(Body::ObjectionRaised(objection)) => vec![&objection.provider],
        _ => decided_licence(found).map(|(issuer, _)| issuer).into_iter().collect(),
    }
}

impl Scene<'_> {
    pub(super) fn owns(&self, name: &str) -> bool {
        self.ledger.owns(name, &self.plain.owners.today)
    }
}

impl Memory {
    /// Remembers the names in one version of a readable record.
    pub(super) fn add_names(&mut self, scene: &Scene<'_>, found: &LedgerRecord, version: &Record) {
        for text in Statement::of(version).into_iter().flat_map(|statement| statement.parties) {
            self.add_name(scene, text, false);
        }
        for (position, text) in names_in_object(found, version).into_iter().enumerate() {
            self.add_name(scene, text, position == 0 && found.stub.submitter == scene.bureau);
        }
    }

    fn add_name(&mut self, scene: &Scene<'_>, text: &str, is_acted_for: bool) {
        let today = &scene.plain.owners.today;
        let gives_right = !scene.reads_all && is_acted_for && today.owner(text).is_none();

        if self.names.get(text).is_none_or(|known| gives_right && !known.is_relied_on) {
            let is_relied_on = gives_right || !scene.reads_all && scene.owns(text);
            self.set_name(text.to_owned(), Name::today(text, today, is_relied_on));
        }
    }

    fn set_name(&mut self, text: String, name: Name) {
        let key = [&Shelf::Names.key(&[]), text.as_bytes()].concat();
        self.rows.put(key, &(text.clone(), name.clone()));
        self.names.insert(text, name);
    }

    pub(super) fn names_relied_on(&self) -> BTreeMap<String, Option<u32>> {
        self.names
            .iter()
            .filter(|(_, name)| name.is_relied_on)
            .map(|(text, name)| (text.clone(), name.owner))
            .collect()
    }

    /// Compares today's names and roles with those under which the store was filled.
    pub(super) fn apply_governance(&mut self, present: &Present) -> Result<()> {
        let state = &mut self.state;
        let new = Rights::of(present, state.rights.first_end);
        let old = &state.rights;
        if new.governed_by == old.governed_by {
            return Ok(());
        }

        let changed = |what: &str| Error::Unusable(what.to_owned());
        if new.reads_all != old.reads_all {
            return Err(changed("your bureau's role has changed"));
        }
        if new.suspended != old.suspended {
            return Err(changed("a bureau was suspended, or its suspension has ended"));
        }

        let has_new_rules =
            new.governed_by.map(|(_, rules)| rules) != old.governed_by.map(|(_, rules)| rules);
        if !new.reads_all {
            for entry in new.entries.difference(&old.entries) {
                if Entry(entry).prefix().is_some() {
                    return Err(Error::Unusable(format!("your bureau has gained the names {entry}")));
                }
                state.gained.names.insert(entry.clone());
            }
        }

        // An upgrade of a member is recorded, and it may then tell more.
        state.must_check_closings = true;
        state.must_check_licences = true;
        state.rights = new;

        if self.update_names(present)? || has_new_rules {
            self.state.schedule.mark_if(Cause::Governance, |_, _| true);
        }
        Ok(())
    }

    /// New rules can make earlier records readable, and any vote for them may be the deciding one. The replay of
    /// governance shows them only from its next record on.
    pub(super) fn note_vote_for_rules(&mut self, leaf: LeafIndex) {
        let rights = &self.state.rights;
        self.state.gained.has_new_rules |= !rights.reads_all && leaf >= rights.first_end;
    }

    /// Returns whether any name has another owner.
    fn update_names(&mut self, present: &Present) -> Result<bool> {
        let today = &present.governed.owners.today;
        let mut changed = Vec::new();

        for (text, old) in &self.names {
            let is_ours = !present.audience.reads_all && present.owns(text);
            let new = Name::today(text, today, is_ours);
            if new.first != old.first {
                return Err(Error::Unusable(format!(
                    "{text} has become a name of a bureau, or ceased to be one"
                )));
            }

            if new.owner != old.owner {
                if old.is_relied_on && !is_ours {
                    return Err(Error::Unusable(format!("your bureau may no longer read for {text}")));
                }
                changed.push((text.clone(), new));
            }
        }

        let has_changes = !changed.is_empty();
        changed.into_iter().for_each(|(text, name)| self.set_name(text, name));
        Ok(has_changes)
    }
}
