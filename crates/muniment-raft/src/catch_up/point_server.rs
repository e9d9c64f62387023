//! Serving this node's newest derived point to a peer that the log no longer serves.

use std::sync::Arc;

use bytes::Bytes;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::reader::Reader;
use muniment_core::tree::TreeAt;
use muniment_core::{LeafIndex, LogIndex, NodeId, Tree, TreeSize};
use muniment_store::fsck::Finding;
use muniment_store::manifest::{DirectorySource, FileSource as _, Manifest, RANGE_BYTES};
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

/// Bytes that damage without a known end is taken for.
const LOST_BYTES: u64 = 8 * 1024;

impl<R: Environment> Core<R> {
    /// The offer of this node's newest derived point to a peer that has the first `held` leaves; `None` if there is none of `from_entry` or later, or no
    /// checkpoint yet that covers it: the peer asks again. It takes the same time in a ledger of any size.
    pub(crate) fn offer(&self, to: NodeId, held: TreeSize, from_entry: LogIndex) -> Option<Bytes> {
        let manifest = self.current.manifest().ok()?;
        // For whoever can't use it nothing is kept: a newer one could not take its place.
        if manifest.position()?.log_index < from_entry || manifest.size() < held {
            return None;
        }
        if manifest.dump_name().is_some_and(|name| self.points.is_damaged(&name)) {
            return None;
        }
        self.points.leases.lease(to, self.clock.now_ms());
        self.offer_of(&manifest, held).map(|offer| offer.encode().into())
    }

    /// The proofs for a snapshot, for a receiver that has the first `held` leaves.
    pub(crate) fn offer_of(&self, manifest: &Manifest, held: TreeSize) -> Option<Offer> {
        let leaf = manifest.leaf()?;
        let view = self.published.view();
        let checkpoint = self.checkpoint_over(leaf, &view)?;
        let receipt = assemble(&self.membership.now().roster, &view, leaf, &checkpoint).ok()?;
        let files = &view.files;
        let tree = TreeAt { suite: self.membership.suite(), tree: Tree::Ledger, size: checkpoint.body.size };
        let path = |from| tree.consistency_path(&TreeReader(files), from).ok();
        let (point, held) = (path(manifest.size())?, path(held)?);
        Some(Offer { manifest: manifest.encode(), receipt: receipt.encode(), point, held })
    }

    /// A checkpoint that covers a leaf, and that the files reach. After a crash the newest one may be of entries that are not applied again yet.
    fn checkpoint_over(&self, leaf: LeafIndex, view: &LedgerView) -> Option<Arc<Checkpoint>> {
        let fits =
            |checkpoint: &Arc<Checkpoint>| (leaf.0 + 1..=view.size.0).contains(&checkpoint.body.size.0);
        let first = || Checkpoint::parse(&view.files.first_note_over(leaf).ok()??).ok().map(Arc::new);
        self.cosigned.latest().filter(fits).or_else(|| first().filter(fits))
    }

    /// Checks the offered point's world dump, which nobody else reads before a member needs it: by then there may be nobody to make another point with.
    pub(crate) async fn check_point(&self) {
        if let Some(name) = self.current.manifest().ok().and_then(|manifest| manifest.dump_name()) {
            self.is_whole(&name).await;
        }
    }

    /// Whether there is no point that others could take, though the log begins behind one.
    pub(crate) fn lacks_point(&self) -> bool {
        let offers_damaged = || {
            let name = self.current.manifest().ok().and_then(|manifest| manifest.dump_name());
            name.is_some_and(|name| self.points.is_damaged(&name))
        };
        let purged = self.tail.purged().map(|log_id| LogIndex(log_id.index));
        self.current.is_stand_in()
            || self.snapshot_index() < purged
            || self.points.has_damage() && offers_damaged()
    }

    /// Whether a file may be handed out, as far as it is the offered point's world dump: nobody else looks at that, and whoever fetched a damaged one
    /// would fetch it again and again. Another point is asked for in its place.
    async fn is_whole(&self, name: &str) -> bool {
        let Ok(manifest) = self.current.manifest() else { return true };
        if manifest.dump_name().as_deref() != Some(name) {
            return true;
        }
        let checked = self.files.run(move |data| manifest.check_dump(&*data.disk(), &data.ledger_dir()));
        let Some(Err(error)) = checked.await else { return true };
        self.lifecycle.alarm(
            AlarmCode::SnapshotDamaged,
            format!(
                "{error}. Lagging members cannot fetch this snapshot; requesting a new one, which needs a \
             signing quorum without them"
            ),
        );
        self.points.note_damage(name.to_owned());
        false
    }

    /// Whether a byte of a range is known to be damaged. Where damage hides how far it goes, a few sectors are taken for it: who fetches more checks
    /// it, and else all behind one lost sector would be lost, too.
    pub(crate) fn has_damage(&self, name: &str, offset: u64, length: u64) -> bool {
        let found = self.lifecycle.damage().into_iter().chain(self.published.view().files.damage());
        let mut extents = found.map(|found| match found.length {
            0 => Finding { length: LOST_BYTES, ..found },
            _ => found,
        });
        extents.any(|found| found.meets(name, offset, length))
    }

    /// Asks the leader for a derived point now; says whether it was asked.
    pub(crate) async fn ask_for_point(&self) -> bool {
        match self.router.leader() {
            Some(leader) if leader == self.me => {
                self.gauges.want_point();
                true
            }
            Some(leader) => {
                let call = self.transport.call(leader, Lane::Urgent, Kind::DerivePoint.message().into());
                matches!(R::Runtime::timeout(self.timings.peer_call, call).await, Ok(Ok(_)))
            }
            None => false,
        }
    }

    /// A range of an evidence file or world dump: name, offset u64, length u32. Nothing is kept for who asks: it may only be repairing its own.
    pub(crate) async fn file_range(
        &self,
        to: NodeId,
        reader: &mut Reader<'_>,
    ) -> Result<Option<Bytes>, CodecError> {
        let name = read_text(reader)?;
        let (offset, length) = (reader.u64()?, u64::from(reader.u32()?));
        reader.end()?;
        if self.points.is_damaged(&name) || offset == 0 && !self.is_whole(&name).await {
            self.points.leases.release(to);
            return Ok(None);
        }
        // Nothing that is known to be damaged leaves this node. An empty answer says so: the rest of the range can be had.
        if self.has_damage(&name, offset, length) {
            return Ok(Some(Bytes::new()));
        }
        let wanted = name.clone();
        let read = self.files.run(move |data| {
            let source = DirectorySource::new(data.disk(), &data.ledger_dir());
            source.read(&wanted, offset, length.min(RANGE_BYTES))
        });
        Ok(match read.await {
            Some(Ok(bytes)) => Some(bytes.into()),
            Some(Err(_)) => {
                // The check raises an alarm if they are lost.
                tracing::info!(
                    name,
                    offset,
                    "a peer requested bytes that this member may not have yet; checking the file"
                );
                self.points.suspects.add(&name);
                None
            }
            None => None,
        })
    }
}

/// The question for a range.
pub(crate) fn range_question(name: &str, offset: u64, length: u64) -> Bytes {
    let mut question = Kind::FileRange.message();
    put_block(&mut question, name.as_bytes());
    question.extend_from_slice(&offset.to_be_bytes());
    let length = u32::try_from(length.min(RANGE_BYTES)).expect("a range has at most 256 KiB");
    question.extend_from_slice(&length.to_be_bytes());
    question.into()
}
