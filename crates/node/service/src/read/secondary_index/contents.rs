//! One database with the newest rows that belong to it. A rebuild replaces all of it at once.

use std::sync::atomic::{AtomicU64, Ordering};

use muniment_core::TreeSize;

use super::database::DatabaseError;
use super::sieves::Sieves;
use super::span::Span;
use super::spans::Spans;
use super::tail::Tail;
use super::terms::NewestTerms;
use super::watermark::Watermark;

pub(super) struct Contents {
    pub(super) spans: Spans,
    pub(super) sieves: Sieves,
    /// The digests and submissions that are not yet in the database.
    pub(super) tail: Tail,
    pub(super) terms: NewestTerms,
    /// The runs of leaves that searches have taken from blocks.
    pub(super) runs_decoded: AtomicU64,
    size: AtomicU64,
    stored_size: AtomicU64,
}

impl Contents {
    /// Digests and submissions continue at the watermark. Terms start at the ledger's newest block.
    pub(super) fn new(spans: Spans, watermark: TreeSize, ledger: TreeSize) -> Self {
        Self {
            terms: NewestTerms::at(spans.layout, spans.layout.block_of(ledger.0)),
            spans,
            sieves: Sieves::default(),
            tail: Tail::default(),
            runs_decoded: AtomicU64::new(0),
            size: watermark.0.into(),
            stored_size: watermark.0.into(),
        }
    }

    /// The leaves that can be found by digest and submission.
    pub(super) fn size(&self) -> TreeSize {
        TreeSize(self.size.load(Ordering::SeqCst))
    }

    pub(super) fn set_size(&self, size: TreeSize) {
        self.size.store(size.0, Ordering::SeqCst);
    }

    /// The size of the last watermark.
    pub(super) fn stored_size(&self) -> u64 {
        self.stored_size.load(Ordering::SeqCst)
    }

    /// The block that the tail fills.
    pub(super) fn tail_block(&self) -> Span {
        self.spans.layout.block_of(self.stored_size())
    }

    /// Moves the full tail into the database, and writes its watermark.
    pub(super) fn store_tail(&self, watermark: &Watermark) -> Result<(), DatabaseError> {
        self.spans.rows(self.tail_block()).insert(&self.tail.close())?;
        watermark.write(&self.spans.database, self.spans.layout)?;

        self.stored_size.store(watermark.size.0, Ordering::SeqCst);
        self.tail.drop_closed();
        Ok(())
    }
}
