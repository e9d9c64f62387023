//! Evidence: receipts, checkpoints, inclusion and consistency.

use std::sync::Arc;
use std::time::Instant;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::tree::{ProveError, TreeAt};
use muniment_core::{LeafIndex, Reason, Stub, Tree, TreeSize};
use muniment_proto::field_error::FieldError;
use muniment_proto::header::Freshness;
use muniment_proto::proof::{ConsistencyProof, InclusionProof, PageProof};
use muniment_proto::v1;
use muniment_raft::{LedgerView, ProvenReceipt, ReceiptError};
use muniment_storage::StorageError;
use tracing::instrument;

use crate::deadline::Deadline;
use crate::read::blocking;
use crate::read::leaf_reader::LeafReader;
use crate::read_budget::Lease;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

/// The receipt of a leaf, once it is cosigned.
#[instrument(name = "proof.inclusion", skip_all, fields(bureau = call.caller.bureau.0, leaf = request.leaf_index))]
pub(crate) async fn get_receipt(
    service: &Arc<Service>,
    call: &Call,
    request: v1::GetReceiptRequest,
) -> ApiResult<v1::GetReceiptResponse> {
    let leaf = LeafIndex(request.leaf_index);
    let view = view_covering(service, leaf, call.deadline).await?;
    LeafReader::of_node(&view, &service.index).ensure_exists(leaf)?;
    if !service.wait_cosigned(TreeSize::after(leaf), call.deadline).await {
        return Err(not_cosigned(TreeSize::after(leaf)));
    }

    // A call must not wait for its turn with a receipt in memory.
    Lease::current()?.take_turn().await?;
    let ProvenReceipt { mut receipt, mut text, record } =
        make_receipt(service, leaf, request.trusted_epoch).await.map_err(|error| match error {
            ReceiptError::Storage(error) => LeafReader::of_node(&view, &service.index).refusal(error),
            other => other.into(),
        })?;
    let own_view = Arc::clone(&view);
    let index = service.index.clone();
    let caller = call.caller.reader();
    let may_read = blocking(move || {
        LeafReader { view: &own_view, index: &index, caller, decode: false }.may_read(leaf, record.as_ref())
    })
    .await?;

    if !may_read {
        let checked = receipt.leaf.check(service.suite(), &service.ledger_id);
        let checked =
            checked.map_err(|error| Refused::internal(format!("cannot withhold leaf {leaf}: {error}")))?;
        receipt.leaf.withhold(&checked);
        text = receipt.encode();
    }

    Ok(v1::GetReceiptResponse {
        header: Some(service.header_at(view.size.max(receipt.checkpoint.body.size))),
        receipt: text.into(),
        checkpoint_size: receipt.checkpoint.body.size.0,
        withheld: !may_read,
        consistency: consistency(service, request.pinned_size, &receipt.checkpoint),
    })
}

/// The proofs that lead from a client's pin to the checkpoint of its receipt.
pub(crate) fn consistency(service: &Service, pinned_size: u64, to: &Checkpoint) -> Vec<v1::ConsistencyPath> {
    let Ok(view) = service.node.view() else { return Vec::new() };
    service.receipt_proofs.leading_to((service.suite(), &view.files), TreeSize(pinned_size), to.body.size)
}

/// Builds the receipt of a leaf that a cosigned checkpoint covers, with the handovers after `trusted_epoch`.
async fn make_receipt(
    service: &Service,
    leaf: LeafIndex,
    trusted_epoch: u64,
) -> Result<ProvenReceipt, ReceiptError> {
    let started = Instant::now();
    let receipt = service.node.receipt(leaf).await;
    service.metrics.observe_receipt(started.elapsed());

    let mut receipt = receipt?;
    receipt.shorten(trusted_epoch);
    Ok(receipt)
}

#[instrument(name = "proof.inclusion", skip_all, fields(leaf = request.leaf_index, size = request.tree_size))]
pub(crate) async fn get_inclusion_proof(
    service: &Arc<Service>,
    call: &Call,
    request: v1::GetInclusionProofRequest,
) -> ApiResult<v1::GetInclusionProofResponse> {
    let v1::GetInclusionProofRequest { leaf_index, tree_size } = request;
    if tree_size != 0 && leaf_index >= tree_size {
        return Err(FieldError::invalid("leaf_index", "is not below tree_size").into());
    }

    let (view, size) = view_at_size(service, tree_size, call.deadline).await?;
    let leaf = LeafIndex(leaf_index);
    if leaf.0 >= size.0 {
        return Err(Refused::not_found(format!("leaf {leaf} is not below the cosigned size {size}")));
    }

    let path = TreeAt { suite: service.suite(), tree: Tree::Ledger, size }.inclusion_path(&view.files, leaf);
    let path = path.map_err(prove_error)?;
    let stub: [u8; Stub::LENGTH] = view.files.stub(leaf)?;
    let leaf_hash = service.suite().leaf(Tree::Ledger, &stub);

    let proof = InclusionProof { leaf, size, leaf_hash, path };
    let header = Some(service.header_at(view.size.max(size)));
    Ok(v1::GetInclusionProofResponse { header, proof: Some(proof.into()) })
}

/// Proves that one tree is a prefix of a larger one.
#[instrument(name = "proof.consistency", skip_all, fields(from = request.from_size, to = request.to_size))]
pub(crate) async fn get_consistency_proof(
    service: &Arc<Service>,
    call: &Call,
    request: v1::GetConsistencyProofRequest,
) -> ApiResult<v1::GetConsistencyProofResponse> {
    let v1::GetConsistencyProofRequest { from_size, to_size } = request;
    if from_size == 0 {
        return Err(FieldError::missing("from_size").into());
    }
    if to_size != 0 && from_size > to_size {
        return Err(FieldError::invalid("from_size", "is above to_size").into());
    }

    let (view, to) = view_at_size(service, to_size, call.deadline).await?;
    let from = TreeSize(from_size);
    if from > to {
        return Err(Refused::not_found(format!(
            "the latest cosigned checkpoint has {to} leaves, fewer than {from}"
        )));
    }

    let tree = TreeAt { suite: service.suite(), tree: Tree::Ledger, size: to };
    let path = tree.consistency_path(&view.files, from).map_err(prove_error)?;
    let header = service.header_at(view.size.max(to));
    Ok(ConsistencyProof { from, to, path }.into_response(header))
}

/// The newest cosigned checkpoint, with at least `min_size` leaves.
pub(crate) async fn get_checkpoint(
    service: &Arc<Service>,
    call: &Call,
    request: v1::GetCheckpointRequest,
) -> ApiResult<v1::GetCheckpointResponse> {
    // Fail while the node is recovering: it has not yet loaded the checkpoints that it signed before.
    service.node.view()?;

    let size = TreeSize(request.min_size);
    if size.0 > 0 && !service.wait_cosigned(size, call.deadline).await {
        return Err(not_cosigned(size));
    }
    let checkpoint = service.node.cosigned();
    let checkpoint = checkpoint.ok_or_else(|| Refused::not_found("no checkpoint is cosigned yet"))?;

    Ok(v1::GetCheckpointResponse {
        header: Some(service.header()),
        checkpoint: checkpoint.to_note().into(),
        size: checkpoint.body.size.0,
    })
}

/// The multiproof for those of the ascending `records` that a checkpoint covers. `None` if it covers none.
pub(crate) async fn page_proof(
    service: &Service,
    records: &[v1::StoredRecord],
    checkpoint: &Arc<Checkpoint>,
) -> ApiResult<Option<v1::PageProof>> {
    let size = checkpoint.body.size;
    let leaves = records.iter().map(|record| LeafIndex(record.leaf_index));
    let leaves: Vec<LeafIndex> = leaves.take_while(|leaf| leaf.0 < size.0).collect();
    if leaves.is_empty() {
        return Ok(None);
    }

    let view = service.node.view()?;
    let tree = TreeAt { suite: service.suite(), tree: Tree::Ledger, size };
    // Widely spread leaves need a thousand reads or more.
    let hashes = blocking(move || tree.multiproof(&view.files, &leaves).map_err(prove_error)).await?;
    Ok(Some(PageProof { checkpoint: Checkpoint::clone(checkpoint), hashes }.into()))
}

/// A view that includes `leaf`, if it exists. Leaves never change, so a local view that has it is enough.
async fn view_covering(service: &Service, leaf: LeafIndex, deadline: Deadline) -> ApiResult<Arc<LedgerView>> {
    let view = service.node.view()?;
    if view.size.0 > leaf.0 {
        return Ok(view);
    }
    service.view(Freshness::Linearizable, deadline).await
}

/// A view with at least the requested size, and that size. 0 means the newest cosigned size.
pub(super) async fn view_at_size(
    service: &Service,
    requested: u64,
    deadline: Deadline,
) -> ApiResult<(Arc<LedgerView>, TreeSize)> {
    let view = service.node.view()?;
    if requested == 0 {
        let checkpoint = service.node.cosigned();
        let checkpoint = checkpoint.ok_or_else(|| Refused::not_found("no checkpoint is cosigned yet"))?;
        return Ok((view, checkpoint.body.size));
    }

    let size = TreeSize(requested);
    if size <= view.size {
        return Ok((view, size));
    }

    let view = service.view(Freshness::Linearizable, deadline).await?;
    if size > view.size {
        return Err(service.beyond_tree("tree size", requested, view.size));
    }
    Ok((view, size))
}

pub(super) fn not_cosigned(size: TreeSize) -> Refused {
    let message = format!(
        "no checkpoint of {size} leaves was cosigned within 90 % of the call's deadline; the records are \
         still durable"
    );
    Refused::new(Reason::NoQuorum, message)
}

/// Converts the error for a proof that cannot be built from this node's files.
pub(crate) fn prove_error(error: ProveError<StorageError>) -> Refused {
    match error {
        ProveError::Read(error) => error.into(),
        other => {
            tracing::error!(error = %other, "cannot build a proof");
            Refused::internal("the proof cannot be built")
        }
    }
}
