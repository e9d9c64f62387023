//! A wall clock that several processes share and a test moves. It uses libfaketime, which the group `cli` installs.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use muniment_demo::Process;

use crate::ledger::now_ms;
use crate::muniment::print_note;

pub(crate) const DAY_MS: u64 = 86_400_000;
/// Prints the variables that `faketime` sets, and then waits until its input closes.
const KEEPER_SCRIPT: &str = r#"echo "$LD_PRELOAD"; echo "$FAKETIME_SHARED"; read -r _ || true"#;

/// The real time plus some days. The monotonic clock stays real, so time-outs are not affected.
pub(super) struct Clock {
    file: PathBuf,
    offset_days: i64,
    /// The variables that put a process under this clock.
    pub(super) environment: Vec<(&'static str, String)>,
    /// Owns the library's shared memory. Without it, each process would leave some behind.
    keeper: Option<Process>,
}

impl Drop for Clock {
    fn drop(&mut self) {
        let Some(mut keeper) = self.keeper.take() else { return };
        drop(keeper.stdin.take());
        drop(keeper.wait_success());
    }
}

impl Clock {
    /// A clock that is `days_ago` behind, and is kept in `file`. `None` if `faketime` is not installed.
    pub(super) fn new(file: PathBuf, days_ago: u32) -> Option<Self> {
        let mut faketime = Command::new("faketime");
        faketime.args(["-m", "-f", "+0d", "sh", "-c", KEEPER_SCRIPT]);
        let Ok(mut keeper) = Process::spawn(faketime.stdin(Stdio::piped()).stdout(Stdio::piped())) else {
            print_note("SKIPPED: faketime IS NOT INSTALLED");
            return None;
        };

        let library = keeper.read_line().unwrap().unwrap();
        let shared_memory = keeper.read_line().unwrap().unwrap();
        let environment = vec![
            ("LD_PRELOAD", library),
            ("FAKETIME_SHARED", shared_memory),
            ("FAKETIME_TIMESTAMP_FILE", file.display().to_string()),
            ("FAKETIME_NO_CACHE", "1".to_owned()),
            ("FAKETIME_DONT_RESET", "1".to_owned()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
            ("NO_FAKE_STAT", "1".to_owned()),
        ];

        let clock = Self { file, offset_days: -i64::from(days_ago), environment, keeper: Some(keeper) };
        clock.publish();
        Some(clock)
    }

    pub(super) fn now_ms(&self) -> u64 {
        now_ms().strict_add_signed(self.offset_days * DAY_MS.cast_signed())
    }

    pub(super) fn advance(&mut self, days: u32) {
        self.offset_days += i64::from(days);
        self.publish();
    }

    /// Replaces the file in one step, because a process that read it empty would see the real time.
    fn publish(&self) {
        let draft = self.file.with_extension("draft");
        fs::write(&draft, format!("{:+}d\n", self.offset_days)).unwrap();
        fs::rename(draft, &self.file).unwrap();
    }
}
