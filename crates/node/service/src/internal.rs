//! The internal port: probes, metrics and health. It has no TLS, so only the node's host may reach it.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use http::StatusCode;
use http::header::CONTENT_TYPE;
use tokio::sync::watch;

use crate::options::{LinesDropped, ObservedPort};
use crate::readiness::{Check, all_pass, liveness, readiness};
use crate::service::Service;
use crate::status_cache::StatusSample;

/// The content type of `/metrics` (OpenMetrics 1.0.0).
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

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
    // Do not use the cached status: the task that refreshes it may be the one that failed.
    probe_response(&[liveness(&internal.service.node.status().state)], is_verbose(&request))
}

async fn readyz(State(internal): State<Internal>, request: Request) -> Response {
    let draining = *internal.draining.borrow();
    let service = &internal.service;
    let credentials = &internal.public.credentials;
    probe_response(
        &readiness(&service.status_cache.latest(), &service.limits, credentials, draining),
        is_verbose(&request),
    )
}

async fn metrics(State(internal): State<Internal>) -> Response {
    let service = &internal.service;
    let StatusSample { status, following, .. } = service.status_cache.latest();
    service.metrics.copies(following.as_ref(), service.feed.as_ref());
    service.metrics.log_lines_dropped((internal.log_lines_dropped)());
    service.metrics.revocations(&service.restart.trust);
    service.metrics.callers(service.access.expiries());
    service.metrics.identity(&service.ledger_id.to_string(), service.node.node_id());
    service.metrics.other_timings(&service.restart.introductions.with_other_timing());
    service.metrics.observe_index(service.index.status());
    service.metrics.ledger.observe_leaves(&service.index.present_counts(), Service::now());

    if let Ok(view) = service.node.view() {
        service.metrics.observe_state(&view);
        service.metrics.ledger.observe_proposals(&view, service.bureau, Service::now());
    }

    match service.metrics.text(&status, &internal.public, internal.peer.as_ref()) {
        Ok(text) => ([(CONTENT_TYPE, OPEN_METRICS)], text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

fn is_verbose(request: &Request) -> bool {
    request.uri().query().is_some_and(|query| query.split('&').any(|word| word.starts_with("verbose")))
}

/// Formats a probe's response as Kubernetes does: one line per check if `verbose` is set or a check fails.
fn probe_response(checks: &[Check], verbose: bool) -> Response {
    let all = all_pass(checks);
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
