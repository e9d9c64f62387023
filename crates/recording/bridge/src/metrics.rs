//! The bridge's metrics and probes, and the log lines for refused requests.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::StatusCode;
use parking_lot::Mutex;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use tokio::task::block_in_place;

use crate::expiry::Certificates;
use crate::listener::{Handler, Request, Response, respond, text};
use crate::refusal::Refusal;
use crate::rejects::Rejects;
use crate::source::Sources;
use crate::tag_keys;

/// The values of the label `reason`.
const REASONS: [&str; 12] = [
    "busy",
    "encoding",
    "incomplete",
    "ledger",
    "no_grants",
    "rejects",
    "state",
    "tag_keys",
    "timeout",
    "token",
    "too_large",
    "unknown_source",
];
/// The least time between two log lines for one source and reason.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

type Labels = Vec<(&'static str, String)>;
type Histograms = Family<Labels, Histogram, fn() -> Histogram>;

/// What became of the rows of a body.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RowCounts {
    pub(crate) written: u64,
    pub(crate) present: u64,
    pub(crate) skipped: u64,
    pub(crate) rejected: u64,
    pub(crate) without_id: u64,
}

pub(crate) struct Metrics {
    registry: Registry,
    rows: Family<Labels, Counter>,
    rows_without_id: Family<Labels, Counter>,
    requests_refused: Family<Labels, Counter>,
    checks: Family<Labels, Counter>,
    last_row: Family<Labels, Gauge>,
    rejects_bytes: Family<Labels, Gauge>,
    certificate_expiry: Family<Labels, Gauge>,
    certificates: Certificates,
    intake_time: Histograms,
    next_tag_key: Family<Labels, Gauge>,
    /// The directories of tag keys, by source.
    tag_keys: Vec<(String, PathBuf)>,
    check_time: Histograms,
    rejects: Option<(Arc<Rejects>, Vec<String>)>,
    logged_at: Mutex<BTreeMap<(String, &'static str), Instant>>,
}

fn labels(source: &str, other: Option<(&'static str, &str)>) -> Labels {
    [("source", source)].into_iter().chain(other).map(|(name, value)| (name, value.to_owned())).collect()
}

fn register<M: prometheus_client::registry::Metric + Clone>(
    registry: &mut Registry,
    name: &str,
    help: &str,
    metric: M,
) -> M {
    registry.register(name, help, metric.clone());
    metric
}

impl Metrics {
    /// `rejects` is absent if the bridge has no intake.
    pub(crate) fn new(sources: &Sources, rejects: Option<Arc<Rejects>>, certificates: Certificates) -> Self {
        let mut registry = Registry::with_prefix("muniment_bridge");

        let mut counter = |name, help| register(&mut registry, name, help, Family::default());
        let rows = counter("rows", "Rows by result");
        let rows_without_id = counter("rows_without_id", "Rows that a redelivery would write again");
        let requests_refused = counter("requests_refused", "Intake requests that were answered with 503");
        let checks = counter("checks", "Checks by decision, whether or not it was enforced");

        let mut gauge = |name, help| register(&mut registry, name, help, Family::default());
        let last_row =
            gauge("last_row_timestamp_seconds", "When the last row was taken, or the bridge started");
        let rejects_bytes = gauge("rejects_bytes", "Size of the rejects files");
        let certificate_expiry = gauge("certificate_expiry_timestamp_seconds", "When a certificate expires");
        let next_tag_key =
            gauge("next_tag_key_present", "1 if the tag key that is needed in 60 days is there");

        let buckets: fn() -> Histogram = || Histogram::new(exponential_buckets(0.000_25, 2.0, 17));
        let mut histogram =
            |name, help| register(&mut registry, name, help, Family::new_with_constructor(buckets));
        let intake_time = histogram("intake_duration_seconds", "Time until a body was taken");
        let check_time = histogram("check_duration_seconds", "Time until a check was answered");

        let metrics = Self {
            registry,
            rows,
            rows_without_id,
            requests_refused,
            checks,
            last_row,
            rejects_bytes,
            certificate_expiry,
            certificates,
            next_tag_key,
            tag_keys: sources
                .iter()
                .filter_map(|(name, source)| Some((name.clone(), source.tag_keys.clone()?)))
                .collect(),
            intake_time,
            check_time,
            rejects: rejects.map(|rejects| (rejects, sources.keys().cloned().collect())),
            logged_at: Mutex::default(),
        };

        // An alert sees a counter's first increase only if the series existed before it.
        for (name, source) in sources {
            if metrics.rejects.is_some() {
                metrics.rows(name, RowCounts::default());
                metrics.last_row.get_or_create(&labels(name, None)).set(chrono::Utc::now().timestamp());
                for reason in REASONS {
                    drop(metrics.requests_refused.get_or_create(&labels(name, Some(("reason", reason)))));
                }
            }
            for decision in ["allow", "deny", "undecided"].iter().filter(|_| source.check.is_some()) {
                drop(metrics.checks.get_or_create(&labels(name, Some(("decision", decision)))));
            }
        }

        metrics
    }

    pub(crate) fn rows(&self, source: &str, counts: RowCounts) {
        let RowCounts { written, present, skipped, rejected, without_id } = counts;
        let results =
            [("written", written), ("present", present), ("skipped", skipped), ("rejected", rejected)];
        for (result, rows) in results {
            self.rows.get_or_create(&labels(source, Some(("result", result)))).inc_by(rows);
        }
        self.rows_without_id.get_or_create(&labels(source, None)).inc_by(without_id);
        if written + present + skipped + rejected > 0 {
            self.last_row.get_or_create(&labels(source, None)).set(chrono::Utc::now().timestamp());
        }
    }

    pub(crate) fn taken(&self, source: &str, time: Duration) {
        self.intake_time.get_or_create(&labels(source, None)).observe(time.as_secs_f64());
    }

    pub(crate) fn refused(&self, source: &str, refusal: &Refusal) {
        self.requests_refused.get_or_create(&labels(source, Some(("reason", refusal.reason)))).inc();
        self.log(source, refusal.reason, &refusal.message);
    }

    pub(crate) fn checked(&self, source: &str, decision: &'static str, time: Duration) {
        self.checks.get_or_create(&labels(source, Some(("decision", decision)))).inc();
        self.check_time.get_or_create(&labels(source, None)).observe(time.as_secs_f64());
    }

    /// Logs a warning, at most once per `LOG_INTERVAL` for each source and reason. Any request can cause one,
    /// so callers could otherwise flood the log.
    pub(crate) fn log(&self, source: &str, reason: &'static str, message: &str) {
        let mut logged_at = self.logged_at.lock();
        let key = (source.to_owned(), reason);
        if logged_at.get(&key).is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            logged_at.insert(key, Instant::now());
            tracing::warn!(source, reason, "{message}");
        }
    }

    fn encode(&self) -> String {
        if let Some((rejects, sources)) = &self.rejects {
            for source in sources {
                let bytes = block_in_place(|| rejects.bytes(source)).try_into().unwrap_or(i64::MAX);
                self.rejects_bytes.get_or_create(&labels(source, None)).set(bytes);
            }
        }

        for (name, expiry) in block_in_place(|| Vec::from_iter(self.certificates.expiries())) {
            self.certificate_expiry.get_or_create(&vec![("certificate", name.clone())]).set(expiry);
        }

        for (source, dir) in &self.tag_keys {
            let is_present = block_in_place(|| tag_keys::has_next(dir));
            self.next_tag_key.get_or_create(&labels(source, None)).set(is_present.into());
        }

        let mut page = String::new();
        encode(&mut page, &self.registry).map(|()| page).unwrap_or_default()
    }

    /// Readiness does not depend on the ledger: a gateway's pod must stay in service to apply its own policy.
    fn readiness(&self) -> Response {
        let now = chrono::Utc::now().timestamp();
        match block_in_place(|| self.certificates.disabling(now)) {
            Some(name) => text(
                StatusCode::SERVICE_UNAVAILABLE,
                &format!("the {name} certificate has expired: renew it"),
            ),
            None => text(StatusCode::OK, "ok"),
        }
    }
}

impl Handler for Metrics {
    async fn handle(self: Arc<Self>, request: Request) -> Response {
        match request.uri().path() {
            "/livez" => text(StatusCode::OK, "ok"),
            "/readyz" => self.readiness(),
            "/metrics" => respond(StatusCode::OK, OPENMETRICS, self.encode()),
            _ => text(StatusCode::NOT_FOUND, "the paths are /livez, /readyz and /metrics"),
        }
    }
}
