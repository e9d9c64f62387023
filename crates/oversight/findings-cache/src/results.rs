//! Gives each result from a store if that can answer, and otherwise from the ledger.

mod findings;
mod reports;

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use muniment_client::Class;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::reports::{
    Cases, Effectiveness, ExchangeLister, Findings, Inbox, Listed, Reconciliation, Review, ReviewOptions,
    Selection, Shown,
};
use muniment_findings::{Evaluator, Known, Waiting};
use muniment_reader::{Bureaus, Result, Source};
use muniment_sharing::waiting::Task;

use crate::store::{Followed, Need, Notify, Store, StoreDir, direct_notice};

/// A ledger whose reports and lists of findings come from a store, where that is possible.
pub struct WithStore<L> {
    /// What is read otherwise.
    pub ledger: L,
    /// `None` if none was named, or it cannot be used.
    pub store: Option<Store>,
}

impl<L: Followed> WithStore<L> {
    /// Opens the store in `dir`, if one is named. Drop the result soon: until then, no outdated file is removed.
    ///
    /// # Errors
    /// Only if the ledger contradicts the store or itself. Any other fault goes to `notify`.
    pub async fn open(ledger: L, dir: Option<&Path>, need: Need, notify: Notify) -> Result<Self> {
        let Some(dir) = dir else { return Ok(Self::direct(ledger)) };

        let store = match Box::pin(Store::open(&ledger, StoreDir::new(dir), need, Arc::clone(&notify))).await
        {
            Ok(store) => store,
            Err(error) if error.class() == Class::Tampered => return Err(error),
            Err(reason) => {
                notify(&direct_notice(&reason));
                None
            }
        };
        Ok(Self { ledger, store })
    }

    /// As [`Self::open`], for a caller that cannot read the ledger directly instead.
    pub async fn required(ledger: L, dir: &Path, need: Need) -> Result<Self> {
        let store = Box::pin(Store::open(&ledger, StoreDir::new(dir), need, Arc::new(|_| {}))).await?;
        Ok(Self { ledger, store })
    }
}

impl<L: Source> WithStore<L> {
    /// Without a store.
    pub const fn direct(ledger: L) -> Self {
        Self { ledger, store: None }
    }

    fn stored<T>(&self, read: impl FnOnce(&Store) -> Result<T>) -> Option<T> {
        let store = self.store.as_ref()?;
        store.answer(|| read(store))
    }

    fn known(&self) -> Option<&dyn Known> {
        self.store.as_ref().map(|store| store as &dyn Known)
    }

    async fn floor(&self) -> Result<UnixMillis> {
        match &self.store {
            Some(store) => Ok(store.floor),
            None => self.ledger.floor().await,
        }
    }

    /// An evaluator for all time, to draft replies and cases.
    pub async fn evaluator(&self) -> Result<Evaluator<'_>> {
        let mut evaluator = Box::pin(Evaluator::open(&self.ledger, UnixMillis(0))).await?;
        evaluator.known = self.known();
        Ok(evaluator)
    }

    /// See [`Findings::of_period`].
    pub async fn findings(
        &self,
        period: &Range<UnixMillis>,
        selection: &Selection,
        count: usize,
    ) -> Result<Findings> {
        let floor = self.floor().await?;

        let found = match self.stored(|store| findings::of_period(store, period, selection, count)) {
            Some(stored) => stored.shortened(count)?,
            None => Box::pin(Findings::of_period(&self.ledger, period, selection, count)).await?,
        };
        found.under_floor(floor, period)
    }

    /// See [`Inbox::read`]. A store leaves unread what is not `shown`.
    pub async fn inbox(
        &self,
        accepted: &Range<UnixMillis>,
        select: impl Fn(&Bureaus) -> Result<Selection>,
        shown: Shown,
    ) -> Result<Inbox> {
        let floor = self.floor().await?;

        if let Some(store) = &self.store {
            let selection = select(&store.bureaus)?;
            if let Some(findings) =
                store.answer(|| findings::of_acceptance(store, accepted, &selection, shown))
            {
                let findings = findings.under_floor(floor, accepted)?;
                return Ok(Inbox { findings, selection, cases: store.cases().to_vec() });
            }
        }

        let inbox = Box::pin(Inbox::read(&self.ledger, accepted, select)).await?;
        Ok(Inbox { findings: inbox.findings.under_floor(floor, accepted)?, ..inbox })
    }

    /// See [`Reconciliation::read`].
    pub async fn reconciliation(
        &self,
        period: &Range<UnixMillis>,
        wanted: Listed<'_>,
    ) -> Result<Reconciliation> {
        let floor = self.floor().await?;

        if let Some(store) = &self.store {
            let lister = ExchangeLister::new(wanted, &store.bureaus)?;
            if let Some(stored) = store.answer(|| reports::reconciliation(store, period, wanted, lister)) {
                return stored.under_floor(floor, period);
            }
        }

        Box::pin(Reconciliation::read(&self.ledger, period, wanted)).await?.under_floor(floor, period)
    }

    /// See [`Effectiveness::read`].
    pub async fn effectiveness(
        &self,
        periods: [Range<UnixMillis>; 2],
        terminals: u16,
    ) -> Result<Effectiveness> {
        let floor = self.floor().await?;

        let report = match self.stored(|store| reports::effectiveness(store, periods.clone(), terminals)) {
            Some(stored) => stored,
            None => Box::pin(Effectiveness::read(&self.ledger, periods, terminals)).await?,
        };
        report.under_floor(floor)
    }

    /// See [`Review::read`].
    pub async fn review(&self, options: ReviewOptions) -> Result<Review> {
        Box::pin(Review::with_known(&self.ledger, self.known(), options)).await
    }

    /// All cases. The caller's own replies and cases are never missing, even if its store is behind.
    pub async fn cases(&self) -> Result<Cases> {
        match self.stored(|store| reports::cases(store, self.ledger.now())) {
            Some(stored) => Ok(stored),
            None => Box::pin(Cases::read(&self.ledger)).await,
        }
    }

    /// The replies that are owed to cases, or were. An empty ledger has none.
    pub async fn case_tasks(&self) -> Result<Vec<Task>> {
        match self.cases().await {
            Ok(cases) => Ok(cases.list.iter().filter_map(|case| case.task(&cases.bureaus)).collect()),
            Err(error) if error.is_not_found() => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// See [`Waiting::read`], from the cursor 0.
    pub async fn waiting(&self, bureau: BureauNumber) -> Result<Waiting> {
        match self.stored(|store| reports::waiting(store, bureau, self.ledger.now())) {
            Some(stored) => Ok(stored),
            None => Box::pin(Waiting::read(&self.ledger, bureau, UnixMillis(0))).await,
        }
    }
}
