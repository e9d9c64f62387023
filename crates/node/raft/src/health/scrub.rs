//! Finds damage before the damaged data is needed. The newest files and the snapshot's state dump are checked
//! at startup, and all files periodically.

use std::sync::Arc;
use std::time::Duration;

use futures::future::Either;
use muniment_storage::StorageError;
use muniment_storage::fsck::{Finding, check_file, newest_files, synced_files};
use muniment_storage::ledger::LedgerFile;
use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::catch_up::snapshot_server;
use crate::environment::Environment;
use crate::shared::core::Core;
use crate::shared::snapshots::Suspect;

/// The interval between checks for whether a repair has finished.
const REPAIR_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Checks until the node stops. Nothing is signed until the newest files are checked.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let newest = core.workers.files.run(newest_files).await;
    check_all(&core, newest, Duration::ZERO).await;
    core.lifecycle.set_checked();

    let mut is_first_pass = true;
    while !core.lifecycle.has_stopped() {
        snapshot_server::check_snapshot(&core).await;

        let Some(Ok(mut files)) = core.workers.files.run(synced_files).await else {
            check_suspects(&core, core.timings.scrub).await;
            continue;
        };

        let count = u32::try_from(files.len()).unwrap_or(u32::MAX).max(1);
        let interval = core.timings.scrub / count;
        if files.is_empty() {
            check_suspects(&core, interval).await;
        } else if std::mem::take(&mut is_first_pass) {
            let (next, wait) =
                resume(Duration::from_millis(core.time.environment.now().0), interval, files.len());
            files.drain(..next);
            check_suspects(&core, wait).await;
            check_until_intact(&core, files.remove(0)).await;
        }

        check_all(&core, Some(Ok(files)), interval).await;
    }
}

/// The position of the next of `count` files to check, and how long to wait for it. The clock decides, so a
/// restart continues the pass although no position is stored.
fn resume(since_1970: Duration, interval: Duration, count: usize) -> (usize, Duration) {
    let now = since_1970.as_nanos();
    let interval = interval.as_nanos().max(1);
    let next = usize::try_from((now / interval) % count as u128).unwrap_or(0);
    (next, Duration::from_nanos(u64::try_from(interval - now % interval).unwrap_or(u64::MAX)))
}

/// Checks files one by one, with a pause before each.
async fn check_all<R: Environment>(
    core: &Core<R>,
    files: Option<Result<Vec<LedgerFile>, StorageError>>,
    interval: Duration,
) {
    let files = match files {
        None => return,
        Some(Ok(files)) => files,
        Some(Err(error)) => {
            return core
                .lifecycle
                .alarm(AlarmCode::CheckFailed, format!("cannot list evidence files: {error}"));
        }
    };

    for file in files {
        if !interval.is_zero() {
            check_suspects(core, interval).await;
        }
        if core.lifecycle.has_stopped() {
            return;
        }
        check_until_intact(core, file).await;
    }
}

/// Waits for `time`, and meanwhile checks the files that are reported as suspect.
async fn check_suspects<R: Environment>(core: &Core<R>, time: Duration) {
    let mut pause = std::pin::pin!(pause(core, time));
    loop {
        let next = std::pin::pin!(core.snapshots.suspects.next());
        // Poll the pause first, so that a peer that keeps reporting files cannot starve the other checks.
        match futures::future::select(pause.as_mut(), next).await {
            Either::Left(_) => return,
            Either::Right((Suspect::File(file), _)) => check_until_intact(core, file).await,
            Either::Right((Suspect::Dump, _)) => snapshot_server::check_snapshot(core).await,
        }
    }
}

/// Checks a file, and again after each resulting repair, since a repair may fix only part of the damage.
async fn check_until_intact<R: Environment>(core: &Core<R>, file: LedgerFile) {
    let mut is_intact = false;
    while !is_intact {
        wait_repaired(core).await;
        if file.is_report_segment_below(core.deletion.deletable_segments()) {
            return;
        }

        let checked = core.workers.files.run(move |data| {
            // A file that cannot be read counts as damaged too.
            let found = |error| Finding::from_error(&data.ledger_dir(), &error).ok_or(error);
            check_file(data, file).or_else(|error| found(error).map(|found| vec![found]))
        });

        is_intact = match checked.await {
            None => return,
            Some(Ok(findings)) => !note_damage(core, findings),
            Some(Err(error)) => {
                return core.lifecycle.alarm(AlarmCode::CheckFailed, format!("cannot check {file}: {error}"));
            }
        };
    }
}

async fn wait_repaired<R: Environment>(core: &Core<R>) {
    let is_damaged = || core.lifecycle.is_damaged() || core.published.view().files.is_damaged();
    while is_damaged() && !core.lifecycle.has_stopped() {
        pause(core, REPAIR_POLL_INTERVAL).await;
    }
}

async fn pause<R: Environment>(core: &Core<R>, time: Duration) {
    let stopped = std::pin::pin!(core.lifecycle.stopped());
    let time = std::pin::pin!(R::Runtime::sleep(time));
    futures::future::select(time, stopped).await;
}

/// Records the findings of a check. From then on the damaged ranges are not read, nothing is signed, and
/// the apply worker has them repaired. Returns whether there is anything to repair.
fn note_damage<R: Environment>(core: &Core<R>, findings: Vec<Finding>) -> bool {
    let (common, own): (Vec<_>, Vec<_>) = findings.into_iter().partition(Finding::is_in_common_file);
    for finding in own {
        core.lifecycle.alarm(
            AlarmCode::LocalFileDamaged,
            format!("{finding}; restart this member to recover the file"),
        );
    }
    let is_damaged = !common.is_empty();
    core.published.view().files.add_damage(common);
    is_damaged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_restarts_every_hour_checks_every_file_in_a_week() {
        let (hour, start) = (Duration::from_secs(3_600), Duration::from_secs(1_800_000_123));
        for count in [1, 7, 100] {
            let starts =
                (0..168).map(|hours| resume(start + hour * hours, hour * 168 / count, count as usize));
            let mut checked: Vec<usize> =
                starts.filter(|(_, wait)| *wait <= hour).map(|(file, _)| file).collect();
            checked.sort_unstable();
            assert!(checked.into_iter().eq(0..count as usize), "{count} files");
        }
    }
}
