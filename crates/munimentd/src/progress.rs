//! Shows on standard error how far a long copy or check is.

use std::io::{self, IsTerminal as _, Write as _};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use muniment_raft::CatchUpProgress;
use muniment_replica::Progress;

/// The interval between updates of the progress line on a terminal.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(100);
/// The interval between progress lines in a log, unless the step changes.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

pub(crate) fn with_progress<T>(work: impl FnOnce(&Progress) -> T) -> T {
    let progress = Progress::default();
    let (running, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        scope.spawn(|| show(&progress, ended));
        let _running = running;
        work(&progress)
    })
}

/// Prints progress until `ended` disconnects. Write errors are ignored, so that they cannot fail the work.
fn show(progress: &Progress, ended: mpsc::Receiver<()>) {
    let mut out = io::stderr();
    let mut last = None::<(bool, Instant)>;
    let is_terminal = out.is_terminal();

    while ended.recv_timeout(TERMINAL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let Some(now) = progress.now() else { continue };
        let is_checking = now.leaves > 0;
        if is_terminal {
            write!(out, "\r{}\x1b[K", line(&now)).ok();
        } else if last
            .is_none_or(|(was_checking, at)| was_checking != is_checking || at.elapsed() >= LOG_INTERVAL)
        {
            writeln!(out, "{}", line(&now)).ok();
            last = Some((is_checking, Instant::now()));
        }
    }

    if is_terminal {
        write!(out, "\r\x1b[K").ok();
    }
}

fn line(&CatchUpProgress { fetched_bytes, bytes, checked_leaves, leaves, .. }: &CatchUpProgress) -> String {
    let percent = |done: u64, all: u64| done.saturating_mul(100) / all.max(1);
    match (leaves, bytes) {
        (0, 0) => "reading the state".to_owned(),
        (0, _) => format!(
            "copying: {} of {} ({} %)",
            size(fetched_bytes),
            size(bytes),
            percent(fetched_bytes, bytes)
        ),
        _ => format!("checking: {checked_leaves} of {leaves} leaves ({} %)", percent(checked_leaves, leaves)),
    }
}

/// Formats a number of bytes with a binary unit.
pub(crate) fn size(bytes: u64) -> String {
    let units = [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
    match units.into_iter().find(|(unit, _)| bytes >= *unit) {
        Some((unit, name)) => format!("{}.{} {name}", bytes / unit, bytes % unit * 10 / unit),
        None => format!("{bytes} bytes"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_names_the_step_and_how_far_it_is() {
        let copying =
            CatchUpProgress { fetched_bytes: 3 << 19, bytes: 6 << 20, ..CatchUpProgress::default() };
        assert_eq!(line(&copying), "copying: 1.5 MiB of 6.0 MiB (25 %)");
        let checking = CatchUpProgress { checked_leaves: 7, leaves: 10, ..copying };
        assert_eq!(line(&checking), "checking: 7 of 10 leaves (70 %)");
    }
}
