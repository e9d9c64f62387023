//! Writes, operators' calls and queries for signed answers that reach a read replica go on to its member, in the caller's name.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::HeaderValue;
use muniment_core::{BureauNumber, Reason};
use muniment_peer::MemberLink;
use muniment_peer::tls::Role;
use muniment_proto::bounds::REQUEST_BYTES_MAX;
use muniment_proto::v1;
use prost::Message as _;
use tonic::Status;

use crate::caller::Caller;
use crate::gate::Call;
use crate::permissions;
use crate::refused::{Answer, Refused};

/// Names the caller as `BUREAU/ROLE/NAME`. A member believes it only from its own bureau's replicas.
const HEADER: &str = "muniment-forwarded-for";

/// The caller in whose name a replica has forwarded a request, if it has.
pub(crate) fn original_caller(request: &Request) -> Option<Caller> {
    let header = request.headers().get(HEADER).filter(|_| permissions::is_forwarded(request.uri().path()))?;
    parse(header.to_str().ok()?)
}

fn parse(text: &str) -> Option<Caller> {
    let mut parts = text.splitn(3, '/');
    let (bureau, role, name) = (parts.next()?.parse().ok()?, parts.next()?, parts.next()?);
    let role = Role::ALL.into_iter().find(|known| known.segment() == role)?;
    Some(Caller { bureau: BureauNumber(bureau), role, name: name.to_owned() })
}

/// A replica's layer behind the gate.
pub(crate) async fn pass(
    State(link): State<Option<Arc<MemberLink>>>,
    mut request: Request,
    next: Next,
) -> Response {
    if !permissions::is_forwarded(request.uri().path()) {
        return next.run(request).await;
    }
    if request.uri().path() == permissions::QUERY {
        let (head, body) = request.into_parts();
        let body = axum::body::to_bytes(body, REQUEST_BYTES_MAX).await.unwrap_or_default();
        // After the five bytes of a gRPC frame. What cannot be decoded is refused here.
        let query = body.get(5..).and_then(|message| v1::QueryRequest::decode(message).ok());
        request = Request::from_parts(head, body.into());
        if query.is_none_or(|query| query.unproven) {
            return next.run(request).await;
        }
    }
    forward(link.as_deref(), request).await.unwrap_or_else(|refused| Status::from(refused).into_http())
}

async fn forward(link: Option<&MemberLink>, mut request: Request) -> Answer<Response> {
    let offline = || {
        Refused::new(
            Reason::Halted,
            "this replica runs offline and serves only reads and unproven queries; call a member",
        )
    };
    let link = link.ok_or_else(offline)?;
    let name = |Call { caller, .. }: &Call| format!("{}/{}/{}", caller.bureau, caller.role, caller.name);
    let name = request.extensions().get().and_then(|call| HeaderValue::try_from(name(call)).ok());
    // It replaces any that the caller sent.
    request
        .headers_mut()
        .insert(HEADER, name.ok_or_else(|| Refused::internal("the call was not validated"))?);
    match link.forward(request.map(tonic::body::Body::new)).await {
        Ok(response) => Ok(response.map(axum::body::Body::new)),
        Err(error) if error.was_sent => Err(Refused::new(Reason::OutcomeUnknown, error.to_string())),
        Err(error) => Err(Refused::new(Reason::MemberNotCaughtUp, error.to_string())),
    }
}
