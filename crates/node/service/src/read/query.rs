//! `Query`: one page of matches, with its proofs and the signatures that say it is complete.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::answer::{PAGE_RECORDS_MAX, Statement};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::retention::reaches_before;
use muniment_core::tree::TreeAt;
use muniment_core::{LeafIndex, Reason, Tree, TreeSize, v1 as evidence};
use muniment_proto::bounds::RECORDS_BYTES_MAX;
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;
use muniment_raft::{LedgerView, Matches, Unsigned};
use muniment_state_machine::{Scope, may_ask};
use tracing::instrument;

use super::leaf_reader::LeafReader;
use super::list_records::ScanLimits;
use super::proofs::{not_cosigned, prove_error, view_at_size};
use super::search::{search, search_among};
use super::{blocking, read_state};
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::rights::Reader;
use crate::scope;
use crate::service::Service;

/// How long a query waits for the index to reach the newest leaves, before it scans them instead.
const INDEX_PATIENCE: Duration = Duration::from_millis(20);

#[instrument(name = "record.query", skip_all, fields(bureau = call.caller.bureau.0))]
pub(crate) async fn query(
    service: &Arc<Service>,
    call: &Call,
    request: v1::QueryRequest,
) -> ApiResult<v1::QueryResponse> {
    let question = checked_question(service, &request)?;
    let suite = service.suite();
    let (view, size, checkpoint) = pin(service, call, &request).await?;

    let is_open = request.by_days && question.is_by_days();
    let caller = call.caller.reader();
    let is_filtered = request.unproven && caller.department.is_some() && question.is_lookup_by(caller.bureau);
    let scope =
        if is_open { Scope::Ledger } else { permitted(&view, &question, &caller, is_filtered).await? };

    let from = LeafIndex(request.from_leaf);
    if from.0 >= size.0 {
        return Err(FieldError::invalid("from_leaf", format!("is not below the tree size {size}")).into());
    }

    service.index.catch_up(size, call.deadline.within(INDEX_PATIENCE)).await;
    let records = match request.page_size as usize {
        0 => PAGE_RECORDS_MAX,
        requested => requested.min(PAGE_RECORDS_MAX),
    };

    let tree = TreeAt { suite, tree: Tree::Ledger, size };
    let index = service.index.clone();
    let own_view = Arc::clone(&view);
    let requested = question.clone();
    let searcher = caller.clone();
    let (root, mut matches) = blocking(move || {
        let limits = ScanLimits { records, bytes: RECORDS_BYTES_MAX };
        let root = tree.root(&own_view.files).map_err(prove_error)?;
        let reader = LeafReader { view: &own_view, index: &index, caller: searcher, decode: false };

        let is_shown =
            |leaf, record: Option<&_>| if is_filtered { reader.may_read(leaf, record) } else { Ok(true) };
        let matches =
            search_among(&index, &own_view, &requested, scope, from..size.next_leaf(), limits, is_shown)?;
        if scope == Scope::Authorisations {
            // With the leaf at which the page ends, since that may be the next match.
            refuse_early_citations(&reader, &requested, from..LeafIndex(matches.until.0 + 1))?;
        }
        Ok((root, matches))
    })
    .await?;

    let ledger_id = service.ledger_id;
    let digest = question.digest(suite);
    let empty =
        Statement { ledger_id, size, root, question: digest, range: from..from, count: 0, leaves: root };
    let mut page = evidence::AnswerPage::default();
    if !request.unproven {
        page.signatures = sign(service, call, (&question, &empty), scope, &mut matches).await?;
    }
    page.statement = empty.with_matches(suite, matches.until, &matches.leaves).encode();

    let header = Some(service.header_at(view.size));
    let index = service.index.clone();
    let page = blocking(move || {
        let reader = LeafReader { view: &view, index: &index, caller, decode: false };
        page.records =
            matches.leaves.iter().map(|leaf| reader.answer_record(*leaf)).collect::<ApiResult<_>>()?;
        if !matches.leaves.is_empty() {
            let hashes = tree.multiproof(&view.files, &matches.leaves).map_err(prove_error)?;
            page.hashes = hashes.iter().map(|hash| hash.0.to_vec()).collect();
        }
        Ok(page)
    });

    Ok(v1::QueryResponse {
        header,
        checkpoint: checkpoint.map(|checkpoint| checkpoint.to_note().into()).unwrap_or_default(),
        page: Some(page.await?),
        tree_size: size.0,
        next_leaf: matches.until.0,
    })
}

/// Fails unless the caller may ask the question. A filtered answer has only what the caller may read.
async fn permitted(
    view: &Arc<LedgerView>,
    question: &evidence::Question,
    caller: &Reader,
    is_filtered: bool,
) -> ApiResult<Scope> {
    if question.needs_records() && !caller.may_read_matches(question) {
        let message = format!(
            "a {}'s certificate may search only records that it may read. Name their kinds, and for reports \
             your own bureau as submitter",
            caller.role
        );
        return Err(Refused::new(Reason::NotPermitted, message));
    }

    let asked = question.clone();
    if let Some(department) = caller.department.clone().filter(|_| !is_filtered) {
        let why =
            "the question must name a party in scope as the provider or the consumer, or its authorisation";
        return read_state(Arc::clone(view), move |state| {
            department.may_ask(&asked, state).ok_or_else(|| scope::refusal(&department, why))
        })
        .await;
    }

    let bureau = caller.bureau;
    let scope = read_state(Arc::clone(view), move |state| Ok(may_ask(&asked, bureau, state))).await?;
    scope.ok_or_else(|| {
        let message = "only auditors and supervisors may ask this. Restrict the question to your own bureau as \
                       provider, consumer or submitter, or to authorisations that it is a party to";
        Refused::new(Reason::NotPermitted, message)
    })
}

/// Refuses a page with an unreadable record that cites one of the question's authorisations before the grant.
/// Conditions on its body play no part, or the refusal would reveal whether it meets them. It blocks.
fn refuse_early_citations(
    reader: &LeafReader<'_>,
    question: &evidence::Question,
    page: Range<LeafIndex>,
) -> ApiResult<()> {
    let evidence::Question { flags_any, kinds, submitters, accepted, .. } = question.clone();
    let mut citing = evidence::Question { flags_any, kinds, submitters, accepted, ..Default::default() };
    let limits = ScanLimits { records: PAGE_RECORDS_MAX, bytes: usize::MAX };

    for &grant in &question.authorisations {
        citing.authorisations = vec![grant];
        let mut range = page.start..page.end.min(LeafIndex(grant));
        while range.start < range.end {
            let found =
                search(reader.index, reader.view, &citing, Scope::Authorisations, range.clone(), limits)?;
            for leaf in found.leaves {
                if !reader.may_read_leaf(leaf)? {
                    let message = format!(
                        "leaf {leaf} cited authorisation {grant} before it was granted, and is withheld from the \
                         caller. Ask for the records that were accepted from the time of leaf {grant} on \
                         (`--accepted --since TIME`), or name your bureau as provider or consumer"
                    );
                    return Err(Refused::new(Reason::NotPermitted, message));
                }
            }
            range.start = found.until;
        }
    }
    Ok(())
}

fn checked_question(service: &Service, request: &v1::QueryRequest) -> Result<evidence::Question, FieldError> {
    let question = request.question.clone().unwrap_or_default();
    question.check().map_err(|error| FieldError::invalid(error.field, error.what).within("question"))?;

    let names_persons = !(question.subject_tags.is_empty() && question.holder_tags.is_empty());
    if names_persons && !request.unproven {
        let what = "is required with a subject or holder tag, because the members that sign an answer see \
                    its question. For a signed answer, ask by the exchange IDs found";
        return Err(FieldError::invalid("unproven", what));
    }

    if request.question_digest.is_empty() || request.question_digest[..] == question.digest(service.suite()).0
    {
        return Ok(question);
    }
    Err(FieldError::invalid("question_digest", "does not match: the question may need a newer member"))
}

/// A view, the size that the answer goes up to, and on the first page its checkpoint.
async fn pin(
    service: &Service,
    call: &Call,
    request: &v1::QueryRequest,
) -> ApiResult<(Arc<LedgerView>, TreeSize, Option<Arc<Checkpoint>>)> {
    let mut checkpoint = None;
    if request.tree_size == 0 {
        let size = service.view(request.stale_ok.into(), call.deadline).await?.size;
        if request.stale_ok.is_none() && size.0 > 0 && !service.wait_cosigned(size, call.deadline).await {
            return Err(not_cosigned(size));
        }
        let latest = service.node.cosigned().filter(|latest| latest.body.size.0 > 0);
        checkpoint =
            Some(latest.ok_or_else(|| Refused::not_found("the ledger has no cosigned records yet"))?);
    }

    let requested = checkpoint.as_ref().map_or(request.tree_size, |checkpoint| checkpoint.body.size.0);
    let (view, size) = view_at_size(service, requested, call.deadline).await?;
    Ok((view, size, checkpoint))
}

/// Collects a quorum's signatures on the page. Shortens the page if a quorum can sign only a prefix of it.
async fn sign(
    service: &Service,
    call: &Call,
    (question, empty): (&evidence::Question, &Statement),
    scope: Scope,
    matches: &mut Matches,
) -> ApiResult<Vec<evidence::AnswerSignature>> {
    loop {
        let statement = empty.with_matches(service.suite(), matches.until, &matches.leaves);
        match service.node.member()?.sign_answer(question, scope, &statement, call.deadline.left()).await {
            Ok(signatures) => return Ok(signatures),
            Err(Unsigned::Shorter(until)) => {
                matches.leaves.retain(|leaf| *leaf < until);
                matches.until = until;
            }
            Err(error) => {
                let remedy = "An unproven query needs no signatures";
                let refused = Refused::new(Reason::NoQuorum, error.to_string()).with_sentence(remedy);
                if !reaches_before(question, service.node.view()?.state.expired_before()) {
                    return Err(refused);
                }

                let cause =
                    "The question reaches below the floor, where other members may have deleted reports";
                return Err(refused.with_sentence(cause));
            }
        }
    }
}
