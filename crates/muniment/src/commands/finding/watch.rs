//! `muniment finding watch`: a bureau's findings, cases and owed replies, as metrics.

mod polling;
pub(crate) mod store_metrics;
mod waiting_metrics;

use std::convert::Infallible;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use axum::Router;
use axum::http::header;
use axum::routing::get;
use clap::Args;
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_findings::Waiting;
use muniment_findings_cache::Round;
use muniment_io::{UsageError, console};
use muniment_reader::words::MAY_BE_DECIDED;
use muniment_reader::{Bureaus, RECENT_DAYS};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use self::polling::Polling;
use crate::cli::Connection;
use crate::commands::follow_up;
use crate::commands::store::{FOLLOW_INTERVAL, FollowerStatus, Following, StoreArguments};
use crate::commands::waiting::DeadlineArguments;
use crate::exit::Exit;

const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
/// The default pauses between two updates of the metrics.
const DIRECT_POLL_INTERVAL: Duration = Duration::from_mins(5);
const STORE_POLL_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Args)]
pub(crate) struct WatchArguments {
    /// The address for /metrics, such as 127.0.0.1:9466. It needs no certificate, and shows bureaus' findings.
    /// Required without a store.
    #[arg(long, value_name = "ADDRESS")]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    store: StoreArguments,
    /// Bring the store up to date, and exit.
    #[arg(long, conflicts_with_all = ["metrics", "interval", "no_store"])]
    once: bool,
    // The default depends on the context, so clap cannot supply it.
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = interval,
        help = "The pause between two reads, such as 30s, 5m or 1h [default: 5m]. With a store, the default is 5s, \
                and 30s for the metrics"
    )]
    interval: Option<Duration>,
    /// Without a store: the file that remembers where to start reading. It may be deleted. Default: beside the
    /// context's files.
    #[arg(long, value_name = "FILE")]
    cache: Option<PathBuf>,
    #[command(flatten)]
    deadlines: DeadlineArguments,
}

/// The parts of /metrics.
struct Page {
    bureau: String,
    findings: String,
    waiting: String,
    follower: Option<watch::Receiver<FollowerStatus>>,
}

impl Page {
    fn unread(bureau: String) -> Self {
        Self {
            findings: last_success(&bureau, UnixMillis(0)),
            bureau,
            waiting: String::new(),
            follower: None,
        }
    }

    fn text(&self) -> String {
        let store = self.follower.as_ref().map(|status| store_metrics::page(&self.bureau, *status.borrow()));
        format!("{}{}{}", self.findings, self.waiting, store.unwrap_or_default())
    }
}

fn interval(text: &str) -> Result<Duration, String> {
    let seconds = |(unit, seconds): (char, u64)| {
        Some(u64::from(text.strip_suffix(unit)?.parse::<u16>().ok()?) * seconds)
    };
    let found =
        [('s', 1), ('m', 60), ('h', 3_600)].into_iter().find_map(seconds).filter(|seconds| *seconds > 0);
    found.map(Duration::from_secs).ok_or_else(|| "expected a duration such as 30s, 5m or 1h".to_owned())
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    import_key: &Path,
    arguments: WatchArguments,
) -> anyhow::Result<Exit> {
    let bureau = follow_up::own_bureau(client)?;
    let store = arguments.store.dir(connection)?;
    if arguments.once {
        let dir = store.ok_or_else(|| UsageError("--once needs a store: add --store DIR".to_owned()))?;
        return catch_up(client, &dir).await;
    }

    let default_interval = if store.is_some() { STORE_POLL_INTERVAL } else { DIRECT_POLL_INTERVAL };
    let page = Page::unread(Bureaus::of_trust(&client.current_trust()).name(bureau));
    let polling = Polling {
        client,
        bureau,
        interval: arguments.interval.unwrap_or(default_interval),
        deadlines: arguments.deadlines,
        page: Arc::new(Mutex::new(page)),
    };

    let mut terminated = signal(SignalKind::terminate())?;
    let watching = async {
        match &store {
            Some(dir) => Box::pin(watch_store(&polling, dir, &arguments)).await,
            None => Box::pin(watch_ledger(&polling, import_key, &arguments)).await,
        }
    };
    tokio::select! {
        failed = watching => match failed? {},
        _ = terminated.recv() => Ok(Exit::Ok),
    }
}

async fn catch_up(client: &Client, dir: &Path) -> anyhow::Result<Exit> {
    let Round { tree_size, records_read, days_judged, .. } =
        Box::pin(Following::open(client, dir)?.once()).await?;

    console::result(format_args!(
        "the store has reached tree size {tree_size}; records read: {records_read}, days judged: {days_judged}"
    ))?;
    Ok(Exit::Ok)
}

async fn watch_store(
    polling: &Polling<'_>,
    dir: &Path,
    arguments: &WatchArguments,
) -> anyhow::Result<Infallible> {
    let follower = Following::open(polling.client, dir)?;
    let status = follower.status();
    console::note(format_args!("keeping the store {} current", dir.display()))?;

    let following = Box::pin(follower.run(arguments.interval.unwrap_or(FOLLOW_INTERVAL)));
    let Some(address) = arguments.metrics else { return following.await };

    polling.page.lock().follower = Some(status.clone());
    let server = start_server(address, Arc::clone(&polling.page)).await?;
    tokio::select! {
        failed = server => failed?,
        failed = following => failed,
        failed = Box::pin(polling.with_store(dir, status)) => failed,
    }
}

async fn watch_ledger(
    polling: &Polling<'_>,
    import_key: &Path,
    arguments: &WatchArguments,
) -> anyhow::Result<Infallible> {
    let idle = || UsageError("there is nothing to do: add --metrics ADDRESS, --store DIR or both".to_owned());
    let address = arguments.metrics.ok_or_else(idle)?;
    let default_cache = import_key.with_file_name(format!("findings-{}.cache", polling.bureau));
    let cache = arguments.cache.as_ref().unwrap_or(&default_cache);

    let server = start_server(address, Arc::clone(&polling.page)).await?;
    tokio::select! {
        failed = server => failed?,
        failed = Box::pin(polling.directly(cache)) => failed,
    }
}

/// A read keeps the caller's task busy for a long time, so the server has its own.
async fn start_server(
    address: SocketAddr,
    page: Arc<Mutex<Page>>,
) -> anyhow::Result<JoinHandle<anyhow::Result<Infallible>>> {
    let listener = TcpListener::bind(address).await.with_context(|| format!("listen on {address}"))?;
    console::result(format_args!("metrics {}", listener.local_addr()?))?;

    let metrics =
        get(move || std::future::ready(([(header::CONTENT_TYPE, CONTENT_TYPE)], page.lock().text())));
    Ok(tokio::spawn(async move {
        axum::serve(listener, Router::new().route("/metrics", metrics)).await.context("serve the metrics")?;
        bail!("the server of the metrics has stopped")
    }))
}

fn exposition(waiting: &Waiting, at: UnixMillis) -> String {
    let findings = waiting.findings.iter().map(|((kind, claimant), count)| {
        (vec![("concerns", &*waiting.bureau), ("type", kind.name()), ("claimant", claimant)], *count as u64)
    });
    let cases = |at: usize| {
        waiting.cases.iter().map(move |(name, counts)| (vec![("concerns", name.as_str())], counts[at] as u64))
    };
    let returned = waiting.returned.iter().map(|((kind, concerned), count)| {
        (vec![("concerns", concerned.as_str()), ("type", kind.name())], *count as u64)
    });

    let [by_us, of_our_data] = [&waiting.by_us, &waiting.of_our_data].map(|counts| {
        counts.iter().map(|((kind, other, state, is_uncertain), count)| {
            let labels = vec![
                ("concerns", &*waiting.bureau),
                ("type", kind.name()),
                ("other", other),
                ("state", state.name()),
                ("uncertain", if *is_uncertain { "true" } else { "false" }),
            ];
            (labels, *count as u64)
        })
    });
    let recent = |whose: &str| {
        format!("Findings about {whose} in the last {RECENT_DAYS} days. If uncertain, {MAY_BE_DECIDED}.")
    };

    [
        gauge("muniment_findings_unanswered", "Findings that await the bureau's reply.", findings),
        gauge(
            "muniment_findings_returned",
            "Findings that have changed since the bureau decided them.",
            returned,
        ),
        gauge("muniment_findings_recent_by_us", &recent("the bureau's uses and reports"), by_us),
        gauge(
            "muniment_findings_recent_of_our_data",
            &recent("others' uses of the bureau's data"),
            of_our_data,
        ),
        gauge("muniment_cases_open", "Cases without a reply, before their deadline.", cases(0)),
        gauge("muniment_cases_overdue", "Cases without a reply, after their deadline.", cases(1)),
        last_success(&waiting.bureau, at),
    ]
    .concat()
}

fn last_success(bureau: &str, at: UnixMillis) -> String {
    let help = "When the findings were last read; 0 if never.";
    let sample = (vec![("concerns", bureau)], at.0 / 1_000);
    gauge("muniment_findings_last_success_timestamp_seconds", help, [sample])
}

fn gauge<'a>(
    name: &str,
    help: &str,
    samples: impl IntoIterator<Item = (Vec<(&'a str, &'a str)>, u64)>,
) -> String {
    family("gauge", name, help, samples)
}

/// One metric in Prometheus's text format. `prometheus-client` would not escape a bureau's name.
fn family<'a>(
    kind: &str,
    name: &str,
    help: &str,
    samples: impl IntoIterator<Item = (Vec<(&'a str, &'a str)>, u64)>,
) -> String {
    let mut text = format!("# HELP {name} {help}\n# TYPE {name} {kind}\n");
    for (labels, value) in samples {
        let escaped = |value: &str| value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
        let labels: Vec<String> =
            labels.iter().map(|(label, value)| format!("{label}=\"{}\"", escaped(value))).collect();
        writeln!(text, "{name}{{{}}} {value}", labels.join(",")).expect("a string takes any text");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bureaus_name_stays_one_label() {
        let page = last_success("a\"} 1\nb{\\", UnixMillis(2_000));
        assert!(page.ends_with("{concerns=\"a\\\"} 1\\nb{\\\\\"} 2\n"), "{page}");
    }

    #[test]
    fn an_interval_has_a_unit_and_is_not_zero() {
        let seconds = ["30s", "5m", "1h", "5", "0s", "s", "99999999h"]
            .map(|text| interval(text).ok().map(|interval| interval.as_secs()));
        assert_eq!(seconds, [Some(30), Some(300), Some(3_600), None, None, None, None]);
    }
}
