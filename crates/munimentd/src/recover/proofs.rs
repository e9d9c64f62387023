//! Sources that are files: receipts, saved answers and checkpoints.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;

use anyhow::{Context as _, bail};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::answer::AnswerVerifier;
use muniment_core::answer::file::{LINE_BYTES_MAX, TITLE_START};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::mailed::cleaned;
use muniment_core::receipt::{RECEIPT_BYTES_MAX, Receipt};
use muniment_core::trust::TrustFile;
use muniment_core::v1::Record;
use muniment_core::verify::verify;
use muniment_core::{Kind, LeafIndex, Nature, Stub};

use crate::describe;

/// A decision that was in the old ledger.
#[derive(Clone)]
pub(super) struct ProvenLeaf {
    pub(super) index: LeafIndex,
    pub(super) stub: Stub,
    /// `None` if it is withheld.
    pub(super) record: Option<Record>,
}

/// The verified contents of a file.
pub(super) struct Proof {
    /// Its checkpoint, with verified signatures.
    pub(super) checkpoint: Checkpoint,
    pub(super) leaves: Vec<ProvenLeaf>,
    /// Why some of its records were not used.
    pub(super) damage: Option<String>,
}

pub(super) fn is_decision(stub: &Stub) -> bool {
    Kind::from_number(stub.kind).is_some_and(|kind| kind.row().nature == Nature::Decision)
}

impl Proof {
    /// Reads and verifies a file. `trust` gains the epochs that a receipt proves. Fails if the file has no
    /// cosigned checkpoint of this ledger.
    pub(super) fn read(path: &Path, trust: &mut TrustFile) -> anyhow::Result<Self> {
        // An answer may be larger than this, but its start tells what it is.
        let mut bytes = Vec::new();
        File::open(path)?.take(RECEIPT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
        let text = cleaned(&bytes);

        let mut proof = match (Receipt::decode(&text), Checkpoint::parse(&text)) {
            _ if text.trim_ascii_start().starts_with(TITLE_START.as_bytes()) => Self::of_answer(path, trust)?,
            (Ok(receipt), _) => {
                let verification = verify(&text, trust);
                trust.follow(&receipt.handovers)?;
                let leaf = verification.proven.map(|proven| ProvenLeaf {
                    index: proven.index,
                    stub: proven.stub,
                    record: proven.record,
                });
                let damage = verification.failure.map(|failure| failure.reason);
                Self {
                    leaves: leaf.into_iter().collect(),
                    damage,
                    ..Self::of_checkpoint(receipt.checkpoint, trust)?
                }
            }
            (_, Ok(checkpoint)) => Self::of_checkpoint(checkpoint, trust)?,
            (Err(error), Err(_)) => {
                bail!("it is neither a receipt nor a checkpoint nor a saved answer ({error})")
            }
        };

        proof.leaves.retain(|leaf| is_decision(&leaf.stub));
        Ok(proof)
    }

    fn of_checkpoint(checkpoint: Checkpoint, trust: &TrustFile) -> anyhow::Result<Self> {
        let members = trust.epochs.iter().rfind(|list| list.from <= checkpoint.body.size);
        checkpoint.verify(members.context("the roster has no members")?)?;
        Ok(Self { checkpoint, leaves: Vec::new(), damage: None })
    }

    /// Takes the pages up to the first invalid one. Their signatures are not needed: each record is proven by
    /// itself, and nothing here relies on the answer being complete.
    fn of_answer(path: &Path, trust: &TrustFile) -> anyhow::Result<Self> {
        let mut file = BufReader::new(File::open(path)?);
        next_line(&mut file)?;
        let head = message(&next_line(&mut file)?.unwrap_or_default(), "head ")?;

        let mut answer = AnswerVerifier::new(&head, trust)?.unproven();
        let mut leaves = Vec::new();

        let mut read_pages = || -> anyhow::Result<()> {
            while let Some(line) = next_line(&mut file)? {
                let page = answer.page(&message(&line, "page ")?)?.into_iter();
                let page = page.map(|proven| ProvenLeaf {
                    index: proven.index,
                    stub: proven.checked.stub,
                    record: proven.checked.record,
                });
                leaves.extend(page.filter(|leaf| is_decision(&leaf.stub)));
            }
            Ok(answer.finish()?)
        };

        let damage = read_pages().err().map(|error| describe(&error));
        Ok(Self { checkpoint: answer.checkpoint().checkpoint.clone(), leaves, damage })
    }
}

/// The next line that is not blank, without the spaces around it.
fn next_line(file: &mut BufReader<File>) -> anyhow::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    while line.trim_ascii().is_empty() {
        line.clear();
        if file.by_ref().take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut line)? == 0 {
            return Ok(None);
        }
    }
    Ok(Some(line.trim_ascii().to_vec()))
}

fn message<M: prost::Message + Default>(line: &[u8], keyword: &str) -> anyhow::Result<M> {
    let bytes = line.strip_prefix(keyword.as_bytes()).and_then(|text| STANDARD.decode(text).ok());
    bytes.and_then(|bytes| M::decode(&bytes[..]).ok()).with_context(|| format!("a {keyword}line is damaged"))
}
