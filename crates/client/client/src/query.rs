//! Queries: answers that a quorum of bureaus has signed as complete.

use bytes::Bytes;
use muniment_core::answer::{AnswerFailure, AnswerLeaf, AnswerVerifier};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::verify::Outcome;
use muniment_core::{TreeSize, v1 as evidence};
use muniment_proto::header::Freshness;
use muniment_proto::{FieldError, v1};
use thiserror::Error;

use crate::call::{Purpose, Reply};
use crate::client::{Client, malformed, refuted};
use crate::consistency::Source;
use crate::error::{Class, Error};
use crate::record::LedgerRecord;
use crate::verifier::rolled_back;

const CALL: &str = "Query";

/// A question and its options.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QueryOptions {
    /// The question.
    pub question: evidence::Question,
    /// By default, the answer covers every record that was acknowledged before the call.
    pub freshness: Freshness,
    /// Asks only the own bureau's nodes. Records are proven, but completeness is not. A question that names
    /// persons is always asked in this way, because every member that signs an answer sees its question.
    pub unproven: bool,
    /// The maximum number of records in a page; `None` = 1,000.
    pub page_size: Option<u32>,
}

/// Why a query failed.
#[derive(Debug, Error)]
pub enum QueryError {
    /// A call failed, or its checkpoint failed verification.
    #[error(transparent)]
    Call(#[from] Error),
    /// A page failed verification.
    #[error("{CALL} at {endpoint}: {failure}")]
    Answer {
        /// The member that sent it.
        endpoint: String,
        /// The step that failed.
        failure: AnswerFailure,
    },
}

impl QueryError {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Call(error) => error.class(),
            Self::Answer { failure, .. } if failure.outcome == Outcome::Undecidable => Class::Unavailable,
            Self::Answer { .. } => Class::Tampered,
        }
    }
}

/// One verified page.
#[derive(Clone, Debug, PartialEq)]
pub struct Page {
    /// Its matches, ascending by leaf. There may be none.
    pub records: Vec<LedgerRecord>,
    /// Its evidence, for [`muniment_core::answer::file::page_line`].
    pub evidence: evidence::AnswerPage,
}

/// An answer whose pages are fetched on demand. It is complete once [`Self::next_page`] returns `None`.
#[derive(Debug)]
pub struct Answer {
    client: Client,
    request: v1::QueryRequest,
    verifier: AnswerVerifier,
    /// The first page and its sender, until it is verified.
    first: Option<(String, v1::QueryResponse)>,
}

impl Client {
    /// Asks a question, and verifies the checkpoint up to which it is answered.
    ///
    /// # Errors
    /// [`QueryError`]; NOT_PERMITTED, NO_QUORUM, or NOT_FOUND if the ledger is empty.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client) -> Result<(), Box<dyn std::error::Error>> {
    /// use muniment_client::QueryOptions;
    /// use muniment_core::v1::Question;
    ///
    /// let question = Question { providers: vec!["bureau:hefei".into()], ..Question::default() };
    /// let mut answer = client.query(QueryOptions { question, ..QueryOptions::default() }).await?;
    /// // The answer is proven complete only once the last page has been read.
    /// while let Some(page) = answer.next_page().await? {
    ///     for record in page.records {
    ///         println!("{}", record.leaf);
    ///     }
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn query(&self, options: QueryOptions) -> Result<Answer, QueryError> {
        self.ask(options, false).await
    }

    /// As [`Self::query`], but any bureau may ask by a claimed time in whole UTC days, and gets others'
    /// records withheld. Do not save the answer: verifiers reject it.
    ///
    /// # Errors
    /// As [`Self::query`].
    pub async fn query_days(&self, options: QueryOptions) -> Result<Answer, QueryError> {
        self.ask(options, true).await
    }

    async fn ask(&self, options: QueryOptions, by_days: bool) -> Result<Answer, QueryError> {
        let QueryOptions { question, freshness, unproven, page_size } = options;
        let unproven = unproven || names_persons(&question);
        let request = v1::QueryRequest {
            question_digest: Bytes::copy_from_slice(&question.digest(self.trust().suite).0),
            question: Some(question),
            page_size: page_size.unwrap_or(0),
            stale_ok: freshness.into(),
            unproven,
            by_days,
            ..v1::QueryRequest::default()
        };

        let known = self.pin().await?;
        let (endpoint, first) = self.query_page(request.clone()).await?;

        let invalid = |error: String| malformed(CALL, &endpoint, FieldError::invalid("checkpoint", error));
        let checkpoint = Checkpoint::parse(&first.checkpoint).map_err(|error| invalid(error.to_string()))?;
        let size = checkpoint.body.size;
        // An old answer is complete too, but only for its own checkpoint.
        if let Some(known) = known.filter(|known| request.stale_ok.is_none() && size < known.body.size) {
            return Err(refuted(CALL, &endpoint, rolled_back(&known.body, Some(size.0))).into());
        }
        self.accept_checkpoint(CALL, &endpoint, checkpoint, Source::Receipt).await?;

        let question = request.question.clone();
        let checkpoint = first.checkpoint.to_vec();
        let head = evidence::AnswerHead { question, checkpoint, handovers: Vec::new() };
        let verifier = AnswerVerifier::new(&head, self.verifier().receipts().trust());
        let verifier =
            verifier.map_err(|failure| QueryError::Answer { endpoint: endpoint.clone(), failure })?;
        let verifier = if by_days { verifier.by_days() } else { verifier };

        Ok(Answer {
            client: self.clone(),
            request: v1::QueryRequest { tree_size: size.0, ..request },
            verifier: if unproven { verifier.unproven() } else { verifier },
            first: Some((endpoint, first)),
        })
    }

    async fn query_page(&self, request: v1::QueryRequest) -> Result<(String, v1::QueryResponse), Error> {
        let send = |mut ledger: v1::ledger_service_client::LedgerServiceClient<_>, request| async move {
            ledger.query(request).await
        };
        let Reply { response, member } = self.call(CALL, purpose_of(&request), request, send).await?;
        self.header(CALL, &member.address, response.header.clone())?;
        Ok((member.address.clone(), response))
    }
}

/// Whether a question has a person's tag, which no other bureau may see.
#[must_use]
pub const fn names_persons(question: &evidence::Question) -> bool {
    !(question.subject_tags.is_empty() && question.holder_tags.is_empty())
}

/// Any member may pass on an answer that a quorum has signed.
pub(crate) const fn purpose_of(request: &v1::QueryRequest) -> Purpose {
    if request.unproven { Purpose::Private } else { Purpose::Proven }
}

impl Answer {
    /// The next page, verified; `None` once the pages cover the checkpoint. It can be retried after an error.
    ///
    /// # Errors
    /// [`QueryError`].
    pub async fn next_page(&mut self) -> Result<Option<Page>, QueryError> {
        let Some(from) = self.verifier.next_leaf() else { return Ok(None) };
        let (endpoint, response) = match self.first.take() {
            Some(first) => first,
            None => {
                self.client.query_page(v1::QueryRequest { from_leaf: from.0, ..self.request.clone() }).await?
            }
        };

        let evidence = response.page.unwrap_or_default();
        let leaves =
            self.verifier.page(&evidence).map_err(|failure| QueryError::Answer { endpoint, failure })?;

        let size = TreeSize(self.request.tree_size);
        let records = leaves.into_iter().map(|leaf| LedgerRecord::of_answer(leaf, size)).collect();
        Ok(Some(Page { records, evidence }))
    }

    /// What is verified so far: the question, the checkpoint, and who signed.
    #[must_use]
    pub const fn verified(&self) -> &AnswerVerifier {
        &self.verifier
    }

    /// The head of a saved answer, with the handovers that any earlier trust file needs.
    ///
    /// # Errors
    /// If the handovers cannot be fetched.
    pub async fn head(&self) -> Result<evidence::AnswerHead, Error> {
        let checkpoint = &self.verifier.checkpoint().checkpoint;
        let epoch = checkpoint.body.members_epoch;
        let handovers = if epoch == 0 { None } else { Some(self.client.roster().await?) };
        let handovers = handovers.iter().flat_map(|roster| roster.handovers_to(epoch));
        Ok(evidence::AnswerHead {
            question: self.request.question.clone(),
            checkpoint: checkpoint.to_note().into_bytes(),
            handovers: handovers.map(muniment_core::handover::Handover::to_message).collect(),
        })
    }
}

impl LedgerRecord {
    /// A match of an answer whose checkpoint has this size.
    #[must_use]
    pub fn of_answer(AnswerLeaf { index, content, checked }: AnswerLeaf, size: TreeSize) -> Self {
        let (stub, record, record_digest) = (checked.stub, checked.record, checked.record_digest);
        Self { leaf: index, stub, content, record, record_digest, included_in: Some(size) }
    }
}
