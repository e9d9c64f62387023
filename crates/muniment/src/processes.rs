//! A ledger's members as processes of this machine: `munimentd dev --files-only` makes their files, `munimentd serve` runs
//! each. For `demo` and `bench`.

use std::fs::{self, File, OpenOptions};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use muniment_client::{Authority, Client, IdentityFiles, Options, RetryPolicy};
use muniment_core::founding::Founding;
use muniment_core::trust::TrustFile;
use muniment_core::{BureauNumber, Suite};
use muniment_proto::header::Freshness;
use rustix::process::{Pid, Signal, kill_process};

use crate::exit::UsageError;

/// How long a process may take to end after SIGTERM (a graceful stop is over within 25 s).
const STOP_PATIENCE: Duration = Duration::from_secs(30);
/// Between two looks at a process that ends, or a ledger without a leader.
const LOOK: Duration = Duration::from_millis(20);

/// The members, by position in the founding file. Dropping it kills what still runs.
pub(crate) struct Processes {
    program: PathBuf,
    dir: PathBuf,
    /// The ledger's founding file.
    pub(crate) founding: Founding,
    members: Vec<Option<Child>>,
    /// The code of each member, which names its directory.
    codes: Vec<String>,
    /// What the members run with besides their files, as `KEY=VALUE`.
    pub(crate) settings: &'static [&'static str],
}

impl Processes {
    /// Makes a ledger's files in `dir`, which is made, too: three bureaus, three CAs. Nothing runs yet.
    ///
    /// # Errors
    /// Without the node's program, or a directory to write to.
    pub(crate) fn found(program: Option<&Path>, dir: &Path, suite: Suite) -> anyhow::Result<Self> {
        let program = program.map_or_else(node_program, |given| Ok(given.to_owned()))?;
        fs::create_dir_all(dir).with_context(|| format!("create {}", dir.display()))?;
        let made = Command::new(&program)
            .args(["dev", "--files-only", "--suite", suite.name(), "--data"])
            .arg(dir)
            .stdout(Stdio::null())
            .status()
            .with_context(|| format!("run {}", program.display()))?;
        if !made.success() {
            bail!("{} failed to bootstrap a ledger in {}: {made}", program.display(), dir.display());
        }
        let processes = Self::open(Some(&program), dir)?;
        let trust = TrustFile::of_founding(&processes.founding).to_json();
        fs::write(processes.trust_file(), trust).context("write the trust file")?;
        Ok(processes)
    }

    /// Goes on with the ledger that [`Self::found`] made in `dir`. Nothing runs yet.
    ///
    /// # Errors
    /// Without the node's program, or when the founding file can't be read.
    pub(crate) fn open(program: Option<&Path>, dir: &Path) -> anyhow::Result<Self> {
        let program = program.map_or_else(node_program, |given| Ok(given.to_owned()))?;
        let file = dir.join("founding");
        let bytes = fs::read(&file).with_context(|| format!("read {}", file.display()))?;
        let founding = Founding::decode(&bytes).with_context(|| format!("read {}", file.display()))?;
        let members = founding.founders.iter().map(|_| None).collect();
        let codes = founding.founders.iter().map(|founder| founder.code.clone()).collect();
        Ok(Self { program, dir: dir.to_owned(), founding, members, codes, settings: &[] })
    }

    /// The node's program.
    pub(crate) fn program(&self) -> &Path {
        &self.program
    }

    /// Adds a member that is not a founder, and returns its position. It can only be started and stopped.
    pub(crate) fn add(&mut self, code: &str) -> usize {
        self.codes.push(code.to_owned());
        self.members.push(None);
        self.len() - 1
    }

    /// A free loopback port above the founders', and so far below those of outgoing connections as theirs.
    ///
    /// # Errors
    /// When there is none.
    pub(crate) fn free_port(&self) -> anyhow::Result<TcpListener> {
        let port = |address: &str| address.rsplit(':').next()?.parse::<u16>().ok();
        let highest = self.founding.founders.iter().filter_map(|it| port(&it.contact.peer_address)).max();
        let mut candidates = highest.unwrap_or_default().saturating_add(2)..=u16::MAX;
        candidates.find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok()).context("find a free port")
    }

    /// Waits until a member exits by itself, and returns the last line of its log.
    ///
    /// # Errors
    /// When it does not in time.
    pub(crate) fn wait_exit(&mut self, member: usize, patience: Duration) -> anyhow::Result<String> {
        let (child, deadline) =
            (self.members[member].as_mut().context("it is not running")?, Instant::now() + patience);
        while child.try_wait().context("poll a member's process")?.is_none() {
            if Instant::now() > deadline {
                bail!("{} did not exit within {patience:?}", self.codes[member]);
            }
            std::thread::sleep(LOOK);
        }
        self.members[member] = None;
        let log =
            fs::read_to_string(self.bureau_dir(member).join("munimentd.log")).context("read its log")?;
        Ok(log.lines().last().unwrap_or_default().to_owned())
    }

    /// How many members there are.
    pub(crate) fn len(&self) -> usize {
        self.members.len()
    }

    /// The bureaus' keys, as an auditor gets them.
    pub(crate) fn trust_file(&self) -> PathBuf {
        self.dir.join("trust.json")
    }

    /// The directory of a member's bureau: certificates, keys, configuration, log and `data`.
    pub(crate) fn bureau_dir(&self, member: usize) -> PathBuf {
        self.dir.join(&self.codes[member])
    }

    /// The member's data directory.
    pub(crate) fn data_dir(&self, member: usize) -> PathBuf {
        self.bureau_dir(member).join("data")
    }

    /// The bureau's number.
    pub(crate) fn bureau(&self, member: usize) -> BureauNumber {
        self.founding.founders[member].number
    }

    /// Runs a member; its log goes on in `munimentd.log`.
    ///
    /// # Errors
    /// When the program can't be run.
    pub(crate) fn start(&mut self, member: usize) -> anyhow::Result<()> {
        let dir = self.bureau_dir(member);
        let log = append(&dir.join("munimentd.log"))?;
        let child = Command::new(&self.program)
            .args(["serve", "--config"])
            .arg(dir.join("munimentd.toml"))
            .args(self.settings.iter().flat_map(|setting| ["--set", setting]))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .with_context(|| format!("run {}", self.program.display()))?;
        self.members[member] = Some(child);
        Ok(())
    }

    /// Runs a read replica of a member on `data`, and returns its position. It can only be stopped.
    ///
    /// # Errors
    /// When the program can't be run.
    pub(crate) fn start_replica(
        &mut self,
        member: usize,
        data: &Path,
        listen: &str,
    ) -> anyhow::Result<usize> {
        let (dir, position) = (self.bureau_dir(member), self.add(&self.codes[member].clone()));
        let mut replica = self.replica_command(member, data, &["replica"]);
        replica.args(["--set", &format!("client.listen={listen}"), "--set", "internal.listen=127.0.0.1:0"]);
        let child = replica.stderr(append(&dir.join("replica.log"))?).spawn();
        self.members[position] = Some(child.with_context(|| format!("run {}", self.program.display()))?);
        Ok(position)
    }

    /// The node's program with some arguments, and the configuration of a member's replica on `data`.
    pub(crate) fn replica_command(&self, member: usize, data: &Path, arguments: &[&str]) -> Command {
        let (dir, mut command) = (self.bureau_dir(member), Command::new(&self.program));
        command.args(arguments).arg("--config").arg(dir.join("munimentd.toml"));
        let files =
            [("client.certificate", dir.join("replica.pem")), ("client.key", dir.join("replica.key"))];
        for (key, path) in files.into_iter().chain([("data", data.to_owned())]) {
            command.arg("--set").arg(format!("{key}={}", path.display()));
        }
        command.stdin(Stdio::null()).stdout(Stdio::null());
        command
    }

    /// The process of a member that runs.
    pub(crate) fn pid(&self, member: usize) -> Option<u32> {
        self.members[member].as_ref().map(Child::id)
    }

    /// Ends a member in order (SIGTERM).
    ///
    /// # Errors
    /// When it does not end in time, or ends with an error.
    pub(crate) fn stop(&mut self, member: usize) -> anyhow::Result<()> {
        let child = self.running(member)?;
        let asked = terminate(&child);
        self.wait_end(member, child, asked)
    }

    /// Ends all members that run, in order and all at once: none waits for those that are gone already.
    ///
    /// # Errors
    /// As [`Self::stop`], the first one's.
    pub(crate) fn stop_all(&mut self) -> anyhow::Result<()> {
        let mut ending = Vec::new();
        for member in 0..self.len() {
            if self.pid(member).is_some() {
                let child = self.running(member)?;
                let asked = terminate(&child);
                ending.push((member, child, asked));
            }
        }
        let mut all = Ok(());
        for (member, child, asked) in ending {
            let ended = self.wait_end(member, child, asked);
            all = all.and(ended);
        }
        all
    }

    /// Waits until a member that was asked to has ended.
    fn wait_end(&self, member: usize, mut child: Child, asked: anyhow::Result<()>) -> anyhow::Result<()> {
        let stopped = asked.and_then(|()| wait_success(&mut child));
        if stopped.is_err() {
            // It is ours, and nobody else ends it.
            drop(child.kill());
            drop(child.wait());
        }
        let log = self.bureau_dir(member).join("munimentd.log");
        stopped.with_context(|| format!("stop a member; its log is {}", log.display()))
    }

    /// Ends a member as a power cut would (SIGKILL).
    ///
    /// # Errors
    /// When it does not run.
    pub(crate) fn kill(&mut self, member: usize) -> anyhow::Result<()> {
        let mut child = self.running(member)?;
        child.kill().context("send SIGKILL")?;
        child.wait().context("wait for a killed member to exit")?;
        Ok(())
    }

    fn running(&mut self, member: usize) -> anyhow::Result<Child> {
        let log = self.bureau_dir(member).join("munimentd.log");
        let mut child = self.members[member].take().context("the member is not running")?;
        match child.try_wait().context("poll a member's process")? {
            None => Ok(child),
            Some(status) => bail!("the member exited unexpectedly: {status}; see its log {}", log.display()),
        }
    }

    /// The member that leads, as `members` know.
    ///
    /// # Errors
    /// When none does in time.
    pub(crate) async fn leader(&self, members: &[usize], patience: Duration) -> anyhow::Result<usize> {
        let asker = *members.first().context("nobody to ask")?;
        let mut options = self.client_options(asker, members, "client");
        // Asked again soon: an election takes less than the longest pause.
        options.retry = RetryPolicy::ONCE;
        let client = Client::new(&options).context("create a client")?;
        let deadline = Instant::now() + patience;
        loop {
            let answer = client.statistics(Freshness::Linearizable).await;
            let header = answer.as_ref().ok().and_then(|answer| answer.header.as_ref());
            if let Some(leader) = header.and_then(|header| header.leader.as_ref()) {
                let founders = &self.founding.founders;
                let led = founders.iter().position(|founder| founder.node_id.0 == leader.node_id);
                return led.context("the leader is no founder");
            }
            if Instant::now() > deadline {
                answer.context("ask for the leader")?;
                bail!("no leader was elected");
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// A client of a bureau, which calls these members and believes the nodes of the ledger's bureaus.
    ///
    /// # Errors
    /// When a certificate can't be used.
    pub(crate) fn client(&self, bureau: usize, members: &[usize]) -> anyhow::Result<Client> {
        let options = self.client_options(bureau, members, "client");
        Client::new(&options).context("create a client")
    }

    /// The options of such a client, under the certificate of that name.
    pub(crate) fn client_options(&self, bureau: usize, members: &[usize], certificate: &str) -> Options {
        let founders = &self.founding.founders;
        let endpoints = members.iter().map(|member| founders[*member].contact.client_address.clone());
        let dir = self.bureau_dir(bureau);
        let identity = IdentityFiles {
            certificate: dir.join(format!("{certificate}.pem")),
            key: dir.join(format!("{certificate}.key")),
        };
        let authority = |member: usize| Authority {
            trust_domain: Some(founders[member].contact.trust_domain.clone()),
            ca: self.bureau_dir(member).join("ca.pem"),
        };
        let authorities = (0..founders.len()).map(authority).collect();
        let mut options = Options::new(endpoints.collect(), identity, authorities, self.trust_file());
        options.bureau = Some(self.bureau(bureau));
        options
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        for child in self.members.iter_mut().flatten() {
            // It may have ended by itself.
            drop(child.kill());
            drop(child.wait());
        }
    }
}

fn append(file: &Path) -> anyhow::Result<File> {
    let opened = OpenOptions::new().create(true).append(true).open(file);
    opened.with_context(|| format!("write {}", file.display()))
}

/// Asks a process to end.
fn terminate(child: &Child) -> anyhow::Result<()> {
    let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw).context("a process id")?;
    kill_process(pid, Signal::TERM).context("send SIGTERM")
}

/// Waits until a process has ended, and well.
fn wait_success(child: &mut Child) -> anyhow::Result<()> {
    let deadline = Instant::now() + STOP_PATIENCE;
    loop {
        match child.try_wait().context("wait for a member to exit")? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => bail!("it exited with {status}"),
            None if Instant::now() > deadline => bail!("it did not exit within {STOP_PATIENCE:?} of SIGTERM"),
            None => std::thread::sleep(LOOK),
        }
    }
}

/// The node's program: it is installed beside this one.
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
