//! The follower's table. Changes stay in memory until they are committed, all at once.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;

use muniment_client::LedgerRecord;
use muniment_core::{Kind, LeafIndex, Suite};
use muniment_findings::follow_up;
use muniment_findings::grants::DECISIONS;
use muniment_findings::packing::Packed;
use muniment_findings::sum::{Sign, Sum};
use muniment_object_store::{FjallTable, Table as _, TableSnapshot};
use muniment_reader::{Error, Result, Visit};

use crate::unanswered;

/// The first byte of a key. Each comment gives the numbers that follow it, and then the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shelf {
    /// Nothing: the state.
    State,
    /// Leaf: a correction.
    Corrections,
    /// Leaf: an annotation, a case or a closing.
    FollowUp,
    /// Leaf: an application, a grant or a change of one.
    Decisions,
    /// Leaf: an update or a withdrawal of a catalogue entry.
    Catalogue,
    /// Leaf: a record that a correction, a reply or a case names.
    Named,
    /// Sort, each day of its stated time, leaf: a kept record.
    Kept,
    /// Leaf: the sort and first day of a kept record.
    Places,
    /// Hash of the exchange ID, stated time, leaf: the leaf of a kept report.
    ById,
    /// Day, hash of exchange ID and parties: what has been reported with them.
    Slots,
    /// Hash of the exchange ID: the reaches of its kept reports.
    Reaches,
    /// Hash of a topic: a mark that it has dependants.
    Topics,
    /// Hash of a topic, leaf: a use that depends on it.
    Dependants,
    /// Leaf of a grant: what it can cover.
    Covers,
    /// Hour: the counts of the records that are not kept.
    Counts,
    /// Day: their last uses.
    Uses,
    /// Day: who has reported for names without an owner.
    Reporters,
    /// Day: what a member has said about its licences.
    Checks,
    /// Leaf of a withheld closing: what a member says that it decides.
    ToldClosings,
    /// Leaf of a grant, leaf: a report that a recount has needed.
    Recounted,
    /// Leaf of a grant: how far those have been copied.
    RecountedUntil,
    /// The name itself: what it has meant.
    Names,
    /// Leaf divided by 64: a bit for each withheld leaf.
    Withheld,
    /// Part, leaf: a record that has become readable, and is still counted as withheld.
    Revealed,
    /// Leaf: the parties and the citation of an expired report that a case names.
    OfCases,
}

impl Shelf {
    /// Those that have records by leaf.
    const BY_LEAF: [Self; 5] =
        [Self::Named, Self::Corrections, Self::FollowUp, Self::Decisions, Self::Catalogue];

    /// The shelf that has all records of a kind.
    pub(super) fn of_kind(kind: u8) -> Option<Self> {
        match Kind::from_number(kind)? {
            Kind::Corrected => Some(Self::Corrections),
            Kind::CatalogueUpdated | Kind::CatalogueWithdrawn => Some(Self::Catalogue),
            kind if follow_up::KINDS.contains(&kind) => Some(Self::FollowUp),
            kind => DECISIONS.contains(&kind).then_some(Self::Decisions),
        }
    }

    pub(super) fn key(self, numbers: &[u64]) -> Vec<u8> {
        std::iter::once(self as u8).chain(numbers.iter().flat_map(|number| number.to_be_bytes())).collect()
    }
}

/// A hash for keys. A collision only makes the follower keep or judge more, so it needs no secret.
pub(super) fn short_hash(value: &impl Packed) -> u64 {
    u64::from_be_bytes(Suite::Blake3.hash(&[&value.to_packed()]).0.as_chunks().0[0])
}

/// Without a table, all rows stay in memory.
#[derive(Default)]
pub(super) struct Rows {
    /// A row without a value is deleted.
    changed: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    committed: Option<Box<dyn TableSnapshot>>,
    table: Option<FjallTable>,
}

impl Rows {
    pub(super) fn open(dir: &Path) -> Result<Self> {
        let table = FjallTable::open(dir).map_err(failure)?;
        Ok(Self { changed: BTreeMap::new(), committed: Some(table.snapshot()), table: Some(table) })
    }

    pub(super) fn commit(&mut self) -> Result<()> {
        if let Some(table) = self.table.as_ref().filter(|_| !self.changed.is_empty()) {
            table.change(&mut std::mem::take(&mut self.changed).into_iter()).map_err(failure)?;
            self.committed = Some(table.snapshot());
        }
        Ok(())
    }

    pub(super) fn uncommitted(&self) -> usize {
        self.changed.len()
    }

    pub(super) fn put(&mut self, key: Vec<u8>, value: &impl Packed) {
        self.changed.insert(key, Some(value.to_packed()));
    }

    pub(super) fn delete(&mut self, key: Vec<u8>) {
        self.changed.insert(key, None);
    }

    /// Adds counts to a row, or takes them back.
    pub(super) fn merge<T: Packed + Sum + Default>(
        &mut self,
        key: Vec<u8>,
        counts: T,
        sign: Sign,
    ) -> Result<()> {
        if counts.is_zero() {
            return Ok(());
        }

        let mut sum: T = self.get(&key)?.unwrap_or_default();
        sum.merge(counts, sign);
        self.changed.insert(key, (!sum.is_zero()).then(|| sum.to_packed()));
        Ok(())
    }

    pub(super) fn get<T: Packed>(&self, key: &[u8]) -> Result<Option<T>> {
        match (self.changed.get(key), &self.committed) {
            (Some(value), _) => value.as_deref().map(unpacked).transpose(),
            (None, Some(committed)) => {
                committed.get(key).map_err(failure)?.as_deref().map(unpacked).transpose()
            }
            (None, None) => Ok(None),
        }
    }

    /// Visits the values whose keys have a prefix, in the order of their keys.
    pub(super) fn scan<T: Packed>(
        &self,
        prefix: &[u8],
        mut visit: impl FnMut(T) -> Result<()>,
    ) -> Result<()> {
        let mut visit = |value: Option<&[u8]>| value.map_or(Ok(()), |bytes| visit(unpacked(bytes)?));
        let from_prefix = self.changed.range(prefix.to_vec()..);
        let mut changed = from_prefix.take_while(|(key, _)| key.starts_with(prefix)).peekable();

        let mut visit_up_to = |key: &[u8], value: &[u8]| {
            while let Some((_, earlier)) = changed.next_if(|(other, _)| other.as_slice() < key) {
                visit(earlier.as_deref())?;
            }
            let replaced = changed.next_if(|(other, _)| *other == key);
            visit(replaced.map_or(Some(value), |(_, value)| value.as_deref()))
        };

        if let Some(committed) = &self.committed {
            let mut result = Ok(());
            let mut until_failure = |key: &[u8], value: &[u8]| {
                result = visit_up_to(key, value);
                result.is_ok()
            };
            committed.scan(prefix, &mut until_failure).map_err(failure)?;
            result?;
        }
        changed.try_for_each(|(_, value)| visit(value.as_deref()))
    }

    pub(super) fn records(&self, prefix: &[u8], visit: Visit<'_>) -> Result<()> {
        self.scan(prefix, |found| visit(&found))
    }

    /// A record that is kept to be judged with its day.
    pub(super) fn kept(&self, leaf: LeafIndex) -> Result<Option<LedgerRecord>> {
        let Some((sort, day)) = self.get(&Shelf::Places.key(&[leaf.0]))? else { return Ok(None) };
        self.get(&Shelf::Kept.key(&[sort, day, leaf.0]))
    }

    /// Visits the kept reports under a prefix of [`Shelf::ById`].
    pub(super) fn kept_by_id(&self, prefix: &[u64], visit: Visit<'_>) -> Result<()> {
        let mut leaves = Vec::new();
        self.scan(&Shelf::ById.key(prefix), |leaf| {
            leaves.push(leaf);
            Ok(())
        })?;

        leaves.into_iter().try_for_each(|leaf| self.kept(leaf)?.map_or(Ok(()), |found| visit(&found)))
    }

    /// A record from any shelf.
    pub(super) fn record(&self, leaf: LeafIndex) -> Result<Option<LedgerRecord>> {
        for shelf in Shelf::BY_LEAF {
            if let Some(found) = self.get(&shelf.key(&[leaf.0]))? {
                return Ok(Some(found));
            }
        }
        self.kept(leaf)
    }
}

fn unpacked<T: Packed>(bytes: &[u8]) -> Result<T> {
    T::from_packed(bytes).ok_or_else(|| Error::Unusable("its table has another format".to_owned()))
}

/// A rebuild helps against wrong or missing bytes, but not against a disk that is full or refuses.
fn failure(error: io::Error) -> Error {
    let is_damage =
        matches!(error.kind(), ErrorKind::NotFound | ErrorKind::AlreadyExists | ErrorKind::InvalidInput);

    if is_damage || error.raw_os_error().is_none() && error.kind() != ErrorKind::BrokenPipe {
        Error::Unusable(format!("its table is damaged ({error})"))
    } else {
        // As text, since programs take a broken pipe for their own closed output.
        unanswered(format!("use the store's table: {error}"))
    }
}

#[cfg(test)]
mod tests;
