//! A member's part in a floor's notice: it raises the alarms, and sees that the notice ends.

use std::sync::Arc;

use muniment_core::LeafIndex;
use muniment_raft::{AlarmCode, Handle, SystemEnvironment};
use muniment_state_machine::state::floors::Floor;

use super::{Matter, Matters};
use crate::read::blocking_for_node;
use crate::service::Service;

/// How old the ledger's time may be once a notice is due to end. Members thus share one empty entry.
const TIME_LAG_MS: u64 = 1_000;
/// How many holds an alarm names.
const NAMED_MAX: usize = 10;

#[derive(Default)]
pub(super) struct Notice {
    /// The adoption for which the alarm is listed.
    announced: Option<LeafIndex>,
    /// The holds for which an alarm says that they select nothing.
    empty_holds: Vec<Matter>,
}

impl Notice {
    pub(super) async fn follow(
        &mut self,
        service: &Arc<Service>,
        member: &Handle<SystemEnvironment>,
        pending: Option<Floor>,
    ) {
        let adoption = pending.as_ref().map(|floor| floor.leaf);
        if adoption != self.announced {
            self.announced = adoption;
            member.lifecycle().withdraw_alarms(AlarmCode::FloorPending);

            if let Some(floor) = &pending {
                member.lifecycle().alarm(AlarmCode::FloorPending, alarm_text(floor));
            }
        }

        // The ledger's time stands still while nothing is written. It follows the leader's clock, not this one.
        let is_due = pending.as_ref().is_some_and(|floor| floor.effective <= Service::now());
        if is_due && let Err(error) = member.advance_time(TIME_LAG_MS).await {
            tracing::debug!(%error, "cannot end the floor's notice yet");
        }

        if pending.is_none() {
            return self.announce_empty_holds(member, Vec::new());
        }
        let service = Arc::clone(service);
        match blocking_for_node(move || Matters::read(&service, |matters| matters.empty_holds())).await {
            Ok(holds) => self.announce_empty_holds(member, holds),
            Err(refused) => {
                tracing::debug!(why = refused.into_report().message, "cannot check the holds yet")
            }
        }
    }

    fn announce_empty_holds(&mut self, member: &Handle<SystemEnvironment>, holds: Vec<Matter>) {
        if holds == self.empty_holds {
            return;
        }

        member.lifecycle().withdraw_alarms(AlarmCode::HoldSelectsNothing);
        if !holds.is_empty() {
            let named: Vec<String> = holds.iter().take(NAMED_MAX).map(Matter::to_string).collect();
            let text = format!("no report is kept by {}. See `muniment hold list`", named.join(", or by "));
            member.lifecycle().alarm(AlarmCode::HoldSelectsNothing, text);
        }
        self.empty_holds = holds;
    }
}

fn alarm_text(Floor { before, effective, leaf }: &Floor) -> String {
    format!(
        "leaf {leaf} adopted a floor: from {effective} on, nodes delete the reports from before {before} (ms since \
         1970). See `muniment retention status`"
    )
}
