//! What an audit passes on to its next run, besides the tree and the rules' state.

use std::collections::BTreeSet;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::v1::Question;
use muniment_core::{Hash, Suite, TreeSize};
use prost::Message as _;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::report::{Deviations, Runs};

const BUILD: &str = env!("MUNIMENT_BUILD_VERSION");

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Progress {
    pub(super) runs: Vec<Runs>,
    /// The note of a checkpoint that covers all audited leaves.
    pub(super) covered_by: Option<String>,
    /// Those of the audited leaves.
    pub(super) deviations: Deviations,
    /// The user's valid checkpoints that the audit has not reached, or that the ledger contradicts.
    pub(super) unmatched: Vec<NamedCheckpoint>,
    pub(super) answers: Vec<SavedAnswer>,
}

impl Progress {
    /// Notes that this build has now audited up to a tree size.
    pub(super) fn note_run(&mut self, size: u64) {
        let first_leaf = self.runs.last().map_or(0, |runs| runs.last_leaf + 1);
        if size <= first_leaf {
            return;
        }

        let now_ms = muniment_io::now().0;
        let earlier = self.runs.pop_if(|runs| runs.build == BUILD);
        self.runs.push(Runs {
            first_leaf: earlier.as_ref().map_or(first_leaf, |runs| runs.first_leaf),
            last_leaf: size - 1,
            first_saved_at_ms: earlier.map_or(now_ms, |runs| runs.first_saved_at_ms),
            last_saved_at_ms: now_ms,
            build: BUILD.to_owned(),
        });
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct NamedCheckpoint {
    pub(super) name: String,
    #[serde(serialize_with = "write_checkpoint", deserialize_with = "read_checkpoint")]
    pub(super) checkpoint: Checkpoint,
}

impl NamedCheckpoint {
    pub(super) fn states(&self, size: TreeSize, root: Hash) -> bool {
        self.checkpoint.body.size == size && self.checkpoint.body.root == root
    }

    pub(super) fn is_like(&self, other: &Self) -> bool {
        self.checkpoint.body == other.checkpoint.body
    }
}

/// A verified saved answer.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SavedAnswer {
    pub(super) name: String,
    /// Recognises it in a later run, whatever its file is called then.
    pub(super) digest: [u8; 32],
    #[serde(serialize_with = "write_question", deserialize_with = "read_question")]
    pub(super) question: Question,
    pub(super) size: u64,
    /// The matches that the audit has not reached yet.
    pub(super) leaves: BTreeSet<u64>,
}

impl SavedAnswer {
    pub(super) fn new(name: String, question: Question, size: u64, leaves: BTreeSet<u64>) -> Self {
        let asked = question.encode_length_delimited_to_vec();
        let matches = Vec::from_iter(leaves.iter().flat_map(|leaf| leaf.to_be_bytes()));
        let digest = Suite::Sha256.hash(&[&asked, &size.to_be_bytes(), &matches]).0;

        Self { name, digest, question, size, leaves }
    }
}

fn write_checkpoint<S: Serializer>(checkpoint: &Checkpoint, serializer: S) -> Result<S::Ok, S::Error> {
    checkpoint.to_note().serialize(serializer)
}

fn read_checkpoint<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Checkpoint, D::Error> {
    Checkpoint::parse(String::deserialize(deserializer)?.as_bytes()).map_err(D::Error::custom)
}

fn write_question<S: Serializer>(question: &Question, serializer: S) -> Result<S::Ok, S::Error> {
    question.encode_to_vec().serialize(serializer)
}

fn read_question<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Question, D::Error> {
    Question::decode(Vec::<u8>::deserialize(deserializer)?.as_slice()).map_err(D::Error::custom)
}
