//! A member's part in a floor's notice: it raises the alarm, and sees that the notice ends.

use muniment_core::LeafIndex;
use muniment_raft::{AlarmCode, Handle, SystemEnvironment};
use muniment_state_machine::state::floors::Floor;

use crate::service::Service;

/// How old the ledger's time may be once a notice is due to end. Members thus share one empty entry.
const TIME_LAG_MS: u64 = 1_000;

#[derive(Default)]
pub(super) struct Notice {
    /// The adoption for which the alarm is listed.
    announced: Option<LeafIndex>,
}

impl Notice {
    pub(super) async fn follow(&mut self, member: &Handle<SystemEnvironment>, pending: Option<Floor>) {
        let adoption = pending.as_ref().map(|floor| floor.leaf);
        if adoption != self.announced {
            self.announced = adoption;
            member.lifecycle().withdraw_alarms(AlarmCode::FloorPending);

            if let Some(floor) = &pending {
                member.lifecycle().alarm(AlarmCode::FloorPending, alarm_text(floor));
            }
        }

        // The ledger's time stands still while nothing is written. It follows the leader's clock, not this one.
        let is_due = pending.is_some_and(|floor| floor.effective <= Service::now());
        if is_due && let Err(error) = member.advance_time(TIME_LAG_MS).await {
            tracing::debug!(%error, "cannot end the floor's notice yet");
        }
    }
}

fn alarm_text(Floor { before, effective, leaf }: &Floor) -> String {
    format!(
        "leaf {leaf} adopted a floor: from {effective} on, nodes delete the reports from before {before} (ms since \
         1970). See `muniment retention status`"
    )
}
