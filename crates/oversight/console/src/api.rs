//! The API that the page calls. Ledger methods pass through as protobuf, unverified; the rest use JSON.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::middleware::from_fn;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::{Extension, Router};
use bytes::Bytes;
use muniment_client::{Client, RawRead};
use muniment_proto::header::Freshness;
use muniment_proto::v1::Proposal;
use muniment_reader::{Ledger, Proof};
use muniment_sharing::Sharing;
use muniment_sharing::waiting::Deadlines;
use serde::Serialize;
use serde_json::{Value, json};

use crate::console::Staff;
use crate::failure::{Failure, FailureClass};
use crate::store::SharedStore;
use crate::{assets, gzip, results, sharing};

/// How the pages reach the ledger.
#[derive(Clone, Debug)]
pub struct Api {
    /// The connection, whose certificate decides what can be read.
    pub client: Client,
    /// The name of its context, which the pages show.
    pub context: String,
    /// How fresh each read must be.
    pub freshness: Freshness,
    /// How many working days the bureau has for its replies.
    pub deadlines: Deadlines,
    /// The store of results, if there is one. The caller runs its follower.
    pub store: Option<Arc<SharedStore>>,
}

pub(crate) type Shared = State<Arc<Api>>;

impl Api {
    /// The pages, and the calls that only read.
    pub(crate) fn routes(self) -> Result<Router, crate::Error> {
        Ok(assets::routes().map_err(crate::Error::Pages)?.merge(reads(self)))
    }

    pub(crate) const fn ledger(&self, unproven: bool) -> Ledger<'_> {
        let proof = if unproven { Proof::List } else { Proof::Quorum };
        Ledger { client: &self.client, freshness: self.freshness, proof }
    }

    pub(crate) async fn sharing(&self) -> muniment_sharing::Result<Sharing<'_>> {
        Box::pin(Sharing::open(&self.client, self.freshness)).await
    }
}

fn reads(api: Api) -> Router {
    Router::new()
        .route("/api/context", post(describe))
        .route("/api/members", post(members))
        .route("/api/is-old", post(is_old))
        .route("/api/proposals", post(proposals))
        .route("/api/reconcile", post(results::reconcile))
        .route("/api/effectiveness", post(results::effectiveness))
        .route("/api/findings", post(results::findings))
        .route("/api/inbox", post(results::inbox))
        .route("/api/cases", post(results::cases))
        .route("/api/views", post(results::views))
        .route("/api/bureau-names", post(results::bureau_names))
        .route("/api/corrected-matches", post(results::corrected_matches))
        .route("/api/review", post(results::review))
        .merge(sharing::routes())
        .route("/api/{method}", post(relay))
        .layer(from_fn(gzip::json))
        .with_state(Arc::new(api))
}

/// The trust file is the context's own, never a node's.
async fn describe(State(api): Shared, staff: Option<Extension<Staff>>) -> Result<Response, Failure> {
    respond(&json!({
        "name": api.context,
        "bureau": api.client.bureau().map(|bureau| bureau.0),
        "stale": api.freshness != Freshness::Linearizable,
        "trust": api.client.trust().to_json(),
        "utc_offset_minutes": chrono::Local::now().offset().local_minus_utc() / 60,
        "console": staff.map(|Extension(staff)| staff),
    }))
}

/// Whether earlier releases may have imported names in other spellings.
async fn is_old(State(api): Shared) -> Result<Response, Failure> {
    respond(&api.ledger(false).is_old().await)
}

/// The proposals of the last 30 days, by one member's word.
async fn proposals(State(api): Shared) -> Result<Response, Failure> {
    let known = api.client.proposals(api.freshness).await?;
    let json = |Proposal { approvals, adopted_leaf_index, .. }: &Proposal| {
        let (leaf, bureaus) =
            (approvals.first()?.leaf_index, Vec::from_iter(approvals.iter().map(|it| it.bureau)));
        Some(json!({"leaf": leaf, "approvals": bureaus, "adopted_leaf": adopted_leaf_index}))
    };
    respond(
        &json!({"needed": known.needed, "proposals": known.proposals.iter().filter_map(json).collect::<Value>()}),
    )
}

/// Each endpoint's progress. The client compares each checkpoint with its pin, and so notices a fork.
async fn members(State(api): Shared) -> Result<Response, Failure> {
    let states = api.client.progress().await.into_iter().map(|(endpoint, state)| match state {
        Ok((header, checkpoint)) => json!({
            "endpoint": endpoint,
            "node_id": header.node_id.0,
            "leader_id": header.leader.map(|leader| leader.node_id.0),
            "tree_size": header.size.0,
            "checkpoint_size": checkpoint.body.size.0,
        }),
        Err(error) => json!({"endpoint": endpoint, "error": Failure::from(error).0}),
    });
    respond(&states.collect::<Value>())
}

async fn relay(State(api): Shared, Path(name): Path<String>, request: Bytes) -> Result<Bytes, Failure> {
    let unknown = || {
        Failure::new(
            StatusCode::NOT_FOUND,
            FailureClass::NotFound,
            format!("the explorer does not relay {name:?}"),
        )
    };
    Ok(api.client.read_raw(RawRead::named(&name).ok_or_else(unknown)?, request).await?)
}

pub(crate) fn respond(result: &impl Serialize) -> Result<Response, Failure> {
    Ok(([(header::CONTENT_TYPE, "application/json")], serde_json::to_vec(result)?).into_response())
}
