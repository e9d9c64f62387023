//! Checks a store against the ledger, and makes one source of the two.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use futures::future::BoxFuture;
use muniment_client::{Class, LedgerRecord};
use muniment_core::follow_up::Dismissal;
use muniment_core::v1::{Period, Question};
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};

use super::day_file::DayFiles;
use super::{Followed, Head, Lag, Present, Store, StoreDir};
use crate::follow_up;
use crate::read::{Basis, Directory, Source, Visit, of_kinds, scan_until};

/// A read waits for the follower only if its rounds are as quick as this.
const QUICK_ROUND: Duration = Duration::from_millis(400);
const WRITE_PATIENCE: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Tells the user, in one sentence, why the ledger is read directly.
pub type Notify = Arc<dyn Fn(&str) + Send + Sync>;

/// How fresh a stored result must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// It may be behind, and then says so.
    Recent,
    /// A write will rest on it, so a running follower gets time to catch up.
    Current,
}

/// A ledger whose reports and lists of findings come from a store, where that is possible.
pub struct WithStore<L> {
    ledger: L,
    store: Option<Store>,
}

impl<L: Followed> WithStore<L> {
    /// Opens the store in `dir`, if one is named. Drop the result soon: until then, no outdated file is removed.
    ///
    /// # Errors
    /// Only if the ledger contradicts the store or itself. Any other fault goes to `notify`.
    pub async fn open(ledger: L, dir: Option<&Path>, need: Need, notify: Notify) -> anyhow::Result<Self> {
        let Some(dir) = dir else { return Ok(Self { ledger, store: None }) };

        let is_tampered = |error: &muniment_client::Error| error.class() == Class::Tampered;
        let store = match Box::pin(Store::open(&ledger, StoreDir::new(dir), need, Arc::clone(&notify))).await
        {
            Ok(store) => store,
            Err(error) if error.downcast_ref().is_some_and(is_tampered) => return Err(error),
            Err(reason) => {
                notify(&direct_notice(&reason));
                None
            }
        };
        Ok(Self { ledger, store })
    }

    /// As [`Self::open`], for a caller that cannot read the ledger directly instead.
    ///
    /// # Errors
    /// If the store cannot be used.
    pub async fn required(ledger: L, dir: &Path, need: Need) -> anyhow::Result<Self> {
        let store = Box::pin(Store::open(&ledger, StoreDir::new(dir), need, Arc::new(|_| {}))).await?;
        Ok(Self { ledger, store })
    }
}

pub(super) fn direct_notice(reason: &anyhow::Error) -> String {
    format!("reading the ledger directly, which can take long: {reason:#}")
}

impl Store {
    /// `None` if the ledger is empty.
    async fn open(
        ledger: &dyn Followed,
        dir: StoreDir,
        need: Need,
        notify: Notify,
    ) -> anyhow::Result<Option<Self>> {
        let Some(present) = Present::read(ledger).await? else { return Ok(None) };
        wait_for_follower(&dir, &present, need).await?;

        let lock = dir.lock_for_reading().with_context(|| format!("lock {dir}"))?;
        let head = Head::read(&dir, &present.identity)?;

        let owner = |name: &str| present.governed.owners.today.owner(name).map(|owner| owner.0);
        let has_its_names = head.relied_on.iter().all(|(name, then)| owner(name) == *then);
        ensure!(
            has_its_names && head.reads_all == present.audience.reads_all,
            "your bureau's right to read has changed, and the follower must rebuild {dir}"
        );
        ledger.confirm(&head.checkpoint).await.with_context(|| format!("compare {dir} with the ledger"))?;

        let lag = Lag {
            tree_size: head.end.0,
            records_behind: present.end.0.saturating_sub(head.end.0),
            own_records_behind: own_records_since(ledger, &present, head.end).await?,
            age_ms: present.now.0.saturating_sub(head.now.0),
            current: is_current(&head, &present),
        };
        let files = DayFiles::new(dir, head.files(), lock);
        Ok(Some(Self {
            head,
            files,
            bureaus: present.governed.bureaus,
            audience: present.audience,
            lag,
            notify,
        }))
    }
}

fn is_current(head: &Head, present: &Present) -> bool {
    head.end >= present.end && present.now <= head.valid_until
}

async fn wait_for_follower(dir: &StoreDir, present: &Present, need: Need) -> anyhow::Result<()> {
    let mut head = Head::read(dir, &present.identity)?;
    let patience = match need {
        Need::Current => WRITE_PATIENCE,
        Need::Recent if Duration::from_millis(head.round_ms) < QUICK_ROUND => QUICK_ROUND,
        Need::Recent => Duration::ZERO,
    };

    let start = Instant::now();
    while !is_current(&head, present) && dir.has_follower() {
        dir.wake_follower();
        if start.elapsed() >= patience {
            break;
        }

        tokio::time::sleep(POLL_INTERVAL).await;
        head = Head::read(dir, &present.identity)?;
    }
    Ok(())
}

/// Counts what the bureau has said from a leaf on, so that nobody says it again.
async fn own_records_since(
    ledger: &dyn Followed,
    present: &Present,
    first: LeafIndex,
) -> anyhow::Result<u64> {
    if first >= present.end {
        return Ok(0);
    }

    let from_ms = ledger.get(first).await?.stub.accepted_at.0;
    let kinds = [&follow_up::KINDS[..], &[Kind::Corrected]].concat();
    let question = Question {
        submitters: vec![present.bureau.0],
        accepted: Some(Period { from_ms, to_ms: 0 }),
        ..of_kinds(&kinds)
    };

    let mut count = 0;
    let mut add = |found: &LedgerRecord| {
        count += u64::from(found.leaf >= first);
        Ok(())
    };
    scan_until(ledger, question, Some(present.end), &mut add).await?;
    Ok(count)
}

impl<L: Source> Source for WithStore<L> {
    fn scan<'a>(&'a self, question: Question, visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<Basis>> {
        self.ledger.scan(question, visit)
    }

    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<()>> {
        self.ledger.confidential(kinds, visit)
    }

    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, anyhow::Result<LedgerRecord>> {
        self.ledger.get(leaf)
    }

    fn check(
        &self,
        request: CheckAccessRequest,
    ) -> BoxFuture<'_, anyhow::Result<Option<CheckAccessResponse>>> {
        self.ledger.check(request)
    }

    fn dismissal(&self, closing: LeafIndex) -> BoxFuture<'_, anyhow::Result<Option<Dismissal>>> {
        self.ledger.dismissal(closing)
    }

    fn directory(&self) -> BoxFuture<'_, anyhow::Result<Directory>> {
        self.ledger.directory()
    }

    fn caller(&self) -> Option<BureauNumber> {
        self.ledger.caller()
    }

    fn now(&self) -> UnixMillis {
        self.ledger.now()
    }

    fn may_be_stale(&self) -> bool {
        self.ledger.may_be_stale()
    }

    fn store(&self) -> Option<&Store> {
        self.store.as_ref()
    }
}
