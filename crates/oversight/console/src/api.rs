//! The API that the page calls. Ledger methods pass through as protobuf, unverified; the rest use JSON.

use std::sync::Arc;

use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::middleware::from_fn;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::{Extension, Router};
use bytes::Bytes;
use muniment_client::{Client, RawRead};
use muniment_core::ActsFor;
use muniment_proto::header::Freshness;
use muniment_proto::v1::Proposal;
use muniment_reader::{Ledger, Proof};
use muniment_sharing::Sharing;
use muniment_sharing::waiting::Deadlines;
use serde::Serialize;

use crate::console::Staff;
use crate::failure::{Failure, FailureClass, Problem};
use crate::store::SharedStore;
use crate::{assets, gzip, results, screen, sharing};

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
    /// The role in a console's certificate, which limits what its staff can write.
    pub certificate_role: Option<String>,
}

/// The API of one call. The routes have no state, so a handler can reach the ledger only in its caller's scope.
pub(crate) type Shared = Extension<Arc<Api>>;

/// The pages, and the calls that only read. A layer must give each call its [`Shared`].
pub(crate) fn routes() -> Result<Router, crate::Error> {
    Ok(assets::routes().map_err(crate::Error::Pages)?.merge(reads()))
}

impl Api {
    /// The API of a department's staff. It has no store, because that holds the other departments' records too.
    pub(crate) fn narrowed_to(&self, acts_for: &ActsFor) -> Self {
        Self { client: self.client.narrowed_to(acts_for.clone()), store: None, ..self.clone() }
    }

    pub(crate) const fn ledger(&self, unproven: bool) -> Ledger<'_> {
        let proof = if unproven { Proof::List } else { Proof::Quorum };
        Ledger { client: &self.client, freshness: self.freshness, proof }
    }

    pub(crate) async fn sharing(&self) -> muniment_sharing::Result<Sharing<'_>> {
        Box::pin(Sharing::open(&self.client, self.freshness)).await
    }
}

fn reads() -> Router {
    Router::new()
        .route("/api/context", post(describe))
        .route("/api/members", post(members))
        .route("/api/is-old", post(is_old))
        .route("/api/floor", post(floor))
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
        .route("/api/screen", post(screen::screen))
        .merge(sharing::routes())
        .route("/api/{method}", post(relay))
        .layer(from_fn(gzip::json))
}

/// The context with which the program reads.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ContextJson<'a> {
    name: &'a str,
    bureau: Option<u32>,
    /// The scope of a department's person or certificate.
    acts_for: Option<&'a [String]>,
    stale: bool,
    /// The text of the context's own trust file, never a node's.
    trust: String,
    /// That of the zone in which the program counts days.
    utc_offset_minutes: i32,
    /// The plain explorer has nobody, and cannot write.
    console: Option<Staff>,
}

async fn describe(Extension(api): Shared, staff: Option<Extension<Staff>>) -> Result<Response, Failure> {
    respond_sorted(&ContextJson {
        name: &api.context,
        bureau: api.client.bureau().map(|bureau| bureau.0),
        acts_for: api.client.acts_for().map(ActsFor::entries),
        stale: api.freshness != Freshness::Linearizable,
        trust: api.client.trust().to_json(),
        utc_offset_minutes: chrono::Local::now().offset().local_minus_utc() / 60,
        console: staff.map(|Extension(staff)| staff),
    })
}

/// Whether earlier releases may have imported names in other spellings.
async fn is_old(Extension(api): Shared) -> Result<Response, Failure> {
    respond(&api.ledger(false).is_old().await)
}

/// The time before which reports are expired, or 0.
async fn floor(Extension(api): Shared) -> Result<Response, Failure> {
    respond(&api.client.floor(api.freshness).await?.0)
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ProposalsJson {
    needed: u32,
    proposals: Vec<ProposalJson>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct ProposalJson {
    leaf: u64,
    /// The bureaus that approved it.
    approvals: Vec<u32>,
    adopted_leaf: Option<u64>,
}

/// The proposals of the last 30 days, by one member's word.
async fn proposals(Extension(api): Shared) -> Result<Response, Failure> {
    let known = api.client.proposals(api.freshness).await?;

    let proposals =
        known.proposals.iter().filter_map(|Proposal { approvals, adopted_leaf_index, .. }| {
            Some(ProposalJson {
                leaf: approvals.first()?.leaf_index,
                approvals: approvals.iter().map(|approval| approval.bureau).collect(),
                adopted_leaf: *adopted_leaf_index,
            })
        });
    respond_sorted(&ProposalsJson { needed: known.needed, proposals: proposals.collect() })
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(untagged)]
pub(crate) enum MemberJson {
    Reached { endpoint: String, node_id: u64, leader_id: Option<u64>, tree_size: u64, checkpoint_size: u64 },
    Failed { endpoint: String, error: Box<Problem> },
}

/// Each endpoint's progress. The client compares each checkpoint with its pin, and so notices a fork.
async fn members(Extension(api): Shared) -> Result<Response, Failure> {
    let members = api.client.progress().await.into_iter().map(|(endpoint, state)| match state {
        Ok((header, checkpoint)) => MemberJson::Reached {
            endpoint,
            node_id: header.node_id.0,
            leader_id: header.leader.map(|leader| leader.node_id.0),
            tree_size: header.size.0,
            checkpoint_size: checkpoint.body.size.0,
        },
        Err(error) => MemberJson::Failed { endpoint, error: Failure::from(error).0 },
    });
    respond_sorted(&members.collect::<Vec<_>>())
}

async fn relay(Extension(api): Shared, Path(name): Path<String>, request: Bytes) -> Result<Bytes, Failure> {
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

/// As [`respond`], with the keys of each object in alphabetical order.
pub(crate) fn respond_sorted(result: &impl Serialize) -> Result<Response, Failure> {
    respond(&serde_json::to_value(result)?)
}
