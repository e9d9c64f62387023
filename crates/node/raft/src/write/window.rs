//! Decides how many admissions or entries may be in flight, from the distance that they travel.
//!
//! The distance is the shortest recent round trip of the clock requests, which load hardly affects. When CPU
//! or disk delay writes beyond it, the window fills, and what arrives meanwhile is batched.

use std::time::Duration;

use crate::environment::Environment;
use crate::shared::core::Core;

/// The window has one more place for each such interval of the distance.
const STEP: Duration = Duration::from_millis(2);
/// The most places, however large the distance.
const PLACES_MAX: usize = 64;
/// Full admissions and entries gain nothing by waiting, so this many may be in flight at any distance.
const FULL_PLACES: usize = 8;

/// The limit on what one sender has in flight.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    places: usize,
}

impl Window {
    /// The window for messages whose response takes `distance` on an idle ledger.
    pub(super) fn of(distance: Duration) -> Self {
        let steps = usize::try_from(distance.as_micros() / STEP.as_micros()).unwrap_or(usize::MAX);
        Self { places: steps.saturating_add(1).min(PLACES_MAX) }
    }

    /// Whether one more may be sent.
    pub(super) fn has_room(self, in_flight: usize, is_full: bool) -> bool {
        in_flight < self.places || is_full && in_flight < FULL_PLACES
    }
}

/// The round trip within which a majority responds to this node, and so the least time of a commit.
pub(super) fn to_majority<R: Environment>(core: &Core<R>) -> Duration {
    let peers = core.membership.peers();
    let mut trips: Vec<Duration> =
        peers.iter().filter_map(|peer| core.peers.clocks.round_trip(*peer)).collect();
    trips.sort_unstable();
    let needed = peers.len().div_ceil(2);
    needed.checked_sub(1).and_then(|last| trips.get(last).copied()).unwrap_or_default()
}

/// The round trip to the leader. Zero on the leader.
pub(super) fn to_leader<R: Environment>(core: &Core<R>) -> Duration {
    core.router.leader().and_then(|leader| core.peers.clocks.round_trip(leader)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_distance_or_a_full_message_makes_room_for_a_second() {
        let places = |micros, is_full| {
            let window = Window::of(Duration::from_micros(micros));
            (0..).take_while(|in_flight| window.has_room(*in_flight, is_full)).count()
        };
        assert_eq!([0, 900, 30_000, 9_000_000].map(|micros| places(micros, false)), [1, 1, 16, PLACES_MAX]);
        assert_eq!([0, 30_000].map(|micros| places(micros, true)), [FULL_PLACES, 16]);
    }
}
