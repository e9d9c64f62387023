//! Repairs damaged evidence files from peers while the node runs.
//!
//! The apply worker requests a repair and waits, so nothing is written to the files meanwhile. Raft
//! continues, so that the others lose neither a vote nor a copy of the log. But this node transfers
//! leadership, does not campaign, and signs nothing.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::{LogIndex, NodeId};
use muniment_storage::StorageError;
use muniment_storage::ledger::LedgerFile;
use muniment_storage::manifest::ManifestFile;
use muniment_storage::repair::{Checked, Repair, VerifiedRepair};
use openraft::AsyncRuntime;
use thiserror::Error;
use tokio::sync::mpsc;

use crate::alarm::AlarmCode;
use crate::catch_up::fetch::{FetchError, Source, fetch_file, fetch_snapshot};
use crate::catch_up::meter::{Meter, Purpose};
use crate::catch_up::snapshot_server;
use crate::environment::Environment;
use crate::log::snapshot::FetchedSnapshot;
use crate::messages::{Missing, RepairRequest};
use crate::shared::core::Core;
use crate::shared::voting::Abstention;

const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Checks per peer in one attempt. The first copy may reveal damage in other files too.
const CHECKS_FOR_EACH_PEER: usize = 3;
/// If the leader sends no entry for this long, a node that lost its log tries a snapshot instead.
const LOG_SILENT_MAX: Duration = Duration::from_secs(10);
/// Attempts to transfer leadership, after which the repair begins anyway.
const TRANSFER_TRIES: usize = 10;

/// Why an attempt failed. The node's own files are untouched.
#[derive(Debug, Error)]
enum RepairError {
    /// A later attempt may succeed.
    #[error("{0}")]
    Transient(String),
    /// The copies of all peers fail verification. Theirs may be repaired by the next attempt.
    #[error("{0}")]
    NoValidCopy(String),
    /// No peer can help.
    #[error("{0}")]
    Fatal(String),
    #[error("the node has stopped")]
    Stopped,
}

impl From<StorageError> for RepairError {
    fn from(error: StorageError) -> Self {
        match error {
            StorageError::Full { .. } => Self::Transient(error.to_string()),
            StorageError::Corrupt { .. }
            | StorageError::Io { .. }
            | StorageError::Pruned { .. }
            | StorageError::Refused { .. } => Self::Fatal(error.to_string()),
        }
    }
}

impl From<FetchError> for RepairError {
    fn from(error: FetchError) -> Self {
        match error {
            FetchError::NoResponse(what) => Self::Transient(what),
            FetchError::Storage(error) => error.into(),
            FetchError::Stopped => Self::Stopped,
        }
    }
}

/// Carries out each requested repair, until the node stops.
pub(crate) async fn run<R: Environment>(
    core: Arc<Core<R>>,
    founding: Founding,
    mut requests: mpsc::UnboundedReceiver<RepairRequest>,
) {
    while let Some(request) = core.lifecycle.next(&mut requests).await {
        core.voting.abstain(Abstention::Damaged, true);
        step_down(&core).await;

        let (missing, done) = match request {
            RepairRequest::Files { missing, done } => (missing, done),
            RepairRequest::Store(ended) => {
                ended.await.ok();
                core.voting.abstain(Abstention::Damaged, false);
                continue;
            }
        };

        let repaired = repair(&core, &founding, missing).await;
        core.snapshots.set_repair(None);
        if let Some(all_checked) = repaired {
            core.voting.abstain(Abstention::Damaged, false);
            // Fails only if the node has stopped.
            done.send(all_checked).ok();
        }
    }
}

/// Retries until the repair succeeds. Returns whether all files were checked, or `None` if it cannot succeed.
async fn repair<R: Environment>(core: &Core<R>, founding: &Founding, missing: Missing) -> Option<bool> {
    loop {
        let attempt = match missing {
            Missing::Bytes => attempt(core).await,
            // The snapshot must be no older than openraft's current one. The log continues from there, and
            // this node's own files may reach that far.
            Missing::State => {
                let from_entry = core.current.index().unwrap_or_default();
                install_snapshot(core, founding, from_entry, || true).await.map(|()| false)
            }
            Missing::Log(upto) => await_log(core, founding, upto).await.map(|()| false),
        };

        // The checks need the state, which the waiting apply worker cannot rebuild.
        if let Some(fault) = core.published.view().state.fault().filter(|_| attempt.is_err()) {
            core.state_dir.clear();
            core.lifecycle
                .fail(format!("the object store failed during a repair: {fault}; a restart rebuilds it"));
            return None;
        }

        match attempt {
            Ok(all_checked) => return Some(all_checked),
            Err(RepairError::Transient(reason)) => {
                core.lifecycle.alarm(
                    AlarmCode::RepairRetrying,
                    format!("cannot repair evidence files: {reason}; retrying"),
                );
            }
            Err(RepairError::NoValidCopy(reason)) => {
                core.lifecycle.alarm(AlarmCode::NoValidCopy, format!("{reason}; retrying"));
            }
            Err(RepairError::Fatal(reason)) => {
                core.lifecycle.fail(format!("cannot repair evidence files from a peer: {reason}"));
                return None;
            }
            Err(RepairError::Stopped) => return None,
        }

        R::Runtime::sleep(RETRY_INTERVAL).await;
    }
}

/// Replaces a lost state with another member's snapshot, fetching only what this node's files lack.
/// This node's log must continue from the snapshot, so it must be at `from_entry` or later.
/// Asking a member takes seconds, so the next is asked only while `is_needed`.
async fn install_snapshot<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    from_entry: LogIndex,
    is_needed: impl Fn() -> bool,
) -> Result<(), RepairError> {
    let mut refusal = "there is no other member".to_owned();
    for from in &core.membership.peers() {
        if !is_needed() {
            return Ok(());
        }

        let fetched = fetch_snapshot(core, founding, (*from, *from), from_entry).await;
        let installed = match fetched {
            Ok((_, FetchedSnapshot { files, .. })) => {
                let size = files.manifest().size();
                let installed = core.workers.files.run(move |data| files.install(data)).await;
                Ok((size, installed.ok_or(RepairError::Stopped)?))
            }
            Err(reason) => Err(reason),
        };
        core.snapshots.catch_up.end();

        match installed {
            Ok((size, installed)) => {
                installed?;
                core.lifecycle.alarm(AlarmCode::StateRestored, format!(
                    "this member lost evidence files, state dumps or its Raft log; it installed and verified \
                     the certified snapshot of tree size {size} from node {from}"
                ));
                return Ok(());
            }
            Err(reason) => refusal = format!("node {from}: {reason}"),
        }

        if core.lifecycle.has_stopped() {
            return Err(RepairError::Stopped);
        }
    }

    Err(RepairError::Transient(refusal))
}

/// Waits until a lost log again has all entries that the evidence files reflect. If the leader's log no
/// longer has them, a new snapshot from another member is installed instead.
async fn await_log<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    upto: LogIndex,
) -> Result<(), RepairError> {
    let mut last = None;
    let mut arrived_at = core.time.uptime.elapsed();
    let last_entry = || core.tail.last().map(|log_id| LogIndex(log_id.index));

    while core.time.uptime.elapsed().saturating_sub(arrived_at) < LOG_SILENT_MAX {
        let offered = core.snapshots.leader_snapshot.lock().take();
        if let Some(offered) = offered {
            // The other members' snapshots are no newer, and finding that out takes seconds for each.
            if offered < upto {
                snapshot_server::request_snapshot(core).await;
            }
            break;
        }

        let now = last_entry();
        if now >= Some(upto) {
            return Ok(());
        }
        if now > last {
            (last, arrived_at) = (now, core.time.uptime.elapsed());
        }

        if core.lifecycle.has_stopped() {
            return Err(RepairError::Stopped);
        }
        R::Runtime::sleep(core.timings.heartbeat).await;
    }

    let installed = install_snapshot(core, founding, upto, || last_entry() < Some(upto)).await;
    if installed.is_err() {
        snapshot_server::request_snapshot(core).await;
    }
    installed
}

/// Repairs the known damage. If that is not enough, checks all files. Returns whether it checked all.
async fn attempt<R: Environment>(core: &Core<R>) -> Result<bool, RepairError> {
    let damage = core.lifecycle.damage();
    let deletable = core.deletion.deletable_segments();
    if !damage.is_empty() && damage.iter().all(|found| found.is_in_reports_below(deletable)) {
        tracing::warn!("the damaged reports are not repaired, because they are about to be deleted");
        return begin(core).await.map(|_| false);
    }

    let reason = match repair_known(core).await {
        Ok(true) => return Ok(false),
        Ok(false) => "replacing the files known to be damaged is not enough".to_owned(),
        // The cause may be damage that is not known yet.
        Err(RepairError::Fatal(reason)) => reason,
        Err(error) => return Err(error),
    };
    core.lifecycle.alarm(AlarmCode::FullCheckStarted, format!("checking all evidence files: {reason}"));
    repair_all(core).await.map(|()| true)
}

async fn begin<R: Environment>(core: &Core<R>) -> Result<Repair, RepairError> {
    let deletable = core.deletion.deletable_segments();
    let begun = core.workers.files.run(move |data| Repair::begin(data)?.skipping_reports(deletable));
    Ok(begun.await.ok_or(RepairError::Stopped)??)
}

/// Replaces the damaged files with those of the first peer whose copies are valid. Returns whether there was
/// one. The time taken does not depend on the ledger's size.
async fn repair_known<R: Environment>(core: &Core<R>) -> Result<bool, RepairError> {
    for from in &core.membership.peers() {
        if let Some(sound) = fetch_known(core, *from).await? {
            return put_in_place(core, sound).await.map(|()| true);
        }
    }
    Ok(false)
}

/// Fetches a peer's copies of the damaged files, and of any others that checking them shows to be damaged.
/// `None` if the copies are invalid, or no peer has the damaged file.
async fn fetch_known<R: Environment>(
    core: &Core<R>,
    from: NodeId,
) -> Result<Option<VerifiedRepair>, RepairError> {
    let mut known = core.lifecycle.damage();
    let mut repair = begin(core).await?;
    let mut meter = Meter::new(core, Purpose::Repair, repair.size());

    loop {
        let suspects = repair.suspects(&known)?;
        if suspects.is_empty() {
            core.workers.files.run(|_| repair.discard()).await.ok_or(RepairError::Stopped)??;
            return Ok(None);
        }

        repair = fetch(core, from, repair, suspects, &mut meter).await?;
        let findings = known.clone();
        let by_state = meter.state_check(core.published.view().state.clone());
        let checked = core.workers.files.run(move |_| repair.check_copies(&findings, &by_state));

        match checked.await.ok_or(RepairError::Stopped)?? {
            Checked::Sound(sound) => return Ok(Some(sound)),
            Checked::Damaged(damaged, findings) => {
                repair = damaged;
                known.extend(findings);
            }
        }
    }
}

/// Checks everything, fetches what is damaged, checks everything again, and puts the copies in place.
async fn repair_all<R: Environment>(core: &Core<R>) -> Result<(), RepairError> {
    let mut repair = begin(core).await?;
    let size = repair.size();
    let mut found = String::new();
    let mut meter = Meter::new(core, Purpose::Repair, size);

    for round in 0..CHECKS_FOR_EACH_PEER * core.membership.peers().len().max(1) {
        let by_state = meter.state_check(core.published.view().state.clone());
        let checked = meter.track_check(size.0, core.workers.files.run(move |_| repair.check(&by_state)));
        let findings = match checked.await.ok_or(RepairError::Stopped)?? {
            Checked::Sound(sound) => return put_in_place(core, sound).await,
            Checked::Damaged(damaged, findings) => {
                repair = damaged;
                findings
            }
        };

        if round == 0 {
            // Nothing is fetched yet, so all findings are in this node's own files. Record where they are.
            core.lifecycle.set_damage(findings.clone());
            core.published.view().files.add_damage(findings.clone());
        }
        found = findings.first().map(ToString::to_string).unwrap_or_default();

        let needed = repair.needed(&findings)?;
        let peers = core.membership.peers();
        let Some(from) = peers.get(round / CHECKS_FOR_EACH_PEER) else { break };
        repair = fetch(core, *from, repair, needed, &mut meter).await?;
    }

    core.workers.files.run(|_| repair.discard()).await.ok_or(RepairError::Stopped)??;
    Err(RepairError::NoValidCopy(format!(
        "no peer has a copy that matches this node's root; first mismatch: {found}"
    )))
}

async fn fetch<R: Environment>(
    core: &Core<R>,
    from: NodeId,
    mut repair: Repair,
    files: Vec<ManifestFile>,
    meter: &mut Meter<'_, R>,
) -> Result<Repair, RepairError> {
    let source = Source::peers_or_own(from);
    meter.begin_fetch(files.iter().map(|file| file.bytes).sum());

    for about in files {
        let name = about.name.clone();
        let begun = core.workers.files.run(move |_| repair.copy(&about).map(|copy| (repair, copy))).await;
        let copy;
        (repair, copy) = begun.ok_or(RepairError::Stopped)??;
        fetch_file(core, &source, &name, copy, meter)
            .await
            .map_err(|error| with_remedy(core, &name, error))?;
    }
    Ok(repair)
}

/// Adds what to do if no peer returns a segment of reports, which they may all have deleted.
fn with_remedy<R: Environment>(core: &Core<R>, name: &str, error: FetchError) -> FetchError {
    let view = core.published.view();
    // A node that started with damaged files has no state, and so knows no floor.
    let may_have_floor = view.state.floor().is_some() || view.log_index.is_none();
    let has_reports = LedgerFile::parse(name).is_some_and(|file| file.is_report_segment_below(u32::MAX));

    match error {
        FetchError::NoResponse(what) if may_have_floor && has_reports => FetchError::NoResponse(format!(
            "{what}; if they have all deleted it as expired, stop this member, and copy that file from a backup \
             or start with an empty data directory"
        )),
        error => error,
    }
}

/// Installs the copies after a last check: the files must also lead to the root that q bureaus signed.
async fn put_in_place<R: Environment>(core: &Core<R>, sound: VerifiedRepair) -> Result<(), RepairError> {
    let members = core.membership.now();
    let put = core.workers.files.run(move |_| {
        let (size, _) = sound.tree_head();

        let against = match sound.newest_note()? {
            None => format!("this node's own root at size {size}"),
            Some((signed_size, note)) => {
                let unproven = |error: &dyn std::fmt::Display| {
                    RepairError::Fatal(format!("this node's checkpoint of size {signed_size}: {error}"))
                };
                let checkpoint = Checkpoint::parse(&note).map_err(|error| unproven(&error))?;
                checkpoint.verify(members.at(signed_size)).map_err(|error| unproven(&error))?;
                if sound.root_at(signed_size)? != checkpoint.body.root {
                    return Err(unproven(&"its root does not match the files"));
                }
                format!("the root that the members signed at size {signed_size}")
            }
        };

        // Only now that they are checked up to a signed root does any file of this node change.
        Ok((sound.put_in_place()?, against))
    });

    let (kept, against) = put.await.ok_or(RepairError::Stopped)??;
    match kept {
        Some(kept) => core.lifecycle.alarm(AlarmCode::EvidenceRepaired, format!(
            "damaged evidence files were repaired from a peer and verified against {against}; the damaged \
             files are kept in {}",
            kept.display()
        )),
        None => tracing::warn!("a check of all evidence files found no damage"),
    }
    Ok(())
}

/// Offers leadership to the peers in turn. A leader that applies nothing could respond to no submitter.
async fn step_down<R: Environment>(core: &Core<R>) {
    for _ in 0..TRANSFER_TRIES {
        if core.router.leader() != Some(core.me) || core.lifecycle.has_stopped() {
            return;
        }
        core.transfer_leadership().await;
        R::Runtime::sleep(core.timings.election_max).await;
    }
}
