//! The node's log on stderr: text for people, JSON for machines; never record content.
//!
//! A thread of its own writes the lines, so a blocked reader of the log never blocks the node.

use std::io::IsTerminal as _;
use std::sync::OnceLock;

use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{Layer as _, fmt};

use crate::config::LogFormat;

/// openraft's log target. Its INFO lines are only for debugging: a member that is cut off logs 40 per second.
/// The node itself logs leader changes, failed connections and alarms, once each.
const RAFT: &str = "openraft";
/// The targets of the object store's engine, which logs every ingestion at INFO.
const ENGINE: [&str; 2] = ["fjall", "lsm_tree"];
/// The openraft targets that log every undelivered message: ten lines per second while a member is down.
const REPETITIVE: [&str; 4] = [
    "openraft::core::heartbeat",
    "openraft::core::raft_core",
    "openraft::replication",
    "openraft::engine::handler::replication_handler",
];

/// The most lines that are buffered for the log's reader. Further ones are dropped.
const WAITING_MAX: usize = 4_096;

static DROPPED: OnceLock<ErrorCounter> = OnceLock::new();

pub(crate) fn lines_dropped() -> u64 {
    DROPPED.get().map_or(0, |counter| counter.dropped_lines() as u64)
}

/// Starts logging errors only, for a terminal, where lines about members connecting to each other are noise.
pub(crate) fn start_quietly() -> WorkerGuard {
    start_with(LogFormat::Text, LevelFilter::ERROR)
}

/// Starts logging. `RUST_LOG` sets the levels; the default is INFO and above, without repetitive targets.
/// Dropping the result flushes the buffered lines and ends the log.
pub(crate) fn start(format: LogFormat) -> WorkerGuard {
    start_with(format, LevelFilter::INFO)
}

fn start_with(format: LogFormat, level: LevelFilter) -> WorkerGuard {
    let requested = std::env::var("RUST_LOG").ok().map(|text| text.parse::<Targets>());
    let defaults = Targets::new()
        .with_default(level)
        .with_targets([RAFT, ENGINE[0], ENGINE[1]].map(|target| (target, LevelFilter::WARN.min(level))))
        .with_targets(REPETITIVE.map(|target| (target, LevelFilter::ERROR)));
    let (filter, parse_error) = match requested {
        None => (defaults, None),
        Some(Ok(targets)) => (targets, None),
        Some(Err(error)) => (defaults, Some(error)),
    };

    let (writer, guard) =
        NonBlockingBuilder::default().buffered_lines_limit(WAITING_MAX).finish(std::io::stderr());
    DROPPED.get_or_init(|| writer.error_counter());
    // Colours are for a terminal; in a file they are noise.
    let lines = fmt::layer().with_ansi(std::io::stderr().is_terminal()).with_writer(writer);
    let lines = match format {
        LogFormat::Text => lines.boxed(),
        LogFormat::Json => lines.json().boxed(),
    };

    let started = tracing_subscriber::registry().with(lines.with_filter(filter)).try_init();
    // This fails only if a subscriber is already set, as in a test that runs two nodes in one process.
    started.unwrap_or_default();

    if let Some(error) = parse_error {
        tracing::warn!(%error, "ignoring RUST_LOG: expected a list such as info,muniment_raft=debug");
    }

    guard
}
