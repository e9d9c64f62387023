//! The API that the page calls. Ledger methods pass through as protobuf, unverified; the rest use JSON.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use bytes::Bytes;
use muniment_client::{Client, Error, RawRead};
use serde_json::{Value, json};

use super::results;
use crate::commands::{query, stale};
use crate::exit::{Exit, Missing};
use crate::failure;

pub(super) struct Api {
    pub(super) client: Client,
    context: String,
}

pub(super) type Shared = State<Arc<Api>>;

pub(super) fn routes(client: Client, context: String) -> Router {
    Router::new()
        .route("/api/context", post(describe))
        .route("/api/members", post(members))
        .route("/api/is-old", post(is_old))
        .route("/api/reconcile", post(results::reconcile))
        .route("/api/effectiveness", post(results::effectiveness))
        .route("/api/findings", post(results::findings))
        .route("/api/inbox", post(results::inbox))
        .route("/api/cases", post(results::cases))
        .route("/api/views", post(results::views))
        .route("/api/bureau-names", post(results::bureau_names))
        .route("/api/corrected-matches", post(results::corrected_matches))
        .route("/api/review", post(results::review))
        .route("/api/{method}", post(relay))
        .with_state(Arc::new(Api { client, context }))
}

/// The trust file is the context's own, never a node's.
async fn describe(State(api): Shared) -> Response {
    let (bureau, trust) = (api.client.bureau().map(|bureau| bureau.0), api.client.trust().to_json());
    respond(&json!({"name": api.context, "bureau": bureau, "stale": stale::is_allowed(), "trust": trust}))
}

/// Whether earlier releases may have imported names in other spellings.
async fn is_old(State(api): Shared) -> Response {
    respond(&query::is_old(&api.client).await.into())
}

/// Each endpoint's progress. The client compares each checkpoint with its pin, and so notices a fork.
async fn members(State(api): Shared) -> Response {
    let states = api.client.progress().await.into_iter().map(|(endpoint, state)| match state {
        Ok((header, checkpoint)) => json!({
            "endpoint": endpoint,
            "node_id": header.node_id.0,
            "leader_id": header.leader.map(|leader| leader.node_id.0),
            "tree_size": header.size.0,
            "checkpoint_size": checkpoint.body.size.0,
        }),
        Err(error) => json!({"endpoint": endpoint, "error": Failure::from(error).describe().1}),
    });
    respond(&states.collect())
}

async fn relay(State(api): Shared, Path(name): Path<String>, request: Bytes) -> Result<Bytes, Failure> {
    let method =
        RawRead::named(&name).ok_or_else(|| Missing(format!("the explorer does not relay {name:?}")))?;
    Ok(api.client.read_raw(method, request).await?)
}

fn respond(value: &Value) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], value.to_string()).into_response()
}

pub(super) struct Failure(anyhow::Error);

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl Failure {
    /// The classes are those of the command line's exit codes.
    fn describe(&self) -> (StatusCode, Value) {
        let (status, class) = match Exit::of(&self.0) {
            Exit::Malformed => (StatusCode::BAD_REQUEST, "malformed"),
            Exit::NotPermitted => (StatusCode::FORBIDDEN, "not_permitted"),
            Exit::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            Exit::Undecidable => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
            Exit::Tampered => (StatusCode::BAD_GATEWAY, "tampered"),
            _ => (StatusCode::BAD_GATEWAY, "other"),
        };
        let call = self.0.downcast_ref::<Error>();
        let (reason, advice) =
            (call.and_then(Error::reason).map(|reason| reason.name()), call.map(Error::advice));
        (
            status,
            json!({"class": class, "reason": reason, "message": failure::message(&self.0), "advice": advice}),
        )
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let (status, error) = self.describe();
        (status, respond(&error)).into_response()
    }
}
