//! Repairing damaged evidence files from peers while the node runs.
//!
//! The apply worker orders a repair and waits: nothing is written to the files meanwhile. Raft goes on, so that the
//! others lose neither a vote nor a copy of the log; but this node hands leadership over, does not campaign, and signs
//! nothing.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::{LogIndex, NodeId};
use muniment_store::StorageError;
use muniment_store::manifest::ManifestFile;
use muniment_store::repair::{Checked, Repair, SoundRepair};
use openraft::AsyncRuntime;
use thiserror::Error;
use tokio::sync::mpsc;

use crate::alarm::AlarmCode;
use crate::catch_up::fetch::{FetchError, Source, fetch_file, fetch_point};
use crate::catch_up::meter::{Meter, Purpose};
use crate::environment::Environment;
use crate::log::snapshot::FetchedPoint;
use crate::messages::{Missing, RepairOrder};
use crate::shared::abstention::Abstention;
use crate::shared::core::Core;

/// Between two attempts.
const AGAIN: Duration = Duration::from_secs(2);
/// Checks of one attempt for each peer: what the first copy brings to light may be in other files, too.
const CHECKS_FOR_EACH_PEER: usize = 3;
/// Without an entry from the leader for so long, a node that lost its log looks for another way.
const LOG_SILENT_MAX: Duration = Duration::from_secs(10);
/// Tries to hand leadership over before the repair begins all the same.
const HAND_OVER_TRIES: usize = 10;

/// Why an attempt led to nothing. The node's own files are untouched.
#[derive(Debug, Error)]
enum RepairError {
    /// Peers may answer better next time.
    #[error("{0}")]
    NotYet(String),
    /// The copies of all peers fail verification. Theirs may be repaired by the next attempt.
    #[error("{0}")]
    NoValidCopy(String),
    /// No peer can help.
    #[error("{0}")]
    Beyond(String),
    /// The node is over.
    #[error("the node has stopped")]
    Over,
}

impl From<StorageError> for RepairError {
    fn from(error: StorageError) -> Self {
        match error {
            StorageError::Full { .. } => Self::NotYet(error.to_string()),
            StorageError::Corrupt { .. } | StorageError::Io { .. } | StorageError::Refused { .. } => {
                Self::Beyond(error.to_string())
            }
        }
    }
}

impl From<FetchError> for RepairError {
    fn from(error: FetchError) -> Self {
        match error {
            FetchError::Unanswered(what) => Self::NotYet(what),
            FetchError::Storage(error) => error.into(),
            FetchError::Over => Self::Over,
        }
    }
}

/// Repairs what is ordered, until the node is over.
pub(crate) async fn run<R: Environment>(
    core: Arc<Core<R>>,
    founding: Founding,
    mut orders: mpsc::UnboundedReceiver<RepairOrder>,
) {
    while let Some(RepairOrder { missing, done }) = core.lifecycle.next(&mut orders).await {
        core.abstain(Abstention::Damaged, true);
        hand_over(&core).await;
        let repaired = repair(&core, &founding, missing).await;
        core.points.set_repair(None);
        if let Some(all_checked) = repaired {
            core.abstain(Abstention::Damaged, false);
            // A worker that is gone belongs to a node that is over.
            done.send(all_checked).ok();
        }
    }
}

/// Tries until it is done; says whether all files were checked. `None` if it can't be done.
async fn repair<R: Environment>(core: &Core<R>, founding: &Founding, missing: Missing) -> Option<bool> {
    loop {
        let attempt = match missing {
            Missing::Bytes => attempt(core).await,
            // What openraft was told of: the log leads on from there, and this node's own files may reach as far.
            Missing::State => {
                let from_entry = core.snapshot_index().unwrap_or_default();
                take_point(core, founding, from_entry).await.map(|()| false)
            }
            Missing::Log(upto) => await_log(core, founding, upto).await.map(|()| false),
        };
        match attempt {
            Ok(all_checked) => return Some(all_checked),
            Err(RepairError::NotYet(reason)) => {
                core.lifecycle.alarm(
                    AlarmCode::RepairRetrying,
                    format!("cannot repair evidence files: {reason}; retrying"),
                );
            }
            Err(RepairError::NoValidCopy(reason)) => {
                core.lifecycle.alarm(AlarmCode::NoValidCopy, format!("{reason}; retrying"));
            }
            Err(RepairError::Beyond(reason)) => {
                core.lifecycle.fail(format!("cannot repair evidence files from a peer: {reason}"));
                return None;
            }
            Err(RepairError::Over) => return None,
        }
        R::Runtime::sleep(AGAIN).await;
    }
}

/// Puts another member's derived point in the place of a world state that is lost: the files that it has beyond this node's own. This node's log
/// must lead on from it, so it is of `from_entry` or a later one.
async fn take_point<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    from_entry: LogIndex,
) -> Result<(), RepairError> {
    let mut refusal = "there is no other member".to_owned();
    for from in &core.membership.peers() {
        let fetched = fetch_point(core, founding, (*from, *from), from_entry).await;
        let installed = match fetched {
            Ok((_, FetchedPoint { files, .. })) => {
                let size = files.manifest().size();
                let installed = core.files.run(move |data| files.install(data)).await;
                Ok((size, installed.ok_or(RepairError::Over)?))
            }
            Err(reason) => Err(reason),
        };
        core.points.catch_up.end();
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
        if core.lifecycle.is_over() {
            return Err(RepairError::Over);
        }
    }
    Err(RepairError::NotYet(refusal))
}

/// Waits until the log, which was lost, has all entries again that led to the evidence files. Where the leader's log no longer has them, a derived point
/// that another member makes now takes their place.
async fn await_log<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    upto: LogIndex,
) -> Result<(), RepairError> {
    let (mut last, mut came) = (None, core.clock.elapsed());
    let is_gone = || core.points.log_is_gone.swap(false, Ordering::Relaxed);
    while core.clock.elapsed().saturating_sub(came) < LOG_SILENT_MAX && !is_gone() {
        let now = core.tail.last().map(|log_id| LogIndex(log_id.index));
        if now >= Some(upto) {
            return Ok(());
        }
        if now > last {
            (last, came) = (now, core.clock.elapsed());
        }
        if core.lifecycle.is_over() {
            return Err(RepairError::Over);
        }
        R::Runtime::sleep(core.timings.heartbeat).await;
    }
    let taken = take_point(core, founding, upto).await;
    if taken.is_err() {
        core.ask_for_point().await;
    }
    taken
}

/// Mends what is known to be damaged. Where that does not tell what is wrong, checks all files; says whether it did.
async fn attempt<R: Environment>(core: &Core<R>) -> Result<bool, RepairError> {
    let reason = match mend_known(core).await {
        Ok(true) => return Ok(false),
        Ok(false) => "replacing the files known to be damaged is not enough".to_owned(),
        // Damage that is not known yet may have been in the way.
        Err(RepairError::Beyond(reason)) => reason,
        Err(error) => return Err(error),
    };
    core.lifecycle.alarm(AlarmCode::FullCheckStarted, format!("checking all evidence files: {reason}"));
    mend_all(core).await.map(|()| true)
}

/// Puts copies of the damaged files in place, from the first peer whose copies hold; says whether there was one. Takes no
/// longer in a large ledger than in a small one.
async fn mend_known<R: Environment>(core: &Core<R>) -> Result<bool, RepairError> {
    for from in &core.membership.peers() {
        if let Some(sound) = fetch_known(core, *from).await? {
            return put_in_place(core, sound).await.map(|()| true);
        }
    }
    Ok(false)
}

/// Fetches a peer's copies of the damaged files, and of those that the check of the copies finds damaged, too. `None` if the
/// copies do not hold, or if no peer has the damaged file.
async fn fetch_known<R: Environment>(
    core: &Core<R>,
    from: NodeId,
) -> Result<Option<SoundRepair>, RepairError> {
    let mut known = core.lifecycle.damage();
    let mut repair = core.files.run(Repair::begin).await.ok_or(RepairError::Over)??;
    let mut meter = Meter::new(core, Purpose::Repair, repair.size());
    loop {
        let suspects = repair.suspects(&known)?;
        if suspects.is_empty() {
            core.files.run(|_| repair.discard()).await.ok_or(RepairError::Over)??;
            return Ok(None);
        }
        repair = fetch(core, from, repair, suspects, &mut meter).await?;
        let (places, by_state) = (known.clone(), meter.state_check(core.published.view().world.clone()));
        let checked = core.files.run(move |_| repair.check_copies(&places, &by_state));
        match checked.await.ok_or(RepairError::Over)?? {
            Checked::Sound(sound) => return Ok(Some(sound)),
            Checked::Damaged(damaged, findings) => {
                repair = damaged;
                known.extend(findings);
            }
        }
    }
}

/// Checks everything, fetches what is damaged, checks everything again, and puts the copies in place.
async fn mend_all<R: Environment>(core: &Core<R>) -> Result<(), RepairError> {
    let mut repair = core.files.run(Repair::begin).await.ok_or(RepairError::Over)??;
    let (size, mut found) = (repair.size(), String::new());
    let mut meter = Meter::new(core, Purpose::Repair, size);
    for round in 0..CHECKS_FOR_EACH_PEER * core.membership.peers().len().max(1) {
        let by_state = meter.state_check(core.published.view().world.clone());
        let checked = meter.follow(size.0, core.files.run(move |_| repair.check(&by_state)));
        let findings = match checked.await.ok_or(RepairError::Over)?? {
            Checked::Sound(sound) => return put_in_place(core, sound).await,
            Checked::Damaged(damaged, findings) => {
                repair = damaged;
                findings
            }
        };
        if round == 0 {
            // Before anything is fetched all findings are in this node's own files: now it is known where.
            core.lifecycle.set_damage(findings.clone());
            core.published.view().files.note_damage(findings.clone());
        }
        found = findings.first().map(ToString::to_string).unwrap_or_default();
        let needed = repair.needed(&findings)?;
        let peers = core.membership.peers();
        let Some(from) = peers.get(round / CHECKS_FOR_EACH_PEER) else { break };
        repair = fetch(core, *from, repair, needed, &mut meter).await?;
    }
    core.files.run(|_| repair.discard()).await.ok_or(RepairError::Over)??;
    Err(RepairError::NoValidCopy(format!(
        "no peer has a copy that matches this node's root; first mismatch: {found}"
    )))
}

/// Fetches copies of files.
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
        let begun = core.files.run(move |_| repair.copy(&about).map(|copy| (repair, copy))).await;
        let copy;
        (repair, copy) = begun.ok_or(RepairError::Over)??;
        fetch_file(core, &source, &name, copy, meter).await?;
    }
    Ok(repair)
}

/// The last look before anything changes: the files must lead to what q bureaus signed, too.
async fn put_in_place<R: Environment>(core: &Core<R>, sound: SoundRepair) -> Result<(), RepairError> {
    let members = core.membership.now();
    let put = core.files.run(move |_| {
        let (size, _) = sound.tree_head();
        let against = match sound.newest_note()? {
            None => format!("this node's own root at size {size}"),
            Some((signed_size, note)) => {
                let unproven = |error: &dyn std::fmt::Display| {
                    RepairError::Beyond(format!("this node's checkpoint of size {signed_size}: {error}"))
                };
                let checkpoint = Checkpoint::parse(&note).map_err(|error| unproven(&error))?;
                checkpoint.verify(members.at(signed_size)).map_err(|error| unproven(&error))?;
                if sound.root_at(signed_size)? != checkpoint.body.root {
                    return Err(unproven(&"its root does not match the files"));
                }
                format!("the root that the members signed at size {signed_size}")
            }
        };
        // Checked up to a root that is signed: only now a file of this node changes.
        Ok((sound.put_in_place()?, against))
    });
    let (kept, against) = put.await.ok_or(RepairError::Over)??;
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

/// Asks peers in turn to lead instead. A leader that applies nothing would answer nobody.
async fn hand_over<R: Environment>(core: &Core<R>) {
    for _ in 0..HAND_OVER_TRIES {
        if core.router.leader() != Some(core.me) || core.lifecycle.is_over() {
            return;
        }
        core.hand_over().await;
        R::Runtime::sleep(core.timings.election_max).await;
    }
}
