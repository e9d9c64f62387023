//! Deletes expired reports from a member's Raft log and evidence files (`docs/internals/storage.md`,
//! "Deleting reports").
//!
//! The evidence files come last. While they have the reports, a restart therefore repeats the other steps.

use std::time::Duration;

use muniment_core::{LeafIndex, LogIndex, UnixMillis};
use muniment_storage::StorageError;
use muniment_storage::ledger::{Deletion, View};

use crate::catch_up::retention::must_keep_snapshot;
use crate::catch_up::snapshot_server;
use crate::environment::Environment;
use crate::log::log_queue::Write;
use crate::shared::core::Core;
use crate::shared::deletion_state::LogCut;

/// The interval before a snapshot is requested again, if the first request produced none.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_secs(20);

const AWAITS_FLOOR: Deletion = Deletion::Waiting("the floor to take effect on this member");
const AWAITS_HEALTH: Deletion = Deletion::Waiting("this member to run with intact and current files");
const AWAITS_SPACE: Deletion = Deletion::Waiting("free disk space for a new segment of the Raft log");
const AWAITS_SNAPSHOTS: Deletion = Deletion::Waiting("two new snapshots, which need a signing quorum");
const AWAITS_PURGE: Deletion = Deletion::Waiting("the Raft log to be purged");
const AWAITS_PEER: Deletion = Deletion::Waiting("a member that is fetching these files");

/// Takes the steps of a deletion that are possible now.
pub(crate) async fn advance<R: Environment>(
    core: &Core<R>,
    below: LeafIndex,
    floor_effective: UnixMillis,
) -> Result<Deletion, StorageError> {
    let view = core.published.view();
    let files = view.files.clone();

    // Whatever the caller says, only the adopted floor permits a deletion.
    let Some(floor) = view.state.floor().filter(|floor| floor.effective >= floor_effective) else {
        return Ok(AWAITS_FLOOR);
    };
    let before = floor.before;
    let effective = floor.effective;
    drop(view);

    if files.is_recovery_point_before(effective)? {
        return Ok(request_snapshot(core).await);
    }

    let searched = files.clone();
    let needed = core.workers.files.run(move |_| searched.first_needed_segment(below, before)).await;
    let Some(needed) = needed.transpose()? else { return Ok(AWAITS_HEALTH) };

    core.deletion.set_deletable_segments(needed);
    if needed <= files.first_report_segment() {
        return Ok(Deletion::Done);
    }

    if !is_healthy(core, &files) {
        return Ok(AWAITS_HEALTH);
    }
    if let waiting @ Deletion::Waiting(_) = clear_log(core, &files, before).await? {
        return Ok(waiting);
    }
    if must_keep_snapshot(core) {
        return Ok(AWAITS_PEER);
    }

    let Some(cleared) = core.workers.files.run(move |data| data.remove_stray_reports(needed)).await else {
        return Ok(AWAITS_HEALTH);
    };
    cleared?;

    // Many short jobs, so that the files worker serves peers meanwhile.
    loop {
        let files = files.clone();
        let step = core.workers.files.run(move |_| files.delete_reports(below, before, effective)).await;

        match step.transpose()? {
            None => return Ok(AWAITS_HEALTH),
            Some(Deletion::UNFINISHED) => {}
            Some(Deletion::AWAITS_DUMPS) => return Ok(request_snapshot(core).await),
            Some(outcome) => return Ok(outcome),
        }
    }
}

fn is_healthy<R: Environment>(core: &Core<R>, files: &View) -> bool {
    let is_damaged = core.lifecycle.is_damaged() || files.is_damaged();
    let is_fetching = core.snapshots.catch_up.progress().is_some();

    core.lifecycle.is_running() && !is_damaged && !is_fetching && !snapshot_server::lacks_snapshot(core)
}

/// Removes the log's files from before the floor took effect. On a quiet ledger, one of them has years of
/// entries. So the log goes on in a new file, and is purged up to there once snapshots allow it.
async fn clear_log<R: Environment>(
    core: &Core<R>,
    files: &View,
    floor: UnixMillis,
) -> Result<Deletion, StorageError> {
    let earlier = core.deletion.log_cut.lock().filter(|cut| cut.floor == floor);
    let needed_bytes = core.limits.log_segment_bytes + core.limits.keep_free_bytes();
    let cut = match earlier {
        Some(cut) => cut,
        None if core.space.available_bytes() < needed_bytes => return Ok(AWAITS_SPACE),
        None => {
            core.workers.log.write(Write::CleanSegment).await?;

            let last = LogIndex(core.last_log_id().map_or(0, |log_id| log_id.index));
            *core.deletion.log_cut.lock().insert(LogCut { floor, last })
        }
    };

    if core.tail.purged().is_some_and(|purged| purged.index >= cut.last.0) {
        // The purge may still be queued, and its files are removed with it.
        return core.workers.log.write(Write::Entries(Vec::new())).await.map(|()| Deletion::Done);
    }

    if files.purgeable_index().min(core.current.index()) < Some(cut.last) {
        return Ok(request_snapshot(core).await);
    }

    // Fails only when Raft has stopped.
    drop(core.raft.trigger().purge_log(cut.last.0).await);
    Ok(AWAITS_PURGE)
}

/// Requests one snapshot at a time: members keep only one awaiting signatures, and a second replaces it.
async fn request_snapshot<R: Environment>(core: &Core<R>) -> Deletion {
    let now = core.time.uptime.elapsed();
    let certified = core.published.view().files.certified_snapshot().map(|snapshot| snapshot.size);

    let last_request = *core.deletion.last_request.lock();
    let is_under_way = last_request
        .is_some_and(|(at, size)| size == certified && now.saturating_sub(at) < SNAPSHOT_RETRY_INTERVAL);

    if !is_under_way && snapshot_server::request_snapshot(core).await {
        *core.deletion.last_request.lock() = Some((now, certified));
    }
    AWAITS_SNAPSHOTS
}
