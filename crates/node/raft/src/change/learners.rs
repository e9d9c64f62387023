//! The leader's task that lets learners restart with an empty disk, since no commit depends on them.
//!
//! openraft needs a permission before it sees the shorter log, and ignores a later one. So this task follows
//! each change of the leader or the configuration at once, and never waits for a step of the driver.

use std::collections::BTreeSet;
use std::sync::Arc;

use openraft::AsyncRuntime;
use openraft::async_runtime::WatchReceiver as _;

use crate::change::driver::is_applied;
use crate::environment::Environment;
use crate::log::type_config::RaftStoredMembership;
use crate::shared::core::Core;

pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let mut metrics = core.raft.server_metrics();
    let mut permitted = BTreeSet::new();

    while !core.lifecycle.has_stopped() {
        // Clone at once: a borrowed watch blocks openraft's core.
        let current = metrics.borrow_watched().clone();
        if current.current_leader == Some(core.me.0) {
            update_permissions(&core, &current.membership_config, &mut permitted).await;
        } else {
            // The next leader starts without permissions.
            permitted.clear();
        }

        // openraft consumes a permission when it is used, so each one is renewed at every heartbeat.
        let changed = if permitted.is_empty() {
            metrics.changed().await
        } else {
            R::Runtime::timeout(core.timings.heartbeat, metrics.changed()).await.unwrap_or(Ok(()))
        };
        if changed.is_err() {
            return;
        }
    }
}

/// Permits a shorter log from each learner, and no longer from a new voter.
///
/// That voter keeps its permission until `config` is committed. If it loses its disk later, it learns of its
/// epoch from any majority, and rejoins as other members do.
async fn update_permissions<R: Environment>(
    core: &Core<R>,
    config: &RaftStoredMembership,
    permitted: &mut BTreeSet<u64>,
) {
    let learners: BTreeSet<u64> = config.membership().non_write_voter_ids().collect();
    let mut changes = Vec::from_iter(learners.iter().map(|node| (*node, true)));

    if is_applied(config, &core.published.view()) {
        changes.extend(permitted.difference(&learners).map(|node| (*node, false)));
        permitted.clear();
    }
    permitted.extend(learners);

    for (node, is_allowed) in changes {
        // Fails only if this node has stopped leading, or the other was removed.
        drop(core.raft.trigger().allow_next_revert(&node, is_allowed).await);
    }
}
