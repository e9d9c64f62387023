//! Checks whether this member could rejoin the cluster if it were restarted now.

use std::sync::Arc;
use std::time::Duration;

use muniment_peer::tls::{Credentials, Trust};
use muniment_peer::{PeerProbe, ProbeResult};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::options::{ObservedPort, ServerTls, StartCheck};

/// The minimum time between checks. Each reads many files and connects to all members.
const CHECK_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// The files that a restart would read again, and the peers that it would connect to.
pub(crate) struct RestartCheck {
    pub(crate) trust: Arc<Trust>,
    /// The credentials of the client port and the peer port.
    credentials: Vec<Arc<Credentials>>,
    pub(crate) introductions: PeerProbe,
    start_check: StartCheck,
    /// When the last check started, and its result. Locked during a check, so that only one runs at a time.
    last: Mutex<Option<(Instant, ProbeResult)>>,
}

impl RestartCheck {
    pub(crate) fn new(
        public: &ServerTls,
        peer: Option<&ObservedPort>,
        introductions: PeerProbe,
        start_check: StartCheck,
    ) -> Self {
        let credentials =
            peer.map(|peer| &peer.credentials).into_iter().chain([&public.credentials]).cloned().collect();
        let trust = Arc::clone(&public.trust);
        Self { trust, credentials, introductions, start_check, last: Mutex::default() }
    }

    /// Reloads certificates and revocation lists, and connects to all peers twice. The current settings show
    /// which peers could rejoin this node. The settings that a restart would load show whether this node
    /// could rejoin. Takes 2 s if a peer does not respond.
    pub(crate) async fn check(&self) -> ProbeResult {
        let requested_at = Instant::now();
        let mut last = self.last.lock().await;
        if let Some((started, found)) = &*last
            && *started >= requested_at
        {
            return found.clone();
        }

        if let Some((started, _)) = &*last {
            tokio::time::sleep_until(*started + CHECK_INTERVAL_MIN).await;
        }

        let started = Instant::now();
        let loaded = self.read_files().await;
        let after_restart = async {
            match loaded {
                Ok(introductions) => introductions.probe().await.problems,
                Err(obstacle) => vec![obstacle],
            }
        };
        let (hindrances, now) = futures::future::join(after_restart, self.introductions.probe()).await;

        let found = ProbeResult { problems: hindrances, ..now };
        *last = Some((started, found.clone()));
        found
    }

    async fn read_files(&self) -> Result<PeerProbe, String> {
        let trust = Arc::clone(&self.trust);
        let credentials = self.credentials.clone();
        let start_check = Arc::clone(&self.start_check);
        let read = move || {
            // Ignore errors here: a restart may read other files, and `start_check` checks those.
            credentials.iter().for_each(|port| drop(port.reload()));
            drop(trust.reload_revocations());
            start_check()
        };
        tokio::task::spawn_blocking(read).await.unwrap_or_else(|error| Err(error.to_string()))
    }
}
