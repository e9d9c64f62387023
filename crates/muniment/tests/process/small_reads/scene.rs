//! A ledger of three members, on which the steps run.

use std::collections::BTreeSet;
use std::fs;

use muniment_core::v1::Record;
use muniment_proto::submission::Level;
use prost_reflect::{DescriptorPool, DynamicMessage};

use super::plan::{DIR, Filler, Plan, Unrelated};
use super::reads::{Io, Reads};
use crate::bureaus::{Bureaus, FOUNDERS, block_on, wait_until};
use crate::ledger::{munimentd, now_ms};
use crate::muniment::ended;

/// One line of the plan, as one bureau has run it.
pub(super) struct Measured {
    pub(super) name: String,
    pub(super) grows_with: Option<Unrelated>,
    pub(super) reads: Reads,
    /// The RPCs that succeeded.
    pub(super) methods: BTreeSet<String>,
}

pub(super) struct Scene {
    bureaus: Bureaus,
    tenfold: Option<Unrelated>,
}

impl Scene {
    /// The records that the steps ask for lie between unrelated ones, so a scan from either end is noticed.
    pub(super) fn new(plan: &Plan, tenfold: Option<Unrelated>) -> Self {
        let scene = Self { bureaus: Bureaus::bootstrap(&FOUNDERS, ""), tenfold };
        crate::authority::create(&scene.bureaus.at("tsa"), "p256");

        scene.fill(plan, "before");
        scene.run("hefei", "record_subjects");
        scene.fill(plan, "after");

        scene
    }

    fn scale(&self, class: Unrelated) -> usize {
        if self.tenfold == Some(class) { 10 } else { 1 }
    }

    fn fill(&self, plan: &Plan, half: &str) {
        for filler in &plan.unrelated {
            for code in ["hefei", "bozhou"] {
                block_on(Box::pin(self.submit(code, filler, half)));
            }
        }
    }

    async fn submit(&self, code: &str, filler: &Filler, half: &str) {
        let client = self.bureaus.client(code);
        let pool = DescriptorPool::decode(muniment_proto::FILE_DESCRIPTOR_SET).unwrap();
        let mut leaves = vec![0; filler.count * self.scale(filler.class)];

        for body in &filler.bodies {
            let records = leaves.iter().enumerate().map(|(number, previous)| {
                let body = body
                    .replace("$CODE", code)
                    .replace("$UNIQUE", &format!("{code}-{half}-{number}"))
                    .replace("$PREVIOUS", &format!("{previous}"))
                    .replace("$NOW", &now_ms().to_string());
                record(&pool, &body)
            });

            let batch = client.prepare_batch(records).unwrap();
            let results = client.submit_batch(&batch, Level::Committed).await.unwrap();
            leaves = results.into_iter().map(|result| result.unwrap().place.unwrap().leaf.0).collect();
        }
    }

    /// Runs a script as a bureau, and returns what its programs have read.
    fn run(&self, code: &str, script: &str) -> Io {
        let programs = munimentd().parent().unwrap().display().to_string();
        // A shell's counts include those of the children that it has waited for.
        let counted = format!(". \"$DIR/scene.sh\"\n{script}\ncat /proc/$$/io >io");

        let mut shell = self.bureaus.shell(code, &counted);
        shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
        shell.env("DIR", DIR).env("SCALE", self.scale(Unrelated::Traffic).to_string());
        for (name, port) in ["SPARE_1", "SPARE_2", "SPARE_3"].iter().zip(self.bureaus.ports("spare")) {
            shell.env(name, format!("127.0.0.1:{port}"));
        }

        let ended = ended(&mut shell);
        assert_eq!(ended.code, 0, "{code}: {script}\n{}\n{}", ended.stdout, ended.stderr);
        Io::parse(&fs::read_to_string(self.bureaus.at("io")).unwrap())
    }

    pub(super) fn measure(self, plan: &Plan) -> Vec<Measured> {
        let mut measured = Vec::new();

        for steps in &plan.steps {
            for code in &steps.callers {
                if let Some(script) = &steps.prepare {
                    self.run(code, script);
                }
                measured.extend(steps.run.iter().map(|line| self.measure_line(code, line, steps.grows_with)));
            }
        }
        measured
    }

    #[expect(clippy::print_stdout, reason = "the test runner captures it")]
    fn measure_line(&self, code: &str, line: &str, grows_with: Option<Unrelated>) -> Measured {
        let metrics_before = self.idle_metrics();
        let io_before = self.members_io();

        let caller = self.run(code, line);

        let metrics = self.idle_metrics();
        let members = self.members_io().since(io_before);
        let rows = |pages| values(pages, "muniment_index_rows_read_total").sum::<u64>();
        let reads = Reads { members, caller, index_rows: rows(&metrics) - rows(&metrics_before) };

        let name = format!("{code}: `{line}`");
        println!("{:?}\t{name}\t{reads:?}", self.tenfold);
        Measured { name, grows_with, reads, methods: called(&metrics_before, &metrics) }
    }

    /// The members' metrics, once all have signed and indexed every leaf. That work reads too, and must not
    /// count for the next step.
    fn idle_metrics(&self) -> Vec<String> {
        let sizes = ["tree_size", "signed_size", "cosigned_size", "lookup_size", "indexed_leaves"];
        let sizes = sizes.map(|size| format!("muniment_{size}"));

        let mut pages = Vec::new();
        wait_until("the members are idle", || {
            pages = FOUNDERS.map(|code| self.bureaus.page(code, "/metrics")).into();
            BTreeSet::from_iter(sizes.iter().flat_map(|size| values(&pages, size))).len() == 1
        });
        pages
    }

    fn members_io(&self) -> Io {
        let read = |code| fs::read_to_string(format!("/proc/{}/io", self.bureaus.process_id(code))).unwrap();
        Io::parse(&FOUNDERS.map(read).concat())
    }
}

fn record(pool: &DescriptorPool, body: &str) -> Record {
    let envelope =
        format!(r#""actor": {{"system": "system:test"}}, "occurred_at": {{"from_ms": {}}}"#, now_ms());
    let json: serde_json::Value = serde_json::from_str(&format!("{{{envelope}, {body}}}")).unwrap();

    let descriptor = pool.get_message_by_name("muniment.v1.Record").unwrap();
    DynamicMessage::deserialize(descriptor, json).unwrap().transcode_to().unwrap()
}

/// Each member's value of a metric.
fn values(pages: &[String], metric: &str) -> impl Iterator<Item = u64> {
    let lines = pages.iter().flat_map(|page| page.lines());
    let values = lines.filter_map(move |line| line.strip_prefix(metric)?.strip_prefix(' '));
    values.map(|value| value.trim_end_matches(".0").parse().unwrap())
}

/// The RPCs whose count of successes differs between two readings of the members' metrics.
fn called(before: &[String], after: &[String]) -> BTreeSet<String> {
    let mut methods = BTreeSet::new();

    for (before, after) in before.iter().zip(after) {
        let successes = after.lines().filter(|line| line.contains(r#"grpc_code="OK""#));
        for line in successes.filter(|line| before.lines().all(|earlier| earlier != *line)) {
            let (_, rest) = line.split_once(r#"grpc_method=""#).unwrap();
            methods.insert(rest.split_once('"').unwrap().0.to_owned());
        }
    }
    methods
}
