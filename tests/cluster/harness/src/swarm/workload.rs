//! The bureaus' writing clients, which send valid, repeated, forged and malformed submissions.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use muniment_core::admission::{self, Admission};
use muniment_core::batch::{SubmittedRecord, encode_admission_part};
use muniment_core::record::NewRecord;
use muniment_core::{Blind, BureauNumber, LeafIndex, NodeId, RequestId, UnixMillis, record, v1};
use muniment_raft::{Refusal, SignedPart, Submission, SubmissionOutcome, SubmitError, Wait};
use muniment_state_machine::Outcome;
use muniment_synthetic::generator::{self, Traffic};
use openraft::AsyncRuntime as _;

use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::swarm::cluster::SimCluster;
use crate::swarm::history::{Event, RecordOutcome, SubmissionId, Submitted};
use crate::swarm::landed::FaultKind;
use crate::swarm::machine::{EPOCH, now, sleep};

const TIMEOUT: Duration = Duration::from_secs(7);
/// The most submissions that one client has in flight.
const IN_FLIGHT_MAX: usize = 6;
const RECORDS_MAX: u64 = 4;

/// How a submission reaches its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendMode {
    /// Unsigned, to the bureau's own node, which signs the admission.
    Local,
    /// Signed with the bureau's key, to any node.
    Signed,
    /// Signed, with a corrupted signature.
    Forged,
}

/// Sends submissions and records their outcomes in the history.
#[derive(Clone)]
pub struct Sender {
    /// The cluster.
    pub cluster: Arc<SimCluster>,
}

impl Sender {
    /// Makes a submission of one record in the name of a node's bureau, dated by that node's clock.
    pub fn make_one(&self, node: NodeId, random: &mut Random) -> SubmissionId {
        let cluster = &self.cluster;
        let (ledger_id, at) = (cluster.bureaus.founding.ledger_id(), cluster.machine(node).wall_clock());
        let bureau = cluster.bureaus.bureau_of(node);
        let made =
            crate::ledger::submission(&ledger_id, bureau.0, random.below(1 << 40), 1, at, Wait::Cosigned);
        let records = made.records.iter().map(|record| (record.blind, record.bytes.to_vec())).collect();
        let submitted = Submitted { bureau, request_id: made.request_id, records, honest: true };
        cluster.history(|history| history.submission(submitted))
    }

    /// Sends a submission to a node once. Returns its outcome if acknowledged, and cosigned if `wait` asks.
    pub async fn send(
        &self,
        id: SubmissionId,
        via: NodeId,
        mode: SendMode,
        wait: Wait,
    ) -> Option<SubmissionOutcome> {
        self.cluster.note(Event::Sent { submission: id, via });
        let Some(handle) = self.cluster.handle(via) else {
            self.not_acknowledged(id, via, "the node is off");
            return None;
        };
        let machine = self.cluster.machine(via);
        let submitted = self.cluster.history(|history| history.submissions[id.0].clone());
        let response = async {
            match mode {
                SendMode::Local => handle.submit_local(local(&submitted, wait)).await,
                SendMode::Signed | SendMode::Forged => {
                    handle.submit(self.sign(&submitted, mode, wait, machine.wall_clock())).await
                }
            }
        };
        let response = SimRuntime::timeout(TIMEOUT, response).await;
        // A response from a machine without power never arrives.
        let outcome = match response {
            _ if machine.is_off() => Err("the node lost its power".to_owned()),
            Ok(Ok(outcome)) => Ok(outcome),
            Ok(Err(error)) => {
                // A node treats an unresponsive disk as full, so count this only if the node has power.
                if matches!(error, SubmitError::NotWritten(Refusal::StorageFull { .. })) {
                    self.cluster.landed.note(FaultKind::FullDisk);
                }
                Err(error.to_string())
            }
            Err(_) => Err("no answer in time".to_owned()),
        };
        let outcome = match outcome {
            Ok(outcome) => outcome,
            Err(error) => {
                self.not_acknowledged(id, via, &error);
                return None;
            }
        };
        let reported = outcome.outcomes.iter().map(record_outcome).collect();
        let (accepted_at, size) = (outcome.accepted_at, outcome.size);
        self.cluster.note(Event::Acknowledged { submission: id, via, reported, accepted_at, size });
        if wait == Wait::Committed {
            return Some(outcome);
        }
        let checkpoint = handle.wait_cosigned(size).await;
        match checkpoint {
            Ok(checkpoint) if !machine.is_off() => {
                let checkpoint = (*checkpoint).clone();
                self.cluster.note(Event::Cosigned { submission: id, via, checkpoint });
                Some(outcome)
            }
            _ => None,
        }
    }

    fn not_acknowledged(&self, submission: SubmissionId, via: NodeId, error: &str) {
        self.cluster.note(Event::NotAcknowledged { submission, via, error: error.to_owned() });
    }

    fn sign(&self, submitted: &Submitted, mode: SendMode, wait: Wait, signed_at: UnixMillis) -> SignedPart {
        let bureaus = &self.cluster.bureaus;
        let suite = bureaus.founding.suite;
        let records = u32::try_from(submitted.records.len()).expect("a submission is small");
        let submissions = vec![admission::Submission { request_id: submitted.request_id, count: records }];
        let key = &bureaus.keys(bureaus.node_of(submitted.bureau)).admission;
        let digests = submitted.record_digests(suite);
        let mut admission =
            Admission::sign(suite, &bureaus.founding.origin, key, signed_at, submissions, digests);
        if mode == SendMode::Forged {
            admission.signature[7] ^= 1;
        }
        let bodies: Vec<SubmittedRecord<'_>> =
            submitted.records.iter().map(|(blind, bytes)| SubmittedRecord { blind: *blind, bytes }).collect();
        SignedPart { bytes: encode_admission_part(&admission, &bodies).into(), records, wait }
    }

    /// Sends a submission through its bureau's own node until it is acknowledged.
    pub(crate) async fn send_with_retries(&self, id: SubmissionId, bureau: BureauNumber) -> Vec<LeafIndex> {
        let via = self.cluster.bureaus.node_of(bureau);
        for _ in 0..40 {
            if let Some(outcome) = self.send(id, via, SendMode::Local, Wait::Committed).await {
                return outcome.outcomes.iter().filter_map(leaf_of).collect();
            }
            sleep(Duration::from_millis(100)).await;
        }
        Vec::new()
    }
}

fn local(submitted: &Submitted, wait: Wait) -> Submission {
    let new_record =
        |(blind, bytes): &(Blind, Vec<u8>)| NewRecord { blind: *blind, bytes: Bytes::copy_from_slice(bytes) };
    let records = submitted.records.iter().map(new_record).collect();
    Submission { request_id: submitted.request_id, records, wait }
}

const fn leaf_of(outcome: &Outcome) -> Option<LeafIndex> {
    match outcome {
        Outcome::Appended { leaf, .. } => Some(*leaf),
        Outcome::Duplicate { leaf } => *leaf,
        Outcome::Rejected(_) => None,
    }
}

fn record_outcome(outcome: &Outcome) -> RecordOutcome {
    match outcome {
        Outcome::Appended { leaf, verdict, .. } => RecordOutcome::Appended { leaf: *leaf, verdict: *verdict },
        Outcome::Duplicate { leaf } => RecordOutcome::Duplicate { leaf: *leaf },
        Outcome::Rejected(rejection) => RecordOutcome::Rejected(rejection.to_string()),
    }
}

/// The clients' clock, which is always correct.
pub(crate) fn client_time() -> UnixMillis {
    UnixMillis(EPOCH.0 + u64::try_from(now().as_millis()).unwrap_or(u64::MAX))
}

/// Records that the clients of one bureau have yet to submit.
#[derive(Clone, Debug)]
pub struct Pending {
    /// The bureau.
    pub bureau: BureauNumber,
    records: VecDeque<v1::Record>,
}

/// Submits a catalogue, applications and grants. Returns the records that each bureau then has to submit.
pub async fn submit_grants(sender: &Sender, random: &mut Random, exchanges: u32) -> Vec<Pending> {
    let founding = &sender.cluster.bureaus.founding;
    let bureaus = u32::try_from(founding.founders.len()).expect("at most 16 bureaus");
    let options = |seed| generator::Options {
        data_sets: 4,
        exchanges,
        violations: 2,
        ..generator::Options::small(seed, founding.ledger_id(), bureaus, EPOCH)
    };
    let traffic = Traffic::new(options(random.next()));
    submit_all(sender, random, traffic.catalogue()).await;
    let applications = submit_all(sender, random, traffic.applications()).await;
    let grants = submit_all(sender, random, traffic.grants(&applications)).await;
    let mut pending: Vec<Pending> = (1..=bureaus)
        .map(|number| Pending { bureau: BureauNumber(number), records: VecDeque::new() })
        .collect();
    // Mix decisions with the facts: publish a second catalogue while the accesses are reported.
    let announced = Traffic::new(options(random.next()));
    for submission in announced.catalogue().chain(traffic.accesses(&grants)) {
        let position = usize::try_from(submission.bureau.0 - 1).expect("a small number");
        pending[position].records.push_back(submission.record);
    }
    pending
}

async fn submit_all(
    sender: &Sender,
    random: &mut Random,
    submissions: impl Iterator<Item = generator::Submission>,
) -> Vec<LeafIndex> {
    let mut leaves = Vec::new();
    for generator::Submission { bureau, record } in submissions {
        let id = make(sender, random, bureau, vec![record]);
        leaves.extend(sender.send_with_retries(id, bureau).await);
    }
    leaves
}

/// Builds a submission of records, with random blinds and a new request ID.
pub(crate) fn make(
    sender: &Sender,
    random: &mut Random,
    bureau: BureauNumber,
    records: Vec<v1::Record>,
) -> SubmissionId {
    let encoded = records.iter().filter_map(|record| record::encode(record).ok());
    let records = encoded.map(|bytes| (Blind(random.bytes()), bytes)).collect();
    let request_id = RequestId::new(client_time(), random.bytes());
    note(sender, Submitted { bureau, request_id, records, honest: true })
}

fn note(sender: &Sender, submitted: Submitted) -> SubmissionId {
    sender.cluster.history(|history| history.submission(submitted))
}

/// One bureau's clients.
pub struct Client {
    /// Sends the submissions.
    pub sender: Sender,
    /// The source of random choices.
    pub random: Random,
    /// The records still to submit.
    pub pending: Pending,
    /// The percentage of submissions that wait for COSIGNED.
    pub cosigned_percent: u64,
    /// Longest pause between submissions, in milliseconds.
    pub pause_ms: u64,
}

impl Client {
    /// Submits until `stop` is set.
    pub async fn run(mut self, stop: Arc<AtomicBool>) {
        let in_flight = Arc::new(AtomicUsize::new(0));
        let mut sent: Vec<(SubmissionId, SendMode)> = Vec::new();
        while !stop.load(Ordering::Relaxed) {
            let pause = self.random.within(1..self.pause_ms + 1);
            sleep(Duration::from_millis(pause)).await;
            if in_flight.load(Ordering::Relaxed) >= IN_FLIGHT_MAX {
                continue;
            }
            let Some((id, mode)) = self.choose(&sent) else { continue };
            sent.push((id, mode));
            let cosigned = self.random.chance(self.cosigned_percent);
            let wait =
                if cosigned { [Wait::Cosigned, Wait::CosignedOnly][sent.len() % 2] } else { Wait::Committed };
            let (sender, via, in_flight) = (self.sender.clone(), self.via(mode), Arc::clone(&in_flight));
            in_flight.fetch_add(1, Ordering::Relaxed);
            drop(SimRuntime::spawn(async move {
                sender.send(id, via, mode, wait).await;
                in_flight.fetch_sub(1, Ordering::Relaxed);
            }));
        }
    }

    fn choose(&mut self, sent: &[(SubmissionId, SendMode)]) -> Option<(SubmissionId, SendMode)> {
        let mode = if self.random.chance(60) { SendMode::Local } else { SendMode::Signed };
        match self.random.below(20) {
            // Resend an earlier submission unchanged and in the same mode. The first attempt may have
            // succeeded, failed or still be in flight.
            0..4 => return self.random.pick(sent).copied(),
            4 => return self.forge(),
            5 => return self.reuse_request_id(sent, mode),
            6 => return self.corrupt_record(),
            _ => {}
        }
        let count = self.random.within(1..RECORDS_MAX + 1);
        let records = self.take(count);
        (!records.is_empty())
            .then(|| (make(&self.sender, &mut self.random, self.pending.bureau, records), mode))
    }

    fn via(&mut self, mode: SendMode) -> NodeId {
        let own = self.sender.cluster.bureaus.node_of(self.pending.bureau);
        if mode == SendMode::Local {
            return own;
        }
        let nodes = self.sender.cluster.nodes();
        self.random.pick(&nodes).copied().unwrap_or(own)
    }

    fn take(&mut self, count: u64) -> Vec<v1::Record> {
        (0..count).filter_map(|_| self.pending.records.pop_front()).collect()
    }

    /// A valid record with an invalid signature.
    fn forge(&mut self) -> Option<(SubmissionId, SendMode)> {
        let record = self.pending.records.front()?.clone();
        let id = make(&self.sender, &mut self.random, self.pending.bureau, vec![record]);
        self.sender.cluster.history(|history| history.submissions[id.0].honest = false);
        Some((id, SendMode::Forged))
    }

    /// Other content under a request id that was used before.
    fn reuse_request_id(
        &mut self,
        sent: &[(SubmissionId, SendMode)],
        mode: SendMode,
    ) -> Option<(SubmissionId, SendMode)> {
        let (earlier, _) = *self.random.pick(sent)?;
        let records = self.take(1);
        if records.is_empty() {
            return None;
        }
        let id = make(&self.sender, &mut self.random, self.pending.bureau, records);
        self.sender.cluster.history(|history| {
            history.submissions[id.0].request_id = history.submissions[earlier.0].request_id;
        });
        Some((id, mode))
    }

    /// A record whose bytes are malformed or not canonical.
    fn corrupt_record(&mut self) -> Option<(SubmissionId, SendMode)> {
        let record = self.pending.records.front()?.clone();
        let mut bytes = record::encode(&record).ok()?;
        bytes.push(0);
        let records = vec![(Blind(self.random.bytes()), bytes)];
        let request_id = RequestId::new(client_time(), self.random.bytes());
        let bureau = self.pending.bureau;
        Some((note(&self.sender, Submitted { bureau, request_id, records, honest: false }), SendMode::Signed))
    }
}
