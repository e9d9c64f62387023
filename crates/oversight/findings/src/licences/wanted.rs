//! Collects the licences whose use is flagged, and reads what the caller may know about them.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Flag, LeafIndex};
use muniment_reader::licence_records::decided_licence;
use muniment_reader::reads::{is_permitted, of_kinds, scan_until};
use muniment_reader::statement::Statement;
use muniment_reader::{Corrections, Parties, Result, Source};

use super::checks::Check;
use super::{LICENCE_DECISIONS, LicenceKey, Licences, checks, flagged_use};

#[derive(Debug, Default)]
pub(crate) struct WantedLicences {
    /// By the owner of the issuer's name, whose questions share one right to ask.
    by_owner: BTreeMap<Option<BureauNumber>, BTreeSet<LicenceKey>>,
    /// What to ask a member if a licence's decisions cannot be read.
    checks: BTreeSet<Check>,
}

impl WantedLicences {
    /// Adds a record's licence, and returns whether it is a flagged use.
    pub(crate) fn add(&mut self, found: &LedgerRecord, parties: &Parties, corrections: &Corrections) -> bool {
        let Some(used) = flagged_use(found) else { return false };
        let key = LicenceKey::of_use(parties, used);

        let mut open = corrections.of(found).filter(|correction| !correction.is_hidden);
        let versions = std::iter::successors(found.record.clone(), |previous| {
            open.find_map(|correction| correction.applied_to(found, previous))
        });
        for version in versions {
            let is_relied_on = Statement::of(&version).is_some_and(|statement| !statement.is_check);
            let may_have_finding = is_relied_on || found.stub.verdict.has(Flag::L02);
            self.checks.extend(
                Check::of(&version, parties).filter(|check| may_have_finding && check.licence == key),
            );
        }

        self.by_owner.entry(parties.owner(&used.issuer)).or_default().insert(key);
        true
    }

    /// Reads the decisions before the leaf `end`, and asks a member about the licences that it cannot read whole.
    pub(crate) async fn read(
        self,
        source: &dyn Source,
        parties: &Parties,
        end: Option<LeafIndex>,
    ) -> Result<Licences> {
        let mut licences = Licences::default();
        for wanted in self.by_owner.into_values() {
            // A department may ask for its own names, but not together with a sibling's.
            let (own, others) = wanted.into_iter().partition(|key| source.owns(&key.issuer, parties));
            read_decisions(source, parties, &own, end, &mut licences).await?;
            read_decisions(source, parties, &others, end, &mut licences).await?;
        }
        mark_confidential(source, parties, &mut licences).await?;

        let mut unread = Vec::from_iter(self.checks);
        unread.retain(|check| {
            licences.readable.get(&check.licence).is_none_or(|licence| licence.is_partly_confidential)
        });
        licences.checked = checks::ask(source, unread).await?;
        Ok(licences)
    }
}

/// Adds the decisions about some licences of one owner, if the caller may ask for them.
async fn read_decisions(
    source: &dyn Source,
    parties: &Parties,
    wanted: &BTreeSet<LicenceKey>,
    end: Option<LeafIndex>,
    licences: &mut Licences,
) -> Result<()> {
    let names_max = wanted.iter().map(|key| parties.names_of(&key.issuer).len()).max().unwrap_or(1);

    for keys in Vec::from_iter(wanted).chunks((VALUES_MAX / names_max).max(1)) {
        let providers: BTreeSet<_> =
            keys.iter().flat_map(|key| parties.names_of(&key.issuer)).cloned().collect();
        let numbers: BTreeSet<_> = keys.iter().map(|key| key.number.clone()).collect();
        let question = Question {
            providers: Vec::from_iter(providers),
            licences: Vec::from_iter(numbers),
            ..of_kinds(&LICENCE_DECISIONS)
        };

        let mut add = |found: &LedgerRecord| {
            let key = decided_licence(found).map(|named| LicenceKey::new(parties, named));
            if let Some(key) = key.filter(|key| keys.contains(&key)) {
                licences.readable.entry(key).or_default().decisions.push(found.clone());
            }
            Ok(())
        };
        if !is_permitted(scan_until(source, question, end, &mut add).await)? {
            break;
        }
    }
    Ok(())
}

async fn mark_confidential(source: &dyn Source, parties: &Parties, licences: &mut Licences) -> Result<()> {
    if licences.readable.is_empty() {
        return Ok(());
    }

    let mut mark = |found: &LedgerRecord| {
        if let Some(named) = decided_licence(found)
            && let Some(licence) = licences.readable.get_mut(&LicenceKey::new(parties, named))
        {
            licence.is_partly_confidential = true;
        }
        Ok(())
    };
    source.confidential(&LICENCE_DECISIONS, &mut mark).await
}
