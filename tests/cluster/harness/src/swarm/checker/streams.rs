//! I13: the acknowledged records of a [`crate::swarm::stream_writer`] are in the order in which it sent them.

use std::collections::BTreeMap;

use muniment_core::{LeafIndex, record};

use super::Findings;
use crate::swarm::history::{Event, History, RecordOutcome};
use crate::swarm::stream_writer::PREFIX;
use crate::swarm::violation::Invariant;

pub(super) fn check(findings: &mut Findings, history: &History) {
    let mut leaves: BTreeMap<(String, u64), LeafIndex> = BTreeMap::new();
    for (_, event) in &history.events {
        if let Event::Acknowledged { submission, reported, .. } = event
            && let [RecordOutcome::Appended { leaf, .. } | RecordOutcome::Duplicate { leaf: Some(leaf) }] =
                reported[..]
            && let [(_, bytes)] = &history.submissions[submission.0].records[..]
            && let Some(stream) = record::decode(bytes, None).ok().and_then(|record| record.stream)
            && stream.id.starts_with(PREFIX)
        {
            leaves.insert((stream.id, stream.sequence), leaf);
        }
    }
    for (((stream, first), early), ((other, second), late)) in leaves.iter().zip(leaves.iter().skip(1)) {
        if stream == other && early >= late {
            let expected = format!("{stream} has position {first} before {second}");
            findings.report(Invariant::I13, expected, format!("leaves {early} and {late}"));
        }
    }
}
