//! What an audit passes on to its next run, besides the tree and the rules' state.

use std::collections::BTreeSet;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::v1::Question;
use muniment_core::{Hash, Suite, TreeSize};
use prost::Message as _;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Deleted, Deviations};

/// What the runs so far have found, and what they have left to compare.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Progress {
    /// In the order of their leaves.
    pub runs: Vec<Runs>,
    /// The note of a checkpoint that covers all audited leaves.
    pub covered_by: Option<String>,
    /// Those of the audited leaves.
    pub deviations: Deviations,
    /// The user's valid checkpoints that the audit has not reached, or that the ledger contradicts.
    pub unmatched: Vec<NamedCheckpoint>,
    /// Those that the first run was given.
    pub answers: Vec<SavedAnswer>,
    /// `None` if the runs had every report that they needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<Deleted>,
}

impl Progress {
    /// Whether an audit of so many leaves can have made it.
    pub(crate) fn is_possible_at(&self, size: TreeSize) -> bool {
        self.runs.iter().all(|runs| runs.last_leaf < size.0)
            && self.deviations.is_possible()
            && self.deleted.is_none_or(|deleted| deleted.leaves <= size.0)
    }

    /// Notes that a build has now audited up to a tree size.
    pub fn note_run(&mut self, size: u64, build: &str) {
        let first_leaf = self.runs.last().map_or(0, |runs| runs.last_leaf + 1);
        if size <= first_leaf {
            return;
        }

        let now_ms = muniment_io::now().0;
        let earlier = self.runs.pop_if(|runs| runs.build == build);
        self.runs.push(Runs {
            first_leaf: earlier.as_ref().map_or(first_leaf, |runs| runs.first_leaf),
            last_leaf: size - 1,
            first_saved_at_ms: earlier.map_or(now_ms, |runs| runs.first_saved_at_ms),
            last_saved_at_ms: now_ms,
            build: build.to_owned(),
        });
    }
}

/// The leaves that consecutive runs of one build have audited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Runs {
    /// The first of those leaves.
    pub first_leaf: u64,
    /// The last of them.
    pub last_leaf: u64,
    /// When the first of those runs saved the state.
    pub first_saved_at_ms: u64,
    /// When the last of them did.
    pub last_saved_at_ms: u64,
    /// The build's version.
    pub build: String,
}

/// A checkpoint from the user.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NamedCheckpoint {
    /// The file that it came from.
    pub name: String,
    /// Its signatures have been verified.
    #[serde(serialize_with = "write_checkpoint", deserialize_with = "read_checkpoint")]
    pub checkpoint: Checkpoint,
}

impl NamedCheckpoint {
    /// Whether it is a checkpoint of this tree.
    #[must_use]
    pub fn states(&self, size: TreeSize, root: Hash) -> bool {
        self.checkpoint.body.size == size && self.checkpoint.body.root == root
    }

    /// Whether they differ at most in their names and signatures.
    #[must_use]
    pub fn is_like(&self, other: &Self) -> bool {
        self.checkpoint.body == other.checkpoint.body
    }
}

/// A verified saved answer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedAnswer {
    /// The file that it came from.
    pub name: String,
    /// Recognises it in a later run, whatever its file is called then.
    pub digest: [u8; 32],
    /// What it answers.
    #[serde(serialize_with = "write_question", deserialize_with = "read_question")]
    pub question: Question,
    /// The tree size that it covers.
    pub size: u64,
    /// The matches that the audit has not reached yet.
    pub leaves: BTreeSet<u64>,
}

impl SavedAnswer {
    /// An answer of which no match has been reached.
    #[must_use]
    pub fn new(name: String, question: Question, size: u64, leaves: BTreeSet<u64>) -> Self {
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
