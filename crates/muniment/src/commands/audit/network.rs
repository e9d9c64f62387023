//! An audit of what the members serve, up to their latest checkpoint.

use std::time::{Duration, Instant};

use anyhow::ensure;
use futures::TryStreamExt as _;
use muniment_audit::StateFile;
use muniment_client::{Client, ListOptions};
use muniment_core::{LeafIndex, TreeSize};
use muniment_io::{UsageError, console};
use tokio::signal::unix::{SignalKind, signal};

use super::AuditArguments;
use super::auditor::Auditor;
use crate::commands::stale;
use crate::exit::Exit;
use crate::failure;

const SAVE_INTERVAL: Duration = Duration::from_mins(10);
/// A large state is saved less often: the audit runs at least so many times as long as a save.
const RUN_PER_SAVE: u32 = 20;
const PAGE_SIZE: u32 = 1_000;

pub(in crate::commands) async fn run(client: &Client, arguments: &AuditArguments) -> anyhow::Result<Exit> {
    if arguments.state.is_some() && stale::is_allowed() {
        let reason = "a node that lags would look like a ledger that lost leaves";
        return Err(UsageError(format!("--state cannot be used with --stale: {reason}")).into());
    }
    let state = arguments.state.as_deref().map(StateFile::open).transpose()?;

    let mut stop = Box::pin(stop_signal()?);
    let (mut auditor, size) = tokio::select! {
        () = &mut stop => return Ok(Exit::Interrupted),
        started = Box::pin(start(client, arguments, state.as_ref())) => started?,
    };

    let mut saving = Saving::new(state.as_ref(), arguments.save_every);
    let read = tokio::select! {
        biased;
        () = &mut stop => None,
        read = Box::pin(read_until(client, size.next_leaf(), &mut auditor, &mut saving)) => Some(read),
    };

    let is_saved = saving.save(&mut auditor);
    if read.transpose()?.is_none() {
        if is_saved? {
            console::note(format_args!("interrupted: the next run continues at leaf {}", auditor.next()))?;
        }
        return Ok(Exit::Interrupted);
    }

    auditor.not_recomputed("submitters' signatures: only data directories and receipts have them");
    let exit = auditor.finish(arguments.output)?;
    match is_saved {
        // A full disk must not hide a deviation.
        Err(error) if exit == Exit::Tampered => {
            console::note(format_args!("muniment: {}", failure::message(&error)))?
        }
        Err(error) => return Err(error),
        Ok(false) if state.is_some() => {
            console::note("the state was not saved, because the audit is incomplete")?
        }
        Ok(_) => {}
    }
    Ok(exit)
}

fn stop_signal() -> std::io::Result<impl Future<Output = ()>> {
    let mut interrupted = signal(SignalKind::interrupt())?;
    let mut terminated = signal(SignalKind::terminate())?;

    Ok(async move {
        tokio::select! {
            _ = interrupted.recv() => {}
            _ = terminated.recv() => {}
        }
    })
}

/// Also returns the tree size at which this run ends.
async fn start(
    client: &Client,
    arguments: &AuditArguments,
    state: Option<&StateFile>,
) -> anyhow::Result<(Auditor, TreeSize)> {
    let size = client.statistics(stale::freshness()).await?.header.map_or(0, |header| header.tree_size);
    let least = (size > 0 && !stale::is_allowed()).then_some(TreeSize(size));
    let checkpoint = Box::pin(client.checkpoint(least)).await?;
    let size = checkpoint.body.size;

    let roster = client.roster_with(stale::freshness()).await?;
    let mut auditor = Auditor::new(roster, size, arguments, state)?;
    auditor.add_checkpoint("the latest checkpoint", &checkpoint);
    Box::pin(auditor.compare_history(client, &checkpoint)).await?;

    Ok((auditor, size))
}

async fn read_until(
    client: &Client,
    end: LeafIndex,
    auditor: &mut Auditor,
    saving: &mut Saving<'_>,
) -> anyhow::Result<()> {
    if auditor.next() >= end {
        return Ok(());
    }

    let options = ListOptions {
        from: auditor.next(),
        until: Some(end),
        page_size: Some(PAGE_SIZE),
        ..stale::list_options()
    };
    let mut records = std::pin::pin!(client.list(options));
    while let Some(found) = records.try_next().await? {
        ensure!(found.leaf < end, "the member listed leaf {}, which was not requested", found.leaf);
        auditor.leaf(&found.stub, &found.content, found.record.as_ref(), &found.record_digest);
        saving.save_if_due(auditor)?;

        // Prefetched pages are always ready, so a signal would otherwise go unseen.
        if found.leaf.0.is_multiple_of(PAGE_SIZE.into()) {
            tokio::task::yield_now().await;
        }
    }
    Ok(())
}

struct Saving<'a> {
    state: Option<&'a StateFile>,
    every_leaves: Option<u64>,
    due_at: Instant,
}

impl<'a> Saving<'a> {
    fn new(state: Option<&'a StateFile>, every_leaves: Option<u64>) -> Self {
        Self { state, every_leaves, due_at: Instant::now() + SAVE_INTERVAL }
    }

    fn save_if_due(&mut self, auditor: &mut Auditor) -> anyhow::Result<()> {
        let is_due_by_leaves =
            self.every_leaves.is_some_and(|leaves| auditor.next().0.is_multiple_of(leaves));
        if is_due_by_leaves || Instant::now() >= self.due_at {
            self.save(auditor)?;
        }
        Ok(())
    }

    /// Returns whether anything was saved.
    fn save(&mut self, auditor: &mut Auditor) -> anyhow::Result<bool> {
        let Some(state) = self.state else { return Ok(false) };

        let started = Instant::now();
        let is_saved = auditor.save(state)?;
        self.due_at = Instant::now() + SAVE_INTERVAL.max(started.elapsed() * RUN_PER_SAVE);
        Ok(is_saved)
    }
}
