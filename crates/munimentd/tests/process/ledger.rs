//! A ledger of three processes, and clients of it.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use harness::ledger::access;
use muniment_client::{Class, Client, Error, IdentityFiles, Options, Prepared, Submitted};
use muniment_core::founding::Founding;
use muniment_core::trust::TrustFile;
use muniment_core::{LeafIndex, v1};
use muniment_demo::Processes;
pub(crate) use muniment_io::now;
use muniment_proto::admin::v1::{GetStatusResponse, NodeStatus};
use muniment_proto::submission::Level;
use muniment_raft::AlarmCode;
use rustix::process::Signal;
use tokio::net::TcpSocket;
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};

pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
pub(crate) const CODES: [&str; 3] = ["hefei", "bozhou", "wuhu"];

/// Lets a test that counts or measures run without the other tests of this binary.
static MACHINE: RwLock<()> = RwLock::const_new(());

/// Held as long as a ledger's processes run.
enum MachineGuard {
    Shared { _held: RwLockReadGuard<'static, ()> },
    Alone { _held: RwLockWriteGuard<'static, ()> },
}

/// The members' processes, which are killed on drop. A failed test prints the end of their logs.
pub(crate) struct Ledger {
    /// First, so that the members end before their files are removed.
    processes: Processes,
    pub(crate) dir: tempfile::TempDir,
    pub(crate) founding: Founding,
    /// The members' ports, which no other test's ledger may get while a member is down.
    reserved: Vec<TcpSocket>,
    _guard: Option<MachineGuard>,
}

impl Drop for Ledger {
    fn drop(&mut self) {
        for member in (0..3).filter(|_| std::thread::panicking()) {
            self.processes.log(member).print_end();
        }
    }
}

pub(crate) fn program() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_munimentd"));
    command.stdout(Stdio::null()).stderr(Stdio::null());
    command
}

/// Binds a port without listening. A member can still use it, but `munimentd dev` does not choose it.
fn reserve(address: &str) -> TcpSocket {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_reuseaddr(true).expect("an option");
    socket.bind(address.parse().expect("an address")).unwrap_or_else(|error| panic!("{address}: {error}"));
    socket
}

impl Ledger {
    /// Creates a ledger's files without starting it.
    pub(crate) fn create() -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        // As in a container, nothing but the data directory can be written.
        let made = program()
            .env("TMPDIR", "/dev/null")
            .args(["dev", "--files-only", "--data"])
            .arg(dir.path())
            .status();
        assert!(made.expect("munimentd runs").success());
        let program = Path::new(env!("CARGO_BIN_EXE_munimentd"));
        let processes = Processes::open(Some(program), dir.path()).expect("a ledger's files");
        let founding = processes.founding.clone();
        let mut ledger = Self { processes, dir, founding, reserved: vec![], _guard: None };
        for member in 0..3 {
            let peer = ledger.founding.founders[member].contact.peer_address.clone();
            let addresses = [ledger.endpoint(member), peer, ledger.internal_address(member)];
            ledger.reserved.extend(addresses.iter().map(|address| reserve(address)));
        }
        ledger
    }

    /// Creates and starts a ledger, and waits until it accepts records and every member responds.
    pub(crate) async fn bootstrap() -> Self {
        Self::bootstrap_with(MachineGuard::Shared { _held: MACHINE.read().await }, &[]).await
    }

    /// The same, once no other test's ledger runs, and with extra member settings (`key=value`).
    pub(crate) async fn bootstrap_alone(settings: &[&str]) -> Self {
        // nextest runs each test in its own process, where the lock has no effect.
        if let Ok(group) = std::env::var("NEXTEST_TEST_GROUP") {
            assert_eq!(group, "alone", "add this test to the group `alone` in .config/nextest.toml");
        }
        Self::bootstrap_with(MachineGuard::Alone { _held: MACHINE.write().await }, settings).await
    }

    async fn bootstrap_with(guard: MachineGuard, settings: &[&str]) -> Self {
        let mut ledger = Self::create();
        ledger._guard = Some(guard);
        (0..3).for_each(|member| ledger.start_with(member, settings));
        let client = ledger.client(0);
        ledger.submit(&client, 1, Level::Cosigned).await;
        until(async || {
            let shown = client.compare_checkpoints().await;
            shown.iter().all(|member| member.checkpoint.is_ok()).then_some(())
        })
        .await;
        ledger
    }

    pub(crate) fn start_all(&mut self) {
        (0..3).for_each(|member| self.start(member));
    }

    pub(crate) fn start(&mut self, member: usize) {
        self.start_with(member, &[]);
    }

    /// Lets a member that has just started go on while another is down, as its operator would.
    pub(crate) fn confirm_disk(&self, member: usize) {
        let config = self.bureau_dir(member).join("munimentd.toml");
        let status = program().args(["confirm-disk", "--config"]).arg(config).status();
        assert!(status.expect("it runs").success(), "member {member} refuses");
    }

    /// Starts a member with settings (`key=value`) that override its configuration file.
    pub(crate) fn start_with(&mut self, member: usize, settings: &[&str]) {
        self.start_with_variables(member, settings, &[]);
    }

    pub(crate) fn start_with_variables(
        &mut self,
        member: usize,
        settings: &[&str],
        variables: &[(&str, PathBuf)],
    ) {
        let mut command = self.processes.serve_command(member).expect("a log");
        command.envs(variables.iter().cloned());
        for setting in settings {
            command.args(["--set", setting]);
        }
        self.start_as(member, &mut command);
    }

    /// Starts a member with a command of the test's.
    pub(crate) fn start_as(&mut self, member: usize, command: &mut Command) {
        self.processes.start_as(member, command).expect("munimentd runs");
    }

    /// Kills a member, unless it has exited by itself.
    pub(crate) fn kill(&mut self, member: usize) {
        drop(self.processes.take(member).expect("it was started"));
    }

    pub(crate) fn signal(&mut self, member: usize, signal: Signal) {
        self.processes.signal(member, signal).expect("it runs");

        // On a busy machine, other threads go on serving until the one that got the signal runs.
        let status = format!("/proc/{}/status", self.pid(member));
        let deadline = Instant::now() + TIMEOUT;
        while signal == Signal::STOP
            && !std::fs::read_to_string(&status).expect("it exists").contains("State:\tT")
        {
            assert!(Instant::now() < deadline, "member {member} did not stop");
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    pub(crate) fn pid(&self, member: usize) -> u32 {
        self.processes.pid(member).expect("it runs")
    }

    /// Stops members gracefully with SIGTERM, all at once.
    pub(crate) async fn stop(&mut self, members: &[usize]) {
        for member in members {
            self.signal(*member, Signal::TERM);
        }
        for member in members {
            let status = self.wait_exit(*member).await;
            assert!(status.success(), "member {member}: {status}");
        }
    }

    /// Waits for a member that was signalled, or has failed, to exit.
    pub(crate) async fn wait_exit(&mut self, member: usize) -> ExitStatus {
        let mut process = self.processes.take(member).expect("it was started");
        until(async || process.exit_status().expect("it is ours")).await
    }

    pub(crate) fn log(&self, member: usize) -> String {
        self.processes.log(member).read().expect("it was started")
    }

    pub(crate) fn bureau_dir(&self, member: usize) -> PathBuf {
        self.processes.bureau_dir(member)
    }

    pub(crate) fn endpoint(&self, member: usize) -> String {
        self.founding.founders[member].contact.client_address.clone()
    }

    pub(crate) fn data_dir(&self, member: usize) -> PathBuf {
        self.processes.data_dir(member)
    }

    pub(crate) fn trust(&self) -> TrustFile {
        TrustFile::of_founding(&self.founding)
    }

    /// Options of a bureau's service: every member, the bureau's own first.
    pub(crate) fn options(&self, bureau: usize) -> Options {
        let members = [0, 1, 2].map(|step| (bureau + step) % 3);
        let mut options = self.processes.client_options(bureau, &members, "client");
        options.state_dir = Some(self.dir.path().join("state").join(CODES[bureau]));
        options
    }

    pub(crate) fn client(&self, bureau: usize) -> Client {
        Client::new(&self.options(bureau)).expect("the options hold")
    }

    /// An access record of a client's bureau. `serial` makes it unique.
    pub(crate) fn access(&self, client: &Client, serial: u64) -> v1::Record {
        let bureau = client.bureau().expect("it has one").0;
        access(&self.founding.ledger_id(), bureau, serial, now())
    }

    /// The same as a record of a stream.
    pub(crate) fn streamed(&self, client: &Client, stream: &str, sequence: u64) -> Prepared {
        let stream = Some(v1::Stream { id: stream.to_owned(), sequence });
        let record = v1::Record { stream, ..self.access(client, 1_000_000 + sequence) };
        client.prepare(record).expect("a valid record")
    }

    /// Submits a record, and retries it until the ledger accepts it. For ledgers that have just started.
    pub(crate) async fn submit(&self, client: &Client, serial: u64, level: Level) -> Submitted {
        let prepared = client.prepare(self.access(client, serial)).expect("a valid record");
        let submitted = until(async || match client.submit(&prepared, level).await {
            Ok(submitted) if submitted.level == level => Some(submitted),
            Ok(_) => None,
            Err(error) => {
                assert_eq!(error.class(), Class::Unavailable, "{error}");
                None
            }
        });
        submitted.await
    }

    /// Each member's status; `None` for one that does not respond.
    pub(crate) async fn statuses(&self) -> [Option<NodeStatus>; 3] {
        let mut statuses = [None, None, None];
        let client = self.administrator((0..3).map(|member| self.endpoint(member)).collect());
        for (status, (_, response)) in statuses.iter_mut().zip(client.status().await) {
            *status = response.ok().and_then(|response| response.node);
        }
        statuses
    }

    /// One member's status, after it has polled the others.
    pub(crate) async fn status_now(&self, member: usize) -> NodeStatus {
        self.response_now(member).await.node.expect("it has a status")
    }

    /// The whole response for `status_now`.
    pub(crate) async fn response_now(&self, member: usize) -> GetStatusResponse {
        let client = self.administrator(vec![self.endpoint(member)]);
        client.status_now().await.swap_remove(0).1.expect("it answers")
    }

    fn administrator(&self, endpoints: Vec<String>) -> Client {
        let files = self.bureau_dir(0);
        let identity = IdentityFiles { certificate: files.join("admin.pem"), key: files.join("admin.key") };
        Client::new(&Options { endpoints, identity, ..self.options(0) }).expect("the options hold")
    }

    /// Waits until a member has raised an alarm with this code, and returns its status.
    pub(crate) async fn wait_alarm(&self, member: usize, code: AlarmCode) -> NodeStatus {
        let raised = |status: &NodeStatus| has_alarm(status, code);
        until(async || self.statuses().await[member].take().filter(raised)).await
    }

    /// Waits until the members agree on a leader, and returns it.
    pub(crate) async fn leader(&self) -> usize {
        until(async || {
            let nodes = self.statuses().await.into_iter().flatten();
            let leaders: Vec<u64> = nodes.map(|node| node.leader_id).filter(|leader| *leader > 0).collect();
            let first = *leaders.first()?;
            let agreed = leaders.len() >= 2 && leaders.iter().all(|leader| *leader == first);
            agreed.then(|| usize::try_from(first - 1).expect("a small id"))
        })
        .await
    }
}

pub(crate) async fn until<T>(mut poll: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        if let Some(found) = poll().await {
            return found;
        }
        assert!(Instant::now() < deadline, "it did not happen within {TIMEOUT:?}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Prints a line that `cargo test` does not capture.
pub(crate) fn print_notice(what: &str) {
    writeln!(std::io::stderr(), "{what}").expect("stderr is open");
}

pub(crate) fn leaf(submitted: &Submitted) -> LeafIndex {
    submitted.place.expect("it has a leaf").leaf
}

pub(crate) fn evidence(error: Error) -> String {
    match error {
        Error::Evidence { fault, .. } => fault.to_string(),
        other => panic!("no evidence: {other}"),
    }
}

/// Runs fsck on a stopped member's directory, which must be sound. Returns the number of leaves checked.
pub(crate) fn fsck(data: &Path) -> u64 {
    let checked = program().args(["fsck", "--json"]).arg(data).stdout(Stdio::piped()).output();
    let checked = checked.expect("munimentd runs");
    assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stdout));
    let report: serde_json::Value = serde_json::from_slice(&checked.stdout).expect("a report");
    report["leaves"].as_u64().expect("a number")
}

pub(crate) fn copy_dir(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("made");
    for entry in std::fs::read_dir(from).expect("listed") {
        let entry = entry.expect("listed");
        let target = to.join(entry.file_name());
        if entry.file_type().expect("known").is_dir() {
            copy_dir(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).expect("copied");
        }
    }
}

pub(crate) fn has_alarm(status: &NodeStatus, code: AlarmCode) -> bool {
    status.alarms.iter().any(|alarm| code.text_of(alarm).is_some())
}
