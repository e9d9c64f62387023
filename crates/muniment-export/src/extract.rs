//! What a copy of the ledger's records needs besides the leaves: names, rights and corrected values.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis, retention};
use muniment_findings::read::Evaluator;
use muniment_findings_cache::{Followed, Present};
use muniment_reader::corrections::copies::content;
use muniment_reader::reads::{of_kinds, scan_until};
use muniment_reader::statement::Statement;
use muniment_reader::{Bureaus, Corrections, Error, Parties, Withholding};
use serde::{Deserialize, Serialize};

/// So many corrected records are in memory at a time.
const BATCH_RECORDS: usize = 1_024;

/// A ledger at one tree size, as one bureau may read it.
pub(crate) struct Extract<'a> {
    ledger: &'a dyn Followed,
    present: Present,
}

/// What a bureau's right to read rests on, apart from single grants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReadRights {
    /// Whether it is an auditor or a supervisor.
    pub(crate) reads_all: bool,
    /// Otherwise, its own names and the entries of its party list.
    pub(crate) names: BTreeSet<String>,
}

/// A record after its corrections.
pub(crate) struct CurrentRecord<'a> {
    /// The record as it was stated.
    pub(crate) stated: &'a LedgerRecord,
    /// Its current values.
    pub(crate) current: Record,
    /// The leaf of its latest correction.
    pub(crate) corrected_by: LeafIndex,
}

impl<'a> Extract<'a> {
    /// `None` if the ledger is empty.
    ///
    /// # Errors
    /// If a call fails, or the certificate may read less than its bureau.
    pub(crate) async fn open(ledger: &'a dyn Followed) -> anyhow::Result<Option<Self>> {
        Ok(Box::pin(Present::read(ledger)).await?.map(|present| Self { ledger, present }))
    }

    /// The leaf after the last.
    #[must_use]
    pub(crate) const fn end(&self) -> LeafIndex {
        self.present.end
    }

    /// Reports that were accepted before this time have expired.
    #[must_use]
    pub(crate) const fn floor(&self) -> UnixMillis {
        self.present.floor
    }

    /// Whether a record's body must not be exported, even if the member still has it.
    #[must_use]
    pub(crate) fn is_expired(&self, found: &LedgerRecord) -> bool {
        retention::is_expired(&found.stub, self.floor())
    }

    #[must_use]
    pub(crate) const fn bureaus(&self) -> &Bureaus {
        &self.present.governed.bureaus
    }

    /// The bureau that answers for a name in the record at `leaf`, as in the reports.
    #[must_use]
    pub(crate) fn owner_at(&self, name: &str, leaf: LeafIndex) -> Option<BureauNumber> {
        self.present.governed.owners.owner_at(name, leaf)
    }

    const fn parties(&self) -> &Parties {
        &self.present.governed.owners.today
    }

    /// The names and prefixes that the caller owns.
    fn own_names(&self) -> BTreeSet<String> {
        let listed = self.parties().owners.entries_of(self.present.bureau);
        let in_scope = self.present.acts_for.iter().flat_map(|scope| scope.entries().iter().cloned());

        listed.chain(in_scope).filter(|name| self.present.owns(name)).collect()
    }

    #[must_use]
    pub(crate) fn rights(&self) -> ReadRights {
        let reads_all = self.present.audience.reads_all;
        let names = if reads_all { BTreeSet::new() } else { self.own_names() };
        ReadRights { reads_all, names }
    }

    /// The parties of a report by which the caller may read it.
    pub(crate) fn own_names_in<'r>(&self, record: &'r Record) -> impl Iterator<Item = &'r str> {
        let parties = Statement::of(record).into_iter().flat_map(|statement| statement.parties);
        parties.filter(|name| self.reads_by(name))
    }

    /// Whether a record can make earlier ones readable, without changing the caller's [`Self::rights`].
    #[must_use]
    pub(crate) fn may_reveal(&self, record: &Record) -> bool {
        match &record.body {
            Some(Body::RuleSetAdopted(_)) => !self.present.audience.reads_all,
            Some(Body::AuthorisationAmended(amended)) => {
                amended.terms.as_ref().is_some_and(|terms| self.reads_by(&terms.processor))
            }
            _ => false,
        }
    }

    /// The latest record that [may reveal](Self::may_reveal) earlier ones.
    pub(crate) async fn last_revealing(&self) -> anyhow::Result<Option<LeafIndex>> {
        let mut last = None;
        let mut note = |found: &LedgerRecord| {
            if found.record.as_ref().is_some_and(|record| self.may_reveal(record)) {
                last = Some(found.leaf);
            }
            Ok(())
        };

        self.ledger.scan(of_kinds(&[Kind::AuthorisationAmended, Kind::RuleSetAdopted]), &mut note).await?;
        Ok(last)
    }

    fn reads_by(&self, name: &str) -> bool {
        !self.present.audience.reads_all && self.present.owns(name)
    }

    /// Compares withheld leaves with a quorum's answer for the caller's names, and for those `seen` under its
    /// prefixes.
    ///
    /// # Errors
    /// If a call fails, or with [`Error::WronglyWithheld`].
    pub(crate) async fn check(
        &self,
        withholding: &Withholding,
        seen: &BTreeSet<String>,
    ) -> anyhow::Result<()> {
        let ReadRights { reads_all, names } = self.rights();
        let own_names = Vec::from_iter(names.union(seen).filter(|name| self.reads_by(name)));

        Ok(withholding.check(self.ledger, reads_all, &own_names).await?)
    }

    /// Visits the readable records to which a correction among `leaves` applies, in no order, with their values at
    /// the end of that range. A record may come twice.
    pub(crate) async fn corrected(
        &self,
        leaves: Range<LeafIndex>,
        with_confidential: bool,
        visit: &mut dyn FnMut(CurrentRecord<'_>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let counts = |found: &LedgerRecord| with_confidential || !found.stub.confidential;
        let (corrections, new) =
            self.corrections(leaves.end, counts, |found| found.leaf >= leaves.start).await?;

        Box::pin(self.visit_affected(corrections, &new, visit)).await
    }

    /// The readable records to which a confidential correction applies.
    pub(crate) async fn confidentially_corrected(&self) -> anyhow::Result<BTreeSet<LeafIndex>> {
        let (corrections, confidential) =
            self.corrections(self.end(), |_| true, |found| found.stub.confidential).await?;

        let mut leaves = BTreeSet::new();
        let mut add = |record: CurrentRecord<'_>| {
            leaves.insert(record.stated.leaf);
            Ok(())
        };
        Box::pin(self.visit_affected(corrections, &confidential, &mut add)).await?;
        Ok(leaves)
    }

    /// The corrections that count, and the leaves of the wanted ones among them.
    async fn corrections(
        &self,
        end: LeafIndex,
        counts: impl Fn(&LedgerRecord) -> bool + Sync,
        is_wanted: impl Fn(&LedgerRecord) -> bool + Sync,
    ) -> anyhow::Result<(Corrections, BTreeSet<LeafIndex>)> {
        let mut corrections = Corrections::default();
        let mut wanted = BTreeSet::new();

        let mut add = |found: &LedgerRecord| {
            self.check_readable(found)?;
            if counts(found) {
                corrections.add(found);
                wanted.extend(is_wanted(found).then_some(found.leaf));
            }
            Ok(())
        };
        scan_until(self.ledger, of_kinds(&[Kind::Corrected]), Some(end), &mut add).await?;

        Ok((corrections, wanted))
    }

    fn check_readable(&self, found: &LedgerRecord) -> Result<(), Error> {
        let is_own = found.stub.submitter == self.present.bureau && self.present.acts_for.is_none();
        let is_readable = self.present.audience.reads_all || is_own;
        if is_readable && found.is_withheld() {
            return Err(Error::WronglyWithheld(found.leaf));
        }
        Ok(())
    }

    async fn visit_affected(
        &self,
        mut corrections: Corrections,
        wanted: &BTreeSet<LeafIndex>,
        visit: &mut dyn FnMut(CurrentRecord<'_>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let named = corrections.all().filter(|(_, correction)| wanted.contains(&correction.leaf));
        let targets = BTreeSet::from_iter(named.map(|(target, _)| target));
        if targets.is_empty() {
            return Ok(());
        }

        let evaluator = Box::pin(Evaluator::open(self.ledger, self.present.now)).await?;
        for targets in Vec::from_iter(targets).chunks(BATCH_RECORDS) {
            let mut records = with_copies(&evaluator, targets).await?;
            records.retain(|_, found| !self.is_expired(found) && !found.is_deleted());

            for found in records.values() {
                self.check_readable(found)?;
                corrections.add_target(found);
            }

            for stated in records.values() {
                let applied = Vec::from_iter(corrections.of(stated).map(|correction| correction.leaf));
                if applied.iter().any(|leaf| wanted.contains(leaf))
                    && let Some((current, latest)) = corrections.current(stated).zip(applied.last())
                {
                    visit(CurrentRecord { stated, current, corrected_by: *latest })?;
                }
            }
        }
        Ok(())
    }
}

/// Some records with their retries and first reports, since a retry's correction applies to the first.
async fn with_copies(
    evaluator: &Evaluator<'_>,
    leaves: &[LeafIndex],
) -> anyhow::Result<BTreeMap<LeafIndex, LedgerRecord>> {
    let named = evaluator.get_all(leaves.to_vec()).await?;
    let contents = BTreeSet::from_iter(named.iter().filter_map(content));

    let mut records = BTreeMap::new();
    let mut add_copy = |found: &LedgerRecord| {
        if content(found).is_some_and(|content| contents.contains(&content)) {
            records.insert(found.leaf, found.clone());
        }
        Ok(())
    };
    evaluator.reports_stating_ids_of(&named, &mut add_copy).await?;

    records.extend(named.into_iter().map(|found| (found.leaf, found)));
    Ok(records)
}
