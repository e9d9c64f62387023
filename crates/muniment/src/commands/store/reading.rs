//! A command's source of findings: the store if it can answer, or else the ledger, with progress.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_client::LedgerRecord;
use muniment_core::follow_up::Dismissal;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_findings::{Basis, Directory, Ledger, Need, Proof, Source, Store, Visit, WithStore};
use muniment_io::console;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};
use parking_lot::Mutex;

use super::StoreArguments;
use super::meter::Meter;
use crate::cli::Connection;

/// Progress is shown in steps of so many records. A read of fewer is not slow because of its size.
const STEP_RECORDS: u64 = 1_000;

pub(crate) struct Reading<'a> {
    source: WithStore<Ledger<'a>>,
    /// Whether the user has said nothing about a store, and one could serve this read.
    lacks_store: bool,
    records_read: AtomicU64,
    meter: Arc<Mutex<Meter>>,
}

impl<'a> Reading<'a> {
    pub(crate) async fn open(
        connection: &Connection,
        ledger: Ledger<'a>,
        arguments: &StoreArguments,
        need: Need,
    ) -> anyhow::Result<Self> {
        let dir = arguments.dir(connection)?;
        let is_proven = ledger.proof == Proof::Quorum && !ledger.may_be_stale();
        let lacks_store = dir.is_none() && !arguments.no_store && is_proven;

        let meter = Arc::new(Mutex::new(Meter::start()));
        let shared = Arc::clone(&meter);
        let notify = Arc::new(move |notice: &str| shared.lock().note(notice));

        let source = Box::pin(WithStore::open(ledger, dir.as_deref(), need, notify)).await?;
        Ok(Self { source, lacks_store, records_read: AtomicU64::new(0), meter })
    }

    /// Ends the progress. Call it before printing the result.
    pub(crate) fn finish(&self) {
        let is_large = self.records_read.load(Ordering::Relaxed) >= STEP_RECORDS;
        let mut meter = self.meter.lock();
        meter.clear();

        if self.lacks_store && is_large && meter.is_slow() {
            meter.note(
                "a store makes this read fast: keep `muniment finding watch --store DIR` running, and add \
                 --store DIR",
            );
        }
    }

    /// As [`Self::finish`], and warns if the result is behind the ledger.
    pub(crate) fn finish_with(&self, basis: &Basis) -> io::Result<()> {
        self.finish();

        if basis.store.is_some_and(|lag| !lag.current) {
            console::note(format_args!(
                "this result is {}: let `muniment finding watch` catch up, or use --no-store",
                basis.extent
            ))?;
        }
        Ok(())
    }

    fn count_record(&self) {
        let count = self.records_read.fetch_add(1, Ordering::Relaxed) + 1;
        if count.is_multiple_of(STEP_RECORDS) {
            self.meter.lock().show("reading records", count, 0);
        }
    }
}

impl Source for Reading<'_> {
    fn scan<'a>(&'a self, question: Question, visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<Basis>> {
        let mut counted = move |found: &LedgerRecord| {
            self.count_record();
            visit(found)
        };
        async move { self.source.scan(question, &mut counted).await }.boxed()
    }

    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<()>> {
        self.source.confidential(kinds, visit)
    }

    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, anyhow::Result<LedgerRecord>> {
        self.source.get(leaf)
    }

    fn check(
        &self,
        request: CheckAccessRequest,
    ) -> BoxFuture<'_, anyhow::Result<Option<CheckAccessResponse>>> {
        self.source.check(request)
    }

    fn dismissal(&self, closing: LeafIndex) -> BoxFuture<'_, anyhow::Result<Option<Dismissal>>> {
        self.source.dismissal(closing)
    }

    fn directory(&self) -> BoxFuture<'_, anyhow::Result<Directory>> {
        self.source.directory()
    }

    fn caller(&self) -> Option<BureauNumber> {
        self.source.caller()
    }

    fn now(&self) -> UnixMillis {
        self.source.now()
    }

    fn may_be_stale(&self) -> bool {
        self.source.may_be_stale()
    }

    fn store(&self) -> Option<&Store> {
        self.source.store()
    }
}
