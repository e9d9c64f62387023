//! The follower's part of /metrics.

use super::{family, gauge};
use crate::commands::store::FollowerStatus;

pub(crate) fn page(bureau: &str, status: FollowerStatus) -> String {
    let sample = |value: u64| [(vec![("concerns", bureau)], value)];
    let counter = |name: &str, help: &str, value: u64| family("counter", name, help, sample(value));

    [
        gauge("muniment_store_tree_size", "Leaves that the follower has read.", sample(status.tree_size)),
        gauge(
            "muniment_store_records_behind",
            "Leaves that its present round has yet to read.",
            sample(status.records_behind),
        ),
        gauge(
            "muniment_store_last_round_timestamp_seconds",
            "When its last finished round began; 0 if there is none.",
            sample(status.last_round.map_or(0, |at| at.0 / 1_000)),
        ),
        counter("muniment_store_rebuilds_total", "How often it has discarded the store.", status.rebuilds),
        counter(
            "muniment_store_differences_total",
            "How often a day's stored counts were wrong when it was judged again.",
            status.differences,
        ),
    ]
    .concat()
}
