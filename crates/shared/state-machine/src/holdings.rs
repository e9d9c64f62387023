//! Counts the objects in force by controlling bureau, to inform the approval of a party list or a removal.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, UnixMillis, canonical, parties, v1};

use crate::rules::proposal_digest;
use crate::state::entities::{Application, ApplicationState, Authorisation, CatalogueEntry, Licence};
use crate::state::names::{Names, PartyList};
use crate::state::object::{Entity as _, Object, Proposals};
use crate::state::store::StoreFault;
use crate::state::{BUCKETS, StateView};

/// Objects in force, by type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Holding {
    /// Catalogue entries that are not withdrawn.
    pub data_sets: u64,
    /// Applications that are not decided.
    pub applications: u64,
    /// Authorisations that are neither revoked nor expired.
    pub authorisations: u64,
    /// Licences that are neither revoked nor expired.
    pub licences: u64,
}

struct Held<'a> {
    /// The name in which it was recorded.
    name: &'a str,
    recorded_by: BureauNumber,
    /// Selects the counter for its type.
    count: fn(&mut Holding) -> &mut u64,
}

/// A count of holdings. It reads the whole state, so it proceeds in steps, each of which may use a later
/// view.
#[derive(Clone, Debug)]
pub struct Count {
    of: Counted,
    next_bucket: usize,
    /// By the controlling bureau, and the one that would control them; that is 0 in a count of one bureau.
    pub holdings: BTreeMap<[BureauNumber; 2], Holding>,
    /// The first of the bureau's unowned names, in ascending order.
    pub unowned_names: BTreeSet<String>,
}

#[derive(Clone, Debug)]
enum Counted {
    /// With the most unowned names to keep.
    Bureau(BureauNumber, usize),
    /// With the names as they would be.
    Moved(Names),
}

impl Count {
    /// Counts the objects that a bureau controls, and keeps up to `names_max` of their unowned names.
    #[must_use]
    pub fn of_bureau(bureau: BureauNumber, names_max: usize) -> Self {
        Self::new(Counted::Bureau(bureau, names_max))
    }

    /// Counts the objects that a party list would move.
    ///
    /// `None` unless the list is a pending proposal, so that nobody can probe names without leaving a record.
    #[must_use]
    pub fn moved_by(state: &StateView, list: &v1::VocabularyAdopted, now: UnixMillis) -> Option<Self> {
        let record = v1::Record { body: Some(Body::VocabularyAdopted(list.clone())), ..Default::default() };
        let digest = proposal_digest(state.suite(), &canonical::encode(&record));
        let Proposals(proposals) = state.get::<Proposals>(&())?.clone().recent(now);
        proposals.iter().find(|proposal| proposal.digest == digest && proposal.adopted.is_none())?;
        let mut after = state.names().clone();
        after.set_list(
            parties::bureau_of(&list.name)?,
            PartyList::of(&list.words, state.head().size.next_leaf()),
        );
        Some(Self::new(Counted::Moved(after)))
    }

    fn new(of: Counted) -> Self {
        Self { of, next_bucket: 0, holdings: BTreeMap::new(), unowned_names: BTreeSet::new() }
    }

    /// How much of the state has been counted, from 0 to 100.
    #[must_use]
    pub const fn percent(&self) -> usize {
        self.next_bucket * 100 / BUCKETS
    }

    /// Counts one more bucket, and returns whether the count is complete.
    ///
    /// # Errors
    /// If the object store cannot be read. The count is then wrong.
    pub fn step(&mut self, state: &StateView, now: UnixMillis) -> Result<bool, StoreFault> {
        const PREFIXES: [u8; 4] =
            [CatalogueEntry::PREFIX, Application::PREFIX, Authorisation::PREFIX, Licence::PREFIX];
        if self.next_bucket < BUCKETS {
            state.visit(self.next_bucket, &PREFIXES, |object| {
                Held::of(object, now).into_iter().for_each(|held| self.add(state.names(), &held));
            })?;
            self.next_bucket += 1;
        }
        Ok(self.next_bucket == BUCKETS)
    }

    fn add(&mut self, names: &Names, held: &Held<'_>) {
        let owner = names.owner(held.name);
        let from = owner.unwrap_or(held.recorded_by);
        let to = match &self.of {
            Counted::Bureau(bureau, _) if *bureau != from => return,
            Counted::Bureau(_, names_max) => {
                if owner.is_none() && !self.unowned_names.contains(held.name) {
                    self.unowned_names.insert(held.name.to_owned());
                    if self.unowned_names.len() > *names_max {
                        self.unowned_names.pop_last();
                    }
                }
                BureauNumber(0)
            }
            Counted::Moved(after) => after.owner(held.name).unwrap_or(held.recorded_by),
        };

        if to != from {
            *(held.count)(self.holdings.entry([from, to]).or_default()) += 1;
        }
    }
}

impl<'a> Held<'a> {
    fn of(object: &'a Object, now: UnixMillis) -> Option<Self> {
        let is_unrevoked = |from: Option<UnixMillis>| from.is_none_or(|from| now < from);
        let held = |name, recorded_by, count| Some(Self { name, recorded_by, count });

        match object {
            Object::CatalogueEntry(entry) if entry.withdrawn.is_none() => {
                held(&entry.provider, entry.submitter, |all| &mut all.data_sets)
            }
            Object::Application(application) if application.state == ApplicationState::Open => {
                held(&application.applicant, application.submitter, |all| &mut all.applications)
            }
            Object::Authorisation(grant)
                if is_unrevoked(grant.revoked_from)
                    && grant
                        .versions
                        .last()
                        .is_some_and(|last| now < last.valid.until.max(last.effective)) =>
            {
                held(&grant.grantor, grant.submitter, |all| &mut all.authorisations)
            }
            Object::Licence(licence) if is_unrevoked(licence.revoked_from) && now < licence.valid.until => {
                held(&licence.issuer, licence.submitter, |all| &mut all.licences)
            }
            _ => None,
        }
    }
}
