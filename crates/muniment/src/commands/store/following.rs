//! Runs a follower's rounds, and decides which failures end them.

use std::convert::Infallible;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_findings_cache::{Follower, Progress, Round};
use muniment_io::{UsageError, console, now};
use tokio::runtime::Runtime;
use tokio::sync::{oneshot, watch};

use super::meter::Meter;
use crate::commands::stale;
use crate::exit::Exit;
use crate::failure;

/// The usual pause between two rounds.
pub(crate) const FOLLOW_INTERVAL: Duration = Duration::from_secs(5);
const RECHECK_INTERVAL: Duration = Duration::from_mins(10);
/// How often a lasting failure is reported.
const FAILURE_NOTE_INTERVAL: Duration = Duration::from_mins(1);

/// What a follower has done since the program started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FollowerStatus {
    /// How many leaves it has read. This also moves within a round.
    pub(crate) tree_size: u64,
    /// How many the present round has yet to read.
    pub(crate) records_behind: u64,
    /// When the round began whose results it has last published.
    pub(crate) last_round: Option<UnixMillis>,
    pub(crate) rebuilds: u64,
    pub(crate) differences: u64,
}

impl FollowerStatus {
    const fn add_progress(&mut self, progress: &Progress) {
        match *progress {
            Progress::Rebuilding(_) => self.rebuilds += 1,
            Progress::Reading { done, total } => {
                self.tree_size = done;
                self.records_behind = total.saturating_sub(done);
            }
            Progress::Judging { .. } => {}
        }
    }

    fn add_round(&mut self, round: &Round, at: UnixMillis) {
        self.tree_size = round.tree_size;
        self.records_behind = 0;
        self.last_round = Some(at);
        self.differences += u64::from(round.found_difference);
    }
}

/// A follower that reports on stderr. To stop it, drop the future of [`Self::run`] or [`Self::once`].
pub(crate) struct Following {
    client: Client,
    follower: Follower,
    status: watch::Sender<FollowerStatus>,
}

impl Following {
    /// Fails if the directory has a follower or other files.
    pub(crate) fn open(client: &Client, dir: &Path) -> anyhow::Result<Self> {
        Ok(Self { client: client.clone(), follower: Follower::open(dir)?, status: watch::Sender::default() })
    }

    pub(crate) fn status(&self) -> watch::Receiver<FollowerStatus> {
        self.status.subscribe()
    }

    /// Catches up. An outage is an error.
    pub(crate) async fn once(mut self) -> anyhow::Result<Round> {
        on_own_thread(Box::pin(async move { self.round(&mut Meter::start()).await })).await
    }

    /// Keeps the store current, until a failure that waiting cannot repair.
    pub(crate) async fn run(self, interval: Duration) -> anyhow::Result<Infallible> {
        on_own_thread(Box::pin(self.repeat(interval))).await
    }

    async fn repeat(mut self, interval: Duration) -> anyhow::Result<Infallible> {
        let mut rechecked = Instant::now();
        let mut failure_noted: Option<Instant> = None;

        loop {
            if rechecked.elapsed() >= RECHECK_INTERVAL {
                self.follower.recheck_a_day();
                rechecked = Instant::now();
            }

            let mut meter = Meter::start();
            let outcome = self.round(&mut meter).await;
            meter.clear();

            match outcome {
                Ok(round) => {
                    if failure_noted.take().is_some() || meter.is_slow() {
                        meter.note(format_args!("the store has reached tree size {}", round.tree_size));
                    }
                    self.follower.pause(interval).await;
                }
                Err(error) if is_permanent(&error) => return Err(error),
                Err(error) => {
                    if failure_noted.is_none_or(|noted| noted.elapsed() >= FAILURE_NOTE_INTERVAL) {
                        let reason = failure::message(&error);
                        meter.note(format_args!("the store was not updated, trying again: {reason}"));
                        failure_noted = Some(Instant::now());
                    }
                    // Waiting readers would end a pause at once, again and again.
                    tokio::time::sleep(interval.min(FOLLOW_INTERVAL)).await;
                }
            }
        }
    }

    async fn round(&mut self, meter: &mut Meter) -> anyhow::Result<Round> {
        let started_at = now();
        let round = match self.catch_up(meter).await {
            // The bureau's rights may have changed during the round.
            Err(error) if matches!(error.cause(), muniment_reader::Error::WronglyWithheld(_)) => {
                self.catch_up(meter).await?
            }
            outcome => outcome?,
        };

        if round.found_difference {
            meter.clear();
            console::note(
                "a day's stored counts were wrong, so all days were judged again: report this as a bug",
            )?;
        }
        self.status.send_modify(|status| status.add_round(&round, started_at));
        Ok(round)
    }

    async fn catch_up(&mut self, meter: &mut Meter) -> muniment_reader::Result<Round> {
        let mut report = |progress: Progress| {
            self.status.send_modify(|status| status.add_progress(&progress));
            match progress {
                Progress::Rebuilding(_) => meter.note(progress),
                Progress::Reading { done, total } => meter.show("reading records", done, total),
                Progress::Judging { done, total } => meter.show("judging days", done, total),
            }
        };

        self.follower.catch_up(&stale::reported(&self.client, false), &mut report).await
    }
}

fn is_permanent(error: &anyhow::Error) -> bool {
    Exit::of(error) == Exit::Tampered
        || failure::is_not_permitted(error)
        || failure::cause::<UsageError>(error).is_some()
}

/// A follower blocks while it judges or writes. On the caller's runtime, that could delay signals and requests.
async fn on_own_thread<T: Send + 'static>(
    work: impl Future<Output = anyhow::Result<T>> + Send + 'static,
) -> anyhow::Result<T> {
    let (mut sender, receiver) = oneshot::channel();

    let run = move || {
        let until_dropped = async {
            tokio::select! {
                biased;
                () = sender.closed() => bail!("the follower was stopped"),
                outcome = work => outcome,
            }
        };
        let outcome =
            Runtime::new().context("start threads").and_then(|runtime| runtime.block_on(until_dropped));
        drop(sender.send(outcome));
    };

    // The stack is as large as the main thread's, on which direct reads judge.
    let thread = std::thread::Builder::new().name("follower".to_owned()).stack_size(8 << 20);
    thread.spawn(run).context("start the follower")?;
    receiver.await.context("the follower has crashed")?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_moves_before_the_first_round_ends() {
        let mut status = FollowerStatus::default();
        status.add_progress(&Progress::Reading { done: 30, total: 100 });
        assert_eq!((status.tree_size, status.records_behind, status.last_round), (30, 70, None));

        status
            .add_round(&Round { tree_size: 100, found_difference: true, ..Round::default() }, UnixMillis(5));
        assert_eq!((status.tree_size, status.records_behind, status.differences), (100, 0, 1));
    }
}
