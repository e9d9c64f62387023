//! Metrics of what is recorded and refused, and of what awaits the bureau's staff.

use muniment_core::{BureauNumber, UnixMillis};
use muniment_peer::tls::Role;
use muniment_raft::{AlarmCode, LedgerView, Status};
use muniment_state_machine::state::entities::Proposal;
use muniment_state_machine::state::object::Proposals;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::read::secondary_index::{Counts, DAY_MS};

/// The `result` of a submission that the ledger has judged, even if it refused a record.
pub(crate) const COMMITTED: &str = "committed";
/// The days over which the rate of leaves is averaged.
const RATE_DAYS: u64 = 30;

type Labels<const N: usize> = [(&'static str, &'static str); N];

/// Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct LedgerMetrics {
    submissions: Family<Labels<2>, Counter>,
    alarms: Family<Labels<1>, Gauge>,
    storage_full: Gauge,
    anchors: Gauge,
    anchored: Gauge,
    leaves_per_day: Gauge,
    proposals: Gauge,
}

impl LedgerMetrics {
    pub(crate) fn register(&self, registry: &mut Registry, is_member: bool) {
        let help =
            "Alarms that the node lists, by code. Each stays until its cause ends or the node restarts";
        registry.register("muniment_listed_alarms", help, self.alarms.clone());
        if !is_member {
            return;
        }

        let help = "This bureau's valid submissions, by the caller's role and by `committed` or the reason of their failure";
        registry.register("muniment_submissions", help, self.submissions.clone());
        // An alert sees a counter's first increase only if the series existed before it.
        for role in Role::callers() {
            drop(self.submissions.get_or_create(&[("role", role.segment()), ("result", COMMITTED)]));
        }

        for (name, help, gauge) in [
            (
                "muniment_storage_full",
                "1 while this disk is at its reserve, or this node leads and too many other disks are",
                &self.storage_full,
            ),
            ("muniment_anchors", "Anchor records in the ledger, such as time stamps", &self.anchors),
            (
                "muniment_anchor_timestamp_seconds",
                "Unix time of the last anchor record; 0 if there was none",
                &self.anchored,
            ),
            (
                "muniment_leaves_per_day",
                "Mean leaves a day, over the last 30 days at most",
                &self.leaves_per_day,
            ),
            (
                "muniment_proposals_waiting",
                "Proposals that lack a majority and this bureau's approval",
                &self.proposals,
            ),
        ] {
            registry.register(name, help, gauge.clone());
        }
    }

    pub(crate) fn submitted(&self, role: Role, result: &'static str) {
        self.submissions.get_or_create(&[("role", role.segment()), ("result", result)]).inc();
    }

    /// The caller holds the registry's lock, so that no other scrape sees the emptied family.
    pub(crate) fn observe_status(&self, status: &Status) {
        self.storage_full.set(status.full.is_some().into());
        self.alarms.clear();
        status.alarms.iter().for_each(|alarm| self.list_alarm(alarm.code));
    }

    pub(crate) fn list_alarm(&self, code: AlarmCode) {
        self.alarms.get_or_create(&[("code", code.as_str())]).inc();
    }

    pub(crate) fn observe_leaves(&self, counts: &Counts, now: UnixMillis) {
        let set = |gauge: &Gauge, value: u64| gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
        let anchors = counts.kinds.get(&muniment_core::Kind::Anchor.number());
        set(&self.anchors, anchors.copied().unwrap_or_default());
        set(&self.anchored, counts.anchored_at_ms / 1_000);
        let today = now.0 / DAY_MS;
        let recent = counts.days.range((today + 1).saturating_sub(RATE_DAYS)..);
        let days = counts.days.keys().next().map_or(1, |first| today.saturating_sub(*first) + 1);
        set(&self.leaves_per_day, recent.map(|(_, [all, _])| all).sum::<u64>() / days.min(RATE_DAYS));
    }

    pub(crate) fn observe_proposals(&self, view: &LedgerView, own: BureauNumber, now: UnixMillis) {
        let known = view.state.get::<Proposals>(&()).cloned().unwrap_or_else(Proposals::none);
        let waits = |proposal: &&Proposal| {
            proposal.adopted.is_none() && proposal.approvals.iter().all(|approval| approval.bureau != own)
        };
        self.proposals.set(known.recent(now).0.iter().filter(waits).count().try_into().unwrap_or(i64::MAX));
    }
}
