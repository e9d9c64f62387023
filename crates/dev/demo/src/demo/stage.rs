//! The state that all scenes share: the member processes, the bureaus' clients, and earlier scenes' results.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use muniment_client::{Client, RetryPolicy, Submitted};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Record, Time};
use muniment_core::{BureauNumber, LeafIndex, LedgerId, UnixMillis, Verdict};
use muniment_proto::admin::v1::NodeStatus;
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use muniment_proto::submitted::Place;

use super::accesses::Accesses;
use super::figures::Figures;
use super::narrator::Narrator;
use super::scenario::Scenario;
use super::sent::sent;
use crate::Processes;

/// How long members may take to respond after starting, or to converge before stopping.
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The state that all scenes share. Dropping it kills any running members.
pub(super) struct Stage {
    pub(super) dir: PathBuf,
    pub(super) processes: Processes,
    pub(super) scenario: Scenario,
    pub(super) narrator: Narrator,
    /// Whether the first bad row of an import ends it.
    pub(super) strict: bool,
    pub(super) verify_files: super::VerifyFiles,
    /// The import's totals, as read from all members before they were stopped.
    pub(super) figures: Option<Figures>,
}

impl Stage {
    pub(super) fn ledger_id(&self) -> LedgerId {
        self.processes.founding.ledger_id()
    }

    /// A member's display name: its bureau code, capitalised.
    pub(super) fn name(&self, member: usize) -> String {
        let code = &self.processes.founding.founders[member].code;
        let mut letters = code.chars();
        letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
    }

    pub(super) fn member(&self, bureau: BureauNumber) -> anyhow::Result<usize> {
        let found = (0..self.processes.len()).find(|member| self.processes.bureau(*member) == bureau);
        found.with_context(|| format!("no bureau {bureau} in this ledger"))
    }

    /// A bureau's client that may call any member.
    pub(super) fn client(&self, bureau: usize) -> anyhow::Result<Client> {
        let members: Vec<usize> = (0..self.processes.len()).collect();
        self.processes.client(bureau, &members)
    }

    pub(super) fn is_running(&self) -> bool {
        (0..self.processes.len()).any(|member| self.processes.pid(member).is_some())
    }

    /// Starts the members that are not running, and waits until each responds.
    pub(super) async fn start_all(&mut self) -> anyhow::Result<()> {
        for member in 0..self.processes.len() {
            if self.processes.pid(member).is_none() {
                self.processes.start(member)?;
            }
        }
        for member in 0..self.processes.len() {
            self.wait_ready(member).await?;
        }
        Ok(())
    }

    /// Waits until this member serves a linearizable read.
    pub(super) async fn wait_ready(&self, member: usize) -> anyhow::Result<()> {
        let client = self.client_once(member, member, "client")?;
        let deadline = Instant::now() + TIMEOUT;

        loop {
            match client.statistics(Freshness::Linearizable).await {
                Ok(_) => return Ok(()),
                Err(error) if Instant::now() > deadline => {
                    let log = self.processes.log(member).0;
                    let what =
                        format!("{} does not respond; see its log {}", self.name(member), log.display());
                    return Err(anyhow::Error::from(error).context(what));
                }
                Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// A client that calls one member and never retries.
    pub(super) fn client_once(
        &self,
        bureau: usize,
        member: usize,
        certificate: &str,
    ) -> anyhow::Result<Client> {
        let mut options = self.processes.client_options(bureau, &[member], certificate);
        options.retry = RetryPolicy::ONCE;
        Client::new(&options).context("create a client")
    }

    /// Stops all members in parallel with SIGTERM. Fails if one has already exited or does not exit in time.
    pub(super) fn stop_all(&mut self) -> anyhow::Result<()> {
        let begun = Instant::now();
        self.processes.stop_all()?;
        let line =
            format!("all members shut down cleanly (SIGTERM) within {} ms", begun.elapsed().as_millis());
        self.narrator.say(line)
    }

    pub(super) async fn status(&self, member: usize) -> anyhow::Result<NodeStatus> {
        let client = self.client_once(member, member, "admin")?;
        let (_, response) = client.status().await.pop().context("a member was asked")?;
        response?.node.context("a status without its node")
    }

    /// Reads the import's totals, if any, then waits until all members have the same leaves, all cosigned and
    /// covered by a recovery point. After a stop, their files are then identical and fully checkable.
    pub(super) async fn settle(&mut self) -> anyhow::Result<()> {
        if self.scenario.imported {
            self.figures = Some(self.count().await?);
        }

        let deadline = Instant::now() + TIMEOUT;
        loop {
            let mut sizes = Vec::new();
            for member in 0..self.processes.len() {
                let status = self.status(member).await?;
                sizes.push([status.tree_size, status.cosigned_size, status.sync_point_size]);
            }

            let first = sizes.first().map(|sizes| sizes[0]);
            if sizes.iter().flatten().all(|size| Some(*size) == first) {
                break;
            }

            if Instant::now() > deadline {
                bail!(
                    "the members did not converge: their applied, cosigned and recovery point sizes are \
                     {sizes:?}"
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }

        let client = self.client(0)?;
        let mut agreed = None;
        for found in client.compare_checkpoints().await {
            let checkpoint = found.checkpoint.with_context(|| format!("checkpoint of {}", found.endpoint))?;
            agreed = Some(checkpoint.body);
        }

        let body = agreed.context("no member has a checkpoint")?;
        self.narrator.say(format_args!(
            "{} members' checkpoints are consistent; the latest has size {} and root {}",
            self.processes.len(),
            body.size,
            body.root
        ))
    }

    /// Computes the import's totals from the records that all members return. Fails if one is invalid.
    pub(super) async fn count(&mut self) -> anyhow::Result<Figures> {
        let sent = sent(&self.scenario.source, self.ledger_id())?;
        let mut members = Vec::new();
        for member in 0..self.processes.len() {
            let accesses = Accesses::fetch(self, member).await;
            members.push(accesses.with_context(|| format!("ask {} for its accesses", self.name(member)))?);
        }
        let figures = Figures::count(sent.rows, sent.bad_rows, &sent.expected, &members);
        self.narrator.keep_figures(figures.to_json());
        Ok(figures)
    }

    pub(super) fn record(&self, bureau: usize, system: &str, occurred: UnixMillis, body: Body) -> Record {
        Record {
            region: self.processes.founding.founders[bureau].region.clone(),
            actor: Some(Actor { system: system.to_owned(), ..Actor::default() }),
            occurred_at: Some(Time::at(occurred)),
            body: Some(body),
            ..Record::default()
        }
    }

    pub(super) async fn submit(
        &self,
        bureau: usize,
        record: Record,
        level: Level,
    ) -> anyhow::Result<(Place, Submitted)> {
        let client = self.client(bureau)?;
        let submitted = client.submit(&client.prepare(record)?, level).await?;
        Ok((submitted.place.context("the response has no leaf index")?, submitted))
    }

    /// Submits a record that must be appended without flags. Returns its leaf.
    pub(super) async fn decide(&self, bureau: usize, record: Record) -> anyhow::Result<LeafIndex> {
        let (place, _) = self.submit(bureau, record, Level::Committed).await?;
        if place.verdict != Verdict::NONE {
            bail!("leaf {} is flagged {}", place.leaf, place.verdict);
        }
        Ok(place.leaf)
    }
}
