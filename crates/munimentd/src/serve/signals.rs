//! The Unix signals that the node handles.

use anyhow::Context as _;
use tokio::signal::unix::{Signal as Stream, SignalKind, signal};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    /// SIGHUP: read certificates and revocation lists again.
    Reload,
    /// SIGTERM or SIGINT.
    Stop,
}

pub(crate) struct Signals {
    hangup: Stream,
    terminate: Stream,
    interrupt: Stream,
}

impl Signals {
    /// Listens from now on.
    pub(crate) fn listen() -> anyhow::Result<Self> {
        let stream = |kind| signal(kind).context("cannot install signal handlers");
        Ok(Self {
            hangup: stream(SignalKind::hangup())?,
            terminate: stream(SignalKind::terminate())?,
            interrupt: stream(SignalKind::interrupt())?,
        })
    }

    pub(crate) async fn next(&mut self) -> Signal {
        tokio::select! {
            _ = self.hangup.recv() => Signal::Reload,
            _ = self.terminate.recv() => Signal::Stop,
            _ = self.interrupt.recv() => Signal::Stop,
        }
    }

    pub(crate) async fn stop(&mut self) {
        while self.next().await != Signal::Stop {}
    }
}
