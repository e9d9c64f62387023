//! A read replica forwards writes and queries for signed answers to its member, in the caller's name. The
//! member refuses whatever needs an administrator.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::HeaderValue;
use muniment_core::{ActsFor, BureauNumber, Hash, Reason};
use muniment_peer::MemberLink;
use muniment_peer::tls::{ConnectionInfo, Role};
use muniment_proto::bounds::REQUEST_BYTES_MAX;
use muniment_proto::v1;
use prost::Message as _;
use tonic::Status;

use crate::caller::{Caller, Forwarded, hash_of};
use crate::permissions;
use crate::read_budget::{Lane, Lease};
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;

/// Names the caller as `BUREAU/ROLE[+ENTRY...]/NAME[/KEY]`. A member trusts it only from its own bureau's replicas.
/// The scope is part of the role, so that a member which does not know scopes refuses the call.
const HEADER: &str = "muniment-forwarded-for";

/// The caller in whose name a replica has forwarded a request, if it has.
///
/// It has a service's rights at most: every replica has the connection's key, and could name anyone.
pub(crate) fn original_caller(request: &Request) -> Option<Caller> {
    let header = request.headers().get(HEADER).filter(|_| permissions::is_forwarded(request.uri().path()))?;
    let mut parts = header.to_str().ok()?.splitn(4, '/');
    let bureau = parts.next()?.parse().ok()?;
    let role = parts.next()?;
    let name = parts.next()?;
    let (role, acts_for) = match role.split_once('+') {
        Some((role, entries)) => (role, Some(ActsFor::decode(&entries.replace('+', "/")).ok()?)),
        None => (role, None),
    };
    let role = Role::of_segment(role).filter(|role| *role != Role::Node)?;
    // Other characters could make the name look like further fields of a log line.
    name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-:".contains(&byte)).then_some(())?;

    let replica = request.extensions().get::<ConnectionInfo>()?;
    let forwarded = Forwarded {
        address: replica.remote_address,
        key: Hash(replica.identity.as_ref()?.key),
        claims_admin: role == Role::Admin,
    };

    Some(Caller {
        bureau: BureauNumber(bureau),
        role: if role == Role::Admin { Role::Client } else { role },
        name: name.to_owned(),
        acts_for,
        key: parts.next().and_then(hash_of),
        forwarded: Some(forwarded),
    })
}

/// The value of [`HEADER`]. An outside caller's name identifies its certificate, so it needs no key.
fn header_of(caller: &Caller) -> Option<HeaderValue> {
    let key = caller.key.filter(|_| caller.outside_certificate().is_none());
    let key = key.map(|key| format!("/{key}")).unwrap_or_default();
    let scope = caller.acts_for.as_ref().map(|scope| format!("+{}", scope.encode().replace('/', "+")));
    let scope = scope.unwrap_or_default();

    format!("{}/{}{scope}/{}{key}", caller.bureau, caller.role, caller.name).try_into().ok()
}

/// A replica's middleware, which forwards the calls that need its member. It runs after request validation.
pub(crate) async fn middleware(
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
        // Skip the five-byte gRPC frame header. The replica itself refuses a query that cannot be decoded.
        let query = body.get(5..).and_then(|message| v1::QueryRequest::decode(message).ok());
        request = Request::from_parts(head, body.into());
        if query.is_none_or(|query| query.unproven) {
            return next.run(request).await;
        }
    }

    forward(link.as_deref(), request).await.unwrap_or_else(|refused| Status::from(refused).into_http())
}

async fn forward(link: Option<&MemberLink>, mut request: Request) -> ApiResult<Response> {
    let offline = || {
        Refused::new(
            Reason::Halted,
            "this replica runs offline and serves only reads and unproven queries; call a member",
        )
    };
    let link = link.ok_or_else(offline)?;

    let name = request.extensions().get::<Call>().and_then(|call| header_of(&call.caller));
    // This replaces the header if the caller sent one.
    request
        .headers_mut()
        .insert(HEADER, name.ok_or_else(|| Refused::internal("the call was not validated"))?);

    // The response to a read arrives in this node's memory.
    if permissions::lane_of(request.uri().path()).is_some_and(|lane| lane != Lane::Writes) {
        Lease::current()?.take_turn().await?;
    }

    match link.forward(request.map(tonic::body::Body::new)).await {
        Ok(response) => Ok(response.map(axum::body::Body::new)),
        Err(error) if error.was_sent => Err(Refused::new(Reason::OutcomeUnknown, error.to_string())),
        Err(error) => Err(Refused::new(Reason::MemberNotCaughtUp, error.to_string())),
    }
}
