//! An audit of what the members serve, up to their latest checkpoint.

use std::time::{Duration, Instant};

use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::{LeafIndex, TreeSize};
use muniment_proto::header::Freshness;
use muniment_state_machine::judge::Original;

use crate::auditor::Auditor;
use crate::{Ending, Error, Options, Result, StateFile};

const SAVE_INTERVAL: Duration = Duration::from_mins(10);
/// A large state is saved less often: the audit runs at least so many times as long as a save.
const RUN_PER_SAVE: u32 = 20;
const PAGE_SIZE: u32 = 1_000;

/// The members to audit.
#[derive(Clone, Copy)]
pub struct Source<'a> {
    /// It needs the role of an auditor or a supervisor.
    pub client: &'a Client,
    /// Stale reads must not continue a state: a node that lags would look like a ledger that lost leaves.
    pub freshness: Freshness,
}

impl Source<'_> {
    /// Audits up to the latest checkpoint, or until `stop` completes. `save_every` is a number of leaves.
    pub async fn run(
        self,
        options: Options<'_>,
        state: Option<&StateFile>,
        save_every: Option<u64>,
        stop: impl Future<Output = ()>,
    ) -> Result<Ending> {
        let mut stop = Box::pin(stop);
        let (mut auditor, size) = tokio::select! {
            () = &mut stop => return Ok(Ending::Interrupted(None)),
            started = Box::pin(self.start(options, state)) => started?,
        };

        let mut saving = Saving { state, every_leaves: save_every, due_at: Instant::now() + SAVE_INTERVAL };
        let read = tokio::select! {
            biased;
            () = &mut stop => None,
            read = Box::pin(self.read_until(size.next_leaf(), &mut auditor, &mut saving)) => Some(read),
        };

        if matches!(read, Some(Ok(()))) {
            auditor.check_floor();
        }

        let is_saved = saving.save(&mut auditor);
        if read.transpose()?.is_none() {
            return Ok(Ending::Interrupted(is_saved?.then(|| auditor.next())));
        }

        auditor.not_recomputed("submitters' signatures: only data directories and receipts have them");
        Ok(Ending::Finished(Box::new(auditor.finish()), is_saved))
    }

    /// Also returns the tree size at which this run ends.
    async fn start<'a>(
        self,
        options: Options<'a>,
        state: Option<&StateFile>,
    ) -> Result<(Auditor<'a>, TreeSize)> {
        let Self { client, freshness } = self;
        let size = client.size_to_prove(freshness).await?;
        let least = (size.0 > 0 && freshness == Freshness::Linearizable).then_some(size);
        let checkpoint = Box::pin(client.checkpoint(least)).await?;
        let size = checkpoint.body.size;

        let roster = client.roster_with(freshness).await?;
        let mut auditor = Auditor::new(roster, size, options, state)?;
        auditor.add_checkpoint("the latest checkpoint", &checkpoint);
        Box::pin(auditor.compare_history(client, &checkpoint)).await?;

        Ok((auditor, size))
    }

    async fn read_until(
        self,
        end: LeafIndex,
        auditor: &mut Auditor<'_>,
        saving: &mut Saving<'_>,
    ) -> Result<()> {
        if auditor.next() >= end {
            return Ok(());
        }

        let options = ListOptions {
            from: auditor.next(),
            until: Some(end),
            page_size: Some(PAGE_SIZE),
            freshness: self.freshness,
            with_expired: true,
            ..ListOptions::default()
        };
        let mut records = std::pin::pin!(self.client.list(options));
        while let Some(found) = records.try_next().await? {
            if found.leaf >= end {
                return Err(Error::Failed(format!(
                    "the member listed leaf {}, which was not requested",
                    found.leaf
                )));
            }

            let original = match auditor.needed_original(&found.stub, found.record.as_ref()) {
                Some(leaf) => self.original(leaf).await?,
                None => None,
            };
            auditor.leaf(
                &found.stub,
                &found.content,
                found.record.as_ref(),
                &found.record_digest,
                original.as_ref(),
            );
            saving.save_if_due(auditor)?;

            // Prefetched pages are always ready, so a signal would otherwise go unseen.
            if found.leaf.0.is_multiple_of(PAGE_SIZE.into()) {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    /// Fetches the record that a correction is about. The audit has judged it before, so it must be proven, and open or
    /// deleted.
    async fn original(self, leaf: LeafIndex) -> Result<Option<Original>> {
        let found = Box::pin(self.client.get_with_expired(leaf, self.freshness)).await?;

        let is_hidden = found.is_withheld() && !found.is_deleted();
        if is_hidden || found.included_in.is_none() {
            return Err(Error::Failed(format!(
                "the member did not prove the record of leaf {leaf}, which a correction is about: try again, or ask \
                 another member"
            )));
        }

        if found.is_deleted() {
            return Ok(Some(Original::deleted(found.stub)));
        }
        Ok(found.record.map(|record| Original { stub: found.stub, record: Some(record) }))
    }
}

struct Saving<'a> {
    state: Option<&'a StateFile>,
    every_leaves: Option<u64>,
    due_at: Instant,
}

impl Saving<'_> {
    fn save_if_due(&mut self, auditor: &mut Auditor<'_>) -> Result<()> {
        let is_due_by_leaves =
            self.every_leaves.is_some_and(|leaves| auditor.next().0.is_multiple_of(leaves));
        if is_due_by_leaves || Instant::now() >= self.due_at {
            self.save(auditor)?;
        }
        Ok(())
    }

    /// Returns whether anything was saved.
    fn save(&mut self, auditor: &mut Auditor<'_>) -> Result<bool> {
        let Some(state) = self.state else { return Ok(false) };

        let started = Instant::now();
        let is_saved = auditor.save(state)?;
        self.due_at = Instant::now() + SAVE_INTERVAL.max(started.elapsed() * RUN_PER_SAVE);
        Ok(is_saved)
    }
}
