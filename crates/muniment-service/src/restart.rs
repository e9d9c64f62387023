//! What would keep this member from coming back, if it were stopped now.

use std::sync::Arc;
use std::time::Duration;

use muniment_peer::tls::{Credentials, Trust};
use muniment_peer::{Introduced, Introductions};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::options::{ObservedPort, ServerTls, StartCheck};

/// Between two looks, at least: each reads many files, and greets all members.
const BETWEEN: Duration = Duration::from_secs(1);

/// What a restart reads again, and whom it meets.
pub(crate) struct Restart {
    pub(crate) trust: Arc<Trust>,
    /// Of the ports for clients and for members.
    credentials: Vec<Arc<Credentials>>,
    pub(crate) introductions: Introductions,
    start_check: StartCheck,
    /// When the last look began, and what it found. Held while somebody looks: there is one look at a time, however many ask.
    last: Mutex<Option<(Instant, Introduced)>>,
}

impl Restart {
    pub(crate) fn new(
        public: &ServerTls,
        peer: Option<&ObservedPort>,
        introductions: Introductions,
        start_check: StartCheck,
    ) -> Self {
        let credentials =
            peer.map(|peer| &peer.credentials).into_iter().chain([&public.credentials]).cloned().collect();
        let trust = Arc::clone(&public.trust);
        Self { trust, credentials, introductions, start_check, last: Mutex::default() }
    }

    /// Takes up certificates and revocation lists from their files, and dials all peers: as this node does now, which tells whom it would let back, and
    /// as a start would, which tells whether it would be back itself. Takes 2 s where a peer does not answer.
    pub(crate) async fn look(&self) -> Introduced {
        let asked = Instant::now();
        let mut last = self.last.lock().await;
        if let Some((began, found)) = &*last
            && *began >= asked
        {
            return found.clone();
        }
        if let Some((began, _)) = &*last {
            tokio::time::sleep_until(*began + BETWEEN).await;
        }
        let began = Instant::now();
        let as_started = self.read_files().await;
        let after_restart = async {
            match as_started {
                Ok(introductions) => introductions.introduce().await.hindrances,
                Err(hindrance) => vec![hindrance],
            }
        };
        let (hindrances, now) = futures::future::join(after_restart, self.introductions.introduce()).await;
        let found = Introduced { hindrances, ..now };
        *last = Some((began, found.clone()));
        found
    }

    async fn read_files(&self) -> Result<Introductions, String> {
        let (trust, credentials) = (Arc::clone(&self.trust), self.credentials.clone());
        let start_check = Arc::clone(&self.start_check);
        let read = move || {
            // A start may read other files than these, and judges for itself.
            credentials.iter().for_each(|port| drop(port.reload()));
            drop(trust.reload_revocations());
            start_check()
        };
        tokio::task::spawn_blocking(read).await.unwrap_or_else(|error| Err(error.to_string()))
    }
}
