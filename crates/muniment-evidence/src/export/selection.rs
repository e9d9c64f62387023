//! The leaves of a package: those that the user selects, and those that give them their meaning.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::{Client, LedgerRecord};
use muniment_core::terms::cited;
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_io::UsageError;

use super::Options;
use crate::package::manifest::{RECEIPTS_MAX, RECORDS_MAX};
use crate::package::parties::parties;

const CHANGES: [Kind; 4] = [
    Kind::AuthorisationAmended,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
];

#[derive(Debug, Default)]
pub(super) struct Selection {
    /// With their submitters.
    pub(super) leaves: BTreeMap<LeafIndex, BureauNumber>,
    /// The leaves that selected records cite as grants. A fact can cite any leaf.
    cited: BTreeSet<LeafIndex>,
    /// The providers and consumers that the leaves name.
    pub(super) parties: BTreeSet<String>,
    /// When the first of the leaves was accepted.
    pub(super) since: Option<UnixMillis>,
}

impl Selection {
    /// Adds a record that the user selected.
    pub(super) fn select(&mut self, found: &LedgerRecord) -> Result<(), UsageError> {
        self.cited.extend(found.record.as_ref().and_then(cited));
        self.add(found);
        if self.leaves.len() > RECORDS_MAX {
            return Err(UsageError(format!(
                "over {RECORDS_MAX} records are selected: export shorter periods, with --since and --until"
            )));
        }
        Ok(())
    }

    /// Adds the cited grants, the changes of all grants in the selection, and the corrections of all these.
    /// The question names only kinds, so any bureau may ask it, and it tells members nothing about the case.
    pub(super) async fn add_related(&mut self, client: &Client, options: &Options<'_>) -> anyhow::Result<()> {
        let kinds = CHANGES.into_iter().chain([Kind::AuthorisationGranted, Kind::Corrected]);
        let question =
            Question { kinds: kinds.map(|it| it.number().into()).collect(), ..Question::default() };
        let mut answer = options.ask(client, question).await?;
        // One pass is enough, because a change or a correction counts only after its target.
        while let Some(page) = answer.next_page().await? {
            for found in &page.records {
                if self.is_related(found) {
                    self.add(found);
                }
            }
            if self.leaves.len() > RECEIPTS_MAX {
                let why =
                    format!("with their grants and corrections, over {RECEIPTS_MAX} records are selected");
                return Err(UsageError(format!("{why}: export fewer at a time")).into());
            }
        }
        Ok(())
    }

    /// In ascending order.
    pub(super) fn leaves(&self) -> Vec<LeafIndex> {
        self.leaves.keys().copied().collect()
    }

    fn add(&mut self, found: &LedgerRecord) {
        self.leaves.insert(found.leaf, found.stub.submitter);
        self.parties.extend(parties(found.record.as_ref()));
        self.since = self.since.into_iter().chain([found.stub.accepted_at]).min();
    }

    fn is_related(&self, found: &LedgerRecord) -> bool {
        if found.stub.kind == Kind::AuthorisationGranted.number() {
            return self.cited.contains(&found.leaf);
        }
        let Some(record) = &found.record else { return false };
        match &record.body {
            Some(Body::Corrected(corrected)) => corrected.target.is_some_and(|target| {
                let target = LeafIndex(target.index);
                target < found.leaf && self.leaves.get(&target) == Some(&found.stub.submitter)
            }),
            _ => cited(record).is_some_and(|grant| self.leaves.contains_key(&grant)),
        }
    }
}
