//! Decides which replies a bureau can be late with.
//!
//! Any bureau can address a record to any other, and can publish, apply and grant in a name without an owner. So a
//! reply has a deadline only if the duty follows from the addressee's own records, or from a name that it had then.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use muniment_client::LedgerRecord;
use muniment_core::question::VALUES_MAX;
use muniment_core::terms::{Field, terms_of};
use muniment_core::v1::{Outcome, Period, Question};
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Reason, record};
use muniment_reader::reads::{get_present, of_kinds};
use muniment_reader::statement::Statement;
use muniment_reader::{Owners, Parties, Source as _, governance};

use crate::application::Application;
use crate::catalogue::Entry;
use crate::grant::Grant;
use crate::objection::Objection;
use crate::recall::Recall;
use crate::{Result, Sharing};

/// The kinds in which a grantee states that it has data.
const RECEIPTS: [Kind; 4] =
    [Kind::AccessExecuted, Kind::DeliveryAcknowledged, Kind::LicenceUsed, Kind::UsageReported];

impl Application {
    /// Whether its provider's bureau could decide it when it was made.
    pub(super) fn is_owed(&self, owners: &Owners) -> bool {
        match owners.owner_at(&self.dossier.provider, self.leaf()) {
            Some(owner) => self.dossier.provider_bureau == Some(owner),
            None => self.is_decidable_by_publisher(),
        }
    }

    /// While a provider's name has no owner, only the publisher of all the data sets can decide. It cannot read a
    /// confidential application.
    pub(super) fn is_decidable_by_publisher(&self) -> bool {
        let is_own = |entry: &Entry| Some(entry.dossier.first.stub.submitter) == self.dossier.provider_bureau;
        let own_entries = self.entries.iter().filter(|entry| is_own(entry)).count();

        own_entries == self.terms.data_sets.len() && !self.dossier.first.stub.confidential
    }
}

impl Sharing<'_> {
    /// Who has owned each name, and when.
    pub(super) async fn owners(&self) -> Result<Owners> {
        let today = Parties::new(self.parties.has_lists(), self.parties.bureaus().cloned().collect());
        let governed = Box::pin(governance::unproven(&self.ledger(), today, self.bureaus.clone())).await?;
        Ok(governed.owners)
    }

    /// The objections that are about data which their addressee provided when they were raised.
    pub(super) async fn owed_objections(
        &self,
        objections: &[Objection],
        owners: &Owners,
    ) -> Result<BTreeSet<LeafIndex>> {
        let mut codes =
            BTreeSet::from_iter(objections.iter().map(|objection| objection.raised.data_set.clone()));
        codes.remove("");
        let entries = self.entries_of(&Vec::from_iter(codes)).await?;

        let targets = objections.iter().filter_map(Objection::sole_target).collect();
        let provided = self.provided_by_submitter(targets).await?;

        let is_owed = |objection: &&Objection| {
            let leaf = objection.dossier.first.leaf;
            let Some(addressee) = objection.dossier.provider_bureau else { return false };

            let provides = |entry: &Entry| {
                let published = &entry.dossier.first;
                let bureau =
                    owners.owner_at(&entry.current.provider, leaf).unwrap_or(published.stub.submitter);
                published.leaf < leaf
                    && bureau == addressee
                    && entry.dossier.provider_bureau == Some(addressee)
            };
            let entry = entries.iter().find(|entry| entry.current.data_set == objection.raised.data_set);

            let is_own_data_set = entry.is_some_and(provides);
            let is_own_record =
                objection.sole_target().is_some_and(|target| provided.contains(&(target, addressee)));
            let could_read = owners.owner_at(&objection.raised.provider, leaf) == Some(addressee);
            could_read && (is_own_data_set || is_own_record)
        };
        Ok(objections.iter().filter(is_owed).map(|objection| objection.dossier.first.leaf).collect())
    }

    /// Those of some records in which the submitter names itself as a provider, each with that bureau.
    async fn provided_by_submitter(
        &self,
        leaves: BTreeSet<LeafIndex>,
    ) -> Result<BTreeSet<(LeafIndex, BureauNumber)>> {
        let mut provided = BTreeSet::new();
        let mut add = |found: &LedgerRecord| {
            let submitter = found.stub.submitter;
            let terms =
                found.record.as_ref().and_then(|stated| Some(terms_of(stated, record::kind(stated)?)));

            let providers = terms.iter().flatten().filter(|term| term.field == Field::Provider);
            let mut bureaus =
                providers.map(|term| self.parties.owner(&String::from_utf8_lossy(term.value())));
            if bureaus.any(|bureau| bureau == Some(submitter)) {
                provided.insert((found.leaf, submitter));
            }
            Ok(())
        };

        get_present(&self.ledger(), leaves, &mut add).await?;
        Ok(provided)
    }

    /// Whether the bureau that must confirm a recall has issued it, has applied for the grant, or has stated that
    /// it got the data. The grantor's word is not enough.
    pub(super) async fn is_recall_owed(
        &self,
        recall: &Recall,
        grant: &Grant,
        bureau: BureauNumber,
    ) -> Result<bool> {
        if recall.dossier.first.stub.submitter == bureau {
            return Ok(true);
        }

        // A confirmation names the grantee, and only a name's owner can read a confidential grant.
        let is_unowned = self.parties.owner(&grant.authorisation.grantee).is_none();
        if is_unowned && grant.dossier.first.stub.confidential {
            return Ok(false);
        }

        Ok(self.has_applied_for(grant, bureau).await?
            || self.has_received(recall, grant, bureau).await?
            || self.has_counted_rows(grant, bureau).await?)
    }

    /// The reports of a grant from before the floor may be deleted. The consumer's counter still has their rows.
    async fn has_counted_rows(&self, grant: &Grant, bureau: BureauNumber) -> Result<bool> {
        if grant.dossier.first.stub.accepted_at >= self.ledger().floor().await? {
            return Ok(false);
        }

        let has_rows = match Box::pin(self.client.authorisation(grant.leaf(), self.freshness)).await {
            Err(error) if error.reason() == Some(Reason::NotPermitted) => false,
            state => state?.consumer_rows > 0,
        };

        // While the grantee had no owner, the grantor's reports counted for it.
        let grantee = &grant.authorisation.grantee;
        Ok(has_rows && self.owners().await?.owner_at(grantee, grant.leaf()) == Some(bureau))
    }

    async fn has_applied_for(&self, grant: &Grant, bureau: BureauNumber) -> Result<bool> {
        let application = grant.versions[0].application.map(|leaf| LeafIndex(leaf.index));

        let mut has_applied = false;
        let mut compare = |found: &LedgerRecord| {
            has_applied = found.stub.submitter == bureau;
            Ok(())
        };
        get_present(&self.ledger(), BTreeSet::from_iter(application), &mut compare).await?;
        Ok(has_applied)
    }

    /// Whether a bureau reports data from before a recall that it got under the grant. Its report cites the grant, or
    /// is the other half of a report that does. An acknowledgement can cite none.
    async fn has_received(&self, recall: &Recall, grant: &Grant, bureau: BureauNumber) -> Result<bool> {
        let before = Period { from_ms: 0, to_ms: recall.dossier.first.stub.accepted_at.0 + 1 };
        let own = Question { submitters: vec![bureau.0], occurred: Some(before), ..of_kinds(&RECEIPTS) };

        let citing = Question { authorisations: vec![grant.leaf().0], ..own.clone() };
        if self.has_receipt(citing, grant).await? {
            return Ok(true);
        }

        let exchanges = self.first_exchanges(grant).await?;
        if exchanges.is_empty() {
            return Ok(false);
        }

        let providers = self.parties.names_of(&grant.authorisation.grantor).to_vec();
        self.has_receipt(Question { providers, exchanges, ..own }, grant).await
    }

    async fn has_receipt(&self, question: Question, grant: &Grant) -> Result<bool> {
        let mut is_found = false;
        let mut visit = |found: &LedgerRecord| {
            is_found |= is_receipt(found, grant);
            Ok(if is_found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        };

        self.ledger().scan_while(question, &mut visit).await?;
        Ok(is_found)
    }

    /// The IDs of a grant's first exchanges, as many as one question holds. A reused ID is of an earlier exchange.
    async fn first_exchanges(&self, grant: &Grant) -> Result<Vec<String>> {
        let kinds = [Kind::AccessExecuted, Kind::DataDelivered];
        let question = Question { authorisations: vec![grant.leaf().0], ..of_kinds(&kinds) };

        let mut exchanges = BTreeSet::new();
        let mut add = |found: &LedgerRecord| {
            let is_by_grantor = Some(found.stub.submitter) == grant.dossier.provider_bureau;
            if is_by_grantor && !found.stub.verdict.has(Flag::S03) {
                let statement = found.record.as_ref().and_then(Statement::of);
                exchanges.extend(statement.map(|statement| statement.exchange.to_owned()));
            }
            Ok(if exchanges.len() < VALUES_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        };

        self.ledger().scan_while(question, &mut add).await?;
        Ok(Vec::from_iter(exchanges))
    }
}

impl Objection {
    /// The earlier record that it is about, if it names no data set.
    fn sole_target(&self) -> Option<LeafIndex> {
        let target = LeafIndex(self.raised.target?.index);
        (self.raised.data_set.is_empty() && target < self.dossier.first.leaf).then_some(target)
    }
}

/// Whether a report says that data was received, and nothing in it speaks against this grant.
fn is_receipt(found: &LedgerRecord, grant: &Grant) -> bool {
    let Some(statement) = found.record.as_ref().and_then(Statement::of) else { return false };

    let is_served = !statement.is_check && !matches!(statement.outcome, Outcome::Refused | Outcome::Failed);

    let mut data_sets = grant.versions.iter().flat_map(|terms| &terms.data_sets);
    let fits_grant = match statement.cited {
        Some(cited) => cited == grant.leaf(),
        None => statement.what.is_empty() || data_sets.any(|code| code == statement.what),
    };

    is_served && fits_grant && grant.leaf() < found.leaf
}
