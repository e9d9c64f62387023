//! The corrections of records.
//!
//! The ledger accepts a `corrected` record from any bureau about any leaf. One counts only if it comes after
//! its target, and has the same submitter.

use std::collections::{BTreeMap, BTreeSet};

use chrono::DateTime;
use muniment_client::{Client, LedgerRecord};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Period, Question};
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};

use super::scan::{Basis, scan};
use super::view::kind_name;

/// The end of the times that a record can claim.
const YEAR_10000_MS: i64 = 253_402_300_800_000;

#[derive(Clone, Debug)]
pub(crate) struct Correction {
    pub(crate) leaf: LeafIndex,
    submitter: BureauNumber,
    /// The path of the field, as the submitter wrote it.
    pub(crate) field: String,
    pub(crate) value: String,
}

impl Correction {
    /// The field's path within the target's body, without any leading kind name.
    pub(crate) fn field_in(&self, target: &LedgerRecord) -> &str {
        let within = self.field.strip_prefix(kind_name(target.stub.kind)).and_then(|it| it.strip_prefix('.'));
        within.unwrap_or(&self.field)
    }

    /// The corrected start of the occurrence time, if this sets it to milliseconds or to a time with a zone.
    pub(crate) fn new_start(&self) -> Option<UnixMillis> {
        let value = Some(self.value.trim())
            .filter(|_| matches!(&*self.field, "occurred_at" | "occurred_at.from_ms"))?;
        let written = || DateTime::parse_from_rfc3339(value).ok().map(|it| it.timestamp_millis());
        let ms = value.parse().ok().or_else(written).filter(|ms| *ms < YEAR_10000_MS)?;
        u64::try_from(ms).ok().map(UnixMillis)
    }
}

/// The corrections that the caller may read, by their targets.
#[derive(Debug, Default)]
pub(crate) struct Corrections {
    by_target: BTreeMap<LeafIndex, Vec<Correction>>,
    pub(crate) basis: Basis,
}

impl Corrections {
    /// Reads the corrections that were accepted at or after `accepted_from`.
    pub(crate) async fn read(
        client: &Client,
        accepted_from: UnixMillis,
        unproven: bool,
    ) -> anyhow::Result<Self> {
        let accepted = Some(Period { from_ms: accepted_from.0, to_ms: 0 });
        let question =
            Question { kinds: vec![Kind::Corrected.number().into()], accepted, ..Question::default() };
        let mut all = Self::default();
        let add = |found: &LedgerRecord| {
            all.add(found);
            Ok(())
        };
        let basis = Box::pin(scan(client, question, unproven, add)).await?;
        Ok(Self { basis, ..all })
    }

    /// Adds a record if it is a correction. Records must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord) {
        let Some(Body::Corrected(it)) = found.record.as_ref().and_then(|record| record.body.as_ref()) else {
            return;
        };
        let (field, value, submitter) = (it.field.clone(), it.value.clone(), found.stub.submitter);
        if let Some(target) = it.target.map(|leaf| LeafIndex(leaf.index)).filter(|leaf| *leaf < found.leaf) {
            let correction = Correction { leaf: found.leaf, submitter, field, value };
            self.by_target.entry(target).or_default().push(correction);
        }
    }

    /// The leaves whose claimed time some bureau's correction moves into a period.
    pub(crate) fn moved_into(&self, period: Period) -> BTreeSet<LeafIndex> {
        let moves = |it: &Correction| it.new_start().is_some_and(|start| period.contains(start));
        self.by_target.iter().filter(|(_, all)| all.iter().any(moves)).map(|(leaf, _)| *leaf).collect()
    }

    /// The corrections that apply to a record, oldest first.
    pub(crate) fn of(&self, record: &LedgerRecord) -> impl Iterator<Item = &Correction> {
        let submitter = record.stub.submitter;
        self.by_target.get(&record.leaf).into_iter().flatten().filter(move |it| it.submitter == submitter)
    }
}
