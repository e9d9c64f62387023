//! The port for the machine that runs the node: probes, metrics, health. Plain, and reachable from inside only.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use http::StatusCode;
use http::header::CONTENT_TYPE;
use tokio::sync::watch;

use crate::options::{LinesDropped, ObservedPort};
use crate::pulse::Beat;
use crate::readiness::{Check, holds, liveness, readiness};
use crate::service::Service;

/// Content type of what `/metrics` answers (OpenMetrics 1.0.0).
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// What the internal port looks at.
#[derive(Clone)]
pub(crate) struct Internal {
    pub(crate) service: Arc<Service>,
    pub(crate) draining: watch::Receiver<bool>,
    pub(crate) public: ObservedPort,
    pub(crate) peer: Option<ObservedPort>,
    pub(crate) log_lines_dropped: LinesDropped,
}

/// The routes of the internal port, without health.
pub(crate) fn routes(internal: Internal) -> Router {
    Router::new()
        .route("/livez", get(livez))
        .route("/readyz", get(readyz))
        .route("/metrics", get(metrics))
        .with_state(internal)
}

async fn livez(State(internal): State<Internal>, request: Request) -> Response {
    // Not by the last look: the task that looks may be what has failed.
    answer(&[liveness(&internal.service.node.status().state)], is_verbose(&request))
}

async fn readyz(State(internal): State<Internal>, request: Request) -> Response {
    let draining = *internal.draining.borrow();
    let service = &internal.service;
    let shown = &internal.public.credentials;
    answer(&readiness(&service.pulse.beat(), &service.limits, shown, draining), is_verbose(&request))
}

async fn metrics(State(internal): State<Internal>) -> Response {
    let service = &internal.service;
    let Beat { status, following, .. } = service.pulse.beat();
    service.metrics.copies(following.as_ref(), service.feed.as_ref());
    service.metrics.log_lines_dropped((internal.log_lines_dropped)());
    service.metrics.revocations(&service.restart.trust);
    let indexed = (service.lookups.size().0, service.lookups.indexed());
    match service.metrics.text(&status, indexed, &internal.public, internal.peer.as_ref()) {
        Ok(text) => ([(CONTENT_TYPE, OPEN_METRICS)], text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

fn is_verbose(request: &Request) -> bool {
    request.uri().query().is_some_and(|query| query.split('&').any(|word| word.starts_with("verbose")))
}

/// One line a check if asked for, or if one fails; the shape that operators know from Kubernetes.
fn answer(checks: &[Check], verbose: bool) -> Response {
    let all = holds(checks);
    let code = if all { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    if all && !verbose {
        return (code, "ok\n").into_response();
    }
    let lines = checks.iter().map(|Check { name, fault, remark }| match (fault, remark) {
        (Some(fault), _) => format!("[-]{name} failed: {fault}\n"),
        (None, Some(remark)) => format!("[+]{name} ok, but {remark}\n"),
        (None, None) => format!("[+]{name} ok\n"),
    });
    let text: String = lines.chain([if all { "passed\n" } else { "failed\n" }.to_owned()]).collect();
    (code, text).into_response()
}
