//! Files each record under its dossier.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Stub, UnixMillis, v1};

use super::dossier::{Dossier, Later, Party};
use super::shares::Shares;
use super::text::EntryText;

/// The kinds that start a dossier.
pub(super) const FIRST_KINDS: &[Kind] = KINDS.split_at(5).0;

/// [`FIRST_KINDS`], and then the kinds that follow them.
pub(super) const KINDS: &[Kind] = &[
    Kind::CataloguePublished,
    Kind::SharingApplied,
    Kind::AuthorisationGranted,
    Kind::ObjectionRaised,
    Kind::DataRecalled,
    Kind::CatalogueUpdated,
    Kind::CatalogueWithdrawn,
    Kind::ApplicationWithdrawn,
    Kind::AuthorisationDenied,
    Kind::AuthorisationAmended,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
    Kind::ObjectionAnswered,
    Kind::DataDestroyed,
];

/// What a data set's name takes besides its text, with the first dossier that names it.
const NAME_BYTES: usize = 224;
/// What each further dossier that names it takes.
const POSITION_BYTES: usize = 24;

#[derive(Default)]
pub(super) struct Table {
    by_kind: BTreeMap<Kind, Shelf>,
    shares: Shares,
}

/// The dossiers of one kind.
#[derive(Default)]
struct Shelf {
    /// Ascending by leaf.
    dossiers: Vec<Dossier>,
    /// Positions in `dossiers`.
    by_data_set: BTreeMap<Box<str>, BTreeSet<usize>>,
}

impl Shelf {
    fn position(&self, leaf: LeafIndex) -> Option<usize> {
        self.dossiers.binary_search_by_key(&leaf, |dossier| dossier.leaf).ok()
    }

    /// Lets a dossier be found by the data sets and the processor of one of its records. Returns the bytes that
    /// this takes outside the dossier.
    fn add_names(&mut self, position: usize, body: &Body) -> usize {
        let (data_sets, processor) = match body {
            Body::CataloguePublished(entry) => (std::slice::from_ref(&entry.data_set), ""),
            Body::ObjectionRaised(objection) => (std::slice::from_ref(&objection.data_set), ""),
            Body::SharingApplied(application) => (&application.data_sets[..], ""),
            Body::AuthorisationGranted(terms)
            | Body::AuthorisationAmended(v1::AuthorisationAmended { terms: Some(terms), .. }) => {
                (&terms.data_sets[..], terms.processor.as_str())
            }
            _ => return 0,
        };

        let mut bytes = 0;
        for data_set in data_sets {
            let positions = self.by_data_set.entry(data_set.as_str().into()).or_default();
            if positions.insert(position) {
                bytes += if positions.len() == 1 { NAME_BYTES + data_set.len() } else { POSITION_BYTES };
            }
        }

        let processors = &mut self.dossiers[position].processors;
        if !processor.is_empty() && processors.iter().all(|known| *known.name != *processor) {
            processors.push(Party::new(processor, None));
        }
        bytes
    }
}

impl Table {
    /// Adds the next record, with the dossier that it starts.
    pub(super) fn add(
        &mut self,
        leaf: LeafIndex,
        stub: &Stub,
        record: &v1::Record,
        started: Option<Dossier>,
    ) {
        // A record with X01 was appended without effects.
        let Some(body) = record.body.as_ref().filter(|_| !stub.verdict.has(Flag::X01)) else { return };

        self.add_later(leaf, stub, body);

        let Some(dossier) = started else { return };
        if !self.shares.has_room(stub.submitter) {
            return self.shares.mark_incomplete(stub.submitter);
        }

        let shelf = self.by_kind.entry(dossier.kind).or_default();
        let position = shelf.dossiers.len();
        shelf.dossiers.push(dossier);

        let names_bytes = shelf.add_names(position, body);
        self.shares.charge(stub.submitter, names_bytes + shelf.dossiers[position].bytes());
    }

    /// Adds a record to the dossier that it changes or answers, if that is kept.
    fn add_later(&mut self, leaf: LeafIndex, stub: &Stub, body: &Body) {
        let bureau = stub.submitter;
        let has_room = self.shares.has_room(bureau);
        let has_room_for_changes = self.shares.has_room_for_changes(bureau);

        let Some((shelf, position)) = self.followed_by(body) else { return };
        if shelf.dossiers[position].is_forgotten {
            return;
        }

        let bytes_before = shelf.dossiers[position].bytes();
        follow(&mut shelf.dossiers[position], leaf, stub, body);
        let is_amendment = matches!(body, Body::AuthorisationAmended(_));
        let names_bytes = if is_amendment && has_room { shelf.add_names(position, body) } else { 0 };

        // A dossier that is kept has all its records, or its state would be wrong. Any bureau can state that data
        // was destroyed, but only once, so that must not remove another's recall.
        let dossier = &mut shelf.dossiers[position];
        let added_bytes = names_bytes + dossier.bytes().saturating_sub(bytes_before);
        if added_bytes > 0 && !has_room_for_changes && dossier.kind != Kind::DataRecalled {
            let owner = dossier.submitter;
            dossier.forget();
            return self.shares.mark_incomplete(owner);
        }

        self.shares.charge(bureau, added_bytes);
        if is_amendment && !has_room {
            self.shares.mark_incomplete(bureau);
        }
    }

    /// The dossier that a record changes or answers.
    fn followed_by(&mut self, body: &Body) -> Option<(&mut Shelf, usize)> {
        let (kind, cited) = match body {
            Body::CatalogueUpdated(update) => return self.entry(&update.entry.as_ref()?.data_set),
            Body::CatalogueWithdrawn(withdrawal) => return self.entry(&withdrawal.data_set),
            Body::ApplicationWithdrawn(withdrawal) => (Kind::SharingApplied, withdrawal.application),
            Body::AuthorisationDenied(denial) => (Kind::SharingApplied, denial.application),
            Body::AuthorisationGranted(grant) => (Kind::SharingApplied, grant.application),
            Body::AuthorisationAmended(change) => (Kind::AuthorisationGranted, change.authorisation),
            Body::AuthorisationSuspended(change) => (Kind::AuthorisationGranted, change.authorisation),
            Body::AuthorisationResumed(change) => (Kind::AuthorisationGranted, change.authorisation),
            Body::AuthorisationRevoked(change) => (Kind::AuthorisationGranted, change.authorisation),
            Body::ObjectionAnswered(answer) => (Kind::ObjectionRaised, answer.objection),
            Body::DataDestroyed(destruction) => (Kind::DataRecalled, destruction.recall),
            _ => return None,
        };

        let shelf = self.by_kind.get_mut(&kind)?;
        let position = shelf.position(LeafIndex(cited?.index))?;
        Some((shelf, position))
    }

    fn entry(&mut self, data_set: &str) -> Option<(&mut Shelf, usize)> {
        let shelf = self.by_kind.get_mut(&Kind::CataloguePublished)?;
        let position = *shelf.by_data_set.get(data_set)?.first()?;
        Some((shelf, position))
    }

    /// The dossiers of a kind from a leaf on, ascending.
    pub(super) fn starting_at(&self, kind: Kind, from: LeafIndex) -> impl Iterator<Item = &Dossier> {
        let all = self.by_kind.get(&kind).map_or(&[][..], |shelf| &shelf.dossiers);
        all[all.partition_point(|dossier| dossier.leaf < from)..]
            .iter()
            .filter(|dossier| !dossier.is_forgotten)
    }

    /// The dossiers of a kind that have named any of some data sets, ascending.
    pub(super) fn naming(&self, kind: Kind, data_sets: &[String]) -> Vec<&Dossier> {
        let Some(shelf) = self.by_kind.get(&kind) else { return Vec::new() };

        let lists = data_sets.iter().filter_map(|data_set| shelf.by_data_set.get(data_set.as_str()));
        let positions: BTreeSet<&usize> = lists.flatten().collect();
        let dossiers = positions.into_iter().map(|position| &shelf.dossiers[*position]);
        dossiers.filter(|dossier| !dossier.is_forgotten).collect()
    }

    /// The bureaus of which dossiers are missing.
    pub(super) fn incomplete_bureaus(&self) -> impl Iterator<Item = BureauNumber> {
        self.shares.incomplete()
    }
}

fn follow(dossier: &mut Dossier, leaf: LeafIndex, stub: &Stub, body: &Body) {
    if let Body::DataDestroyed(destruction) = body {
        let is_repeated = dossier.later.iter().any(|later| later.submitter == stub.submitter);
        if is_repeated || destruction.authorisation != dossier.recalled {
            return;
        }
    }

    // Every bureau can search a common entry, so its confidential changes must leave no trace in the search.
    let is_common = dossier.kind == Kind::CataloguePublished && dossier.supervisor.is_none();
    if !(is_common && stub.confidential) {
        dossier.changed_at = dossier.changed_at.max(stub.accepted_at).max(effective(body));
        if let Body::CatalogueUpdated(v1::CatalogueUpdated { entry: Some(entry) }) = body {
            dossier.text = EntryText::of(entry);
        }
    }

    let closes = dossier.kind != Kind::AuthorisationGranted && !matches!(body, Body::CatalogueUpdated(_));
    dossier.later.push(Later { leaf, submitter: stub.submitter, closes });
}

/// The time for which a change to a grant is scheduled.
const fn effective(body: &Body) -> UnixMillis {
    UnixMillis(match body {
        Body::AuthorisationAmended(change) => change.effective_ms,
        Body::AuthorisationSuspended(change) => change.effective_ms,
        Body::AuthorisationResumed(change) => change.effective_ms,
        Body::AuthorisationRevoked(change) => change.effective_ms,
        _ => 0,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use muniment_core::founding::Founding;
    use muniment_core::{Hash, RetentionClass, RulesVersion, Suite, Verdict};
    use muniment_state_machine::{Ledger, StateView};

    use super::*;

    static STATE: LazyLock<StateView> = LazyLock::new(|| {
        let founding = Founding {
            origin: "example/ledger".to_owned(),
            suite: Suite::Blake3,
            rules: RulesVersion::NEWEST,
            founders: Vec::new(),
        };
        Ledger::found(&founding).view()
    });

    fn add(table: &mut Table, leaf: u64, submitter: u32, body: Body) {
        let stub = Stub {
            kind: Kind::of(&body).number(),
            rules: RulesVersion::NEWEST,
            class: RetentionClass::ThreeYears,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(submitter),
            accepted_at: UnixMillis(0),
            verdict: Verdict::NONE,
            occurred_at: UnixMillis(0),
            content: Hash([0; 32]),
        };
        let record = v1::Record { body: Some(body), ..Default::default() };
        let started = STATE.read(|state| Dossier::start(LeafIndex(leaf), &stub, &record, state)).unwrap();
        table.add(LeafIndex(leaf), &stub, &record, started);
    }

    #[test]
    fn a_bureau_beyond_its_share_loses_only_its_own_new_dossiers() {
        let entry = |code: &str| {
            Body::CataloguePublished(v1::CataloguePublished {
                data_set: code.to_owned(),
                ..Default::default()
            })
        };
        let withdrawal = v1::CatalogueWithdrawn { data_set: "dataset:last".to_owned(), ..Default::default() };
        let mut table = Table { shares: Shares::almost_full(BureauNumber(1)), ..Table::default() };

        add(&mut table, 0, 1, entry("dataset:last"));
        assert_eq!(table.incomplete_bureaus().count(), 0);

        add(&mut table, 1, 1, entry("dataset:excess"));
        add(&mut table, 2, 2, entry("dataset:other"));
        add(&mut table, 3, 1, Body::CatalogueWithdrawn(withdrawal));

        let kept = table.starting_at(Kind::CataloguePublished, LeafIndex(0));
        assert_eq!(Vec::from_iter(kept.map(|kept| (kept.leaf.0, kept.later.len()))), [(0, 1), (2, 0)]);
        assert_eq!(Vec::from_iter(table.incomplete_bureaus()), [BureauNumber(1)]);
    }

    #[test]
    fn long_names_use_up_a_share_sooner() {
        let mut table = Table::default();
        for leaf in 0..200_000 {
            let objection = v1::ObjectionRaised {
                data_set: "d".repeat(240) + &leaf.to_string(),
                provider: "p".repeat(256),
                ..Default::default()
            };
            add(&mut table, leaf, 1, Body::ObjectionRaised(objection));
        }

        let kept = table.by_kind[&Kind::ObjectionRaised].dossiers.len();
        assert!(kept * (size_of::<Dossier>() + 496) <= 128 << 20, "{kept} are kept");
        assert_eq!(Vec::from_iter(table.incomplete_bureaus()), [BureauNumber(1)]);
    }

    #[test]
    fn a_dossier_that_grows_without_room_is_left_out_whole() {
        let entry = v1::CataloguePublished { data_set: "dataset:changing".to_owned(), ..Default::default() };
        let withdrawal = v1::CatalogueWithdrawn { data_set: entry.data_set.clone(), ..Default::default() };
        let mut table = Table { shares: Shares::almost_full(BureauNumber(1)), ..Table::default() };
        add(&mut table, 0, 1, Body::CataloguePublished(entry));

        for leaf in 1..200_000 {
            add(&mut table, leaf, 1, Body::CatalogueWithdrawn(withdrawal.clone()));
        }

        assert_eq!(table.by_kind[&Kind::CataloguePublished].dossiers[0].later.capacity(), 0);
        assert_eq!(table.starting_at(Kind::CataloguePublished, LeafIndex(0)).count(), 0);
        assert!(table.naming(Kind::CataloguePublished, &[withdrawal.data_set]).is_empty());
        assert_eq!(Vec::from_iter(table.incomplete_bureaus()), [BureauNumber(1)]);
    }
}
