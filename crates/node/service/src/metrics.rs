//! The service's metrics, named `muniment_*` or `grpc_server_*`, with base units and bounded labels.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use muniment_core::{BureauNumber, NodeId, UnixMillis};
use muniment_peer::tls::{Closed, Trust};
use muniment_raft::{FeedServer, NodeState, Status};
use muniment_replica::Following;
use muniment_state_machine::state::period::Period;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};
use std::sync::Arc;
use tonic::Code;

use parking_lot::Mutex;

use crate::ledger_metrics::LedgerMetrics;
use crate::options::ObservedPort;
use crate::read::secondary_index::IndexStatus;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Handled {
    grpc_service: String,
    grpc_method: String,
    grpc_code: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Handling {
    grpc_service: String,
    grpc_method: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct BureauLabel {
    bureau: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReasonLabel {
    reason: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct PortLabel {
    port: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct NodeLabel {
    node_id: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CallerLabel {
    caller: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct IdentityLabels {
    ledger_id: String,
    node_id: u64,
}

/// The metrics of one server. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Metrics {
    registry: Arc<Mutex<Registry>>,
    pub(crate) ledger: LedgerMetrics,
    handled: Family<Handled, Counter>,
    handling: Family<Handling, Histogram, fn() -> Histogram>,
    rate_limited: Family<BureauLabel, Counter>,
    connections_closed: Family<ReasonLabel, Counter>,
    peer_connections_closed: Family<ReasonLabel, Counter>,
    receipt_making: Histogram,
    /// Requests for a tree size or leaf beyond the ledger's end.
    pub(crate) resume_points_beyond: Counter,
    /// Streams and connections that were cut off because their reader was too slow.
    pub(crate) slow_readers: Counter,
    pub(crate) watches: Gauge,
    log_lines_dropped: Counter,
    tree_size: Gauge,
    sealed_size: Gauge,
    signed_size: Gauge,
    cosigned_size: Gauge,
    recovery_point_size: Gauge,
    raft_term: Gauge,
    leads: Gauge,
    lag_entries: Gauge,
    started: Gauge,
    alarms: Gauge,
    damaged_places: Gauge,
    signs: Gauge,
    lookup_size: Gauge,
    state_store: Gauge,
    state_unspilled: Gauge,
    indexed_leaves: Gauge,
    unbuilt_spans: Gauge,
    index_rows_read: Counter,
    runs: Gauge,
    clock_unsynced: Gauge,
    quorum_lost: Gauge,
    unreached: Gauge,
    peer_silence: Family<NodeLabel, Gauge>,
    disk_available: Gauge,
    certificate_expiry: Family<PortLabel, Gauge>,
    certificate_refused: Family<PortLabel, Gauge>,
    caller_expiry: Family<CallerLabel, Gauge>,
    binding_start: Family<CallerLabel, Gauge>,
    binding_expiry: Family<CallerLabel, Gauge>,
    identity: Family<IdentityLabels, Gauge>,
    other_timing: Family<NodeLabel, Gauge>,
    revocations_expiry: Gauge,
    revocations_issued: Gauge,
    revocations_refused: Gauge,
    replica_lag: Gauge<f64, AtomicU64>,
    backed_up: Gauge,
}

fn histogram() -> Histogram {
    // Buckets double from 50 us to 6.6 s.
    Histogram::new((0..18).map(|power| 0.000_05 * f64::from(1_u32 << power)))
}

impl Metrics {
    /// Creates the metrics of a member, or of a read replica.
    pub(crate) fn new(is_member: bool) -> Self {
        let metrics = Self {
            registry: Arc::new(Mutex::new(Registry::default())),
            ledger: LedgerMetrics::default(),
            handled: Family::default(),
            handling: Family::new_with_constructor(histogram),
            rate_limited: Family::default(),
            receipt_making: histogram(),
            connections_closed: Family::default(),
            peer_connections_closed: Family::default(),
            resume_points_beyond: Counter::default(),
            slow_readers: Counter::default(),
            watches: Gauge::default(),
            log_lines_dropped: Counter::default(),
            tree_size: Gauge::default(),
            sealed_size: Gauge::default(),
            signed_size: Gauge::default(),
            cosigned_size: Gauge::default(),
            recovery_point_size: Gauge::default(),
            raft_term: Gauge::default(),
            leads: Gauge::default(),
            lag_entries: Gauge::default(),
            started: Gauge::default(),
            alarms: Gauge::default(),
            damaged_places: Gauge::default(),
            signs: Gauge::default(),
            lookup_size: Gauge::default(),
            state_store: Gauge::default(),
            state_unspilled: Gauge::default(),
            indexed_leaves: Gauge::default(),
            unbuilt_spans: Gauge::default(),
            index_rows_read: Counter::default(),
            runs: Gauge::default(),
            clock_unsynced: Gauge::default(),
            quorum_lost: Gauge::default(),
            unreached: Gauge::default(),
            peer_silence: Family::default(),
            disk_available: Gauge::default(),
            certificate_expiry: Family::default(),
            certificate_refused: Family::default(),
            caller_expiry: Family::default(),
            binding_start: Family::default(),
            binding_expiry: Family::default(),
            identity: Family::default(),
            other_timing: Family::default(),
            revocations_expiry: Gauge::default(),
            revocations_issued: Gauge::default(),
            revocations_refused: Gauge::default(),
            replica_lag: Gauge::default(),
            backed_up: Gauge::default(),
        };

        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        metrics.started.set(i64::try_from(since_1970.as_secs()).unwrap_or(i64::MAX));

        let mut registry = metrics.registry.lock();
        metrics.register(&mut registry);
        metrics.ledger.register(&mut registry, is_member);
        if is_member {
            metrics.register_member(&mut registry);
        } else {
            metrics.register_replica(&mut registry);
        }
        drop(registry);

        metrics
    }

    fn register(&self, registry: &mut Registry) {
        let help = "gRPC calls by method and by the status code in the response headers";
        registry.register("grpc_server_handled", help, self.handled.clone());
        let help = "Time from request headers to response headers";
        registry.register_with_unit("grpc_server_handling", help, Unit::Seconds, self.handling.clone());
        let help = "Rows read from the secondary index's database";
        registry.register("muniment_index_rows_read", help, self.index_rows_read.clone());

        let help = "Time to read, prove and verify one receipt, excluding any wait for its checkpoint";
        registry.register_with_unit(
            "muniment_receipt_making",
            help,
            Unit::Seconds,
            self.receipt_making.clone(),
        );

        let help = "Submissions, reads, streams and watches refused by a per-bureau limit";
        registry.register("muniment_rate_limited", help, self.rate_limited.clone());
        let help = "Connections that the client port refused or closed, by reason";
        registry.register("muniment_connections_closed", help, self.connections_closed.clone());
        let help = "Requests for a tree size or leaf beyond the ledger's end; evidence of a rollback if that size \
             was cosigned";
        registry.register("muniment_resume_points_beyond", help, self.resume_points_beyond.clone());
        let help = "Streams and connections closed because the client read too slowly";
        registry.register("muniment_slow_readers", help, self.slow_readers.clone());

        let help = "Free space on the data directory's file system";
        registry.register_with_unit(
            "muniment_disk_available",
            help,
            Unit::Bytes,
            self.disk_available.clone(),
        );

        let help = "Unix time at which the port's certificate expires";
        let name = "muniment_certificate_expiry_timestamp";
        registry.register_with_unit(name, help, Unit::Seconds, self.certificate_expiry.clone());
        let help = "Unix time at which the certificate of one of this bureau's callers expires, if it has called \
             within 8 days";
        let name = "muniment_caller_certificate_expiry_timestamp";
        registry.register_with_unit(name, help, Unit::Seconds, self.caller_expiry.clone());

        let help = "Unix time at which the first revocation list expires, preferring lists near the end of their \
             validity; 0 if there is none";
        let name = "muniment_revocation_lists_expiry_timestamp";
        registry.register_with_unit(name, help, Unit::Seconds, self.revocations_expiry.clone());
        let help = "Unix time at which the list that expires first was issued; 0 if there is none";
        let name = "muniment_revocation_lists_issued_timestamp";
        registry.register_with_unit(name, help, Unit::Seconds, self.revocations_issued.clone());
        let help = "1 while a revocation list on disk is unusable and the previous one stays in use";
        registry.register("muniment_revocation_lists_refused", help, self.revocations_refused.clone());
        let help =
            "1 while the port's certificate or key on disk is unusable and the previous one stays in use";
        registry.register("muniment_certificate_refused", help, self.certificate_refused.clone());

        let help = "Log lines dropped because standard error was not read in time";
        registry.register("muniment_log_lines_dropped", help, self.log_lines_dropped.clone());

        self.register_gauges(registry);
    }

    fn register_gauges(&self, registry: &mut Registry) {
        let gauges = [
            ("muniment_runs", "1 while the node is running; 0 while it is recovering or halted", &self.runs),
            ("muniment_watches", "Open watches", &self.watches),
            ("muniment_tree_size", "Leaves applied by this node", &self.tree_size),
            (
                "muniment_cosigned_size",
                "Latest tree size that a quorum of bureaus cosigned",
                &self.cosigned_size,
            ),
            ("process_start_time_seconds", "Unix time at which the node started", &self.started),
            ("muniment_alarms", "Alarms raised since the node started", &self.alarms),
            (
                "muniment_state_store_bytes",
                "Size of the object store; 0 while the state fits in memory",
                &self.state_store,
            ),
            (
                "muniment_state_unspilled_bytes",
                "Estimated memory of the objects that are not in the object store yet",
                &self.state_unspilled,
            ),
            ("muniment_lookup_size", "Leaves covered by the secondary index", &self.lookup_size),
            ("muniment_indexed_leaves", "Leaves that queries need not scan", &self.indexed_leaves),
            (
                "muniment_index_unbuilt_spans",
                "Blocks, summaries and sieves that the secondary index has yet to build",
                &self.unbuilt_spans,
            ),
        ];

        for (name, help, gauge) in gauges {
            registry.register(name, help, gauge.clone());
        }
    }

    fn register_replica(&self, registry: &mut Registry) {
        let help = "Time since the replica last had its member's latest checkpoint; 0 while it has";
        registry.register_with_unit("muniment_replica_lag", help, Unit::Seconds, self.replica_lag.clone());
    }

    fn register_member(&self, registry: &mut Registry) {
        let help = "Connections that the peer port refused or closed, by reason";
        registry.register("muniment_peer_connections_closed", help, self.peer_connections_closed.clone());
        let help =
            "Time since a write through this node could last reach a majority; 0 until that exceeds 10 s";
        registry.register_with_unit("muniment_quorum_lost", help, Unit::Seconds, self.quorum_lost.clone());
        let help = "Time since the peer last responded to this node on both connections";
        registry.register_with_unit("muniment_peer_silence", help, Unit::Seconds, self.peer_silence.clone());
        let help = "Unix time at which a backup from this member last completed; 0 if none has";
        registry.register_with_unit("muniment_backup_timestamp", help, Unit::Seconds, self.backed_up.clone());

        let help = "Always 1. The labels say which member this is";
        registry.register("muniment_member", help, self.identity.clone());
        let help =
            "1 for each node whose setting `network` differs from this member's; absent for the others";
        registry.register("muniment_peer_network_differs", help, self.other_timing.clone());

        let help =
            "Unix time at which a bound key of this bureau, or an outside bureau's certificate, expires";
        let name = "muniment_binding_expiry_timestamp";
        registry.register_with_unit(name, help, Unit::Seconds, self.binding_expiry.clone());
        let help = "Unix time from which that key or certificate is valid";
        let name = "muniment_binding_start_timestamp";
        registry.register_with_unit(name, help, Unit::Seconds, self.binding_start.clone());

        let gauges = [
            (
                "muniment_clock_unsynced",
                "1 while the node's clock is too far from the members' median for it to lead",
                &self.clock_unsynced,
            ),
            (
                "muniment_unreached",
                "1 while the other members, or the leader, cannot connect to this node",
                &self.unreached,
            ),
            (
                "muniment_sealed_size",
                "Latest tree size for which the log requests a checkpoint",
                &self.sealed_size,
            ),
            ("muniment_signed_size", "Latest tree size that this node signed", &self.signed_size),
            (
                "muniment_sync_point_size",
                "Tree size of the recovery point: leaves that need no replay after a crash",
                &self.recovery_point_size,
            ),
            ("muniment_raft_term", "This node's current Raft term", &self.raft_term),
            ("muniment_leads", "1 while this node is the leader", &self.leads),
            (
                "muniment_lag_entries",
                "Committed entries not yet applied on this node or, if greater, records that the leader has \
                 and this node lacks",
                &self.lag_entries,
            ),
            (
                "muniment_damaged_places",
                "Damaged ranges of evidence files that await repair",
                &self.damaged_places,
            ),
            ("muniment_signs", "1 while this node is able to sign checkpoints", &self.signs),
        ];

        for (name, help, gauge) in gauges {
            registry.register(name, help, gauge.clone());
        }
    }

    /// Counts a call. All unknown paths share one label, which keeps the labels bounded.
    pub(crate) fn handled(&self, method: Option<&str>, code: Code, took: Duration) {
        let path = method.unwrap_or("/unknown/unknown");
        let (service, method) = path.trim_start_matches('/').split_once('/').unwrap_or((path, ""));
        let (grpc_service, grpc_method) = (service.to_owned(), method.to_owned());
        let handling = Handling { grpc_service: grpc_service.clone(), grpc_method: grpc_method.clone() };
        self.handling.get_or_create(&handling).observe(took.as_secs_f64());
        // Use the spelling that gRPC's dashboards expect.
        let grpc_code = if code == Code::Ok { "OK".to_owned() } else { format!("{code:?}") };
        let handled = Handled { grpc_service, grpc_method, grpc_code };
        self.handled.get_or_create(&handled).inc();
    }

    /// Records how many log lines have been dropped so far.
    pub(crate) fn log_lines_dropped(&self, count: u64) {
        self.log_lines_dropped.inner().fetch_max(count, std::sync::atomic::Ordering::Relaxed);
    }

    pub(crate) fn observe_receipt(&self, took: Duration) {
        self.receipt_making.observe(took.as_secs_f64());
    }

    /// Records when the first revocation list expires, and whether every list on disk is usable.
    pub(crate) fn revocations(&self, trust: &Trust) {
        let validity = trust.oldest_revocation_list();
        self.revocations_expiry.set(validity.map(|validity| validity.end).unwrap_or_default());
        self.revocations_issued.set(validity.map(|validity| validity.issued).unwrap_or_default());
        self.revocations_refused.set(trust.refused_revocations().into());
    }

    /// Records when each caller's certificate expires. A name needs no escaping.
    pub(crate) fn callers(&self, expiries: Vec<(String, i64)>) {
        // Another scrape must not see the emptied family.
        let _registry = self.registry.lock();
        self.caller_expiry.clear();
        for (caller, expires_at) in expiries {
            self.caller_expiry.get_or_create(&CallerLabel { caller }).set(expires_at);
        }
    }

    /// Records the validity of each caller's bound key or outside certificate.
    pub(crate) fn bindings(&self, validities: BTreeMap<String, Period>) {
        let seconds = |time: UnixMillis| i64::try_from(time.0 / 1_000).unwrap_or(i64::MAX);

        let _registry = self.registry.lock();
        self.binding_start.clear();
        self.binding_expiry.clear();

        for (caller, valid) in validities {
            let label = CallerLabel { caller };
            self.binding_start.get_or_create(&label).set(seconds(valid.from));
            self.binding_expiry.get_or_create(&label).set(seconds(valid.until));
        }
    }

    pub(crate) fn identity(&self, ledger_id: &str, node: NodeId) {
        let labels = IdentityLabels { ledger_id: ledger_id.to_owned(), node_id: node.0 };
        self.identity.get_or_create(&labels).set(1);
    }

    pub(crate) fn other_timings(&self, nodes: &[NodeId]) {
        let _registry = self.registry.lock();
        self.other_timing.clear();

        for node in nodes {
            self.other_timing.get_or_create(&NodeLabel { node_id: node.0 }).set(1);
        }
    }

    /// Records a replica's lag, or when a member was last backed up.
    pub(crate) fn copies(&self, following: Option<&Following>, feed: Option<&FeedServer>) {
        self.replica_lag.set(following.map_or(0.0, |following| following.lag.as_secs_f64()));
        let backed_up_s = feed.map_or(0, |feed| feed.backed_up_at().0 / 1_000);
        self.backed_up.set(i64::try_from(backed_up_s).unwrap_or(i64::MAX));
    }

    pub(crate) fn rate_limited(&self, bureau: BureauNumber) {
        self.rate_limited.get_or_create(&BureauLabel { bureau: bureau.0 }).inc();
    }

    pub(crate) fn observe_state(&self, view: &muniment_raft::LedgerView) {
        self.state_store.set(i64::try_from(view.store_bytes()).unwrap_or(i64::MAX));
        self.state_unspilled.set(i64::try_from(view.state.unspilled_bytes()).unwrap_or(i64::MAX));
    }

    pub(crate) fn observe_index(&self, index: IndexStatus) {
        self.lookup_size.set(index.size.cast_signed());
        self.indexed_leaves.set(index.indexed_leaves.cast_signed());
        self.unbuilt_spans.set(index.unbuilt_spans.cast_signed());
        self.index_rows_read.inner().store(index.rows_read, Ordering::Relaxed);
    }

    /// Encodes all metrics in the OpenMetrics text format.
    pub(crate) fn text(
        &self,
        status: &Status,
        public: &ObservedPort,
        peer: Option<&ObservedPort>,
    ) -> Result<String, std::fmt::Error> {
        let set = |gauge: &Gauge, value: u64| gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
        set(&self.tree_size, status.size.0);
        set(&self.sealed_size, status.sealed_size.0);
        set(&self.signed_size, status.signed_size.0);
        set(&self.cosigned_size, status.cosigned_size.0);
        set(&self.recovery_point_size, status.recovery_point_size.0);
        set(&self.raft_term, status.raft_term.0);
        set(&self.leads, u64::from(status.role == muniment_raft::Role::Leader));
        // `lag_entries` misses entries that have not arrived: the node does not know they are committed.
        set(&self.lag_entries, lag_entries(status).max(status.missing_leaves.unwrap_or_default()));
        set(&self.alarms, status.alarms_raised);
        set(&self.damaged_places, status.damaged.len() as u64);
        set(&self.signs, u64::from(status.signs));
        set(&self.runs, u64::from(status.state == NodeState::Running));
        set(&self.clock_unsynced, u64::from(status.clock_unsynced));
        set(&self.quorum_lost, status.quorum_lost.as_ref().map_or(0, |lost| lost.lasting.as_secs()));
        set(&self.unreached, u64::from(status.unreached.is_some()));

        // Held until the text is encoded, so that no concurrent request finds the family cleared.
        let registry = self.registry.lock();
        self.peer_silence.clear();
        for silence in &status.silences {
            let label = NodeLabel { node_id: silence.node.0 };
            set(&self.peer_silence.get_or_create(&label), silence.lasting.as_secs());
        }
        set(&self.disk_available, status.disk_available_bytes);

        let ports = [
            ("client", Some(public), &self.connections_closed),
            ("peer", peer, &self.peer_connections_closed),
        ];
        for (port, observed, family) in ports {
            let Some(observed) = observed else { continue };
            let credentials = &observed.credentials;
            self.certificate_expiry.get_or_create(&PortLabel { port }).set(credentials.expires_at());
            self.certificate_refused.get_or_create(&PortLabel { port }).set(credentials.was_refused().into());
            for reason in Closed::ALL {
                let counter = family.get_or_create(&ReasonLabel { reason: reason.label() });
                counter.inner().store(observed.closed.of(reason), Ordering::Relaxed);
            }
        }

        let mut text = String::new();
        self.ledger.observe_status(status);
        encode(&mut text, &registry)?;
        Ok(text)
    }
}

/// Entries that the node knows to be committed and has not applied.
pub(crate) fn lag_entries(status: &Status) -> u64 {
    let index = |index: Option<muniment_core::LogIndex>| index.map_or(0, |index| index.0 + 1);
    index(status.committed_index).saturating_sub(index(status.applied_index))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = "\
# Metrics

<!-- Generated from crates/node/service/src/metrics.rs. To update, run its tests with MUNIMENT_UPDATE_DOCS=1. -->

Members and [read replicas](../operate/deployment.md#read-replicas) serve these at `/metrics` on `internal.listen`, in the
OpenMetrics text format. Series with a `bureau`, `caller`, `code`, `result` or `grpc_` label appear with their first event. `port` is `client`
or `peer`. `deploy/monitoring` has alerts and a dashboard for them; each alert has a
[runbook](../operate/runbooks/README.md). The watcher of findings has
[its own](../operate/monitoring.md#findings-and-cases).

| Metric | Type | Labels | Only on | Description |
|---|---|---|---|---|
";

    /// The exposition text with one series in every family: empty families are not encoded.
    fn exposition(is_member: bool) -> String {
        let metrics = Metrics::new(is_member);
        metrics.handled(None, Code::Ok, Duration::ZERO);
        metrics.rate_limited(BureauNumber(1));
        metrics.ledger.list_alarm(muniment_raft::AlarmCode::SlowFlush);
        metrics.callers(vec![("client/service".to_owned(), 0)]);
        metrics.bindings(
            [("outside/9".to_owned(), Period { from: UnixMillis(0), until: UnixMillis(1) })].into(),
        );
        metrics.identity("0", NodeId(1));
        metrics.other_timings(&[NodeId(2)]);
        metrics.peer_silence.get_or_create(&NodeLabel { node_id: 1 }).set(0);
        for family in [&metrics.connections_closed, &metrics.peer_connections_closed] {
            family.get_or_create(&ReasonLabel { reason: "age" }).inc();
        }
        for family in [&metrics.certificate_expiry, &metrics.certificate_refused] {
            family.get_or_create(&PortLabel { port: "peer" }).set(0);
        }
        let mut text = String::new();
        encode(&mut text, &metrics.registry.lock()).expect("it is encoded");
        text
    }

    /// The table row for one metric, from its part of the exposition text.
    fn row(part: &str, kind_of_node: &str, of_other: &str) -> Option<String> {
        let mut lines = part.lines();
        let (name, help) = lines.next()?.split_once(' ')?;
        let (_, kind) = lines.next()?.rsplit_once(' ')?;
        let sample = lines.find(|line| !line.starts_with('#'))?;
        let labels =
            sample.split(['{', ',']).filter_map(|pair| Some(format!("`{}`", pair.split_once('=')?.0)));
        let labels = labels.collect::<Vec<_>>().join(", ");
        let suffix = if kind == "counter" { "_total" } else { "" };
        let only_on = if of_other.contains(&format!("# HELP {name} ")) { "" } else { kind_of_node };
        Some(format!("| `{name}{suffix}` | {kind} | {labels} | {only_on} | {help} |\n"))
    }

    #[test]
    fn the_reference_page_is_current() {
        let (member, replica) = (exposition(true), exposition(false));
        let mut rows = Vec::new();
        for (text, kind, other) in [(&member, "members", &replica), (&replica, "replicas", &member)] {
            rows.extend(text.split("# HELP ").skip(1).map(|part| row(part, kind, other).expect(part)));
        }
        rows.sort();
        rows.dedup();
        let reasons = Closed::ALL.map(|reason| format!("`{}`", reason.label())).join(", ");
        let page = format!("{HEAD}{}\nThe values of `reason` are:\n{reasons}.\n", rows.concat());
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/metrics.md");
        if std::env::var_os("MUNIMENT_UPDATE_DOCS").is_some_and(|value| value == "1") {
            std::fs::write(path, &page).expect("the page is writable");
        }
        let is_current = std::fs::read_to_string(path).is_ok_and(|found| found == page);
        assert!(is_current, "{path} is out of date: run this test with MUNIMENT_UPDATE_DOCS=1");
    }
}
