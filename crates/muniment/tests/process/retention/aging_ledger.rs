//! A ledger of real members that can live through years in seconds.

use std::fs;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Actor, Leaf, Outcome, Record, Side, Time};
use muniment_core::{Reason, UnixMillis};
use muniment_proto::submission::Level;
use serde_json::{Value, json};

use super::clock::{Clock, DAY_MS};
use crate::bureaus::{Bureaus, TIMEOUT, block_on, wait_until};
use crate::ledger::json;
use crate::muniment::{Ended, ended};

/// The data set of all reports. Hefei provides it.
pub(crate) const DATA_SET: &str = "dataset:vaccinations";
/// The consumer of all reports. No bureau acts for it, so no second half is expected.
pub(crate) const CONSUMER: &str = "org:clinic";
/// Certificates outlast every test. They are valid at the real time too, at which a test's own clients run.
const CERTIFICATE_DAYS: u32 = 36_500;
const SEARCH_INTERVAL: Duration = Duration::from_millis(300);

/// Running members, the first of which is Hefei's, with a data set and a grant. All nodes and commands of
/// `bureaus` share one clock. Clients in the test's own process have the real time.
pub(crate) struct AgingLedger {
    pub(crate) bureaus: Bureaus,
    /// The members.
    pub(crate) codes: Vec<&'static str>,
    /// The leaf of a grant without an end, of [`DATA_SET`] to [`CONSUMER`].
    pub(crate) grant: u64,
    clock: Clock,
}

impl AgingLedger {
    /// Bootstraps a ledger `days_ago`. `None` if `faketime` is not installed.
    pub(crate) fn bootstrap(codes: &[&'static str], days_ago: u32) -> Option<Self> {
        let mut bureaus = Bureaus::new();
        let clock = Clock::new(bureaus.at("clock"), days_ago)?;
        bureaus.environment.clone_from(&clock.environment);
        bureaus.set_up("anhui.example/ledger/2026", codes, "", |_| String::new());

        let mut ledger = Self { bureaus, codes: codes.to_vec(), grant: 0, clock };
        for code in codes {
            ledger.extend_certificates(code);
            ledger.bureaus.start(code);
        }
        ledger.bureaus.wait_healthy("hefei", codes);

        ledger.run("muniment catalogue publish vaccinations --title Vaccinations").expect_code(0);
        let terms = json!({
            "grantor": "bureau:hefei", "grantee": CONSUMER, "data_sets": [DATA_SET], "legal_basis": "law",
            "valid": {"from_ms": ledger.now_ms()},
        });
        ledger.grant = ledger.submit("hefei", json!({"authorisation_granted": terms}));
        Some(ledger)
    }

    /// Renews the certificates in a bureau's directory, so that they never expire during a test.
    pub(crate) fn extend_certificates(&self, code: &str) {
        let renew = format!("munimentd setup issue $CODE --days {CERTIFICATE_DAYS}");
        self.bureaus.run(code, &renew).expect_code(0);
    }

    /// The time of the nodes and commands.
    pub(crate) fn now_ms(&self) -> u64 {
        self.clock.now_ms()
    }

    /// Moves the clock of all processes, also of those that run. The ledger's time follows at the next write.
    pub(crate) fn advance(&mut self, days: u32) {
        self.clock.advance(days);
    }

    /// Runs commands as Hefei's administrator.
    pub(crate) fn run(&self, script: &str) -> Ended {
        self.bureaus.admin("hefei", script)
    }

    /// Submits a record, given without time and actor, as a bureau's administrator. Returns its leaf.
    pub(crate) fn submit(&self, code: &str, mut record: Value) -> u64 {
        record["actor"] = json!({"system": "system:test"});
        let script = format!("echo '{record}' | muniment record submit - -o json");
        json(&self.bureaus.admin(code, &script).expect_code(0))["leaf"].as_u64().unwrap()
    }

    /// Gives a member's bureau roles, such as `ROLE_AUDITOR`.
    pub(crate) fn appoint(&self, code: &str, roles: &[&str]) {
        let number = self.codes.iter().position(|member| *member == code).unwrap() + 1;
        let bureau = json!({"number": number, "name": code, "region": "gbt2260:340100", "roles": roles});
        for approver in self.majority() {
            self.submit(approver, json!({"bureau_updated": bureau}));
        }
    }

    pub(crate) fn majority(&self) -> &[&'static str] {
        &self.codes[..=self.codes.len() / 2]
    }

    /// Hefei reports accesses under the grant, and waits until they are cosigned. Returns their leaves.
    ///
    /// Each has `marker` as its matter, and the exchange ID `MARKER-NUMBER`, counted from 0.
    pub(crate) fn write_reports(&self, marker: &str, count: usize) -> Vec<u64> {
        let report = |number| {
            let exchange = format!("{marker}-{number}");
            self.report(AccessExecuted { exchange, matter: marker.to_owned(), ..self.access() })
        };
        self.write(&(0..count).map(report).collect::<Vec<_>>())
    }

    /// An access under the grant, without an exchange ID.
    pub(crate) fn access(&self) -> AccessExecuted {
        AccessExecuted {
            side: Side::Provider.into(),
            authorisation: Some(Leaf { index: self.grant }),
            provider: "bureau:hefei".to_owned(),
            consumer: CONSUMER.to_owned(),
            data_set: DATA_SET.to_owned(),
            outcome: Outcome::Succeeded.into(),
            rows: 1,
            ..AccessExecuted::default()
        }
    }

    /// The report of an access that happens now.
    pub(crate) fn report(&self, access: AccessExecuted) -> Record {
        Record {
            actor: Some(Actor { system: "system:test".to_owned(), ..Actor::default() }),
            occurred_at: Some(Time::at(UnixMillis(self.now_ms()))),
            body: Some(Body::AccessExecuted(access)),
            ..Record::default()
        }
    }

    /// Hefei writes one batch, and waits until it is cosigned. Returns its leaves.
    pub(crate) fn write(&self, records: &[Record]) -> Vec<u64> {
        let client = self.bureaus.client("hefei");
        let submit = async || {
            client.submit_batch(&client.prepare_batch(records.to_vec()).unwrap(), Level::Cosigned).await
        };

        let results = block_on(async {
            match submit().await {
                // The refusal has told the client the ledger's time.
                Err(error) if matches!(error.reason(), Some(Reason::ClientClock | Reason::Expired)) => {
                    submit().await
                }
                first => first,
            }
        });
        results.unwrap().into_iter().map(|result| result.unwrap().place.unwrap().leaf.0).collect()
    }

    /// The numbers of the segments of reports in a data directory or a backup, such as `hefei/data`. A new
    /// one begins every 28 days.
    pub(crate) fn segments(&self, dir: &str) -> Vec<u32> {
        let entries = fs::read_dir(self.bureaus.at(dir).join("ledger/records/3y")).into_iter().flatten();
        let mut numbers: Vec<u32> =
            entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect();
        numbers.sort_unstable();
        numbers
    }

    /// A majority adopts the floor that keeps so many years. Its notice begins.
    pub(crate) fn adopt_floor(&self, years: u32) {
        self.adopt(&format!("muniment retention propose --years {years}"));
    }

    /// Hefei runs a command that proposes something, and a majority approves it.
    pub(crate) fn adopt(&self, propose: &str) {
        let mut state = self.run(propose).expect_code(0).stdout;
        let leaf = state.split_whitespace().nth(1).unwrap().to_owned();

        for code in &self.majority()[1..] {
            let approve = format!("muniment proposal approve {leaf} --yes");
            state = self.bureaus.admin(code, &approve).expect_code(0).stdout;
        }
        assert!(state.contains("in effect"), "{state}");
    }

    /// Lets 31 days pass, and writes a report so that the ledger's time follows.
    pub(crate) fn pass_notice(&mut self) {
        self.advance(31);
        self.write_reports(&format!("day-{}", self.now_ms() / DAY_MS), 1);
    }

    /// Waits until a data directory, such as `hefei/data`, no longer has a segment of reports.
    pub(crate) fn wait_deleted(&self, dir: &str, segment: u32) {
        wait_until(&format!("{dir} has deleted segment {segment}"), || {
            !self.segments(dir).contains(&segment)
        });
    }

    /// Waits until no file below a directory contains a text. The Raft log is purged after the segments.
    pub(crate) fn wait_erased(&self, dir: &str, text: &str) {
        let began = Instant::now();
        loop {
            let files = self.files_with(dir, text);
            if files.is_empty() {
                return;
            }

            assert!(began.elapsed() < TIMEOUT, "{text} is still in {files:?}");
            thread::sleep(SEARCH_INTERVAL);
        }
    }

    /// What `muniment retention status` says at a bureau's member.
    pub(crate) fn status(&self, code: &str) -> Value {
        json(&self.bureaus.admin(code, "muniment retention status -o json").expect_code(0))
    }

    /// The files below a directory, such as `hefei/data`, that contain a text.
    pub(crate) fn files_with(&self, dir: &str, text: &str) -> Vec<String> {
        assert!(self.bureaus.at(dir).exists(), "{dir} does not exist");

        let mut grep = Command::new("grep");
        grep.args(["--recursive", "--files-with-matches", "--text", "--fixed-strings", "--", text, dir]);
        let found = ended(grep.env("LC_ALL", "C").current_dir(self.bureaus.root.path()));

        // A running node may remove a file between its listing and its search.
        assert!(found.stderr.lines().all(|line| line.contains("No such file")), "{}", found.stderr);
        found.stdout.lines().map(str::to_owned).collect()
    }
}
