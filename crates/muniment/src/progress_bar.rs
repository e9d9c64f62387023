//! The progress of an export or a verification on stderr. It is drawn only on a terminal.

use std::cell::Cell;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use muniment_evidence::Progress;

/// One bar for all phases. It is cleared when dropped.
pub(crate) struct Bar {
    bar: ProgressBar,
    phase: Cell<&'static str>,
}

impl Bar {
    pub(crate) fn new() -> Self {
        Self { bar: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear), phase: Cell::default() }
    }

    pub(crate) fn show(&self, Progress { phase, done, total }: Progress) {
        if self.phase.replace(phase) != phase {
            let template = if total == 0 { "{msg}: {pos}" } else { "{msg} {wide_bar} {pos} of {len}" };
            self.bar.set_style(ProgressStyle::with_template(template).expect("a valid template"));
            self.bar.update(|state| {
                state.set_pos(done as u64);
                state.set_len(total as u64);
            });
            self.bar.set_message(phase);
            self.bar.enable_steady_tick(Duration::from_millis(200));
        }
        self.bar.set_position(done as u64);
    }
}
