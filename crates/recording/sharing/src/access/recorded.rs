//! Finds the reports that have or had an exchange ID, with their corrected values.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Corrected, Question, Record, Side, Time};
use muniment_core::{BureauNumber, Kind, LeafIndex, Reason, spelling};
use muniment_reader::corrections::repetition_key;
use muniment_reader::reads::is_permitted;
use muniment_reader::{Corrections, Ledger, Proof, Source as _};

use super::if_offered;
use crate::{Result, Sharing};

/// An access after the corrections that the caller may read. A reporter's certificate reads none.
pub(super) struct Report {
    pub(super) leaf: LeafIndex,
    pub(super) submitter: BureauNumber,
    pub(super) time: Time,
    pub(super) body: AccessExecuted,
    /// False if a correction has given it another ID.
    pub(super) has_id: bool,
    /// As it was first recorded, which is what the rules remember.
    pub(super) original: Record,
}

impl Report {
    fn of(found: LedgerRecord, corrections: &Corrections, ids: &BTreeSet<String>) -> Option<Self> {
        let current = corrections.current(&found)?;
        let Some(Body::AccessExecuted(body)) = current.body else { return None };

        Some(Self {
            leaf: found.leaf,
            submitter: found.stub.submitter,
            time: current.occurred_at?,
            has_id: ids.contains(&body.exchange),
            body,
            original: found.record?,
        })
    }
}

impl Sharing<'_> {
    /// The reports that have or had a new one's ID, oldest first and without retries.
    pub(super) async fn reports_of(&self, body: &AccessExecuted) -> Result<Vec<Report>> {
        let exchange = body.exchange.as_str();
        let mut ids = BTreeSet::from([exchange.to_owned()]);
        if exchange.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-') {
            ids.extend([exchange.to_ascii_lowercase(), exchange.to_ascii_uppercase()]);
        }

        let mut own_party = Question::default();
        if body.side() == Side::Consumer {
            own_party.consumers = self.parties.names_of(&body.consumer).to_vec();
        } else {
            own_party.providers = self.parties.names_of(&body.provider).to_vec();
        }

        let own = Question { submitters: vec![self.bureau()?.0], ..Question::default() };
        let mut records = self.first_recorded_with(&ids, own).await?;
        records.extend(if_offered(self.first_recorded_with(&ids, own_party).await)?.unwrap_or_default());

        let (mut corrections, targets) = self.corrections_and_targets(&ids).await?;
        for leaf in targets {
            match Box::pin(self.client.get_with_expired(leaf, self.freshness)).await {
                Err(error) if error.reason() == Some(Reason::NotFound) => {}
                found => records.push(found?),
            }
        }
        for found in &records {
            corrections.add_target(found);
        }

        let mut contents = BTreeSet::new();
        records.sort_by_key(|found| found.leaf);
        records.retain(|found| contents.insert(found.record.as_ref().and_then(repetition_key)));
        Ok(records.into_iter().filter_map(|found| Report::of(found, &corrections, &ids)).collect())
    }

    /// `scope` is the condition that gives the caller the right to ask.
    async fn first_recorded_with(
        &self,
        ids: &BTreeSet<String>,
        scope: Question,
    ) -> Result<Vec<LedgerRecord>> {
        let kinds = vec![Kind::AccessExecuted.number().into()];
        let question = Question { kinds, exchanges: ids.iter().cloned().collect(), ..scope };
        let ledger = Ledger { client: self.client, freshness: self.freshness, proof: Proof::OwnBureau };

        let mut records = Vec::new();
        let mut add = |found: &LedgerRecord| {
            records.push(found.clone());
            Ok(())
        };
        ledger.scan(question, &mut add).await?;
        Ok(records)
    }

    /// All corrections, since their values have no index, and the leaves that they may give one of the IDs.
    async fn corrections_and_targets(
        &self,
        ids: &BTreeSet<String>,
    ) -> Result<(Corrections, BTreeSet<LeafIndex>)> {
        let mut corrections = Corrections::default();
        let mut originals = BTreeMap::new();
        let mut targets = BTreeSet::new();

        let mut add = |found: &LedgerRecord| {
            corrections.add(found);

            let body = found.record.as_ref().and_then(|record| record.body.as_ref());
            let Some(Body::Corrected(Corrected { target: Some(target), field, value, .. })) = body else {
                return Ok(());
            };
            let original = originals.get(&target.index).copied().unwrap_or(LeafIndex(target.index));
            originals.insert(found.leaf.0, original);

            let may_be_id = field.ends_with("exchange") || field.ends_with("value");
            if may_be_id && original < found.leaf && ids.contains(&*spelling::text(value)) {
                targets.insert(original);
            }
            Ok(())
        };

        let question = Question { kinds: vec![Kind::Corrected.number().into()], ..Question::default() };
        let ledger = Ledger { client: self.client, freshness: self.freshness, proof: Proof::List };
        is_permitted(ledger.scan(question, &mut add).await)?;
        Ok((corrections, targets))
    }
}
