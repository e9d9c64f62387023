//! What a node hands to one that the Raft log no longer serves: its newest derived point, and why to believe it.
//!
//! The point's files are believed for three reasons, each checked before a byte is installed: q members signed the
//! values derived at its size, that statement is a leaf of the ledger, and a checkpoint that q bureaus cosigned covers
//! leaf and point alike. The peer that hands it over is trusted with nothing.

use muniment_core::derived::Derived;
use muniment_core::founding::Founding;
use muniment_core::index::root_of_no_runs;
use muniment_core::leaf::Content;
use muniment_core::members::MemberList;
use muniment_core::reader::{Reader, ShapeError};
use muniment_core::receipt::Receipt;
use muniment_core::tree::TreeAt;
use muniment_core::trust::TrustFile;
use muniment_core::{Hash, Kind, Tree, TreeSize, verify};
use muniment_ledger::world::changes::Changes;
use muniment_ledger::{Ledger, RestoreError};
use muniment_store::StorageError;
use muniment_store::ledger::EntryPosition;
use muniment_store::manifest::Manifest;
use thiserror::Error;

use crate::log::codec::{CodecError, put_block, put_count, read_count};
use crate::log::snapshot::{RaftSnapshotMeta, decode_raft_state};
use crate::write::voters;

/// Hashes of a consistency path, at most: two for each level of a tree of 2^62 leaves.
const PATH_MAX: u32 = 124;

/// A derived point on its way to another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Offer {
    /// The files, as [`Manifest::encode`] writes them.
    pub(crate) manifest: Vec<u8>,
    /// The receipt of the point's derived leaf.
    pub(crate) receipt: Vec<u8>,
    /// From the point's size to the receipt's checkpoint (RFC 9162 2.1.4).
    pub(crate) point: Vec<Hash>,
    /// The same from the size that the asking node has.
    pub(crate) held: Vec<Hash>,
}

/// An offer that holds.
#[derive(Clone, Debug)]
pub(crate) struct CheckedOffer {
    pub(crate) manifest: Manifest,
    pub(crate) derived: Derived,
    pub(crate) meta: RaftSnapshotMeta,
}

/// Why an offer is not taken.
#[derive(Debug, Error)]
pub(crate) enum OfferError {
    /// Too few or too many bytes.
    #[error("{0}")]
    Shape(#[from] ShapeError),
    /// The layout.
    #[error("{0}")]
    Codec(#[from] CodecError),
    /// The manifest.
    #[error("{0}")]
    Manifest(#[from] StorageError),
    /// The world dump.
    #[error("{0}")]
    Dump(#[from] RestoreError),
    /// It does not prove what it claims.
    #[error("{0}")]
    Unproven(String),
}

impl Offer {
    /// Manifest and receipt as blocks, then the paths, each: count u32, hashes.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.manifest.len() + self.receipt.len() + 4096);
        put_block(&mut bytes, &self.manifest);
        put_block(&mut bytes, &self.receipt);
        for path in [&self.point, &self.held] {
            put_count(&mut bytes, path.len());
            path.iter().for_each(|hash| bytes.extend_from_slice(&hash.0));
        }
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, OfferError> {
        let mut reader = Reader::new(bytes);
        let manifest = reader.block()?.to_vec();
        let receipt = reader.block()?.to_vec();
        let (point, held) = (read_path(&mut reader)?, read_path(&mut reader)?);
        reader.end()?;
        Ok(Self { manifest, receipt, point, held })
    }

    /// Checks all that can be checked before the files are there; `held` is what this node's own end at.
    pub(crate) fn check(
        &self,
        trust: &TrustFile,
        held: (TreeSize, Hash),
    ) -> Result<CheckedOffer, OfferError> {
        let manifest = Manifest::decode(&self.manifest)?;
        let derived = self.derived(trust, held)?;
        let suite = trust.suite;
        let position = EntryPosition { log_index: derived.log_index, raft_term: derived.raft_term };
        let (meta_log_id, last_membership) = decode_raft_state(manifest.membership())?;
        let last_log_id = meta_log_id.filter(|log_id| {
            log_id.index == derived.log_index.0 && log_id.leader_id.term == derived.raft_term.0
        });
        let holds = [
            ("its size", derived.size == manifest.size()),
            ("its log position", manifest.position() == Some(position) && last_log_id.is_some()),
            // Runs come with the index; until then there are none at any size.
            ("its index root", derived.index_root == root_of_no_runs(suite)),
        ];
        if let Some((what, _)) = holds.into_iter().find(|(_, holds)| !holds) {
            return Err(OfferError::Unproven(format!("{what} does not match the signed state digest")));
        }
        Ok(CheckedOffer { manifest, derived, meta: RaftSnapshotMeta { last_log_id, last_membership } })
    }

    /// The values that the receipt proves, and that the point and what this node holds are both the beginning of the receipt's tree.
    fn derived(&self, trust: &TrustFile, held: (TreeSize, Hash)) -> Result<Derived, OfferError> {
        let unproven = |what: String| OfferError::Unproven(what);
        if let Some(failure) = verify::verify(&self.receipt, trust).failure {
            return Err(unproven(format!("receipt of the state digest's leaf: {}", failure.reason)));
        }
        let receipt = Receipt::decode(&self.receipt).map_err(|error| unproven(error.to_string()))?;
        let kind = receipt.leaf.stub[1];
        let Content::Open { record, .. } = &receipt.leaf.content else {
            return Err(unproven("the record of the state digest's leaf is withheld".to_owned()));
        };
        if Kind::from_number(kind) != Some(Kind::Derived) {
            return Err(unproven(format!(
                "the receipt is for a leaf of kind {kind}, not for a state digest"
            )));
        }
        let mut reader = Reader::new(record);
        let derived = Derived::read(&mut reader).map_err(|error| unproven(error.to_string()))?;
        reader.end()?;
        let root = Manifest::decode(&self.manifest)?.root();
        let body = &receipt.checkpoint.body;
        let tree = TreeAt { suite: trust.suite, tree: Tree::Ledger, size: body.size };
        tree.verify_consistency(derived.size, root, &self.point, body.root)
            .map_err(|error| unproven(format!("consistency proof for the snapshot's root: {error}")))?;
        let (size, root) = held;
        tree.verify_consistency(size, root, &self.held, body.root).map_err(|error| {
            unproven(format!(
                "it cannot prove that this node's {size} leaves are a prefix of the ledger ({error}); if no \
                 member can, this node has diverged: move its data directory aside and investigate"
            ))
        })?;
        Ok(derived)
    }
}

fn read_path(reader: &mut Reader<'_>) -> Result<Vec<Hash>, OfferError> {
    let mut path = Vec::new();
    for _ in 0..read_count(reader, "hashes of a consistency path", PATH_MAX)? {
        path.push(Hash(reader.array()?));
    }
    Ok(path)
}

impl CheckedOffer {
    /// The state of the fetched world dump, if it is the one that members derived.
    pub(crate) fn restore(&self, founding: &Founding, dump: &[u8]) -> Result<Ledger, OfferError> {
        let ledger = Ledger::restore_derived(founding, dump, &self.derived)?;
        let world = ledger.view();
        let outgoing = world.get::<Changes>(&()).and_then(Changes::outgoing);
        let lists: Vec<MemberList> = outgoing.into_iter().chain([world.members().clone()]).collect();
        if !voters::is_proven(&lists, None, self.meta.last_membership.membership()) {
            return Err(OfferError::Unproven(
                "the set of Raft voters does not match the signed state digest".to_owned(),
            ));
        }
        Ok(ledger)
    }
}
