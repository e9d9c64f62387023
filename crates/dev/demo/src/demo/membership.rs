//! Scene 8: Fuyang joins under load and a founder leaves, with the commands that operators use.
//!
//! It has a ledger of its own, so that the three founders of the other scenes can be started again.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use anyhow::{Context as _, ensure};
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_io::{UsageError, now};
use serde_json::Value;

use super::failover::{self, Load};
use super::stage::{Stage, TIMEOUT};
use crate::{PortBlock, Processes};

const HEFEI: usize = 0;
const BOZHOU: usize = 1;
const WUHU: usize = 2;
/// The number of acknowledgements to wait for between two steps.
const ACKS_PER_STEP: u64 = 20;

struct Scene<'a> {
    stage: &'a mut Stage,
    processes: Processes,
    /// For Fuyang's member.
    ports: PortBlock,
    dir: PathBuf,
    /// Hefei's client, which keeps the initial trust file throughout.
    client: Client,
    load: Arc<Load>,
}

/// Fails if a command fails, Fuyang does not cosign, or a receipt does not verify with the first trust file.
pub(super) async fn join_and_leave(stage: &mut Stage) -> anyhow::Result<()> {
    let dir = stage.dir.join("membership");
    if dir.exists() {
        return Err(UsageError("scene 8 has already run in this directory".to_owned()).into());
    }
    let mut processes =
        Processes::bootstrap(Some(stage.processes.program()), &dir, stage.processes.founding.suite)?;
    (0..processes.len()).try_for_each(|member| processes.start(member))?;
    processes.leader(&[HEFEI, BOZHOU, WUHU], TIMEOUT).await?;
    let client = processes.client(HEFEI, &[HEFEI])?;
    let load = Arc::new(Load::default());
    let template = stage.record(HEFEI, "system:exchange-gateway", now(), failover::access(HEFEI, 0)?);
    let caller = tokio::spawn(failover::submit_until_stopped(
        client.clone(),
        processes.bureau(HEFEI),
        template,
        Arc::clone(&load),
    ));
    stage
        .narrator
        .say(format_args!("a second ledger in {}; Hefei writes to it throughout", dir.display()))?;

    let mut scene = Scene { stage, processes, ports: PortBlock::reserve()?, dir, client, load };
    let changed = scene.change().await;
    scene.load.is_stopped.store(true, Ordering::SeqCst);
    let acknowledged = caller.await.context("the caller ended early")?;
    changed?;

    let acknowledged = acknowledged?;
    let mut epochs = BTreeSet::new();
    for ack in &acknowledged {
        let receipt = scene.client.receipt(ack.leaf).await?;
        ensure!(receipt.proven.record_digest == ack.prepared.digest, "leaf {} has another record", ack.leaf);
        epochs.insert(receipt.proven.members.epoch);
    }
    ensure!(epochs == BTreeSet::from([2]), "the last receipts are of epochs {epochs:?}");
    let count = acknowledged.len();
    scene
        .stage
        .narrator
        .say(format_args!("{count} writes acknowledged, {count} proven by Hefei's running client"))?;

    scene.processes.stop_all()?;
    ["before", "joined", "after"].into_iter().try_for_each(|name| scene.verify(name))?;
    scene.stage.narrator.tell("No record is lost, and receipts from before and after are all valid.")
}

impl Scene<'_> {
    async fn change(&mut self) -> anyhow::Result<()> {
        self.save_receipt("before").await?;
        self.invite()?;
        let fuyang = self.processes.add("fuyang");
        self.processes.start(fuyang)?;
        self.wait_for_members("Fuyang has caught up and is a voter")?;

        // With one of four members down, every checkpoint needs Fuyang's signature.
        self.processes.stop(BOZHOU)?;
        let signers = self.save_receipt("joined").await?;
        ensure!(signers.iter().any(|code| code == "fuyang"), "Fuyang did not cosign: {signers:?}");
        self.stage.narrator.say(format_args!("Bozhou is stopped; cosigned by {}", signers.join(", ")))?;
        self.stage
            .narrator
            .tell("Hefei invites Fuyang, and Bozhou agrees. Fuyang joins, and signs receipts.")?;
        self.processes.start(BOZHOU)?;

        let proposed =
            self.admin("wuhu", &["member", "remove", "wuhu", "--reason", "It has merged with Hefei"])?;
        self.approve("Wuhu proposes to leave", &proposed, &["hefei", "fuyang"])?;
        self.wait_for_members("Wuhu has left")?;
        let reason = self.processes.wait_exit(WUHU, TIMEOUT)?;
        ensure!(reason.contains("MEMBER_REMOVED"), "Wuhu's member exited for another reason: {reason}");
        self.stage.narrator.say(format_args!("Wuhu's member exits: {reason}"))?;
        self.stage.narrator.tell("Wuhu asks to leave, and two others agree. Its server shuts down.")?;

        self.save_receipt("after").await.map(drop)
    }

    fn invite(&mut self) -> anyhow::Result<()> {
        let mut free_address = || self.ports.next_free().map(|port| format!("127.0.0.1:{port}"));
        let ports = [free_address()?, free_address()?, free_address()?];

        let founding = &self.processes.founding;
        let ledger = ["--origin", &founding.origin, "--suite", founding.suite.name()];
        let bureau =
            ["--code", "fuyang", "--region", "gbt2260:341200", "--trust-domain", "fuyang.anhui.example"];
        let addresses = ["--peer-address", &ports[0], "--client-address", &ports[1]];
        let munimentd = self.processes.program().to_owned();
        run(
            &munimentd,
            &self.dir,
            &[&["setup", "new", "fuyang"], &ledger[..], &bureau, &addresses].concat(),
        )?;
        self.stage.narrator.say("Fuyang creates its CA and keys, and sends its join request")?;
        let proposed = self.admin("hefei", &["member", "invite", "fuyang/keys/join-request"])?;
        self.approve("Hefei invites Fuyang", &proposed, &["bozhou"])?;
        let finish =
            ["setup", "finish", "fuyang", "--founding", "fuyang.invitation", "--internal-listen", &ports[2]];
        run(&munimentd, &self.dir, &finish).map(drop)
    }

    fn approve(&mut self, what: &str, proposed: &Value, approvers: &[&str]) -> anyhow::Result<()> {
        let leaf = proposed["leaf"].to_string();
        ensure!(proposed["proposal"]["adopted_leaf"].is_null(), "one bureau alone changed the members");
        let mut state = proposed["state"].as_str().unwrap_or_default().to_owned();
        self.stage.narrator.say(format_args!("leaf {leaf}: {what}: {state}"))?;
        for code in approvers {
            let approved = self.admin(code, &["proposal", "approve", &leaf])?;
            approved["state"].as_str().unwrap_or_default().clone_into(&mut state);
            self.stage.narrator.say(format_args!("leaf {}: {code} approves: {state}", approved["leaf"]))?;
        }
        Ok(())
    }

    fn wait_for_members(&mut self, what: &str) -> anyhow::Result<()> {
        let listed = self.admin("hefei", &["member", "list", "--wait", "60"])?;
        let nodes = listed.as_array().context("the member list is not an array")?;
        let codes: Vec<&str> = nodes.iter().filter_map(|node| node["bureau"].as_str()).collect();
        self.stage.narrator.say(format_args!("{what}; the members are {}", codes.join(", ")))
    }

    /// Runs `muniment` as a bureau's administrator. Retries, because a membership change is refused briefly
    /// after a member starts.
    fn admin(&self, code: &str, arguments: &[&str]) -> anyhow::Result<Value> {
        let config = if code == "fuyang" { "fuyang/contexts.toml" } else { "contexts.toml" };
        let context = format!("{code}-admin");
        let all =
            [&["--config", config, "--context", &context, "--deadline", "30"], arguments, &["-o", "json"]]
                .concat();

        let muniment = std::env::current_exe()?;
        let deadline = std::time::Instant::now() + TIMEOUT;
        loop {
            match run(&muniment, &self.dir, &all) {
                Err(error)
                    if error.to_string().contains("are healthy") && std::time::Instant::now() < deadline =>
                {
                    std::thread::sleep(super::stage::POLL_INTERVAL * 10);
                }
                output => return Ok(serde_json::from_str(&output?)?),
            }
        }
    }

    /// Saves the receipt of a new record, and returns who cosigned it.
    async fn save_receipt(&self, name: &str) -> anyhow::Result<Vec<String>> {
        failover::wait_load(&self.load, ACKS_PER_STEP).await?;
        let header = self.client.statistics(muniment_proto::header::Freshness::Linearizable).await?.header;
        let last_leaf = LeafIndex(header.map_or(0, |latest| latest.tree_size.saturating_sub(1)));
        let receipt = self.client.receipt(last_leaf).await?;
        fs::write(self.receipt_file(name), &receipt.text).context("write a receipt")?;
        let signers = receipt.proven.cosigned.times.iter();
        Ok(signers
            .filter_map(|(number, _)| Some(receipt.proven.members.by_number(*number)?.code.clone()))
            .collect())
    }

    fn verify(&mut self, name: &str) -> anyhow::Result<()> {
        let file = self.receipt_file(name);
        let verification = (self.stage.verify_files)(&file, &self.processes.trust_file())?;
        let proven =
            verification.proven.with_context(|| format!("{}: {:?}", file.display(), verification.failure))?;
        let (file, epoch) = (file.display(), proven.members.epoch);
        self.stage
            .narrator
            .say(format_args!("{file}: epoch {epoch}, verified offline with the first trust file"))
    }

    fn receipt_file(&self, name: &str) -> PathBuf {
        self.dir.join(format!("receipt-{name}.txt"))
    }
}

/// Runs a program to completion, and returns its stdout.
fn run(program: &Path, dir: &Path, arguments: &[&str]) -> anyhow::Result<String> {
    let output = Command::new(program).current_dir(dir).args(arguments).output();
    let output = output.with_context(|| format!("run {}", program.display()))?;
    ensure!(
        output.status.success(),
        "{}: {}",
        arguments.join(" "),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8(output.stdout)?)
}
