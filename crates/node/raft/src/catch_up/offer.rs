//! A snapshot offer: the newest certified snapshot with its proofs, for a node too far behind for the log.
//!
//! The snapshot's files are trusted for three reasons, each checked before a byte is installed: q members
//! signed the state digest at its size, that statement is a leaf of the ledger, and a checkpoint that q
//! bureaus cosigned covers both the leaf and the snapshot. The offering peer is not trusted at all.

use muniment_core::founding::Founding;
use muniment_core::index::root_of_no_runs;
use muniment_core::leaf::Content;
use muniment_core::members::MemberList;
use muniment_core::reader::{Reader, ShapeError};
use muniment_core::receipt::Receipt;
use muniment_core::state_digest::StateDigest;
use muniment_core::tree::TreeAt;
use muniment_core::trust::TrustFile;
use muniment_core::{Hash, Kind, LeafIndex, Tree, TreeSize, verify};
use muniment_state_machine::state::changes::Changes;
use muniment_state_machine::{Keep, Ledger, RestoreError};
use muniment_storage::StorageError;
use muniment_storage::ledger::EntryPosition;
use muniment_storage::manifest::Manifest;
use thiserror::Error;

use crate::log::codec::{CodecError, put_block, put_count, read_count};
use crate::log::snapshot::{RaftSnapshotMeta, decode_raft_state};
use crate::write::voters;

/// Hashes of a consistency path, at most: two for each level of a tree of 2^62 leaves.
const PATH_MAX: u32 = 124;

/// A certified snapshot as offered to another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// The files, as [`Manifest::encode`] writes them.
    pub(crate) manifest: Vec<u8>,
    /// The receipt of the snapshot's derived leaf.
    pub(crate) receipt: Vec<u8>,
    /// The consistency proof from the snapshot's size to the receipt's checkpoint (RFC 9162 2.1.4).
    pub(crate) snapshot_path: Vec<Hash>,
    /// The consistency proof from the size that the requesting node has.
    pub held: Vec<Hash>,
}

/// A verified offer.
#[derive(Clone, Debug)]
pub struct CheckedOffer {
    /// Its files.
    pub manifest: Manifest,
    pub(crate) state_digest: StateDigest,
    pub(crate) meta: RaftSnapshotMeta,
}

/// Why an offer is rejected.
#[derive(Debug, Error)]
pub enum OfferError {
    /// Too few or too many bytes.
    #[error("{0}")]
    Shape(#[from] ShapeError),
    /// The encoding is invalid.
    #[error("{0}")]
    Codec(#[from] CodecError),
    /// The manifest is invalid.
    #[error("{0}")]
    Manifest(#[from] StorageError),
    /// The state dump is invalid.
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
        for path in [&self.snapshot_path, &self.held] {
            put_count(&mut bytes, path.len());
            path.iter().for_each(|hash| bytes.extend_from_slice(&hash.0));
        }
        bytes
    }

    /// Decodes an offer without checking it.
    ///
    /// # Errors
    /// If the bytes are not an offer.
    pub fn decode(bytes: &[u8]) -> Result<Self, OfferError> {
        let mut reader = Reader::new(bytes);
        let manifest = reader.block()?.to_vec();
        let receipt = reader.block()?.to_vec();
        let snapshot_path = read_path(&mut reader)?;
        let held = read_path(&mut reader)?;
        reader.end()?;
        Ok(Self { manifest, receipt, snapshot_path, held })
    }

    /// Checks all that can be checked without the files. `held` is the size and root of this node's files.
    ///
    /// # Errors
    /// If it does not prove what it claims.
    pub fn check(&self, trust: &TrustFile, held: (TreeSize, Hash)) -> Result<CheckedOffer, OfferError> {
        let manifest = Manifest::decode(&self.manifest)?;
        let (leaf, state_digest) = self.state_digest(trust, manifest.root(), held)?;

        let suite = trust.suite;
        let position = EntryPosition { log_index: state_digest.log_index, raft_term: state_digest.raft_term };
        let (meta_log_id, last_membership) = decode_raft_state(manifest.membership())?;
        let last_log_id = meta_log_id.filter(|log_id| {
            log_id.index == state_digest.log_index.0 && log_id.leader_id.term == state_digest.raft_term.0
        });

        let matches = [
            ("its ledger ID", manifest.ledger_id() == trust.ledger_id),
            ("its leaf", manifest.leaf() == Some(leaf)),
            ("its size", state_digest.size == manifest.size()),
            ("its log position", manifest.position() == Some(position) && last_log_id.is_some()),
            ("its list of files", manifest.is_whole_snapshot()),
            // The index root covers no runs yet, so it is the same at every size.
            ("its index root", state_digest.index_root == root_of_no_runs(suite)),
        ];

        if let Some((what, _)) = matches.into_iter().find(|(_, matches)| !matches) {
            return Err(OfferError::Unproven(format!("{what} does not match the signed state digest")));
        }

        Ok(CheckedOffer { manifest, state_digest, meta: RaftSnapshotMeta { last_log_id, last_membership } })
    }

    /// Returns the state digest that the receipt proves, with its leaf. Also verifies that the snapshot,
    /// which has `root`, and this node's tree are both prefixes of the receipt's tree.
    fn state_digest(
        &self,
        trust: &TrustFile,
        root: Hash,
        held: (TreeSize, Hash),
    ) -> Result<(LeafIndex, StateDigest), OfferError> {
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
        let state_digest = StateDigest::read(&mut reader).map_err(|error| unproven(error.to_string()))?;
        reader.end()?;

        let body = &receipt.checkpoint.body;
        let tree = TreeAt { suite: trust.suite, tree: Tree::Ledger, size: body.size };
        tree.verify_consistency(state_digest.size, root, &self.snapshot_path, body.root)
            .map_err(|error| unproven(format!("consistency proof for the snapshot's root: {error}")))?;

        let (size, root) = held;
        tree.verify_consistency(size, root, &self.held, body.root).map_err(|error| {
            unproven(format!(
                "it cannot prove that this node's {size} leaves are a prefix of the ledger ({error}); if no \
                 member can, this node has diverged: move its data directory aside and investigate"
            ))
        })?;

        Ok((receipt.leaf.index, state_digest))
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
    /// Restores the fetched state dump, if it matches the state digest that the members signed.
    ///
    /// # Errors
    /// If the dump is invalid, or does not match.
    pub fn restore<D: std::io::Read>(
        &self,
        founding: &Founding,
        dump: impl Fn() -> D,
        keep: Keep,
    ) -> Result<Ledger, OfferError> {
        let ledger = Ledger::restore_certified(founding, dump, &self.state_digest, keep)?;
        let state = ledger.view();

        let outgoing = state.get::<Changes>(&()).and_then(Changes::outgoing);
        let lists: Vec<MemberList> = outgoing.into_iter().chain([state.members().clone()]).collect();
        if !voters::is_proven(&lists, None, self.meta.last_membership.membership()) {
            return Err(OfferError::Unproven(
                "the set of Raft voters does not match the signed state digest".to_owned(),
            ));
        }
        Ok(ledger)
    }
}
