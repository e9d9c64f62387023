//! Serves this node's newest certified snapshot to a peer that is too far behind for the log.

use std::sync::Arc;

use bytes::Bytes;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::reader::Reader;
use muniment_core::tree::TreeAt;
use muniment_core::{LeafIndex, LogIndex, NodeId, Tree, TreeSize};
use muniment_storage::StorageError;
use muniment_storage::fsck::Finding;
use muniment_storage::manifest::{DirectorySource, FileSource as _, Manifest, RANGE_BYTES};
use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::apply::published::LedgerView;
use crate::catch_up::offer::Offer;
use crate::environment::Environment;
use crate::log::codec::{CodecError, put_block};
use crate::notary::TreeReader;
use crate::peers::peer_messages::{Kind, read_text};
use crate::peers::transport::Lane;
use crate::seal::receipt::assemble;
use crate::shared::core::Core;

/// The assumed length of damage whose end is unknown.
const ASSUMED_DAMAGE_BYTES: u64 = 8 * 1024;

/// Offers this node's newest snapshot to a peer that has the first `held` leaves. `None` if there is no
/// snapshot at `from_entry` or later, or no checkpoint covers it yet; the peer then retries. The time
/// taken does not depend on the ledger's size.
pub(crate) fn offer<R: Environment>(
    core: &Core<R>,
    to: NodeId,
    held: TreeSize,
    from_entry: LogIndex,
) -> Option<Bytes> {
    let manifest = core.current.manifest().ok()?;
    // A peer that cannot use the snapshot must have no lease: it would keep a newer one from replacing it.
    if manifest.position()?.log_index < from_entry || manifest.size() < held {
        core.snapshots.leases.release(to);
        return None;
    }

    if manifest.dump_name().is_some_and(|name| core.snapshots.is_damaged(&name)) {
        return None;
    }

    core.snapshots.leases.lease(to, core.time.uptime.now_ms());
    offer_of(core, &manifest, held).map(|offer| offer.encode().into())
}

/// The proofs for a snapshot, for a receiver that has the first `held` leaves.
pub(crate) fn offer_of<R: Environment>(core: &Core<R>, manifest: &Manifest, held: TreeSize) -> Option<Offer> {
    let leaf = manifest.leaf()?;
    let view = core.published.view();
    let checkpoint = checkpoint_over(core, leaf, &view)?;
    let receipt = assemble(&core.membership.now().roster, &view, leaf, &checkpoint).ok()?;
    let files = &view.files;
    let tree = TreeAt { suite: core.membership.suite(), tree: Tree::Ledger, size: checkpoint.body.size };
    let path = |from| tree.consistency_path(&TreeReader(files), from).ok();
    let snapshot_path = path(manifest.size())?;
    let held = path(held)?;
    Some(Offer { manifest: manifest.encode(), receipt: receipt.encode(), snapshot_path, held })
}

/// A checkpoint that covers a leaf, and that the files reach. After a crash, the newest one may cover
/// entries that are not applied again yet.
fn checkpoint_over<R: Environment>(
    core: &Core<R>,
    leaf: LeafIndex,
    view: &LedgerView,
) -> Option<Arc<Checkpoint>> {
    let fits = |checkpoint: &Arc<Checkpoint>| (leaf.0 + 1..=view.size.0).contains(&checkpoint.body.size.0);
    let first = || Checkpoint::parse(&view.files.first_note_covering(leaf).ok()??).ok().map(Arc::new);
    core.cosigned.latest().filter(fits).or_else(|| first().filter(fits))
}

/// Checks the offered snapshot's state dump, and stops serving it if it is damaged. Nothing else reads it
/// until a member needs it, and by then there may be no quorum to certify another snapshot.
pub(crate) async fn check_snapshot<R: Environment>(core: &Core<R>) {
    let Ok(manifest) = core.current.manifest() else { return };
    let Some(name) = manifest.dump_name().filter(|name| !core.snapshots.is_damaged(name)) else { return };
    let Some(Err(error)) = read_through(core, manifest).await else { return };
    // A newer snapshot may have replaced it meanwhile.
    if core.current.manifest().is_ok_and(|now| now.dump_name().as_ref() == Some(&name)) {
        let text = format!(
            "{error}. Lagging members cannot fetch this snapshot; requesting a new one, which needs a \
             signing quorum without them"
        );
        core.lifecycle.alarm(AlarmCode::SnapshotDamaged, text);
        core.snapshots.note_damage(name);
    }
}

/// Reads a dump in many short jobs, so that the files worker serves peers meanwhile. `None` if the node
/// stops.
async fn read_through<R: Environment>(
    core: &Core<R>,
    manifest: Manifest,
) -> Option<Result<(), StorageError>> {
    let opened = core.workers.files.run(move |data| manifest.open_dump(&*data.disk(), &data.ledger_dir()));
    let mut next = opened.await?.map(|dump| dump.map(|dump| dump.reader()));
    while let Ok(Some(mut reader)) = next {
        next = core.workers.files.run(move |_| Ok(reader.advance()?.then_some(reader))).await?;
    }
    Some(next.map(drop))
}

/// Whether this node has no snapshot that others could install, although its log starts after one.
pub(crate) fn lacks_snapshot<R: Environment>(core: &Core<R>) -> bool {
    let offers_damaged = || {
        let name = core.current.manifest().ok().and_then(|manifest| manifest.dump_name());
        name.is_some_and(|name| core.snapshots.is_damaged(&name))
    };
    let purged = core.tail.purged().map(|log_id| LogIndex(log_id.index));
    core.current.is_placeholder()
        || core.current.index() < purged
        || core.snapshots.has_damage() && offers_damaged()
}

/// Whether a range has known damage. Damage of unknown extent is assumed to span a few sectors. Otherwise
/// everything after one lost sector would be lost too, and the receiver checks what it fetches anyway.
pub(crate) fn has_damage<R: Environment>(core: &Core<R>, name: &str, offset: u64, length: u64) -> bool {
    let found = core.lifecycle.damage().into_iter().chain(core.published.view().files.damage());
    let mut extents = found.map(|found| match found.length {
        0 => Finding { length: ASSUMED_DAMAGE_BYTES, ..found },
        _ => found,
    });
    extents.any(|found| found.overlaps(name, offset, length))
}

/// Requests a new snapshot from the leader. Returns whether the leader got the request.
pub(crate) async fn request_snapshot<R: Environment>(core: &Core<R>) -> bool {
    match core.router.leader() {
        Some(leader) if leader == core.me => {
            core.gauges.want_snapshot();
            true
        }
        Some(leader) => {
            let call = core.transport.call(leader, Lane::Urgent, Kind::DerivePoint.message().into());
            matches!(R::Runtime::timeout(core.timings.peer_call, call).await, Ok(Ok(_)))
        }
        None => false,
    }
}

/// Serves a range of an evidence file or state dump. The request is: name, offset u64, length u32. No
/// lease is granted, because the peer may only be repairing its own files.
pub(crate) async fn file_range<R: Environment>(
    core: &Core<R>,
    to: NodeId,
    reader: &mut Reader<'_>,
) -> Result<Option<Bytes>, CodecError> {
    let name = read_text(reader)?;
    let (offset, length) = (reader.u64()?, u64::from(reader.u32()?));
    reader.end()?;

    if core.snapshots.is_damaged(&name) {
        core.snapshots.leases.release(to);
        return Ok(None);
    }

    // Never serve known damage. An empty response means that other parts of the range may be available.
    if has_damage(core, &name, offset, length) {
        return Ok(Some(Bytes::new()));
    }

    let wanted = name.clone();
    let read = core.workers.files.run(move |data| {
        let source = DirectorySource::new(data.disk(), &data.ledger_dir());
        source.read(&wanted, offset, length.min(RANGE_BYTES))
    });

    Ok(match read.await {
        Some(Ok(bytes)) => Some(bytes.into()),
        Some(Err(_)) => {
            // The check raises an alarm if the bytes are lost.
            tracing::info!(
                name,
                offset,
                "a peer requested bytes that this member may not have yet; checking the file"
            );
            core.snapshots.suspects.add(&name);
            None
        }
        None => None,
    })
}

pub(crate) fn range_request(name: &str, offset: u64, length: u64) -> Bytes {
    let mut request = Kind::FileRange.message();
    put_block(&mut request, name.as_bytes());
    request.extend_from_slice(&offset.to_be_bytes());
    let length = u32::try_from(length.min(RANGE_BYTES)).expect("a range has at most 256 KiB");
    request.extend_from_slice(&length.to_be_bytes());
    request.into()
}
