//! Keeps the page of metrics current. A failed read leaves it as it is, and so ages its last success.

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use muniment_client::Client;
use muniment_core::{ActsFor, BureauNumber, LedgerId, UnixMillis};
use muniment_findings::Waiting;
use muniment_findings_cache::{Need, WithStore};
use muniment_io::{console, now};
use muniment_reader::Bureaus;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::waiting_metrics::WaitingMetrics;
use super::{Page, exposition};
use crate::commands::stale;
use crate::commands::store::FollowerStatus;
use crate::commands::waiting::DeadlineArguments;
use crate::failure;

/// Its loops fail only if they cannot print.
pub(super) struct Polling<'a> {
    pub(super) client: &'a Client,
    pub(super) bureau: BureauNumber,
    pub(super) interval: Duration,
    pub(super) deadlines: DeadlineArguments,
    pub(super) page: Arc<Mutex<Page>>,
}

impl Polling<'_> {
    pub(super) async fn directly(&self, cache: &Path) -> anyhow::Result<Infallible> {
        let head = cursor_head(self.client.trust().ledger_id, self.bureau, self.client.acts_for());
        let stored = std::fs::read_to_string(cache).ok().and_then(|text| read_cursor(&text, &head));

        let ledger = stale::reported(self.client, false);
        let mut cursor = UnixMillis(stored.unwrap_or(0));
        let mut waiting_metrics = WaitingMetrics::Unread;

        loop {
            self.poll_waiting(&mut waiting_metrics).await?;

            let read = Box::pin(Waiting::read(&ledger, self.bureau, cursor)).await;
            if let Ok(waiting) = &read
                && std::mem::replace(&mut cursor, waiting.cursor) != waiting.cursor
                && let Err(error) = std::fs::write(cache, format!("{head}{}\n", cursor.0))
            {
                console::note(format_args!("write {}: {error}; a restart will read more", cache.display()))?;
            }

            self.show_findings(read.map_err(Into::into)).await?;
            tokio::time::sleep(self.interval).await;
        }
    }

    pub(super) async fn with_store(
        &self,
        dir: &Path,
        mut status: watch::Receiver<FollowerStatus>,
    ) -> anyhow::Result<Infallible> {
        let mut waiting_metrics = WaitingMetrics::Unread;
        let mut shown_round = None;

        loop {
            self.poll_waiting(&mut waiting_metrics).await?;
            let next_poll = tokio::time::Instant::now() + self.interval;

            // The results of a follower that is stuck must not pass for a success.
            let new_round = status.wait_for(|status| status.last_round != shown_round);
            if matches!(tokio::time::timeout_at(next_poll, new_round).await, Ok(Ok(_))) {
                shown_round = status.borrow().last_round;
                self.show_findings(Box::pin(self.read_store(dir)).await).await?;
            }
            tokio::time::sleep_until(next_poll).await;
        }
    }

    async fn read_store(&self, dir: &Path) -> anyhow::Result<Waiting> {
        let ledger = stale::reported(self.client, false);
        let source = WithStore::open(ledger, Some(dir), Need::Recent, Arc::new(|_| {})).await?;

        // A direct read would take as long as the follower's rebuild, and slow it down.
        ensure!(
            source.store.is_some(),
            "the store cannot be checked against the ledger, or is being rebuilt"
        );
        Ok(source.waiting(self.bureau).await?)
    }

    async fn poll_waiting(&self, metrics: &mut WaitingMetrics) -> std::io::Result<()> {
        Box::pin(metrics.poll(self.client, self.deadlines)).await.map_or(Ok(()), console::note)?;
        self.page.lock().waiting = metrics.page(&self.name());
        Ok(())
    }

    async fn show_findings(&self, read: anyhow::Result<Waiting>) -> std::io::Result<()> {
        let waiting = match read {
            Ok(waiting) => waiting,
            // An empty ledger answers no query.
            Err(_) if self.is_ledger_empty().await => Waiting::none(self.name()),
            Err(error) => {
                return console::note(format_args!(
                    "the findings were not read, and the counts are old: {}",
                    failure::message(&error)
                ));
            }
        };

        self.page.lock().findings = exposition(&waiting, now());
        Ok(())
    }

    async fn is_ledger_empty(&self) -> bool {
        let statistics = Box::pin(self.client.statistics(stale::freshness())).await;
        statistics.is_ok_and(|statistics| statistics.header.is_some_and(|header| header.tree_size == 0))
    }

    fn name(&self) -> String {
        Bureaus::of_trust(&self.client.current_trust()).name(self.bureau)
    }
}

/// What precedes the cursor in its file. Another ledger's, bureau's or scope's cursor would hide findings.
fn cursor_head(ledger: LedgerId, bureau: BureauNumber, scope: Option<&ActsFor>) -> String {
    let scope = scope.map(|scope| format!("for {} ", scope.encode())).unwrap_or_default();
    format!("muniment/v1/findings cursor {ledger} {bureau} {scope}")
}

fn read_cursor(text: &str, head: &str) -> Option<u64> {
    text.strip_prefix(head)?.strip_suffix('\n')?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_counts_only_for_the_scope_that_wrote_it() {
        let scopes = [&[][..], &["org:health"], &["org:health", "org:police"], &["org:police"]];
        let heads = scopes.map(|names| {
            let scope = (!names.is_empty()).then(|| ActsFor::new(names.iter().copied()).unwrap());
            cursor_head(LedgerId([1; 32]), BureauNumber(1), scope.as_ref())
        });

        for (writer, written) in heads.iter().enumerate() {
            for (reader, head) in heads.iter().enumerate() {
                assert_eq!(read_cursor(&format!("{written}7\n"), head), (reader == writer).then_some(7));
            }
        }
    }
}
