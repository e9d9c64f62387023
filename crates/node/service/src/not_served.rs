//! The one correction that a `reporter` may submit: that it did not serve what it had recorded.

use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, Reason, Stub, not_served, record, v1};
use muniment_peer::tls::Role;
use muniment_proto::field_error::FieldError;

use crate::caller::Caller;
use crate::service::Service;

/// Whether a record is that correction, of what could be a permit of the caller's bureau.
///
/// # Errors
/// If this node cannot read the report's stub yet.
pub(crate) fn is_by_reporter(
    service: &Service,
    caller: &Caller,
    record: &v1::Record,
) -> Result<bool, FieldError> {
    let Some(Body::Corrected(corrected)) = &record.body else { return Ok(false) };
    let Some((kind, target)) = not_served::kind_of(corrected).zip(corrected.target) else { return Ok(false) };
    if caller.role != Role::Reporter {
        return Ok(false);
    }

    let Some(stub) = stub(service, LeafIndex(target.index)) else {
        let detail = "is a leaf that this member does not have; use another member";
        return Err(FieldError::new(Reason::MemberNotCaughtUp, "record.corrected.target", detail));
    };

    // Whoever reads the report must be able to read this.
    let is_as_visible = record::is_confidential(record) == stub.confidential;
    Ok(is_as_visible && stub.kind == kind.number() && not_served::may_be_permit(&stub, caller.bureau))
}

fn stub(service: &Service, leaf: LeafIndex) -> Option<Stub> {
    let view = service.node.view().ok().filter(|view| leaf < view.size.next_leaf())?;
    Stub::decode(&view.files.stub(leaf).ok()?).ok()
}
