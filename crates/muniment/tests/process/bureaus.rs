//! Bureaus created by `munimentd setup`, their members, and a writer that records its acknowledgements.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use futures::TryStreamExt as _;
use muniment_client::{Authority, Class, Client, IdentityFiles, ListOptions, Options};
use muniment_core::roster::Roster;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Actor, Outcome, Record, Side, Time};
use muniment_core::{Hash, LeafIndex, UnixMillis};
use muniment_demo::{LogFile, PortBlock, Process};
use muniment_proto::submission::Level;
use parking_lot::Mutex;
use serde_json::Value;

use crate::ledger::{json, munimentd, now_ms};
use crate::muniment::{Ended, ended};

pub(crate) const SETUP: &str = include_str!("../../../../docs/operate/setup.md");
pub(crate) const CERTIFICATES: &str = include_str!("../../../../docs/operate/certificates.md");
pub(crate) const RECOVERY: &str = include_str!("../../../../docs/operate/recovery.md");
pub(crate) const DEPLOYMENT: &str = include_str!("../../../../docs/operate/deployment.md");
pub(crate) const FOUNDERS: [&str; 3] = ["hefei", "bozhou", "wuhu"];
pub(crate) const TIMEOUT: Duration = Duration::from_secs(90);

/// Returns the shell block with this label from a page of the manual.
pub(crate) fn block(page: &'static str, label: &str) -> &'static str {
    page.split_once(&format!("```sh {label}\n")).unwrap().1.split_once("\n```").unwrap().0
}

/// The guide's `setup finish`, for members that run in their bureaus' directories. Hefei's bootstraps the ledger.
pub(crate) fn finish_in_place() -> String {
    format!("{} $FIRST", block(SETUP, "finish"))
}

pub(crate) fn official_code(code: &str) -> String {
    format!("gov:{code}-data-bureau")
}

pub(crate) fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < TIMEOUT, "timed out: {what}");
        thread::sleep(Duration::from_millis(5));
    }
}

/// A directory for each bureau, and their running members.
pub(crate) struct Bureaus {
    pub(crate) root: tempfile::TempDir,
    /// Further variables for every command and node.
    pub(crate) environment: Vec<(&'static str, String)>,
    /// Peer, client and internal port of each bureau.
    ports: Mutex<BTreeMap<String, [u16; 3]>>,
    port_block: Mutex<PortBlock>,
    members: BTreeMap<String, Process>,
}

impl Drop for Bureaus {
    fn drop(&mut self) {
        // The members must end before their files are removed.
        self.members.clear();

        for code in self.ports.lock().keys().filter(|_| thread::panicking()) {
            self.log_file(code).print_end();
        }
    }
}

impl Bureaus {
    pub(crate) fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        let port_block = Mutex::new(PortBlock::reserve().unwrap());
        Self { root, environment: Vec::new(), ports: Mutex::default(), port_block, members: BTreeMap::new() }
    }

    /// A running ledger of these founders. `options` are for `munimentd founding`.
    pub(crate) fn bootstrap(codes: &[&str], options: &str) -> Self {
        Self::bootstrap_as("anhui.example/ledger/2026", codes, options)
    }

    pub(crate) fn bootstrap_as(origin: &str, codes: &[&str], options: &str) -> Self {
        Self::bootstrap_with(origin, codes, options, |_| String::new())
    }

    /// Like `bootstrap`, but each founder also has its [`official_code`].
    pub(crate) fn with_official_codes(codes: &[&str], options: &str) -> Self {
        let official = |code: &str| format!("--official-code {}", official_code(code));
        Self::bootstrap_with("anhui.example/ledger/2026", codes, options, official)
    }

    fn bootstrap_with(origin: &str, codes: &[&str], options: &str, of_founder: fn(&str) -> String) -> Self {
        let mut bureaus = Self::new();
        bureaus.set_up(origin, codes, options, of_founder);

        for code in codes {
            bureaus.start(code);
        }
        bureaus.wait_healthy(codes[0], codes);
        bureaus
    }

    /// Creates the founders' directories. `of_founder` gives options for `munimentd setup new`.
    pub(crate) fn set_up(&self, origin: &str, codes: &[&str], options: &str, of_founder: fn(&str) -> String) {
        let setup = |label| block(SETUP, label).replace("anhui.example/ledger/2026", origin);
        for code in codes {
            self.run(code, &format!("{} {}", setup("new"), of_founder(code))).expect_code(0);
        }

        let files: Vec<String> = codes.iter().map(|code| format!("{code}/keys/founder.toml")).collect();
        let command = setup("founding").split_once('\\').unwrap().0.to_owned();
        self.run(codes[0], &format!("{command} {options} {}", files.join(" "))).expect_code(0);

        for code in codes {
            let first = if *code == codes[0] { "--first" } else { "" };
            self.run(code, &format!("FIRST={first}\n{}", finish_in_place())).expect_code(0);
        }
    }

    pub(crate) fn at(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub(crate) fn ports(&self, code: &str) -> [u16; 3] {
        let next = || self.port_block.lock().next_free().unwrap();
        *self.ports.lock().entry(code.to_owned()).or_insert_with(|| [next(), next(), next()])
    }

    /// Gives a bureau other ports, for the commands from now on.
    pub(crate) fn move_ports(&self, code: &str) -> [u16; 3] {
        self.ports.lock().remove(code);
        self.ports(code)
    }

    /// A shell with a bureau's variables, and only the two programs on its `PATH`.
    pub(crate) fn shell(&self, code: &str, script: &str) -> Command {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", script]).current_dir(self.root.path()).env("PATH", munimentd().parent().unwrap());
        for (name, port) in ["PEER", "CLIENT", "INTERNAL"].iter().zip(self.ports(code)) {
            shell.env(name, format!("127.0.0.1:{port}"));
        }
        shell.envs(self.environment.iter().cloned());
        shell.env("CODE", code).env("FIRST", if code == "hefei" { "--first" } else { "" });
        shell
    }

    pub(crate) fn run(&self, code: &str, script: &str) -> Ended {
        ended(&mut self.shell(code, script))
    }

    /// Runs commands as a bureau's administrator.
    pub(crate) fn admin(&self, code: &str, script: &str) -> Ended {
        self.run(code, &format!("{}\n{script}", block(SETUP, "context")))
    }

    /// Like `admin`, but retries: a change is refused while a newly started member counts as unhealthy.
    pub(crate) fn decide(&self, code: &str, script: &str) -> Ended {
        let mut last = None;
        wait_until(script, || !last.insert(self.admin(code, script)).stderr.contains("are healthy"));
        last.unwrap().expect_code(0)
    }

    /// Has the first bureau propose, and the others approve. The proposal is in effect only after the last.
    pub(crate) fn by_majority(&self, codes: &[&str], proposal: &str) {
        let mut state = self.decide(codes[0], proposal).stdout;
        let leaf = state.split_whitespace().nth(1).unwrap().to_owned();
        for code in &codes[1..] {
            assert!(state.contains("waits: "), "{state}");
            let approved = self.decide(code, &format!("LEAF={leaf}\n{}", block(SETUP, "approve")));
            approved.last_line().clone_into(&mut state);
        }
        assert!(state.contains("in effect"), "{state}");
    }

    /// Creates a bureau's files, has it invited or its member replaced, and sets it up. It is not started.
    pub(crate) fn invite(&self, code: &str, label: &str, majority: &[&str]) {
        self.run(code, block(SETUP, "join-new")).expect_code(0);
        self.by_majority(majority, &block(SETUP, label).replace("fuyang", code).replace("wuhu", code));
        self.run(code, block(SETUP, "join-finish")).expect_code(0);
    }

    pub(crate) fn start(&mut self, code: &str) {
        self.start_with(code, "");
    }

    pub(crate) fn start_with(&mut self, code: &str, options: &str) {
        self.spawn(code, code, &format!("{} {options}", block(SETUP, "serve")));
    }

    /// Starts a bureau's command as a process. `name` identifies the process and its log.
    fn spawn(&mut self, name: &str, code: &str, command: &str) {
        let mut shell = self.shell(code, &format!("exec {command}"));
        shell.env_remove("RUST_LOG").stderr(self.log_file(name).append().unwrap());
        let process = Process::spawn(&mut shell).unwrap();
        assert!(self.members.insert(name.to_owned(), process).is_none(), "{name} runs already");
    }

    /// Where hefei's replica serves.
    pub(crate) fn replica_address(&self) -> String {
        format!("127.0.0.1:{}", self.ports("replica")[1])
    }

    /// Gives hefei the files of a replica, and the context `replica` for it.
    pub(crate) fn set_up_replica(&self) {
        let context = block(DEPLOYMENT, "context").rsplit_once('\n').unwrap().0;
        let script =
            format!("NUMBER=1 REPLICA={}\n{}\n{context}", self.replica_address(), block(DEPLOYMENT, "issue"));
        self.run("hefei", &script).expect_code(0);
    }

    /// Starts the process `replica` with `command`, and waits until it has opened its ports.
    pub(crate) fn start_replica(&mut self, command: &str) {
        let internal = self.ports("replica")[2];
        self.spawn("replica", "hefei", &format!("{command} --set internal.listen=127.0.0.1:{internal}"));
        self.wait_page("replica", "/livez", "200 OK");
    }

    /// Runs commands with the context `replica`.
    pub(crate) fn run_at_replica(&self, script: &str) -> Ended {
        self.run(
            "hefei",
            &format!("export MUNIMENT_CONFIG=hefei/contexts.toml MUNIMENT_CONTEXT=replica\n{script}"),
        )
    }

    /// The HTTP response, with headers, from a node's internal port. Empty while the port is closed.
    pub(crate) fn page(&self, name: &str, path: &str) -> String {
        let mut page = String::new();
        if let Ok(mut stream) = TcpStream::connect(("127.0.0.1", self.ports(name)[2])) {
            drop(write!(stream, "GET {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n"));
            drop(stream.read_to_string(&mut page));
        }
        page
    }

    pub(crate) fn wait_page(&self, name: &str, path: &str, text: &str) {
        wait_until(&format!("{path} of {name} has {text:?}"), || {
            thread::sleep(Duration::from_millis(20));
            self.page(name, path).contains(text)
        });
    }

    pub(crate) fn metric(&self, name: &str, metric: &str) -> Option<f64> {
        let page = self.page(name, "/metrics");
        page.lines().find_map(|line| line.strip_prefix(metric)?.strip_prefix(' ')?.parse().ok())
    }

    pub(crate) fn process_id(&self, name: &str) -> u32 {
        self.members[name].id()
    }

    pub(crate) fn stop(&mut self, name: &str) {
        self.members.remove(name).unwrap().stop().expect(name);
    }

    /// Kills a member, and deletes its data directory.
    pub(crate) fn destroy(&mut self, code: &str) {
        self.kill(code);
        fs::remove_dir_all(self.at(&format!("{code}/data"))).unwrap();
    }

    pub(crate) fn kill(&mut self, code: &str) {
        self.members.remove(code).unwrap().kill().expect(code);
    }

    /// Waits until a member exits by itself, and returns the last line of its log.
    pub(crate) fn wait_exit(&mut self, code: &str) -> String {
        let status = self.members.remove(code).unwrap().wait_exit(TIMEOUT).expect(code);

        let last_line = self.log(code).lines().last().unwrap().to_owned();
        let expected = if last_line.contains("MEMBER_REMOVED") { 3 } else { 1 };
        assert_eq!(status.code(), Some(expected), "{last_line}");
        last_line
    }

    pub(crate) fn log(&self, code: &str) -> String {
        self.log_file(code).read().unwrap_or_default()
    }

    fn log_file(&self, name: &str) -> LogFile {
        LogFile(self.at(&format!("{name}.log")))
    }

    /// The rows of `member list`; none while no member responds.
    pub(crate) fn nodes(&self, caller: &str) -> Vec<Value> {
        let listed = self.admin(caller, "muniment member list -o json");
        if listed.code == 0 { json(&listed).as_array().unwrap().clone() } else { Vec::new() }
    }

    /// Waits until exactly these bureaus are members, all healthy, and no change is under way.
    pub(crate) fn wait_healthy(&self, caller: &str, codes: &[&str]) {
        wait_until(&format!("{codes:?} are the healthy members"), || {
            let mut nodes = self.nodes(caller);
            nodes.retain(|node| node["state"] != "proposed");
            let is_there = |code: &&str| {
                nodes.iter().any(|node| {
                    node["bureau"] == *code && node["health"] == "healthy" && node["waits_for"] == ""
                })
            };
            thread::sleep(Duration::from_millis(100));
            nodes.len() == codes.len() && codes.iter().all(is_there)
        });
    }

    pub(crate) fn leader(&self, caller: &str) -> String {
        let mut leader = None;
        wait_until("a leader", || {
            let statuses = json(&self.admin(caller, "muniment cluster status -o json"));
            let id = statuses
                .as_array()
                .unwrap()
                .iter()
                .find_map(|row| row["status"]["node"].get("leader_id").cloned());
            let id = id.map(|id| id.as_u64().unwrap());
            leader = self.nodes(caller).into_iter().find(|node| node["node"].as_u64() == id);
            leader.is_some()
        });
        leader.unwrap()["bureau"].as_str().unwrap().to_owned()
    }

    /// A client of a bureau's own member, with the trust file that the founders made.
    pub(crate) fn client(&self, code: &str) -> Client {
        self.client_at(code, format!("127.0.0.1:{}", self.ports(code)[1]))
    }

    /// Like `client`, for any node of that bureau.
    pub(crate) fn client_at(&self, code: &str, endpoint: String) -> Client {
        let dir = self.at(code);
        let identity = IdentityFiles { certificate: dir.join("client.pem"), key: dir.join("client.key") };
        let authority = Authority { trust_domain: None, ca: dir.join("ca.pem") };
        let mut options = Options::new(vec![endpoint], identity, vec![authority], self.at("trust.json"));
        options.state_dir = None;
        options.bureau =
            roster(&dir.join("founding")).nodes().find(|node| node.code == code).map(|node| node.number);
        Client::new(&options).unwrap()
    }

    /// Writes a record through a bureau's member, verifies its receipt offline with the founders' trust file,
    /// and returns who cosigned it.
    pub(crate) fn write(&self, code: &str) -> Vec<String> {
        let client = self.client(code);
        let receipt = block_on(async { client.receipt(submit(&client).await.0).await.unwrap() });
        fs::write(self.at("receipt"), &receipt.text).unwrap();
        self.run(code, "muniment verify receipt --trust trust.json").expect_code(0);
        let signers = receipt.proven.cosigned.times.iter();
        signers.map(|(number, _)| receipt.proven.members.by_number(*number).unwrap().code.clone()).collect()
    }

    /// Writes a record, and keeps its receipt under a name.
    pub(crate) fn write_receipt(&self, code: &str, name: &str) {
        self.write(code);
        fs::rename(self.at("receipt"), self.at(name)).unwrap();
    }

    /// Verifies a receipt offline, and returns its record's digest.
    pub(crate) fn digest_in(&self, receipt: &str) -> String {
        let verified = self.run("hefei", &format!("muniment verify {receipt} --trust trust.json -o json"));
        json(&verified.expect_code(0)).to_string().split("\"record_digest\":\"").nth(1).unwrap()[..64]
            .to_owned()
    }

    /// Writes batches of 500 records through a bureau's member, and waits until they are cosigned.
    pub(crate) fn fill(&self, code: &str, batches: usize) {
        (0..batches).for_each(|_| self.submit_batch(code, (0..500).map(|_| access())));
        self.write(code);
    }

    pub(crate) fn submit_batch(&self, code: &str, records: impl Iterator<Item = Record>) {
        let client = self.client(code);
        let batch = client.prepare_batch(records).unwrap();
        let results = block_on(client.submit_batch(&batch, Level::Committed)).unwrap();
        assert!(results.iter().all(Result::is_ok));
    }
}

fn roster(file: &Path) -> Roster {
    Roster::decode(&fs::read(file).unwrap()).unwrap()
}

pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
}

/// A unique access record.
pub(crate) fn access() -> Record {
    // Letters, because the ledger refuses digits that look like a telephone number.
    let now = format!("{:?}", Instant::now());
    let letters = now.bytes().filter(u8::is_ascii_digit).map(|digit| char::from(digit - b'0' + b'a'));
    let access = AccessExecuted {
        side: Side::Provider.into(),
        exchange: letters.collect(),
        provider: "org:a".to_owned(),
        consumer: "org:b".to_owned(),
        data_set: "dataset:c".to_owned(),
        outcome: Outcome::Succeeded.into(),
        ..AccessExecuted::default()
    };
    Record {
        actor: Some(Actor { system: "system:test".to_owned(), ..Actor::default() }),
        occurred_at: Some(Time::at(UnixMillis(now_ms()))),
        body: Some(Body::AccessExecuted(access)),
        ..Record::default()
    }
}

/// Submits a new record until it is acknowledged.
pub(crate) async fn submit(client: &Client) -> (LeafIndex, Hash) {
    let (prepared, began) = (client.prepare(access()).unwrap(), Instant::now());
    loop {
        match client.submit(&prepared, Level::Committed).await {
            Ok(submitted) => return (submitted.place.unwrap().leaf, prepared.digest),
            Err(error) => {
                assert!(error.class() == Class::Unavailable && began.elapsed() < TIMEOUT, "{error}")
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// One client that keeps writing, and is never restarted.
pub(crate) struct Load {
    is_stopped: Arc<AtomicBool>,
    writer: Option<JoinHandle<()>>,
}

impl Load {
    pub(crate) fn start(client: Client) -> Self {
        let is_stopped = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&is_stopped);
        let write = async move {
            let mut acknowledged = Vec::new();
            while !seen.load(Ordering::SeqCst) {
                acknowledged.push(submit(&client).await);
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            client.receipt(acknowledged.last().unwrap().0).await.unwrap();
            let records: Vec<_> = client.list(ListOptions::default()).try_collect().await.unwrap();
            for (leaf, digest) in acknowledged {
                let same: Vec<_> = records.iter().filter(|record| record.record_digest == digest).collect();
                assert!(
                    same.len() == 1 && same[0].leaf == leaf && same[0].included_in.is_some(),
                    "leaf {leaf}"
                );
            }
        };
        Self { is_stopped, writer: Some(thread::spawn(|| block_on(write))) }
    }

    /// Stops, and checks that each acknowledged record is in the cosigned ledger once, at its leaf.
    pub(crate) fn check(mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        self.writer.take().unwrap().join().unwrap();
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
    }
}
