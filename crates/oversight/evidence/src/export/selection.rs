//! The leaves of a package: those that the user selects, and those that give them their meaning.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::{Client, LedgerRecord};
use muniment_core::terms::cited;
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Hash, Kind, LeafIndex, UnixMillis};
use muniment_io::UsageError;
use muniment_reader::corrections::repetition_key;
use muniment_reader::words::MAY_BE_DECIDED;
use muniment_reader::{Corrections, Ledger, Proof};

use super::follow_up::FollowUp;
use super::licences::Licences;
use super::related::Related;
use super::{Options, background};
use crate::Result;
use crate::package::catalogue::Catalogue;
use crate::package::manifest::{RECEIPTS_MAX, RECORDS_MAX};
use crate::package::parties::parties;

/// The receipts that a full package keeps free for names.
const NAMES_ROOM: usize = 2_000;
const LACKS_EXPIRED: &str = "the package may lack related reports, which have expired: name the leaves of those that \
    your member still has, or export from a backup";
const CHANGES: [Kind; 4] = [
    Kind::AuthorisationAmended,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
];
const OUTCOMES_OF_APPLICATIONS: [Kind; 3] =
    [Kind::AuthorisationGranted, Kind::AuthorisationDenied, Kind::ApplicationWithdrawn];

#[derive(Debug, Default)]
pub(super) struct Selection {
    /// With their submitters.
    pub(super) leaves: BTreeMap<LeafIndex, BureauNumber>,
    /// The leaves that selected records cite as grants. A fact can cite any leaf.
    cited: BTreeSet<LeafIndex>,
    /// The first selected report with each content, which a retry may repeat.
    by_content: BTreeMap<Hash, LeafIndex>,
    /// The selected reports and cases, until their background is added.
    subjects: Vec<LedgerRecord>,
    /// Whether the exporter may be unable to read a decision about one of them.
    is_uncertain: bool,
    /// Whether a report that belongs beside them is deleted, or may have expired.
    lacks_expired: bool,
    licences: Licences,
    corrected_left_out: usize,
    /// The leaves whose bodies are left out.
    pub(super) stubs_only: BTreeSet<LeafIndex>,
    /// The providers and consumers that the leaves name.
    pub(super) parties: BTreeSet<String>,
    /// The data sets that they name.
    pub(super) catalogue: Catalogue,
    /// When the first of the leaves was accepted.
    pub(super) since: Option<UnixMillis>,
}

impl Selection {
    /// Adds a record that the user selected.
    pub(super) fn select(&mut self, found: &LedgerRecord) -> Result<(), UsageError> {
        if found.is_deleted() {
            return Err(UsageError(format!(
                "leaf {} has expired and is deleted, so it has no new receipt: use an earlier package, or export from a backup",
                found.leaf
            )));
        }

        if let Some(content) = found.record.as_ref().and_then(repetition_key) {
            self.by_content.entry(content).or_insert(found.leaf);
        }
        if background::is_subject(found) && !self.leaves.contains_key(&found.leaf) {
            self.subjects.push(found.clone());
        }

        self.add_with_paperwork(found);
        if self.leaves.len() > RECORDS_MAX {
            return Err(UsageError(format!(
                "over {RECORDS_MAX} records are selected: export shorter periods, with --since and --until"
            )));
        }
        Ok(())
    }

    /// Adds records that match only after correction, as far as there is room. Any bureau can make such
    /// records, so they must not make an export fail.
    pub(super) fn add_corrected(&mut self, records: &[LedgerRecord]) {
        let room = RECORDS_MAX - self.leaves.len();
        self.corrected_left_out = records.iter().skip(room).count();
        records.iter().take(room).for_each(|found| drop(self.select(found)));
    }

    /// Adds the [`background`] of the selected records, as far as there is room. Returns a warning if some is lacking.
    pub(super) async fn add_background(
        &mut self,
        client: &Client,
        options: &Options<'_>,
    ) -> Result<Option<String>> {
        const LACKING: &str = "the package may lack the records of cases, applications, late paperwork and the other sides' reports";

        while !self.subjects.is_empty() {
            let subjects = std::mem::take(&mut self.subjects);
            let background = match background::read(client, options, &subjects).await {
                // The last surviving copy may be damaged elsewhere. What it still proves must be exportable.
                Err(error) if options.is_stale() => return Ok(Some(format!("{LACKING}: {error}"))),
                background => background?,
            };
            self.is_uncertain |= background.is_uncertain;
            self.lacks_expired |= background.lacks_expired;
            for corrected in &background.corrected {
                self.add_with_paperwork(corrected);
            }

            for found in &background.records {
                if self.leaves.len() == RECORDS_MAX && !self.leaves.contains_key(&found.leaf) {
                    return Ok(Some(format!(
                        "{LACKING}, because it is full: export fewer records at a time"
                    )));
                }
                self.select(found)?;
            }
        }
        Ok(None)
    }

    /// Adds the decisions about the selection's licences and applications, the cited grants, the changes of all its
    /// grants, the corrections of all these, and their replies and cases. The question for grants and
    /// corrections names only kinds, so any bureau may ask it, and it tells members nothing about the case.
    /// Returns warnings about what is left out.
    pub(super) async fn add_related(
        &mut self,
        client: &Client,
        options: &Options<'_>,
    ) -> Result<Vec<String>> {
        let mut related = Related::default();
        let licences = std::mem::take(&mut self.licences);
        let add = |found: &LedgerRecord, root| {
            if !self.leaves.contains_key(&found.leaf) && related.origin(found.leaf).is_none() {
                related.add(found.leaf, found.stub.submitter, root);
                self.since = self.since.into_iter().chain([found.stub.accepted_at]).min();
            }
        };
        let lacking = match Box::pin(licences.read(client, options, add)).await {
            // The last surviving copy may be damaged elsewhere. What it still proves must be exportable.
            Err(error) if options.is_stale() => {
                vec![format!("the package may lack decisions about its licences: {error}")]
            }
            lacking => lacking?,
        };

        let mut retries = Box::pin(self.retries(client, options)).await?;
        let kinds = CHANGES.into_iter().chain(OUTCOMES_OF_APPLICATIONS).chain([Kind::Corrected]);
        let question =
            Question { kinds: kinds.map(|kind| kind.number().into()).collect(), ..Question::default() };
        let mut answer = options.ask(client, question).await?;

        // One pass is enough, because a change or a correction counts only after its target.
        while let Some(page) = answer.next_page().await? {
            for found in &page.records {
                if let Some((key, root)) =
                    target(found).and_then(|leaf| retries.remove_entry(&(leaf, found.stub.submitter)))
                {
                    related.add(key.0, key.1, root);
                }
                if found.stub.kind == Kind::AuthorisationGranted.number() {
                    if self.cited.contains(&found.leaf) || self.ends_selected_application(found) {
                        self.add(found);
                    }
                } else if self.ends_selected_application(found) {
                    self.add(found);
                } else if let Some(root) = self.root_of(found, &related) {
                    related.add(found.leaf, found.stub.submitter, root);
                }
            }
        }

        let follow_up = match self.since {
            Some(since) => Box::pin(FollowUp::read(client, options, (&self.leaves, since))).await?,
            None => FollowUp::default(),
        };
        follow_up.leaves.into_iter().for_each(|(leaf, (submitter, root))| related.add(leaf, submitter, root));
        self.lacks_expired |= follow_up.lacks_target;
        for (leaf, submitter) in follow_up.targets {
            if !self.leaves.contains_key(&leaf) && related.origin(leaf).is_none() {
                self.stubs_only.insert(leaf);
                related.add(leaf, submitter, leaf);
            }
        }

        let (seen, before) = (related.seen, self.leaves.len());
        let room = RECEIPTS_MAX.saturating_sub(before);
        let room = if related.count() > room { room.saturating_sub(NAMES_ROOM) } else { room };
        self.leaves.extend(related.take(room));

        let left_out = seen - (self.leaves.len() - before);
        let cut = (left_out > 0).then(|| {
            format!(
                "{left_out} earlier corrections, changes and replies of these records were left out, because there are too \
                 many: tell the recipient, or export fewer records at a time"
            )
        });
        let corrected = Some(self.corrected_left_out).filter(|count| *count > 0).map(|count| {
            format!("{count} records that match only after correction were left out: export a shorter period")
        });
        let uncertain = self
            .is_uncertain
            .then(|| format!("the package may lack decisions about its findings: {MAY_BE_DECIDED}"));
        let expired = self.lacks_expired.then(|| LACKS_EXPIRED.to_owned());
        Ok(lacking.into_iter().chain([cut, corrected, uncertain, expired].into_iter().flatten()).collect())
    }

    /// The corrected copies of selected reports that are not selected themselves, by leaf and submitter, each
    /// with the selected report. Their corrections apply to that one too.
    async fn retries(
        &self,
        client: &Client,
        options: &Options<'_>,
    ) -> Result<BTreeMap<(LeafIndex, BureauNumber), LeafIndex>> {
        let Some(since) = self.since.filter(|_| !self.by_content.is_empty()) else {
            return Ok(BTreeMap::new());
        };

        let proof = if options.is_stale() { Proof::OwnBureau } else { Proof::Quorum };
        let corrections =
            Corrections::read(&Ledger { client, freshness: options.freshness, proof }, since).await?;

        let others = corrections.reports().filter(|report| !self.leaves.contains_key(&report.leaf));
        Ok(others
            .filter_map(|report| {
                Some(((report.leaf, report.submitter), *self.by_content.get(&report.content)?))
            })
            .collect())
    }

    /// In ascending order.
    pub(super) fn leaves(&self) -> Vec<LeafIndex> {
        self.leaves.keys().copied().collect()
    }

    /// Adds a record, and notes the grant and the licence that it names.
    fn add_with_paperwork(&mut self, found: &LedgerRecord) {
        self.cited.extend(found.record.as_ref().and_then(cited));
        self.licences.add(found);
        self.add(found);
    }

    /// Whether a record approves, refuses or withdraws one of the selection's applications. A confidential one is left
    /// out, since a package is made to be passed on.
    fn ends_selected_application(&self, found: &LedgerRecord) -> bool {
        let application = match found.record.as_ref().and_then(|record| record.body.as_ref()) {
            Some(Body::AuthorisationGranted(grant)) => grant.application,
            Some(Body::AuthorisationDenied(denial)) => denial.application,
            Some(Body::ApplicationWithdrawn(withdrawal)) => withdrawal.application,
            _ => None,
        };
        !found.stub.confidential
            && application.is_some_and(|leaf| self.leaves.contains_key(&LeafIndex(leaf.index)))
    }

    fn add(&mut self, found: &LedgerRecord) {
        self.leaves.insert(found.leaf, found.stub.submitter);
        self.parties.extend(parties(found.record.as_ref()));
        self.catalogue.add(found.leaf, found.stub.submitter, found.record.as_ref());
        self.since = self.since.into_iter().chain([found.stub.accepted_at]).min();
    }

    /// The leaf of the selection that a further record corrects or changes, directly or through others.
    fn root_of(&self, found: &LedgerRecord, related: &Related) -> Option<LeafIndex> {
        let record = found.record.as_ref().filter(|_| !self.leaves.contains_key(&found.leaf))?;
        let Some(target) = target(found) else {
            return cited(record).filter(|grant| self.leaves.contains_key(grant));
        };
        let (submitter, root) =
            self.leaves.get(&target).map(|bureau| (*bureau, target)).or_else(|| related.origin(target))?;
        (submitter == found.stub.submitter).then_some(root)
    }
}

/// The earlier leaf that a correction names.
fn target(found: &LedgerRecord) -> Option<LeafIndex> {
    let Some(Body::Corrected(corrected)) = &found.record.as_ref()?.body else { return None };
    Some(LeafIndex(corrected.target?.index)).filter(|target| *target < found.leaf)
}
