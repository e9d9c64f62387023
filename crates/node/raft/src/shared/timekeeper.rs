//! A node's clocks, compared with those of the other members and with the ledger's time.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::UnixMillis;
use openraft::AsyncRuntime;

use crate::apply::published::Published;
use crate::environment::{Environment, UptimeClock};
use crate::peers::membership::Membership;
use crate::peers::peer_clocks::{ClockReading, is_off};
use crate::shared::peer_health::PeerHealth;
use crate::submission::Refusal;

/// The interval between checks for whether a quorum of clocks has responded.
const CLOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How far the last record's time may be ahead of a correct clock. Leaders' clocks differ by seconds.
const LEDGER_AHEAD_MAX: Duration = Duration::from_secs(60);

pub(crate) struct Timekeeper<R: Environment> {
    pub(crate) environment: R,
    pub(crate) uptime: UptimeClock<R>,
    pub(crate) peers: Arc<PeerHealth<R>>,
    pub(crate) membership: Arc<Membership>,
    pub(crate) published: Published,
    pub(crate) submit_timeout: Duration,
}

impl<R: Environment> Timekeeper<R> {
    pub(crate) fn read_clocks(&self) -> ClockReading {
        ClockReading { time: self.environment.now(), uptime_ms: self.uptime.now_ms() }
    }

    /// The time that this node signs with. Waits up to the submission timeout for a quorum of clocks, and
    /// nothing may be signed before: an admission dated ahead by a wrong clock is refused today, but becomes
    /// valid when that time comes.
    ///
    /// The ledger's time never goes back. If most clocks were once ahead, it stands still until they reach
    /// it, and is returned here meanwhile.
    pub(crate) async fn signing_time(&self) -> Result<UnixMillis, Refusal> {
        let quorum_time = async {
            loop {
                if let Some(time) = self.peers.clocks.time(self.membership.voters(), self.read_clocks()) {
                    return time.max(self.ledger_time());
                }
                R::Runtime::sleep(CLOCK_POLL_INTERVAL).await;
            }
        };
        let waited = self.submit_timeout;
        R::Runtime::timeout(waited, quorum_time).await.map_err(|_| Refusal::NoQuorum { waited })
    }

    /// The time of the last entry that this node has applied.
    pub(crate) fn ledger_time(&self) -> UnixMillis {
        self.published.view().state.head().accepted_at
    }

    /// How far this node's clock is ahead of the members' median; `None` while too few respond.
    pub(crate) fn ahead_ms(&self) -> Option<i64> {
        self.peers.clocks.ahead_ms(self.membership.voters(), self.read_clocks())
    }

    /// How far this node's clock is ahead of the members' median, if it is too far for a leader.
    pub(crate) fn unsynced_ms(&self) -> Option<i64> {
        self.ahead_ms().filter(is_off)
    }

    /// A message if the last record's time is far ahead of this node's clock.
    pub(crate) fn ledger_ahead(&self) -> Option<String> {
        let accepted_at = self.ledger_time();
        // While too few members respond, it is unknown whether this node's clock is right.
        let is_right = self.ahead_ms().is_some_and(|ahead_ms| !is_off(&ahead_ms));
        let ahead = Duration::from_millis(accepted_at.0.saturating_sub(self.environment.now().0));
        (ahead > LEDGER_AHEAD_MAX && is_right).then(|| {
            format!(
                "most members' clocks were ahead when the last record was accepted; new records get its \
                 timestamp, which is {} s in the future, until real time reaches it",
                ahead.as_secs()
            )
        })
    }
}
