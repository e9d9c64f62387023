//! The messages between nodes, and the batches in Raft's entries.

use bytes::Bytes;
use muniment_core::admission::{Admission, AdmissionStatement, KeptAdmission};
use muniment_core::batch::{Batch, BatchHeader, Part, SealMark, SubmittedRecord};
use muniment_core::founding::Founding;
use muniment_core::leaf::Content;
use muniment_core::reader::Reader;
use muniment_core::receipt::Receipt;
use muniment_core::state_digest::SnapshotStatement;
use muniment_core::{Blind, LogIndex, RaftTerm, RulesVersion, TreeSize};
use muniment_raft::wire::FORMATS;
use muniment_state_machine::{Alarm, EntryPosition, Halt, Ledger, verify_batch};

use crate::Target;
use crate::fixtures::{bytes, chosen, unhex, vectors};
use crate::frames::{BLOCK, expand, frame};

/// The first byte that selects a batch. Those before it select a message format.
const BATCH: usize = FORMATS.len();
/// The first byte that selects the parts of a batch, as they are forwarded and stored.
const PART: usize = BATCH + 1;

/// The first byte selects a format.
pub struct Peers {
    /// The vectors' ledger, before its first entry.
    founding: Founding,
    ledger: Ledger,
}

impl Target for Peers {
    fn new() -> Self {
        let founding = Founding::decode(&bytes(&vectors("checkpoint")["blake3"]["founding"]));
        let founding = founding.expect("the vector is valid");
        Self { ledger: Ledger::found(&founding), founding }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let mut seeds = self.batches();
        for (at, (name, recode)) in FORMATS.iter().enumerate() {
            // Most fields may be zero, so this finds the shortest message of each variant.
            let shortest = |first: u8| {
                let padded = |length| [vec![first], vec![0; length]].concat();
                (0..64).map(padded).find(|bytes| recode(&bytes.clone().into()).is_some())
            };
            let found: Vec<_> = (0..8).filter_map(shortest).map(|bytes| chosen(at, &bytes)).collect();
            assert!(!found.is_empty() || *name == "certified snapshot", "{name} has no seed");
            seeds.extend(found);
        }
        let one = |kind: &str, bytes: &[&[u8]]| {
            chosen(
                FORMATS.iter().position(|(name, _)| *name == kind).expect("it is a format"),
                &bytes.concat(),
            )
        };
        let (count, node) = (1_u32.to_be_bytes(), 7_u64.to_be_bytes());
        let voters = frame(BLOCK, &[&count[..], &count, &node, &count, &node, &[0; 4]].concat());
        for content in [&[0][..], b"\x01batch", &[&[2], &voters[..]].concat()] {
            let entry = frame(BLOCK, &[&[1; 17], content].concat());
            seeds.push(one("append", &[&[0; 19], &count, &entry]));
            seeds.push(one("feed entries", &[&[0; 25], &[1], &count, &entry]));
        }
        seeds.push(one("certified snapshot", &[&[0; 4], &frame(BLOCK, &[0; 16]), &[0; 4]]));
        seeds
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        (0..=PART).map(|at| chosen(at, &[0xff])).collect()
    }

    fn check(&self, input: &[u8]) -> bool {
        let Some((first, input)) = input.split_first() else { return false };
        let bytes = Bytes::from(expand(input));
        match usize::from(*first) {
            BATCH => self.check_batch(bytes),
            PART => check_part(&bytes),
            at => FORMATS.get(at).is_some_and(|(name, recode)| {
                // Decoders sort sets and limit delays, so only the second round trip must be exact.
                let Some(encoded) = recode(&bytes) else { return false };
                assert_eq!(recode(&encoded.clone().into()), Some(encoded), "{name}");
                true
            }),
        }
    }
}

impl Peers {
    fn batches(&self) -> Vec<Vec<u8>> {
        let admission = &vectors("admission")["blake3"];
        let (encoded, statement) = (unhex(&admission["bytes"]), unhex(&admission["statement"]));
        let admission = Admission::decode(&encoded).expect("the vector is valid");
        let receipt = Receipt::decode(&bytes(&vectors("receipt")["blake3"]["verified"][0]["text"]));
        let record = match receipt.expect("the vector is valid").leaf.content {
            Content::Open { record, .. } => record,
            Content::Withheld { .. } => Vec::new(),
        };
        let records =
            (0..admission.record_count()).map(|_| SubmittedRecord { blind: Blind([1; 16]), bytes: &record });
        let header = BatchHeader {
            rules: RulesVersion(1),
            ledger_id: self.founding.ledger_id(),
            proposed_at: admission.signed_at,
            seal: SealMark::Seal,
            applied_size: TreeSize(0),
            root_prefix: [0; 8],
        };
        let parts = vec![Part::Admission { records: records.collect(), admission }];
        let batches = [Batch { header, parts }, Batch { header, parts: Vec::new() }];
        batches
            .iter()
            .map(|it| chosen(BATCH, &it.encode()))
            .chain([encoded, statement].map(|it| chosen(PART, &it)))
            .collect()
    }

    /// Whatever a leader proposes, every member must apply it without a fault.
    fn check_batch(&self, bytes: Bytes) -> bool {
        let is_batch = Batch::decode(&bytes).map(|batch| assert_eq!(batch.encode(), bytes)).is_ok();
        let mut ledger = self.ledger.clone();
        let at = EntryPosition { log_index: LogIndex(1), raft_term: RaftTerm(1) };
        let applied = ledger
            .apply::<Halt>(at, &verify_batch(&ledger.context(), bytes), |_| {
                unreachable!("the ledger is empty")
            })
            .expect("no batch halts a member");
        let is_fault = |alarm: &Alarm| matches!(alarm, Alarm::VerifyFault { .. } | Alarm::RuleFault { .. });
        assert!(!applied.alarms.iter().any(is_fault), "{:?}", applied.alarms);
        assert!(applied.leaves.is_empty(), "no seed has records that their admission covers");
        is_batch
    }
}

fn check_part(bytes: &[u8]) -> bool {
    std::hint::black_box((Part::read_admission(bytes).is_ok(), Part::signed_at(bytes)));
    let encoded = [
        Admission::decode(bytes).ok().map(|it| it.encode()),
        AdmissionStatement::decode(bytes).ok().map(|it| it.encode()),
        KeptAdmission::decode(bytes).ok().map(|it| it.encode()),
        SnapshotStatement::read(&mut Reader::new(bytes)).ok().map(|it| it.encode()),
    ];
    assert!(encoded.iter().flatten().all(|it| bytes.starts_with(it)), "each has one encoding");
    encoded.iter().any(Option::is_some)
}
