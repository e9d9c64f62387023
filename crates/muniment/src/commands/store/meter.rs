//! The progress of a slow read on stderr: a bar on a terminal, and occasional lines elsewhere.

use std::fmt::Display;
use std::io::{IsTerminal as _, stderr};
use std::time::{Duration, Instant};

use muniment_evidence::Progress;
use muniment_io::console;

use crate::progress_bar::Bar;

/// Quicker work shows nothing.
const QUIET_TIME: Duration = Duration::from_secs(2);
const LINE_INTERVAL: Duration = Duration::from_secs(15);

pub(super) struct Meter {
    started: Instant,
    /// When the next line is due, counted from the start.
    next_line: Duration,
    is_terminal: bool,
    bar: Option<Bar>,
}

impl Meter {
    pub(super) fn start() -> Self {
        Self {
            started: Instant::now(),
            next_line: QUIET_TIME,
            is_terminal: stderr().is_terminal(),
            bar: None,
        }
    }

    /// `total` is 0 if it is not known.
    pub(super) fn show(&mut self, phase: &'static str, done: u64, total: u64) {
        let [done, total] = [done, total].map(|count| count.try_into().unwrap_or(usize::MAX));
        let progress = Progress { phase, done, total };

        if self.is_terminal && self.is_slow() {
            self.bar.get_or_insert_with(Bar::new).show(progress);
        } else if let Some(line) = self.line_at(self.started.elapsed(), progress) {
            self.note(line);
        }
    }

    fn line_at(&mut self, elapsed: Duration, Progress { phase, done, total }: Progress) -> Option<String> {
        if elapsed < self.next_line {
            return None;
        }

        self.next_line = elapsed + LINE_INTERVAL;
        Some(if total == 0 { format!("{phase}: {done}") } else { format!("{phase}: {done} of {total}") })
    }

    pub(super) fn is_slow(&self) -> bool {
        self.started.elapsed() >= QUIET_TIME
    }

    /// Removes the bar until there is more progress.
    pub(super) fn clear(&mut self) {
        self.bar = None;
    }

    /// A closed stderr is no reason to stop reading.
    pub(super) fn note(&mut self, line: impl Display) {
        self.clear();
        drop(console::note(line));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_begin_late_and_are_rare() {
        let mut meter = Meter::start();
        let lines = (0..30_u8).filter_map(|second| {
            let progress = Progress { phase: "reading records", done: second.into(), total: 30 };
            meter.line_at(Duration::from_secs(second.into()), progress)
        });

        assert_eq!(Vec::from_iter(lines), ["reading records: 2 of 30", "reading records: 17 of 30"]);
    }
}
