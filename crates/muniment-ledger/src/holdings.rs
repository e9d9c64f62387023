//! Counts the objects in force by controlling bureau, to inform the approval of a party list or a removal.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, UnixMillis, canonical, parties, v1};

use crate::rules::proposal_digest;
use crate::state::StateView;
use crate::state::entities::ApplicationState;
use crate::state::names::PartyList;
use crate::state::object::{Object, Proposals};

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

impl Holding {
    /// The objects that a bureau controls, and their unowned names. Reads the whole state.
    #[must_use]
    pub fn of_bureau(state: &StateView, bureau: BureauNumber, now: UnixMillis) -> (Self, BTreeSet<&str>) {
        let (mut holding, mut unowned) = (Self::default(), BTreeSet::new());
        for held in state.objects().filter_map(|object| Held::of(object, now)) {
            let owner = state.names().owner(held.name);
            if owner.unwrap_or(held.recorded_by) == bureau {
                *(held.count)(&mut holding) += 1;
                unowned.extend(owner.is_none().then_some(held.name));
            }
        }
        (holding, unowned)
    }

    /// The objects that a party list would move, by their old and their new bureau. Reads the whole state.
    ///
    /// `None` unless the list is a pending proposal, so that nobody can probe names without leaving a record.
    #[must_use]
    pub fn moved_by(
        state: &StateView,
        list: &v1::VocabularyAdopted,
        now: UnixMillis,
    ) -> Option<BTreeMap<[BureauNumber; 2], Self>> {
        let record = v1::Record { body: Some(Body::VocabularyAdopted(list.clone())), ..Default::default() };
        let digest = proposal_digest(state.suite(), &canonical::encode(&record));
        let Proposals(proposals) = state.get::<Proposals>(&())?.clone().recent(now);
        proposals.iter().find(|proposal| proposal.digest == digest && proposal.adopted.is_none())?;
        let mut after = state.names().clone();
        after.set_list(
            parties::bureau_of(&list.name)?,
            PartyList::of(&list.words, state.head().size.next_leaf()),
        );
        let mut moved = BTreeMap::new();
        for held in state.objects().filter_map(|object| Held::of(object, now)) {
            let bureaus = [state.names(), &after].map(|it| it.owner(held.name).unwrap_or(held.recorded_by));
            if bureaus[0] != bureaus[1] {
                *(held.count)(moved.entry(bureaus).or_default()) += 1;
            }
        }
        Some(moved)
    }
}

impl<'a> Held<'a> {
    fn of(object: &'a Object, now: UnixMillis) -> Option<Self> {
        let is_unrevoked = |from: Option<UnixMillis>| from.is_none_or(|from| now < from);
        let held = |name, recorded_by, count| Some(Self { name, recorded_by, count });
        match object {
            Object::CatalogueEntry(it) if it.withdrawn.is_none() => {
                held(&it.provider, it.submitter, |all| &mut all.data_sets)
            }
            Object::Application(it) if it.state == ApplicationState::Open => {
                held(&it.applicant, it.submitter, |all| &mut all.applications)
            }
            Object::Authorisation(it)
                if is_unrevoked(it.revoked_from)
                    && it.versions.last().is_some_and(|last| now < last.valid.until.max(last.effective)) =>
            {
                held(&it.grantor, it.submitter, |all| &mut all.authorisations)
            }
            Object::Licence(it) if is_unrevoked(it.revoked_from) && now < it.valid.until => {
                held(&it.issuer, it.submitter, |all| &mut all.licences)
            }
            _ => None,
        }
    }
}
