//! Rows that arrive without a file, as at the bridge. They get the identities and blinds that the importer
//! would give them, so that neither the bridge nor the importer writes a row that the other has written.

use std::hash::{Hash, Hasher};
use std::io;
use std::ops::Range;

use muniment_core::v1::Record;
use muniment_core::{Blind, RulesVersion};
use muniment_log_parser::event::{self, GENERATED};
use muniment_log_parser::{EarlierTags, Former, Mapping, Row};

use crate::key::{ImportKey, Name, letters};
use crate::origin::{Fingerprint, Origin};

/// What the records of one event have in common. Their citations and tags may differ.
#[derive(Clone, Debug)]
pub struct Identity {
    /// The exchange ID in the record.
    pub exchange: String,
    /// The claimed time, in milliseconds since 1970.
    pub time: Range<u64>,
    name: Name,
    /// The tags of this record of the event. They are not compared.
    tags: Vec<Vec<u8>>,
    earlier_tags: EarlierTags,
}

impl Identity {
    /// Whether this record of an event has tags.
    #[must_use]
    pub const fn is_tagged(&self) -> bool {
        !self.tags.is_empty()
    }

    /// Whether `other` has a person that this record of the event lacks.
    #[must_use]
    pub fn lacks_persons_of(&self, other: &Self) -> bool {
        let has = |tag: &[u8]| self.tags.iter().any(|own| own == tag);
        let had =
            |tag: &[u8]| other.earlier_tags.iter().any(|(current, earlier)| current == tag && has(earlier));
        other.tags.iter().any(|tag| !has(tag) && !had(tag))
    }
}

impl PartialEq for Identity {
    fn eq(&self, other: &Self) -> bool {
        (self.name, &self.exchange) == (other.name, &other.exchange)
    }
}

impl Eq for Identity {}

impl Hash for Identity {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.name, &self.exchange).hash(state);
    }
}

/// A fingerprint of how rows are turned into records: the mapping's file, and whether the rules version
/// accepts exchange IDs that look like resident numbers. The blind of a row with an ID stores it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading(pub(crate) Fingerprint);

/// A row, ready to be looked up and submitted.
#[derive(Debug)]
pub struct Event {
    /// The record, which has no stream.
    pub record: Record,
    /// The record's blind.
    pub blind: Blind,
    /// The record's identity.
    pub identity: Identity,
    /// The row's former identities: those that earlier mappings, releases or rules versions gave it. Each
    /// comes with its [`Former::is_variant`].
    pub formers: Vec<(Identity, bool)>,
    /// Whether the ID is the log's. Otherwise it is random, and the row is never recognised.
    pub has_id: bool,
}

impl ImportKey {
    /// The reading of a mapping under a rules version.
    #[must_use]
    pub fn reading(&self, mapping: &Mapping, rules: RulesVersion) -> Reading {
        let takes_serials = rules >= RulesVersion::PARTIES;
        Reading(self.fingerprint(&self.name(b"reading", &[u8::from(takes_serials)]), &mapping.digest()))
    }

    /// Computes the identity and the blind of a row, which must be an access or a delivery.
    ///
    /// # Errors
    /// If the row needs a random ID, and the system has no random numbers.
    pub fn event_of(&self, row: Row, reading: Reading) -> io::Result<Event> {
        let Row { mut record, refused_id, formers, earlier_tags, .. } = row;
        refused_id.iter().for_each(|id| self.withhold_exchange(&mut record, id));

        let has_id = event::has_id(&mut record);
        if let Some(exchange) = event::exchange(&mut record).filter(|_| !has_id) {
            *exchange = format!("{GENERATED}{}", letters(&crate::random::<16>()?));
        }

        let former = |Former { mut record, refused_id, is_variant }| {
            refused_id.iter().for_each(|id| self.withhold_exchange(&mut record, id));
            event::has_id(&mut record).then(|| (self.identity(&mut record).0, is_variant))
        };
        let (mut identity, cited) = self.identity(&mut record);
        identity.earlier_tags = earlier_tags;
        let formers =
            formers.into_iter().filter_map(former).filter(|(former, _)| *former != identity).collect();

        Ok(Event { record, blind: Origin::with_id(reading.0).blind(self, &cited), identity, formers, has_id })
    }

    /// The blind of an event whose citation has changed.
    #[must_use]
    pub fn blind_of(&self, record: &mut Record, reading: Reading) -> Blind {
        Origin::with_id(reading.0).blind(self, &self.identity(record).1)
    }

    /// The identity of a record in the ledger, and the reading that wrote it. The reading is arbitrary if the
    /// record was not written with this key.
    #[must_use]
    pub fn identify(&self, mut record: Record, blind: &Blind) -> (Identity, Reading) {
        let (identity, cited) = self.identity(&mut record);
        (identity, Reading(Origin::read(blind, self, &cited).row))
    }

    /// Returns a record's identity, and the name that also covers its citation and tags, for the blind.
    fn identity(&self, record: &mut Record) -> (Identity, Name) {
        let exchange = event::exchange(record).cloned().unwrap_or_default();
        let (name, cited) = self.event(record);
        // `Self::event` truncates a generated ID, so restore it.
        event::exchange(record).into_iter().for_each(|id| id.clone_from(&exchange));
        let time = record.occurred_at.unwrap_or_default();
        let tags = event::subject_tags(record).to_vec();
        (Identity { exchange, time: time.from_ms..time.end().0, name, tags, earlier_tags: Vec::new() }, cited)
    }
}
