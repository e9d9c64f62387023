//! Reads a member's data directory without keys, peers or a network.
//!
//! This file is added to `muniment-raft` of commit 30fe4a2, because it needs that crate's private replay
//! code.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::leaf::{Content, LeafProof};
use muniment_core::receipt::Receipt;
use muniment_core::tree::TreeAt;
use muniment_core::{Kind, LeafIndex, Stub, Tree, canonical, digest, terms};
use muniment_store::ledger::{CheckpointAges, View};
use muniment_store::{DataDir, FileDisk, Identity, raft_log};

use crate::admission_proof::admission_proof;
use crate::log_tail::LogTail;
use crate::notary::TreeReader;
use crate::recovery::open_machine;
use crate::type_config::RaftPayload;
use crate::verify_stage::verify;

/// Bytes of Raft log that are read at once.
const READ_BYTES: usize = 8 * 1024 * 1024;

/// Any failure; the exporter only prints it.
pub type Failure = Box<dyn Error + Send + Sync>;

/// A member's copy of the ledger, with its whole Raft log applied.
pub struct OfflineLedger {
    /// The evidence files. Leaves beyond the checkpoint may never have been committed.
    pub files: View,
    /// The newest cosigned checkpoint that the member stored.
    pub checkpoint: Option<Checkpoint>,
    members: Vec<u8>,
}

impl OfflineLedger {
    /// Opens `path` and applies what a crash left in the Raft log alone. This changes the directory: pass a
    /// copy.
    pub fn open(path: &Path, identity: &Identity, founding: &Founding) -> Result<Self, Failure> {
        let dir = DataDir::open(Arc::new(FileDisk), path, identity)?;
        let (_writer, log, _) = raft_log::open(dir.disk(), &dir.raft_dir(), raft_log::Options::default())?;
        let log = LogTail::open(log)?;
        let (mut machine, checkpoints) = open_machine(&dir, founding, None, &log, CheckpointAges::DESIGN)?;
        let context = machine.ledger.context();
        let end = log.last().map_or(0, |last| last.index + 1);
        let mut next = machine.position.map_or(0, |applied| applied.index + 1);
        while next < end {
            let entries = log.read(next..end, READ_BYTES)?;
            if entries.first().map(|entry| entry.log_id.index) != Some(next) {
                return Err(format!("the Raft log has no entry {next}").into());
            }
            for entry in entries {
                if let RaftPayload::Normal(data) = &entry.payload {
                    machine.apply(entry.log_id, &verify(&context, &data.0))?;
                }
                next = entry.log_id.index + 1;
            }
        }
        let checkpoint = checkpoints.latest()?.map(|(_, note)| Checkpoint::parse(&note)).transpose()?;
        Ok(Self { files: machine.publish().files, checkpoint, members: founding.members().encode() })
    }

    /// The receipt of a leaf, not yet verified; none if no cosigned checkpoint covers the leaf.
    pub fn receipt(&self, leaf: LeafIndex) -> Result<Option<Receipt>, Failure> {
        let Some(checkpoint) = self.checkpoint.clone().filter(|it| leaf.0 < it.body.size.0) else {
            return Ok(None);
        };
        let (suite, size) = (checkpoint.body.suite, checkpoint.body.size);
        let stub_bytes = self.files.stub(leaf)?;
        let stub = Stub::decode(&stub_bytes)?;
        let kind = Kind::from_number(stub.kind).ok_or("unknown record kind")?;
        let (blind, record) = self.files.record(leaf)?;
        let keys = if kind.is_submitted() {
            terms::term_keys(suite, &terms::terms_of(&canonical::decode(&record)?, kind), stub.verdict)
        } else {
            terms::term_keys(suite, &[terms::Term::kind(kind)], stub.verdict)
        };
        let path =
            TreeAt { suite, tree: Tree::Ledger, size }.inclusion_path(&TreeReader(&self.files), leaf)?;
        let admission = admission_proof(suite, &self.files, leaf)?;
        let (content, terms_digest) = (Content::Open { blind, record }, digest::terms_digest(suite, &keys));
        let leaf = LeafProof { index: leaf, stub: stub_bytes, content, terms_digest, path };
        let members = self.members.clone();
        Ok(Some(Receipt { suite, leaf, admission, members, handovers: Vec::new(), checkpoint }))
    }
}
