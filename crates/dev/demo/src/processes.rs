//! Runs a ledger's members as local processes, for `demo`, `bench` and tests.
//! `munimentd dev --files-only` creates their files, and `munimentd serve` runs each one.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use muniment_client::{Authority, Client, IdentityFiles, Options, RetryPolicy};
use muniment_core::founding::Founding;
use muniment_core::invitation::{Invitation, NodeEntry};
use muniment_core::roster::Roster;
use muniment_core::trust::TrustFile;
use muniment_core::{BureauNumber, Suite};
use muniment_io::UsageError;
use muniment_proto::header::Freshness;
use rustix::process::Signal;

use crate::{LogFile, Process};

/// The interval for polling a ledger without a leader.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The members, by position in the founding file. Dropping it kills any that are running.
pub struct Processes {
    program: PathBuf,
    dir: PathBuf,
    /// The ledger's founding file.
    pub founding: Founding,
    /// The founders, and then the node of [`Self::invitation`].
    pub nodes: Vec<NodeEntry>,
    /// The invitation of a seventeenth member, which the founders have yet to approve in a new ledger.
    pub invitation: Option<Invitation>,
    members: Vec<Option<Process>>,
    /// The code of each member, which names its directory.
    codes: Vec<String>,
    /// Overrides of the members' configuration files, as `KEY=VALUE`.
    pub settings: &'static [&'static str],
    /// Where the other members call each node, by position. If empty, they call its own peer port.
    pub peer_addresses: Vec<SocketAddr>,
}

impl Processes {
    /// Creates `dir` with the files of a new ledger: three bureaus and three CAs. Starts no process.
    ///
    /// # Errors
    /// If `munimentd` is missing or `dir` is not writable.
    pub fn bootstrap(program: Option<&Path>, dir: &Path, suite: Suite) -> anyhow::Result<Self> {
        Self::bootstrap_with(program, dir, suite, 3)
    }

    /// As [`Self::bootstrap`], with this many bureaus.
    ///
    /// # Errors
    /// If `munimentd` is missing or refuses the number, or `dir` is not writable.
    pub fn bootstrap_with(
        program: Option<&Path>,
        dir: &Path,
        suite: Suite,
        bureaus: u8,
    ) -> anyhow::Result<Self> {
        let program = program.map_or_else(node_program, |given| Ok(given.to_owned()))?;

        fs::create_dir_all(dir).with_context(|| format!("create {}", dir.display()))?;
        let status = Command::new(&program)
            .args(["dev", "--files-only", "--nodes", &bureaus.to_string(), "--suite", suite.name(), "--data"])
            .arg(dir)
            .stdout(Stdio::null())
            .status()
            .with_context(|| format!("run {}", program.display()))?;
        if !status.success() {
            bail!("{} failed to bootstrap a ledger in {}: {status}", program.display(), dir.display());
        }

        let processes = Self::open(Some(&program), dir)?;
        let trust = TrustFile::of_founding(&processes.founding).to_json();
        fs::write(processes.trust_file(), trust).context("write the trust file")?;
        Ok(processes)
    }

    /// Opens the ledger that [`Self::bootstrap`] created in `dir`. Starts no process.
    ///
    /// # Errors
    /// If `munimentd` is missing or the founding file cannot be read.
    pub fn open(program: Option<&Path>, dir: &Path) -> anyhow::Result<Self> {
        let program = program.map_or_else(node_program, |given| Ok(given.to_owned()))?;
        let file = dir.join("founding");
        let bytes = fs::read(&file).with_context(|| format!("read {}", file.display()))?;
        let founding = Founding::decode(&bytes).with_context(|| format!("read {}", file.display()))?;

        let invitation = read_invitation(dir)?;
        let nodes: Vec<NodeEntry> =
            founding.founders.iter().chain(invitation.as_ref().map(Invitation::node)).cloned().collect();
        let members = nodes.iter().map(|_| None).collect();
        let codes = nodes.iter().map(|node| node.code.clone()).collect();
        Ok(Self {
            program,
            dir: dir.to_owned(),
            founding,
            nodes,
            invitation,
            members,
            codes,
            settings: &[],
            peer_addresses: Vec::new(),
        })
    }

    /// The path of `munimentd`.
    pub fn program(&self) -> &Path {
        &self.program
    }

    /// Adds a member that is not a founder, and returns its position. It can only be started and stopped.
    pub fn add(&mut self, code: &str) -> usize {
        self.codes.push(code.to_owned());
        self.members.push(None);
        self.len() - 1
    }

    /// Waits until a member exits by itself, and returns the last line of its log.
    ///
    /// # Errors
    /// When it does not in time.
    pub fn wait_exit(&mut self, member: usize, timeout: Duration) -> anyhow::Result<String> {
        self.take(member)?.wait_exit(timeout).with_context(|| self.failed_to("wait for", member))?;

        let log = self.log(member).read()?;
        Ok(log.lines().last().unwrap_or_default().to_owned())
    }

    /// How many members there are.
    #[expect(clippy::len_without_is_empty, reason = "a ledger always has members")]
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// The directory of the ledger's files.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The path of the trust file.
    pub fn trust_file(&self) -> PathBuf {
        self.dir.join("trust.json")
    }

    /// The directory of a member's bureau: certificates, keys, configuration, log and `data`.
    pub fn bureau_dir(&self, member: usize) -> PathBuf {
        self.dir.join(&self.codes[member])
    }

    /// The member's data directory.
    pub fn data_dir(&self, member: usize) -> PathBuf {
        self.bureau_dir(member).join("data")
    }

    /// The member's log.
    pub fn log(&self, member: usize) -> LogFile {
        LogFile(self.bureau_dir(member).join("munimentd.log"))
    }

    /// The bureau's number.
    pub fn bureau(&self, member: usize) -> BureauNumber {
        self.nodes[member].number
    }

    /// Starts a member, which appends its log to `munimentd.log`.
    pub fn start(&mut self, member: usize) -> anyhow::Result<()> {
        let mut serve = self.serve_command(member)?;
        self.start_as(member, &mut serve)
    }

    /// The command with which [`Self::start`] runs a member.
    pub fn serve_command(&self, member: usize) -> anyhow::Result<Command> {
        let mut serve = Command::new(&self.program);
        serve
            .args(["serve", "--config"])
            .arg(self.bureau_dir(member).join("munimentd.toml"))
            .args(self.settings.iter().flat_map(|setting| ["--set", setting]))
            .args(self.advertise_setting(member).iter().flat_map(|setting| ["--set", setting]))
            .args(self.peer_addresses_setting(member).iter().flat_map(|setting| ["--set", setting]))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(self.log(member).append()?);
        Ok(serve)
    }

    /// Starts a member with a command of the caller's.
    pub fn start_as(&mut self, member: usize, command: &mut Command) -> anyhow::Result<()> {
        self.members[member] = Some(Process::spawn(command)?);
        Ok(())
    }

    /// Hands over a member's process.
    ///
    /// # Errors
    /// If it was not started.
    pub fn take(&mut self, member: usize) -> anyhow::Result<Process> {
        self.members[member].take().context("the member is not running")
    }

    /// `peer.addresses` cannot name a node that has yet to be invited, so that node announces its address itself.
    fn advertise_setting(&self, member: usize) -> Option<String> {
        let address = self.peer_addresses.get(member).filter(|_| member >= self.founding.founders.len())?;
        Some(format!("peer.advertise={address}"))
    }

    fn peer_addresses_setting(&self, member: usize) -> Option<String> {
        let all = self.founding.founders.iter().zip(&self.peer_addresses).enumerate();
        let others: Vec<String> = all
            .filter(|(position, _)| *position != member)
            .map(|(_, (founder, address))| format!("{}={address}", founder.node_id.0))
            .collect();
        (!others.is_empty()).then(|| format!("peer.addresses={}", others.join(",")))
    }

    /// Runs a read replica of a member on `data`, and returns its position. It can only be stopped.
    pub fn start_replica(&mut self, member: usize, data: &Path, listen: &str) -> anyhow::Result<usize> {
        let dir = self.bureau_dir(member);
        let position = self.add(&self.codes[member].clone());
        let mut replica = self.replica_command(member, data, &["replica"]);
        replica.args(["--set", &format!("client.listen={listen}"), "--set", "internal.listen=127.0.0.1:0"]);
        self.start_as(position, replica.stderr(LogFile(dir.join("replica.log")).append()?))?;
        Ok(position)
    }

    /// Builds a `munimentd` command with `arguments` and the configuration of a member's replica on `data`.
    pub fn replica_command(&self, member: usize, data: &Path, arguments: &[&str]) -> Command {
        let dir = self.bureau_dir(member);
        let mut command = Command::new(&self.program);
        command.args(arguments).arg("--config").arg(dir.join("munimentd.toml"));
        let files =
            [("client.certificate", dir.join("replica.pem")), ("client.key", dir.join("replica.key"))];
        for (key, path) in files.into_iter().chain([("data", data.to_owned())]) {
            command.arg("--set").arg(format!("{key}={}", path.display()));
        }
        command.stdin(Stdio::null()).stdout(Stdio::null());
        command
    }

    /// The member's process ID, if it is running.
    pub fn pid(&self, member: usize) -> Option<u32> {
        self.members[member].as_ref().map(Process::id)
    }

    /// Stops a member gracefully (SIGTERM).
    ///
    /// # Errors
    /// If it does not exit in time, or exits with an error.
    pub fn stop(&mut self, member: usize) -> anyhow::Result<()> {
        self.take(member)?.stop().with_context(|| self.failed_to("stop", member))
    }

    /// Sends a signal to a member.
    pub fn signal(&mut self, member: usize, signal: Signal) -> anyhow::Result<()> {
        let process = self.members[member].as_mut().context("the member is not running")?;
        process.signal(signal).with_context(|| self.failed_to("signal", member))
    }

    /// Stops all running members gracefully. All are signalled first, so that none waits for exited peers.
    ///
    /// # Errors
    /// The first error, as for [`Self::stop`].
    pub fn stop_all(&mut self) -> anyhow::Result<()> {
        let running: Vec<usize> = (0..self.len()).filter(|member| self.pid(*member).is_some()).collect();
        for &member in &running {
            self.signal(member, Signal::TERM)?;
        }

        let mut all = Ok(());
        for member in running {
            let stopped = self.take(member)?.wait_success();
            all = all.and(stopped.with_context(|| self.failed_to("stop", member)));
        }
        all
    }

    /// Kills a member without warning (SIGKILL).
    pub fn kill(&mut self, member: usize) -> anyhow::Result<()> {
        self.take(member)?.kill().with_context(|| self.failed_to("kill", member))
    }

    fn failed_to(&self, action: &str, member: usize) -> String {
        format!("{action} a member; its log is {}", self.log(member).0.display())
    }

    /// Returns the leader, as `members` report it.
    ///
    /// # Errors
    /// If no leader is elected in time.
    pub async fn leader(&self, members: &[usize], timeout: Duration) -> anyhow::Result<usize> {
        let caller = *members.first().context("nobody to ask")?;
        let mut options = self.client_options(caller, members, "client");
        // Poll instead of using the client's retries, whose longest pause exceeds an election.
        options.retry = RetryPolicy::ONCE;
        let client = Client::new(&options).context("create a client")?;

        let deadline = Instant::now() + timeout;
        loop {
            let response = client.statistics(Freshness::Linearizable).await;
            let header = response.as_ref().ok().and_then(|response| response.header.as_ref());
            if let Some(leader) = header.and_then(|header| header.leader.as_ref()) {
                let nodes = &self.nodes;
                let position = nodes.iter().position(|node| node.node_id.0 == leader.node_id);
                return position.context("the leader has joined since the files were made");
            }

            if Instant::now() > deadline {
                response.context("ask for the leader")?;
                bail!("no leader was elected");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns a client of `bureau` that calls `members` and trusts the CAs of all founders.
    pub fn client(&self, bureau: usize, members: &[usize]) -> anyhow::Result<Client> {
        let options = self.client_options(bureau, members, "client");
        Client::new(&options).context("create a client")
    }

    /// The options of such a client, with the certificate named `certificate`.
    pub fn client_options(&self, bureau: usize, members: &[usize], certificate: &str) -> Options {
        let nodes = &self.nodes;
        let endpoints = members.iter().map(|member| nodes[*member].contact.client_address.clone());
        let dir = self.bureau_dir(bureau);

        let identity = IdentityFiles {
            certificate: dir.join(format!("{certificate}.pem")),
            key: dir.join(format!("{certificate}.key")),
        };

        let authority = |member: usize| Authority {
            trust_domain: Some(nodes[member].contact.trust_domain.clone()),
            ca: self.bureau_dir(member).join("ca.pem"),
        };
        let authorities = (0..nodes.len()).map(authority).collect();

        let mut options = Options::new(endpoints.collect(), identity, authorities, self.trust_file());
        // A temporary ledger leaves nothing in the user's home.
        options.state_dir = None;
        options.bureau = Some(self.bureau(bureau));
        options
    }
}

/// Reads the invitation that `munimentd dev` writes for a seventeenth member, which is the province's.
fn read_invitation(dir: &Path) -> anyhow::Result<Option<Invitation>> {
    let file = dir.join("anhui/invitation");
    if !file.exists() {
        return Ok(None);
    }

    let reading = || format!("read {}", file.display());
    let roster = Roster::decode(&fs::read(&file).with_context(reading)?).with_context(reading)?;
    Ok(roster.open_additions().next().cloned())
}

/// Finds `munimentd`, which is installed beside this program.
fn node_program() -> anyhow::Result<PathBuf> {
    let own = std::env::current_exe().context("find this program's file")?;
    let beside = own.with_file_name("munimentd");
    if beside.is_file() {
        return Ok(beside);
    }
    let why =
        format!("{} does not exist: install munimentd, or pass its path with --munimentd", beside.display());
    Err(UsageError(why).into())
}
