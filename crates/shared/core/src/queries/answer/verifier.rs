//! Verifies an answer page by page, online and offline alike.

use std::collections::BTreeSet;
use std::fmt;

use thiserror::Error;

use super::{PAGE_RECORDS_MAX, Statement};
use crate::checkpoint::{Checkpoint, CheckpointError};
use crate::handover::Handover;
use crate::leaf::{CheckedLeaf, Content, LeafProof};
use crate::reader::Reader;
use crate::receipt::ExtraError;
use crate::tree::TreeAt;
use crate::trust::TrustFile;
use crate::v1::answer_record;
use crate::verify::{Failure, Outcome, ValidCheckpoint, verify_checkpoint};
use crate::{Blind, BureauNumber, Hash, LeafIndex, LedgerId, Tree, v1};

/// The step at which an answer failed, and why.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("the answer is {} at step {step}: {reason}", .outcome.name())]
pub struct AnswerFailure {
    /// The step's name in `docs/reference/data-format.md`.
    pub step: &'static str,
    /// The resulting outcome for the answer.
    pub outcome: Outcome,
    /// What is wrong, for people.
    pub reason: String,
}

impl AnswerFailure {
    pub(super) fn format(outcome: Outcome, reason: impl fmt::Display) -> Self {
        Self { step: "format", outcome, reason: reason.to_string() }
    }

    fn tampered(step: &'static str, reason: impl fmt::Display) -> Self {
        Self { step, outcome: Outcome::Tampered, reason: reason.to_string() }
    }
}

impl From<Failure> for AnswerFailure {
    fn from(Failure { step, outcome, reason }: Failure) -> Self {
        Self { step: step.name(), outcome, reason }
    }
}

/// A match that is proven to be in the checkpoint's tree.
#[derive(Clone, Debug, PartialEq)]
pub struct AnswerLeaf {
    /// Its index.
    pub index: LeafIndex,
    /// Its bytes, or its digests if it is withheld.
    pub content: Content,
    /// Its stub and record.
    pub checked: CheckedLeaf,
}

/// Verifies the pages of one answer in order.
#[derive(Clone, Debug)]
pub struct AnswerVerifier {
    question: v1::Question,
    ledger_id: LedgerId,
    checkpoint: ValidCheckpoint,
    needs_signatures: bool,
    allows_withheld: bool,
    next: LeafIndex,
    signers: BTreeSet<BureauNumber>,
}

impl AnswerVerifier {
    /// Verifies the checkpoint of an answer.
    ///
    /// # Errors
    /// [`AnswerFailure`].
    pub fn new(head: &v1::AnswerHead, trust: &TrustFile) -> Result<Self, AnswerFailure> {
        let unreadable = |error: ExtraError| match error {
            ExtraError::Checkpoint(error @ CheckpointError::UnknownLine { .. }) => {
                AnswerFailure::format(Outcome::Undecidable, error)
            }
            ExtraError::Checkpoint(error) => AnswerFailure::format(Outcome::Malformed, error),
            other => AnswerFailure::format(Outcome::Malformed, other),
        };

        let checkpoint = Checkpoint::parse(&head.checkpoint).map_err(|error| unreadable(error.into()))?;
        let handovers: Result<Vec<_>, _> = head.handovers.iter().map(Handover::from_message).collect();
        let question = head.question.clone().unwrap_or_default();

        Ok(Self {
            allows_withheld: !question.needs_records(),
            question,
            ledger_id: trust.ledger_id,
            checkpoint: verify_checkpoint(checkpoint, &handovers.map_err(unreadable)?, trust)?,
            needs_signatures: true,
            next: LeafIndex(0),
            signers: BTreeSet::new(),
        })
    }

    /// Accepts pages without signatures. Each record is still proven, but not that none is missing.
    #[must_use]
    pub fn unproven(self) -> Self {
        Self { needs_signatures: false, ..self }
    }

    /// Accepts withheld matches of a question [by days](crate::v1::Question::is_by_days), and checks them by
    /// their stubs. Other verifiers reject such an answer, so it must not be saved.
    #[must_use]
    pub fn by_days(self) -> Self {
        Self { allows_withheld: self.allows_withheld || self.question.is_by_days(), ..self }
    }

    /// The question.
    #[must_use]
    pub const fn question(&self) -> &v1::Question {
        &self.question
    }

    /// The checkpoint that the answer covers.
    #[must_use]
    pub const fn checkpoint(&self) -> &ValidCheckpoint {
        &self.checkpoint
    }

    /// Where the next page must start; `None` once the pages cover the checkpoint's tree.
    #[must_use]
    pub fn next_leaf(&self) -> Option<LeafIndex> {
        (self.next.0 < self.checkpoint.checkpoint.body.size.0).then_some(self.next)
    }

    /// The codes of the bureaus that signed any page so far. Each page has a quorum of them.
    pub fn signers(&self) -> impl Iterator<Item = &str> {
        let members = self.checkpoint.members.members.iter();
        members.filter(|member| self.signers.contains(&member.number)).map(|member| member.code.as_str())
    }

    /// Verifies the next page and returns its records.
    ///
    /// # Errors
    /// [`AnswerFailure`]; the verifier is unchanged.
    pub fn page(&mut self, page: &v1::AnswerPage) -> Result<Vec<AnswerLeaf>, AnswerFailure> {
        let (statement, proofs, hashes) = read(page)?;
        self.check_statement(&statement, &proofs)?;
        let signers = if self.needs_signatures { self.signers_of(&statement, page)? } else { Vec::new() };

        let body = &self.checkpoint.checkpoint.body;
        let leaf_hash = |proof: &LeafProof| (proof.index, body.suite.leaf(Tree::Ledger, &proof.stub));
        let leaf_hashes: Vec<_> = proofs.iter().map(leaf_hash).collect();
        let leaves = proofs.into_iter().map(|proof| self.check_leaf(proof)).collect::<Result<Vec<_>, _>>()?;
        if !(leaves.is_empty() && hashes.is_empty()) {
            let tree = TreeAt { suite: body.suite, tree: Tree::Ledger, size: body.size };
            let included = tree.verify_multiproof(&leaf_hashes, &hashes, body.root);
            included.map_err(|error| AnswerFailure::tampered("inclusion", error))?;
        }

        self.next = statement.range.end;
        self.signers.extend(signers);
        Ok(leaves)
    }

    /// Checks that no page is missing at the end.
    ///
    /// # Errors
    /// [`AnswerFailure`].
    pub fn finish(&self) -> Result<(), AnswerFailure> {
        let Some(next) = self.next_leaf() else { return Ok(()) };
        let size = self.checkpoint.checkpoint.body.size;
        Err(AnswerFailure::tampered("range", format!("the pages end at leaf {next} of {size}")))
    }

    fn check_statement(&self, statement: &Statement, proofs: &[LeafProof]) -> Result<(), AnswerFailure> {
        let body = &self.checkpoint.checkpoint.body;
        let range = &statement.range;
        let leaves: Vec<LeafIndex> = proofs.iter().map(|proof| proof.index).collect();

        let (step, reason) = if (statement.ledger_id, statement.size, statement.root)
            != (self.ledger_id, body.size, body.root)
        {
            ("statement", "a page is about another ledger or checkpoint".to_owned())
        } else if statement.question != self.question.digest(body.suite) {
            ("question", "a page answers another question".to_owned())
        } else if range.start != self.next || range.is_empty() || range.end.0 > body.size.0 {
            let (from, until, next) = (range.start, range.end, self.next);
            (
                "range",
                format!("a page covers leaves {from} to {until}, but the next one must start at {next}"),
            )
        } else if !leaves.is_sorted_by(|a, b| a < b)
            || !leaves.iter().all(|leaf| range.contains(leaf))
            || *statement != statement.with_matches(body.suite, range.end, &leaves)
        {
            let (found, stated) = (leaves.len(), statement.count);
            ("leaves", format!("a page's {found} records are not the {stated} that its statement names"))
        } else {
            return Ok(());
        };

        Err(AnswerFailure::tampered(step, reason))
    }

    fn signers_of(
        &self,
        statement: &Statement,
        page: &v1::AnswerPage,
    ) -> Result<Vec<BureauNumber>, AnswerFailure> {
        let members = &self.checkpoint.members;
        let refuse = |reason: String| Err(AnswerFailure::tampered("signatures", reason));

        let mut signers = Vec::new();
        for v1::AnswerSignature { bureau, signature } in &page.signatures {
            let bureau = BureauNumber(*bureau);
            if signers.last() >= Some(&bureau) {
                return refuse("a page's signatures must ascend by bureau".to_owned());
            }
            let member = members.by_number(bureau);
            if !member.is_some_and(|member| statement.is_signed(&members.origin, member, signature)) {
                return refuse(format!("the signature of bureau {bureau} is not valid for a page"));
            }
            signers.push(bureau);
        }

        if signers.len() < members.q as usize {
            return refuse(format!("{} bureaus signed a page, but {} must", signers.len(), members.q));
        }
        Ok(signers)
    }

    fn check_leaf(&self, proof: LeafProof) -> Result<AnswerLeaf, AnswerFailure> {
        let index = proof.index;
        let checked =
            proof.check(self.checkpoint.checkpoint.body.suite, &self.ledger_id).map_err(|error| {
                let failure = Failure::of_leaf(&error);
                Failure { reason: format!("leaf {index}: {}", failure.reason), ..failure }
            })?;

        if matches!(proof.content, Content::Withheld { .. }) && !self.allows_withheld {
            let reason = format!("leaf {index} is withheld, but this question returns only readable records");
            return Err(AnswerFailure::tampered("match", reason));
        }
        if !self.question.matches(&checked.stub, checked.record.as_ref()) {
            return Err(AnswerFailure::tampered(
                "match",
                format!("leaf {index} does not match the question"),
            ));
        }

        Ok(AnswerLeaf { index, content: proof.content, checked })
    }
}

/// Splits a page into its parts and checks their shape.
fn read(page: &v1::AnswerPage) -> Result<(Statement, Vec<LeafProof>, Vec<Hash>), AnswerFailure> {
    let malformed = |reason: &str| AnswerFailure::format(Outcome::Malformed, reason);

    if page.statement.first().is_some_and(|version| *version > Statement::VERSION) {
        let reason = "a page has a later version: use a newer build";
        return Err(AnswerFailure::format(Outcome::Undecidable, reason));
    }

    let mut reader = Reader::new(&page.statement);
    let statement = Statement::read(&mut reader).ok().flatten().filter(|_| reader.end().is_ok());
    let statement = statement.ok_or_else(|| malformed("a page's statement is not 161 bytes of version 1"))?;

    if page.records.len() > PAGE_RECORDS_MAX {
        return Err(malformed("a page has over 1,000 records"));
    }
    let proofs: Option<_> = page.records.iter().map(leaf_proof).collect();
    let hashes: Option<_> = page.hashes.iter().map(|bytes| hash(bytes)).collect();
    let (proofs, hashes) = proofs
        .zip(hashes)
        .ok_or_else(|| malformed("a field of a page is missing or has the wrong length"))?;

    Ok((statement, proofs, hashes))
}

fn hash(bytes: &[u8]) -> Option<Hash> {
    bytes.try_into().ok().map(Hash)
}

fn leaf_proof(record: &v1::AnswerRecord) -> Option<LeafProof> {
    let content = match record.content.as_ref()? {
        answer_record::Content::Open(open) => {
            Content::Open { blind: Blind(open.blind[..].try_into().ok()?), record: open.record.clone() }
        }
        answer_record::Content::Withheld(withheld) => Content::Withheld {
            record_digest: hash(&withheld.record_digest)?,
            terms_digest: hash(&withheld.terms_digest)?,
        },
    };
    let index = LeafIndex(record.leaf_index);
    let stub = record.stub[..].try_into().ok()?;
    Some(LeafProof { index, stub, content, path: Vec::new() })
}
