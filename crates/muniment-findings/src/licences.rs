//! The decisions about licences whose use is flagged. A use does not cite them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use muniment_client::LedgerRecord;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUsed, Question, Record};
use muniment_core::{BureauNumber, Flag, LeafIndex, UnixMillis, Verdict};
pub use muniment_ledger::rules::LICENCE_DECISIONS;
use muniment_ledger::rules::{LicenceDecision, cleared_flags};

use crate::corrections::Corrections;
use crate::editions::{Edition, Editions};
use crate::names::Parties;
use crate::read::{Source, is_not_permitted, of_kinds, scan_until};

/// An issuer's first name, and a licence's number.
type Key = (String, String);

/// The body of a use that has L01 or L02.
#[must_use]
pub fn flagged_use(found: &LedgerRecord) -> Option<&LicenceUsed> {
    let is_flagged = found.stub.verdict.has(Flag::L01) || found.stub.verdict.has(Flag::L02);
    match found.record.as_ref()?.body.as_ref()? {
        Body::LicenceUsed(used) if is_flagged => Some(used),
        _ => None,
    }
}

/// The issuer and the licence that a decision is about.
#[must_use]
pub fn decided_licence(found: &LedgerRecord) -> Option<(&String, &String)> {
    match found.record.as_ref()?.body.as_ref()? {
        Body::LicenceIssued(it) => Some((&it.issuer, &it.licence)),
        Body::LicenceChanged(it) => Some((&it.issuer, &it.licence)),
        Body::LicenceSuspended(it) => Some((&it.issuer, &it.licence)),
        Body::LicenceRevoked(it) => Some((&it.issuer, &it.licence)),
        _ => None,
    }
}

/// Whether two uses name one licence.
pub(crate) fn is_same_licence(parties: &Parties, one: &LicenceUsed, other: &LicenceUsed) -> bool {
    key(parties, (&one.issuer, &one.licence)) == key(parties, (&other.issuer, &other.licence))
}

fn key(parties: &Parties, (issuer, licence): (&String, &String)) -> Key {
    (parties.names_of(issuer).first().unwrap_or(issuer).clone(), licence.clone())
}

/// The licences to read, by the owner of the issuer's name, whose questions share one right to ask.
#[derive(Debug, Default)]
pub(crate) struct WantedLicences(BTreeMap<Option<BureauNumber>, BTreeSet<Key>>);

impl WantedLicences {
    /// Adds a record's licence, and returns whether it is a flagged use.
    pub(crate) fn add(&mut self, found: &LedgerRecord, parties: &Parties) -> bool {
        let Some(used) = flagged_use(found) else { return false };
        self.0
            .entry(parties.owner(&used.issuer))
            .or_default()
            .insert(key(parties, (&used.issuer, &used.licence)));
        true
    }

    /// Reads the decisions before the leaf `end`, as far as the caller may ask for them.
    pub(crate) async fn read(
        self,
        source: &dyn Source,
        parties: &Parties,
        end: Option<LeafIndex>,
    ) -> anyhow::Result<Licences> {
        let mut licences = Licences::default();
        for wanted in self.0.into_values() {
            let names_max =
                wanted.iter().map(|(issuer, _)| parties.names_of(issuer).len()).max().unwrap_or(1);
            for keys in Vec::from_iter(&wanted).chunks((VALUES_MAX / names_max).max(1)) {
                let providers: BTreeSet<_> =
                    keys.iter().flat_map(|(issuer, _)| parties.names_of(issuer)).cloned().collect();
                let numbers: BTreeSet<_> = keys.iter().map(|(_, licence)| licence.clone()).collect();
                let question = Question {
                    providers: Vec::from_iter(providers),
                    licences: Vec::from_iter(numbers),
                    ..of_kinds(&LICENCE_DECISIONS)
                };
                let mut add = |found: &LedgerRecord| {
                    let key =
                        decided_licence(found).map(|it| key(parties, it)).filter(|it| keys.contains(&it));
                    if let Some(key) = key {
                        licences.0.entry(key).or_default().decisions.push(found.clone());
                    }
                    Ok(())
                };
                match scan_until(source, question, end, &mut add).await {
                    Ok(_) => {}
                    Err(error) if is_not_permitted(&error) => break,
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(licences)
    }
}

/// The licences whose decisions the caller may read.
#[derive(Debug, Default)]
pub(crate) struct Licences(BTreeMap<Key, Licence>);

impl Licences {
    /// The licence that a flagged use names.
    pub(crate) fn used_by(&self, found: &LedgerRecord, parties: &Parties) -> Option<&Licence> {
        let used = flagged_use(found)?;
        self.0.get(&key(parties, (&used.issuer, &used.licence)))
    }

    /// When the ledger accepted the earliest of their decisions.
    pub(crate) fn first_accepted(&self) -> Option<UnixMillis> {
        let first = self.0.values().filter_map(|licence| licence.decisions.first());
        first.map(|decision| decision.stub.accepted_at).min()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Licence {
    /// In the order of their leaves.
    decisions: Vec<LedgerRecord>,
    editions: OnceLock<Editions<Vec<LicenceDecision>>>,
}

impl Licence {
    /// The licence as its issuer has stated it over time. Its corrections must have been read.
    pub(crate) fn editions(&self, corrections: &Corrections) -> &Editions<Vec<LicenceDecision>> {
        self.editions.get_or_init(|| {
            Editions::of(&Vec::from_iter(&self.decisions), corrections, |decisions, _| {
                Some(decisions.to_vec())
            })
        })
    }

    /// The flags of a use that it would not get under an edition, with its `corrected` values.
    pub(crate) fn cleared_by(
        &self,
        edition: &Edition<Vec<LicenceDecision>>,
        found: &LedgerRecord,
        corrected: &Record,
    ) -> Verdict {
        let Some(stated) = &found.record else { return Verdict::NONE };

        // The decisions before the use must explain its flags. The edition follows as a new issue, which replaces them.
        let earlier = self.decisions.iter().take_while(|decision| decision.leaf < found.leaf);
        let earlier =
            earlier.filter_map(|decision| Some((decision.leaf, decision.stub, decision.record.clone()?)));
        let issued_again = edition.terms.iter().map(|(_, stub, record)| (found.leaf, *stub, record.clone()));

        let decisions: Vec<_> = earlier.chain(issued_again).collect();
        cleared_flags(&decisions, found.leaf, &found.stub, [stated, corrected])
    }
}
