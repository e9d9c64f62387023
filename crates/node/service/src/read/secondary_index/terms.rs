//! Collects the terms of leaves into blocks.

use muniment_core::terms::{Field, Term, terms_of};
use muniment_core::v1::record::Body;
use muniment_core::{Blind, Kind, LeafIndex, Stub, canonical, v1};
use muniment_raft::RecentLeaf;
use muniment_storage::StorageError;
use muniment_storage::ledger::View;
use parking_lot::{RwLock, RwLockReadGuard};

use super::postings::Block;
use super::span::{Layout, Span};
use super::spans::Spans;
use crate::refused::{ApiResult, Refused};

/// Leaves that are read at a time.
const STEP_LEAVES: u64 = 2_048;

/// The newest block, shared by the indexer and queries. It stays here until its rows are stored.
pub(super) struct NewestTerms(RwLock<Block>);

impl NewestTerms {
    pub(super) fn at(layout: Layout, block: Span) -> Self {
        Self(RwLock::new(Block::at(layout, block.first)))
    }

    pub(super) fn block(&self) -> RwLockReadGuard<'_, Block> {
        self.0.read()
    }

    /// Adds those of the leaves from `first` on that continue the block. `advance` reads the others.
    pub(super) fn add_recent(&self, spans: &Spans, first: u64, leaves: &[RecentLeaf]) {
        let mut block = self.0.write();
        let end = spans.layout.block_of(block.first).end;
        for (index, RecentLeaf { stub, terms, occurred_until_ms, .. }) in (first..end).zip(leaves) {
            if is_confidential_issue(stub) {
                return;
            }
            if let Some(kind) = Kind::from_number(stub.kind).filter(|_| index == block.next()) {
                block.add(stub, *occurred_until_ms, spans.keys.of_leaf(index, stub, kind, terms.unpack()));
            }
        }
    }

    /// Indexes some new leaves, and stores the block once full. Returns whether more are left.
    pub(super) fn advance(&self, spans: &Spans, files: &View, size: u64) -> ApiResult<bool> {
        let span = spans.layout.block_of(self.block().first);
        let next = self.block().next();
        let until = size.clamp(next, span.end.min(next + STEP_LEAVES));
        if until > next {
            read_into(&mut self.0.write(), spans, files, until)?;
        }

        if until == span.end {
            if spans.write_block(files, &self.block()).is_none() {
                spans.mark_unbuilt(span);
            }
            spans.layout.completed_by(span).for_each(|larger| spans.mark_unbuilt(larger));
            *self.0.write() = Block::at(spans.layout, until);
        }
        Ok(until < size)
    }
}

/// Such a leaf has no index term for its licence, but read rights must find it by that. So it gets one more here.
const fn is_confidential_issue(stub: &Stub) -> bool {
    stub.confidential && stub.kind == Kind::LicenceIssued.number()
}

fn indexed_terms<'a>(stub: &Stub, record: &'a v1::Record, kind: Kind) -> Vec<Term<'a>> {
    let mut terms = terms_of(record, kind);

    if is_confidential_issue(stub)
        && let Some(Body::LicenceIssued(issued)) = &record.body
    {
        terms.push(Term::bytes(Field::Licence, issued.licence.as_bytes()));
    }
    terms
}

/// Reads the terms of a whole block from the evidence files.
pub(super) fn read_block(spans: &Spans, files: &View, span: Span) -> ApiResult<Block> {
    let mut block = Block::at(spans.layout, span.first);
    while block.next() < span.end {
        let until = span.end.min(block.next() + STEP_LEAVES);
        read_into(&mut block, spans, files, until)?;
    }
    Ok(block)
}

/// Adds the leaves up to `until` to a block. After an error, the block ends before the leaf that failed.
fn read_into(block: &mut Block, spans: &Spans, files: &View, until: u64) -> ApiResult<()> {
    let leaves = LeafIndex(block.next())..LeafIndex(until);
    let stubs = files.stubs(leaves.clone())?;
    let mut stubs = stubs.iter();
    let mut record = v1::Record::default();

    let mut add = |bytes: Option<&[u8]>| -> ApiResult<()> {
        let leaf = LeafIndex(block.next());
        let undecodable = || Refused::internal(format!("cannot decode leaf {leaf}"));
        let stub = stubs.next().and_then(|stub| Stub::decode(stub).ok()).ok_or_else(undecodable)?;
        let kind = Kind::from_number(stub.kind).ok_or_else(undecodable)?;

        let (terms, occurred_at) = match bytes {
            Some(bytes) if kind.is_submitted() => {
                canonical::decode_into(&mut record, bytes).map_err(|_| undecodable())?;
                (indexed_terms(&stub, &record, kind), record.occurred_at)
            }
            // Searches rely on this generation to have the leaf's terms, so its successor must index it.
            None if leaf >= spans.generation => return Err(StorageError::Pruned { leaf }.into()),
            _ => (Vec::new(), None),
        };

        let keys = spans.keys.of_leaf(leaf.0, &stub, kind, terms.into_iter());
        block.add(&stub, occurred_at.map_or(0, |time| time.end().0), keys);
        Ok(())
    };

    let mut added = Ok(());
    files.each_record_or_deleted(leaves, |body: Option<(Blind, &[u8])>| {
        if added.is_ok() {
            added = add(body.map(|(_, bytes)| bytes));
        }
    })?;
    added
}
