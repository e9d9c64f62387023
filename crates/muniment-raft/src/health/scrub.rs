//! Looking for damage before somebody needs what is damaged: the newest files and the derived point's state at start, all of them once in
//! a while.

use std::sync::Arc;
use std::time::Duration;

use futures::future::Either;
use muniment_store::StorageError;
use muniment_store::fsck::{Finding, check_file, newest_files, synced_files};
use muniment_store::ledger::LedgerFile;
use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::shared::core::Core;

/// Between two looks at whether a repair is over.
const LOOK_AGAIN: Duration = Duration::from_millis(200);

/// Checks until the node is over. Nothing is signed until the newest files are checked.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let newest = core.files.run(newest_files).await;
    check_all(&core, newest, Duration::ZERO).await;
    core.lifecycle.set_checked();
    let mut is_first_pass = true;
    while !core.lifecycle.is_over() {
        core.check_point().await;
        let Some(Ok(mut files)) = core.files.run(synced_files).await else {
            check_suspects(&core, core.timings.scrub).await;
            continue;
        };
        let count = u32::try_from(files.len()).unwrap_or(u32::MAX).max(1);
        let between = core.timings.scrub / count;
        if files.is_empty() {
            check_suspects(&core, between).await;
        } else if std::mem::take(&mut is_first_pass) {
            let (next, wait) = resume(Duration::from_millis(core.environment.now().0), between, files.len());
            files.drain(..next);
            check_suspects(&core, wait).await;
            check_until_sound(&core, files.remove(0)).await;
        }
        check_all(&core, Some(Ok(files)), between).await;
    }
}

/// The position of the next of `count` files to check, and how long to wait for it. The clock decides, so a restart
/// continues the pass although no position is stored.
fn resume(since_1970: Duration, between: Duration, count: usize) -> (usize, Duration) {
    let (now, between) = (since_1970.as_nanos(), between.as_nanos().max(1));
    let next = usize::try_from((now / between) % count as u128).unwrap_or(0);
    (next, Duration::from_nanos(u64::try_from(between - now % between).unwrap_or(u64::MAX)))
}

/// Checks files one by one, with a pause before each.
async fn check_all<R: Environment>(
    core: &Core<R>,
    files: Option<Result<Vec<LedgerFile>, StorageError>>,
    between: Duration,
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
        if !between.is_zero() {
            check_suspects(core, between).await;
        }
        if core.lifecycle.is_over() {
            return;
        }
        check_until_sound(core, file).await;
    }
}

/// Waits so long, and checks meanwhile what others suspect.
async fn check_suspects<R: Environment>(core: &Core<R>, time: Duration) {
    let mut pause = std::pin::pin!(pause(core, time));
    loop {
        let next = std::pin::pin!(core.points.suspects.next());
        // The pause first: who names files without end must not keep the others from being checked.
        match futures::future::select(pause.as_mut(), next).await {
            Either::Left(_) => return,
            Either::Right((file, _)) => check_until_sound(core, file).await,
        }
    }
}

/// Checks a file, and again after each repair that it leads to: that may have looked at a part of the damage alone.
async fn check_until_sound<R: Environment>(core: &Core<R>, file: LedgerFile) {
    let mut is_sound = false;
    while !is_sound {
        repaired(core).await;
        let checked = core.files.run(move |data| {
            // What can't be read is damaged, too.
            let found = |error| Finding::of_failure(&data.ledger_dir(), &error).ok_or(error);
            check_file(data, file).or_else(|error| found(error).map(|found| vec![found]))
        });
        is_sound = match checked.await {
            None => return,
            Some(Ok(findings)) => !core.note_damage(findings),
            Some(Err(error)) => {
                return core.lifecycle.alarm(AlarmCode::CheckFailed, format!("cannot check {file}: {error}"));
            }
        };
    }
}

/// Waits while damage is known.
async fn repaired<R: Environment>(core: &Core<R>) {
    let is_damaged = || core.lifecycle.is_damaged() || core.published.view().files.is_damaged();
    while is_damaged() && !core.lifecycle.is_over() {
        pause(core, LOOK_AGAIN).await;
    }
}

async fn pause<R: Environment>(core: &Core<R>, time: Duration) {
    let over = std::pin::pin!(core.lifecycle.over());
    let time = std::pin::pin!(R::Runtime::sleep(time));
    futures::future::select(time, over).await;
}

impl<R: Environment> Core<R> {
    /// Notes what a check found: from now on these places are not read, nothing is signed, and the apply worker has them
    /// repaired. Says whether there is anything to repair.
    fn note_damage(&self, findings: Vec<Finding>) -> bool {
        let (common, own): (Vec<_>, Vec<_>) = findings.into_iter().partition(Finding::is_of_common_file);
        for finding in own {
            self.lifecycle.alarm(
                AlarmCode::LocalFileDamaged,
                format!("{finding}; restart this member to recover the file"),
            );
        }
        let is_damaged = !common.is_empty();
        self.published.view().files.note_damage(common);
        is_damaged
    }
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
