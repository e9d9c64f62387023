//! `GetRecord`: one record by leaf, by digest or by its submission.

use std::sync::Arc;

use muniment_core::follow_up::ToldClosing;
use muniment_core::tree::TreeAt;
use muniment_core::{Kind, LeafIndex, Tree, v1 as records};
use muniment_proto::proof::InclusionProof;
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1;
use muniment_raft::LedgerView;
use tracing::instrument;

use crate::read::blocking;
use crate::read::leaf_reader::LeafReader;
use crate::read::proofs::prove_error;
use crate::read::secondary_index::IndexKey;
use crate::read_budget::Lease;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

#[instrument(name = "record.get", skip_all, fields(bureau = call.caller.bureau.0, leaf))]
pub(crate) async fn get_record(
    service: &Arc<Service>,
    call: &Call,
    request: v1::GetRecordRequest,
) -> ApiResult<v1::GetRecordResponse> {
    let name = RecordName::try_from(request.name)?;
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let leaf = find(service, call, &view, name).await?;
    tracing::Span::current().record("leaf", leaf.0);

    let own_view = Arc::clone(&view);
    let index = service.index.clone();
    let caller = call.caller.reader();
    let (record, told) = blocking(move || {
        let reader = LeafReader { view: &own_view, index: &index, caller, decode: request.decode };
        let stub = reader.stub(leaf)?;
        // A limited certificate learns nothing of cases.
        let is_closing = stub.kind == Kind::CaseClosed.number()
            && reader.caller.may_read(Kind::CaseClosed, stub.submitter);
        Ok((reader.stored(leaf, &stub)?, if is_closing { told_closing(&reader, leaf)? } else { None }))
    })
    .await?;

    let proof = if request.prove { proof(service, &view, leaf)? } else { None };
    let header = Some(service.header_at(view.size));
    Ok(v1::GetRecordResponse {
        header,
        record: Some(record),
        proof: proof.map(Into::into),
        dismissal: told.as_ref().and_then(dismissal),
        upholding: told.as_ref().and_then(upholding),
    })
}

fn told_closing(reader: &LeafReader<'_>, closing: LeafIndex) -> ApiResult<Option<ToldClosing>> {
    let caller = reader.caller.bureau;
    let told = reader
        .view
        .state
        .read(|state| muniment_state_machine::told_closing(reader, closing, caller, state))?;
    let Some(mut told) = told? else { return Ok(None) };

    // A department learns only of its own records.
    for leaves in [&mut told.leaves, &mut told.corrections] {
        for leaf in std::mem::take(leaves) {
            leaves.extend(reader.may_read_leaf(leaf)?.then_some(leaf));
        }
    }
    Ok(Some(told).filter(|told| !told.leaves.is_empty()))
}

fn dismissal(told: &ToldClosing) -> Option<v1::Dismissal> {
    (told.outcome == records::Result::Dismissed).then(|| v1::Dismissal {
        bureau: told.bureau.0,
        finding_type: told.kind.name().to_owned(),
        leaves: told.leaves.iter().map(|leaf| leaf.0).collect(),
    })
}

fn upholding(told: &ToldClosing) -> Option<v1::Upholding> {
    let partly = match told.outcome {
        records::Result::Upheld => false,
        records::Result::PartlyUpheld => true,
        records::Result::Dismissed | records::Result::Unspecified => return None,
    };

    Some(v1::Upholding {
        bureau: told.bureau.0,
        finding_type: told.kind.name().to_owned(),
        leaves: told.leaves.iter().map(|leaf| leaf.0).collect(),
        corrections: told.corrections.iter().map(|leaf| leaf.0).collect(),
        partly,
    })
}

async fn find(
    service: &Service,
    call: &Call,
    view: &Arc<LedgerView>,
    name: RecordName,
) -> ApiResult<LeafIndex> {
    let (key, what) = match name {
        RecordName::Leaf(leaf) => return Ok(leaf),
        RecordName::Digest(digest) => (IndexKey::Digest(digest), "record with that digest"),
        RecordName::Submission { submitter, request_id, position } => {
            (IndexKey::Submission { submitter, request_id, position }, "such record of that submission")
        }
    };

    // Writes search the index too, so it takes no turn itself.
    Lease::current()?.take_turn().await?;
    let found = service.index.find(key, view, call.deadline).await?;
    found.ok_or_else(|| Refused::not_found(format!("there is no {what} in a ledger of {} leaves", view.size)))
}

/// The leaf's path under the newest cosigned checkpoint; none while no such checkpoint covers it.
fn proof(service: &Service, view: &LedgerView, leaf: LeafIndex) -> ApiResult<Option<InclusionProof>> {
    let Some(checkpoint) = service.node.cosigned().filter(|checkpoint| checkpoint.body.size.0 > leaf.0)
    else {
        return Ok(None);
    };
    let suite = service.suite();
    let size = checkpoint.body.size;
    let path = TreeAt { suite, tree: Tree::Ledger, size }.inclusion_path(&view.files, leaf);
    let path = path.map_err(prove_error)?;
    let leaf_hash = view.files.node(0, leaf.0)?;
    Ok(Some(InclusionProof { leaf, size, leaf_hash, path }))
}
