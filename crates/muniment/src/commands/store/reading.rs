//! A command's source of findings: the store if it can answer, or else the ledger, with progress.

use std::io;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_client::LedgerRecord;
use muniment_core::follow_up::ToldClosing;
use muniment_core::v1::Question;
use muniment_core::{ActsFor, BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_findings_cache::{Need, WithStore};
use muniment_io::console;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};
use muniment_reader::{Basis, Directory, Ledger, Proof, Result, Source, Visit, VisitWhile};
use parking_lot::Mutex;

use super::StoreArguments;
use super::meter::Meter;
use crate::cli::Connection;

/// Progress is shown in steps of so many records. A read of fewer is not slow because of its size.
const STEP_RECORDS: u64 = 1_000;

pub(crate) struct Reading<'a> {
    source: WithStore<Metered<'a>>,
    /// Whether the user has said nothing about a store, and one could serve this read.
    lacks_store: bool,
}

/// A ledger that shows how many records have been read.
pub(crate) struct Metered<'a> {
    ledger: Ledger<'a>,
    records_read: AtomicU64,
    meter: Arc<Mutex<Meter>>,
}

impl<'a> Deref for Reading<'a> {
    type Target = WithStore<Metered<'a>>;

    fn deref(&self) -> &Self::Target {
        &self.source
    }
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

        let store = Box::pin(WithStore::open(ledger, dir.as_deref(), need, notify)).await?.store;
        let ledger = Metered { ledger, records_read: AtomicU64::new(0), meter };
        Ok(Self { source: WithStore { ledger, store }, lacks_store })
    }

    /// Ends the progress. Call it before printing the result.
    pub(crate) fn finish(&self) {
        let is_large = self.ledger.records_read.load(Ordering::Relaxed) >= STEP_RECORDS;
        let mut meter = self.ledger.meter.lock();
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
}

impl Metered<'_> {
    fn count_record(&self) {
        let count = self.records_read.fetch_add(1, Ordering::Relaxed) + 1;
        if count.is_multiple_of(STEP_RECORDS) {
            self.meter.lock().show("reading records", count, 0);
        }
    }
}

impl Source for Metered<'_> {
    fn scan_while<'a>(&'a self, question: Question, visit: VisitWhile<'a>) -> BoxFuture<'a, Result<Basis>> {
        let mut counted = move |found: &LedgerRecord| {
            self.count_record();
            visit(found)
        };
        async move { self.ledger.scan_while(question, &mut counted).await }.boxed()
    }

    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, Result<()>> {
        self.ledger.confidential(kinds, visit)
    }

    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, Result<LedgerRecord>> {
        self.ledger.get(leaf)
    }

    fn floor(&self) -> BoxFuture<'_, Result<UnixMillis>> {
        self.ledger.floor()
    }

    fn check(&self, request: CheckAccessRequest) -> BoxFuture<'_, Result<Option<CheckAccessResponse>>> {
        self.ledger.check(request)
    }

    fn told_closing(&self, closing: LeafIndex) -> BoxFuture<'_, Result<Option<ToldClosing>>> {
        self.ledger.told_closing(closing)
    }

    fn directory(&self) -> BoxFuture<'_, Result<Directory>> {
        self.ledger.directory()
    }

    fn caller(&self) -> Option<BureauNumber> {
        self.ledger.caller()
    }

    fn acts_for(&self) -> Option<&ActsFor> {
        self.ledger.acts_for()
    }

    fn now(&self) -> UnixMillis {
        self.ledger.now()
    }

    fn may_be_stale(&self) -> bool {
        self.ledger.may_be_stale()
    }
}
