//! Progress on stderr: a bar on a terminal, and otherwise an occasional line.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use muniment_export::Observer;
use muniment_io::console;

const LINE_INTERVAL_S: u64 = 30;

pub(crate) struct Terminal {
    bar: ProgressBar,
    started: Instant,
    intervals_shown: AtomicU64,
}

impl Terminal {
    pub(crate) fn new() -> anyhow::Result<Self> {
        let style = ProgressStyle::with_template("{wide_bar} {pos} of {len} {msg}, {eta} left")?;
        let bar = ProgressBar::no_length().with_style(style).with_finish(ProgressFinish::AndClear);

        Ok(Self { bar, started: Instant::now(), intervals_shown: AtomicU64::new(0) })
    }
}

impl Observer for Terminal {
    fn progress(&self, phase: &'static str, done: u64, total: u64) {
        self.bar.set_length(total);
        self.bar.set_position(done);
        if self.bar.message() != phase {
            self.bar.set_message(phase);
            self.bar.reset_eta();
        }

        let intervals = self.started.elapsed().as_secs() / LINE_INTERVAL_S;
        if self.bar.is_hidden() && self.intervals_shown.swap(intervals, Ordering::Relaxed) < intervals {
            console::note(format_args!("{done} of {total} {phase}")).ok();
        }
    }

    fn warning(&self, text: &str) {
        self.bar.suspend(|| console::note(format_args!("muniment-export: warning: {text}")).ok());
    }
}
