//! The decisions about licences whose use is flagged. A use does not cite them.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUsed, Question, Record};
use muniment_core::{BureauNumber, Flag, LeafIndex, Verdict};
pub use muniment_ledger::rules::LICENCE_DECISIONS;
use muniment_ledger::rules::{LicenceDecision, cleared_flags};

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
                    if let Some((key, record)) = key.zip(found.record.clone()) {
                        licences.0.entry(key).or_default().push((found.leaf, found.stub, record));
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

/// The decisions that the caller may read, in the order of their leaves.
#[derive(Debug, Default)]
pub(crate) struct Licences(BTreeMap<Key, Vec<LicenceDecision>>);

impl Licences {
    /// The flags of a use that its licence's decisions clear. `None` if those were not read.
    pub(crate) fn cleared(
        &self,
        found: &LedgerRecord,
        corrected: &Record,
        parties: &Parties,
    ) -> Option<Verdict> {
        let used = flagged_use(found)?;
        let decisions = self.0.get(&key(parties, (&used.issuer, &used.licence)))?;
        Some(cleared_flags(decisions, found.leaf, &found.stub, [found.record.as_ref()?, corrected]))
    }
}
