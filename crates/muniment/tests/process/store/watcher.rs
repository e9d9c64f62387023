//! A running `muniment finding watch --store`.

use std::fs::{self, File};
use std::io::Write as _;
use std::net::TcpStream;
use std::path::PathBuf;

use muniment_demo::Process;

use crate::bureaus::{Bureaus, SETUP, block, wait_until};

pub(super) struct Watcher {
    process: Process,
    log: PathBuf,
}

impl Watcher {
    pub(super) fn start(bureaus: &Bureaus, code: &str, options: &str) -> Self {
        let log = bureaus.at("watcher.log");
        let context = block(SETUP, "context");
        let script = format!("{context}\nexec muniment finding watch --store $CODE/store {options} 2>&1");

        let process =
            Process::spawn(bureaus.shell(code, &script).stdout(File::create(&log).unwrap())).unwrap();
        Self { process, log }
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    pub(super) fn wait_for_log(&self, text: &str) {
        wait_until(text, || self.log().contains(text));
    }

    pub(super) fn wait_for_metric(&self, sample: &str) {
        wait_until(sample, || self.metrics().is_some_and(|page| page.lines().any(|line| line == sample)));
    }

    fn metrics(&self) -> Option<String> {
        let log = self.log();
        let (address, _) = log.split_once("metrics ")?.1.split_once('\n')?;

        let mut stream = TcpStream::connect(address).expect(&log);
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        Some(std::io::read_to_string(stream).unwrap())
    }

    pub(super) fn terminate(self) {
        let stopped = self.process.stop();
        let log = fs::read_to_string(&self.log).unwrap();
        stopped.expect(&log);
    }

    /// Returns its log.
    pub(super) fn kill(self) -> String {
        let killed = self.process.kill();
        let log = fs::read_to_string(&self.log).unwrap();
        killed.expect(&log);
        log
    }
}
