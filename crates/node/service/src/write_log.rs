//! Logs which certificate wrote which leaves. The ledger itself shows only their bureau.
//!
//! A caller gets one line a second, because journald and the node's own buffer drop lines at the rate of
//! writes. `muniment certificate writes` reads these lines; `docs/operate/monitoring.md` has their form.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use muniment_state_machine::Outcome;
use parking_lot::Mutex;

use crate::caller::Caller;

const INTERVAL: Duration = Duration::from_secs(1);
/// This keeps a line below 4 KiB, above which `journalctl -o json` omits it.
const RANGES_PER_LINE: usize = 120;

/// The leaves that are not logged yet. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct WriteLog(Arc<Mutex<BTreeMap<Caller, Vec<u64>>>>);

impl WriteLog {
    /// Duplicates count too, because the first attempt may have ended without an outcome.
    pub(crate) fn add(&self, caller: Caller, outcomes: &[Outcome]) {
        let leaves = outcomes.iter().filter_map(|outcome| match outcome {
            Outcome::Appended { leaf, .. } | Outcome::Duplicate { leaf: Some(leaf) } => Some(leaf.0),
            Outcome::Duplicate { leaf: None } | Outcome::Rejected(_) => None,
        });
        self.0.lock().entry(caller).or_default().extend(leaves);
    }

    pub(crate) async fn run(self) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            self.flush();
        }
    }

    pub(crate) fn flush(&self) {
        let waiting = std::mem::take(&mut *self.0.lock());

        for (Caller { bureau, role, name, acts_for, key, forwarded }, leaves) in waiting {
            for leaves in ranges(leaves).chunks(RANGES_PER_LINE) {
                tracing::info!(
                    bureau = bureau.0,
                    caller = ?format!("{role}/{name}"),
                    acts_for = acts_for.as_ref().map(|scope| tracing::field::debug(scope.to_string())),
                    key = key.map(display),
                    replica = forwarded.as_ref().map(|via| display(via.address)),
                    replica_key = forwarded.as_ref().map(|via| display(via.key)),
                    leaves = %text(leaves),
                    "wrote"
                );
            }
        }
    }
}

fn ranges(mut leaves: Vec<u64>) -> Vec<RangeInclusive<u64>> {
    leaves.sort_unstable();
    leaves.chunk_by(|leaf, next| next - leaf <= 1).map(|run| run[0]..=run[run.len() - 1]).collect()
}

fn text(ranges: &[RangeInclusive<u64>]) -> String {
    let one = |range: &RangeInclusive<u64>| match (range.start(), range.end()) {
        (first, last) if first == last => first.to_string(),
        (first, last) => format!("{first}-{last}"),
    };
    ranges.iter().map(one).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leaves_are_joined_into_ranges_without_those_of_others() {
        assert_eq!(text(&ranges(vec![9, 3, 4, 4, 5, 7, 10])), "3-5,7,9-10");
    }
}
