//! Builds summaries, sieves, and blocks whose terms are missing or damaged. It has a thread of its own, so that new
//! leaves never wait for it.

use std::cmp::Reverse;
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError};
use std::time::Duration;

use muniment_core::Reason;
use muniment_storage::ledger::View;

use super::contents::Contents;
use super::indexer::{POLL_INTERVAL, RETRY_INTERVAL};
use super::postings::Times;
use super::sieves::Sieve;
use super::span::Span;
use super::summary::{Family, RowKeys, merge};
use super::tail::{DIGEST_KEY_BYTES, REQUEST_KEY_BYTES};
use super::terms::read_block;
use crate::node::Node;

pub(super) struct Builder<'a> {
    pub(super) contents: &'a Contents,
    pub(super) node: Node,
    /// Disconnected when the builder must end.
    pub(super) running: Receiver<()>,
}

impl Builder<'_> {
    pub(super) fn run(self) {
        let mut pause = Duration::ZERO;

        while self.running.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
            pause = if self.build_all() { POLL_INTERVAL } else { RETRY_INTERVAL };
        }
    }

    /// Tries each unbuilt span once: children first, and then the newest. Returns whether all succeeded.
    pub(super) fn build_all(&self) -> bool {
        let stored_size = self.contents.stored_size();
        let mut spans = self.contents.spans.unbuilt();
        spans.retain(|span| span.is_block() || span.end <= stored_size);
        spans.sort_unstable_by_key(|span| (span.level, Reverse(span.first)));

        let mut all_succeeded = true;
        for span in spans.into_iter().take_while(|_| self.is_running()) {
            all_succeeded &= self.build(span).is_some() && self.contents.spans.database.flush().is_ok();
        }

        self.renew_sieves(stored_size);
        all_succeeded
    }

    /// A span that cannot be read yet gets its sieve in a later round.
    fn renew_sieves(&self, stored_size: u64) {
        let Contents { spans, sieves, terms, .. } = self.contents;
        let Ok(files) = self.node.view().map(|view| view.files.clone()) else { return };
        let size = stored_size.min(terms.block().first);

        sieves.drop_outdated(spans.layout, size);
        for span in sieves.missing(spans.layout, size) {
            if let Some(sieve) = Sieve::of(span, |key| self.row_keys(&files, span, Family::Digests, key)) {
                sieves.insert(span, sieve);
            }
        }
    }

    fn build(&self, span: Span) -> Option<()> {
        // An old view keeps its objects in memory, and its tables on disk.
        let files = self.node.view().ok()?.files.clone();
        if !span.is_block() {
            return self.summarise(&files, span);
        }

        let block = read_block(&self.contents.spans, &files, span).inspect_err(|refused| {
            let reason = refused.reason();
            if reason != Reason::Pruned {
                tracing::error!(block = span.first, %reason, "the secondary index cannot read a leaf");
            }
        });
        self.contents.spans.write_block(&files, &block.ok()?)
    }

    fn summarise(&self, files: &View, span: Span) -> Option<()> {
        let spans = &self.contents.spans;
        // Read all heads, so that one attempt finds every unbuilt child.
        let heads: Vec<_> = span.children().map(|(_, child)| spans.head(files, child)).collect();
        let times = heads.into_iter().try_fold(Times::NONE, |times, head| Some(times.with(head?.times)))?;

        let head = spans.begin_summary(files, span, times)?;
        for family in Family::ALL {
            let reader_of = |(_, child)| move |key| self.row_keys(files, child, family, key).ok_or(());
            let readers = span.children().map(reader_of);
            merge(readers, |row| spans.write_summary_row(&head, family, row).ok_or(())).ok()?;
        }
        spans.finish(&head)
    }

    /// The keys of a span that are in the same row as `key`.
    fn row_keys(&self, files: &View, span: Span, family: Family, key: u32) -> Option<RowKeys> {
        if !self.is_running() {
            return None;
        }

        let spans = &self.contents.spans;
        let head = spans.head(files, span)?;
        if !span.is_block() {
            return Some(spans.summary_row(&head, family, key)?.keys());
        }

        let keys = match family {
            Family::Digests => spans.rows(span).keys_beside::<[u8; DIGEST_KEY_BYTES]>(key).ok()?,
            Family::Requests => spans.rows(span).keys_beside::<[u8; REQUEST_KEY_BYTES]>(key).ok()?,
            Family::Terms => spans.keys_beside(&head, key)?,
        };
        let last = match family {
            Family::Digests | Family::Requests => spans.layout.last_in_row(key),
            Family::Terms => spans.layout.last_in_term_row(key),
        };
        Some(RowKeys { keys, last })
    }

    pub(super) fn is_running(&self) -> bool {
        self.running.try_recv() == Err(TryRecvError::Empty)
    }
}
