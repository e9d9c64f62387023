//! The client's view of one member: its address, a lazily made connection, and its known state.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::Duration;

use muniment_proto::v1;
use tokio::sync::Mutex;
use tonic::transport::{Channel, Endpoint};

use crate::client::ledger;
use crate::combine::Queues;
use crate::tls::{DialError, Dialler};

/// The interval and the timeout of keep-alive pings.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// The minimum time between two probes of a member, and the timeout of a probe.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// The bureau of a member, relative to the client, in order of preference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub(crate) enum Bureau {
    /// The client's own bureau, whose member signs the client's writes.
    Own = 0,
    Unknown = 1,
    /// Another bureau.
    Other = 2,
}

pub(crate) struct Member {
    /// `host:port`.
    pub(crate) address: String,
    /// Locked while dialling, so that one dial serves all waiting calls; never locked during a call.
    channel: Mutex<Option<Channel>>,
    bureau: AtomicU8,
    /// The trust domain of the certificate that it showed last.
    trust_domain: parking_lot::Mutex<Option<String>>,
    /// Whether the last call to it got no response.
    is_failing: AtomicBool,
    /// Whether it said that it has no majority, and no probe has shown otherwise since.
    lacks_quorum: AtomicBool,
    is_being_probed: AtomicBool,
    pub(crate) queues: Queues,
}

impl Member {
    pub(crate) fn new(address: String) -> Self {
        Self {
            address,
            channel: Mutex::new(None),
            bureau: AtomicU8::new(Bureau::Unknown as u8),
            trust_domain: parking_lot::Mutex::default(),
            is_failing: AtomicBool::new(false),
            lacks_quorum: AtomicBool::new(false),
            is_being_probed: AtomicBool::new(false),
            queues: Queues::default(),
        }
    }

    pub(crate) fn bureau(&self) -> Bureau {
        match self.bureau.load(Ordering::Relaxed) {
            0 => Bureau::Own,
            2 => Bureau::Other,
            _ => Bureau::Unknown,
        }
    }

    /// Whether it is a node of this trust domain. `None` until it has shown its certificate.
    pub(crate) fn is_in(&self, trust_domain: &str) -> Option<bool> {
        self.trust_domain.lock().as_deref().map(|shown| shown == trust_domain)
    }

    pub(crate) fn learn(&self, bureau: Bureau) {
        self.bureau.store(bureau as u8, Ordering::Relaxed);
    }

    /// Whether other members are tried first.
    pub(crate) fn is_avoided(&self) -> bool {
        self.is_failing.load(Ordering::Relaxed) || self.lacks_quorum.load(Ordering::Relaxed)
    }

    /// Avoids the member until a probe succeeds. One that is cut off from its peers still serves some calls.
    pub(crate) fn lost_quorum(&self) {
        self.lacks_quorum.store(true, Ordering::Relaxed);
    }

    pub(crate) fn responded(&self) {
        self.is_failing.store(false, Ordering::Relaxed);
    }

    /// Records that the member did not respond, and drops its connection. The next call dials again, and a
    /// failed dial is known to have sent nothing.
    pub(crate) async fn failed(&self) {
        self.is_failing.store(true, Ordering::Relaxed);
        *self.channel.lock().await = None;
    }

    /// Checks whether an avoided member reaches a majority again, in the background so that no call waits.
    pub(crate) fn probe(self: &Arc<Self>, dialler: &Dialler) {
        if self.is_being_probed.swap(true, Ordering::Relaxed) {
            return;
        }

        let (member, dialler) = (Arc::clone(self), dialler.clone());
        tokio::spawn(async move {
            tokio::time::sleep(PROBE_INTERVAL).await;
            let linearizable_read = async {
                let channel = member.channel(&dialler, PROBE_INTERVAL).await.ok()?;
                ledger(channel).get_statistics(v1::GetStatisticsRequest::default()).await.ok()
            };

            match tokio::time::timeout(PROBE_INTERVAL, linearizable_read).await {
                Ok(Some(_)) => {
                    member.responded();
                    member.lacks_quorum.store(false, Ordering::Relaxed);
                }
                Ok(None) | Err(_) => member.failed().await,
            }

            member.is_being_probed.store(false, Ordering::Relaxed);
        });
    }

    /// Returns the connection, dialling if needed. It waits until the member accepts it, so an error here
    /// means that nothing was sent. A call over it that gets no response may have arrived.
    pub(crate) async fn channel(&self, dialler: &Dialler, limit: Duration) -> Result<Channel, DialError> {
        let locked = tokio::time::timeout(limit, self.channel.lock()).await;
        let mut slot = locked.map_err(|_| DialError::TimedOut(limit))?;
        if let Some(channel) = &*slot {
            return Ok(channel.clone());
        }

        let dialled = dialler.dial(&self.address, limit).await?;
        let is_own = dialled.trust_domain.as_deref() == Some(dialler.trust_domain());
        self.learn(if is_own { Bureau::Own } else { Bureau::Other });
        *self.trust_domain.lock() = dialled.trust_domain;

        let mut first = Some(dialled.io);
        // The connector yields the stream only once, so that the call after a broken connection dials again.
        let connector = tower::service_fn(move |_| {
            let io = first.take().ok_or_else(|| std::io::Error::other("the connection is closed"));
            std::future::ready(io)
        });

        let endpoint = Endpoint::from_static("http://member.invalid")
            .http2_keep_alive_interval(KEEP_ALIVE)
            .keep_alive_timeout(KEEP_ALIVE)
            .keep_alive_while_idle(true);
        let channel = endpoint.connect_with_connector(connector).await;
        let first_frame = tokio::time::timeout(limit, dialled.first_frame).await;

        match (first_frame, channel) {
            (Ok(Ok(Err(refused))), _) => Err(refused),
            (_, Err(error)) => Err(DialError::Io(chain_of(&error))),
            (Err(_), _) => Err(DialError::TimedOut(limit)),
            (Ok(Err(_)), _) => Err(DialError::Closed),
            (Ok(Ok(Ok(()))), Ok(accepted)) => {
                *slot = Some(accepted.clone());
                Ok(accepted)
            }
        }
    }
}

fn chain_of(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text.push_str(": ");
        text.push_str(&error.to_string());
        cause = error.source();
    }
    text
}
