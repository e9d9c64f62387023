//! An import's progress and notes on stderr. The bar is drawn only on a terminal.

use std::io;
use std::mem::{Discriminant, discriminant};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use muniment_import::{Observer, Progress};
use muniment_io::console;
use parking_lot::Mutex;

/// One bar for all phases. It is cleared when dropped.
pub(super) struct Bar {
    bar: ProgressBar,
    phase: Mutex<Option<Discriminant<Progress>>>,
}

impl Bar {
    pub(super) fn new() -> Self {
        Self {
            bar: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear),
            phase: Mutex::default(),
        }
    }
}

impl Observer for Bar {
    fn note(&self, line: &str) -> io::Result<()> {
        self.bar.suspend(|| console::note(line))
    }

    fn progress(&self, progress: Progress) {
        let (position, template) = match progress {
            Progress::Reading(records) => (records, "reading existing records: {pos}"),
            Progress::Importing { bytes, .. } => {
                (bytes, "importing {wide_bar} {bytes} of {total_bytes}, {msg}, {eta} left")
            }
            Progress::Writing { rows, .. } => (rows, "writing {wide_bar} {pos} of {len} rows, {eta} left"),
            Progress::Verifying(records) => (records, "verifying the import: {pos} records"),
        };

        let phase = discriminant(&progress);
        if self.phase.lock().replace(phase) != Some(phase) {
            self.bar.reset();
            self.bar.set_style(ProgressStyle::with_template(template).expect("a valid template"));
            self.bar.enable_steady_tick(Duration::from_millis(200));
        }

        if let Progress::Importing { total, rows, .. } = progress {
            let per_second = u128::from(rows) * 1_000 / self.bar.elapsed().as_millis().max(1);
            self.bar.set_length(total);
            self.bar.set_message(format!("{per_second} rows/s"));
        }
        if let Progress::Writing { total, .. } = progress {
            self.bar.set_length(total);
        }
        self.bar.set_position(position);
    }
}
