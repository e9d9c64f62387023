//! I7: acknowledgements and reads are in one order that agrees with real time.
//!
//! The ledger only grows, and an acknowledgement gives the size after its entry. So a run is linearizable if
//! each read shows a prefix of the final ledger that is at least as long as any size reported before the read
//! began, and contains no leaf not yet sent. That takes one scan of the history instead of a search.

use std::collections::BTreeMap;

use muniment_core::tree::TreeAt;
use muniment_core::{Tree, TreeSize};

use super::Findings;
use super::origins::{Origin, Origins};
use crate::swarm::final_state::FinalState;
use crate::swarm::history::{Event, History, ReadId};
use crate::swarm::violation::Invariant;

/// The largest size reported to any client, and the response that reported it.
#[derive(Clone, Debug, Default)]
struct SeenSize {
    size: TreeSize,
    by: String,
}

impl SeenSize {
    fn raise(&mut self, size: TreeSize, by: impl FnOnce() -> String) {
        if size > self.size {
            *self = Self { size, by: by() };
        }
    }
}

pub(super) fn check(findings: &mut Findings, history: &History, end: &FinalState, origins: &Origins) {
    let (tree, latest_sends) = (end.tree(), latest_sends(origins));
    let mut largest = SeenSize::default();
    let mut floors: BTreeMap<ReadId, SeenSize> = BTreeMap::new();
    for (position, (_, event)) in history.events.iter().enumerate() {
        match event {
            Event::Acknowledged { submission, size, .. } => {
                largest.raise(*size, || format!("the acknowledgement of submission {}", submission.0));
            }
            Event::Cosigned { submission, checkpoint, .. } => {
                largest
                    .raise(checkpoint.body.size, || format!("the checkpoint of submission {}", submission.0));
            }
            Event::ReadBegan { read, .. } => drop(floors.insert(*read, largest.clone())),
            Event::ReadReturned { read, size, root } => {
                let floor = floors.remove(read).unwrap_or_default();
                if *size < floor.size {
                    let expected =
                        format!("read {} shows {} leaves, as {} did before", read.0, floor.size, floor.by);
                    findings.report(Invariant::I7, expected, format!("{size}"));
                }
                let final_root =
                    (TreeAt { suite: end.founding.suite, tree: Tree::Ledger, size: *size }).root(&tree);
                if final_root.as_ref().ok() != Some(root) || *size > tree.size() {
                    let expected = format!("read {} shows a prefix of the final ledger", read.0);
                    let seen = format!("root {root} at size {size}, where the ledger has {final_root:?}");
                    findings.report(Invariant::I7, expected, seen);
                }
                if let Some((leaf, _)) =
                    latest_send(&latest_sends, *size).filter(|(_, sent)| *sent > position)
                {
                    let expected = format!("read {} shows what was sent before its answer", read.0);
                    findings.report(Invariant::I7, expected, format!("leaf {leaf}, which was sent later"));
                }
                largest.raise(*size, || format!("read {}", read.0));
            }
            _ => {}
        }
    }
}

/// For each prefix of the ledger: the leaf in it that was sent last, and the position of that event.
fn latest_sends(origins: &Origins) -> Vec<(usize, usize)> {
    let mut last = (0, 0);
    let sent = origins.of_leaf.iter().enumerate().map(|(leaf, origin)| match origin {
        Origin::Submission(submission, _) => (leaf, origins.first_sent(*submission).unwrap_or_default()),
        Origin::Ledger | Origin::Nobody(_) => (leaf, 0),
    });
    let later = |(leaf, sent): (usize, usize)| {
        if sent > last.1 {
            last = (leaf, sent);
        }
        last
    };
    sent.map(later).collect()
}

fn latest_send(latest_sends: &[(usize, usize)], size: TreeSize) -> Option<(usize, usize)> {
    let shown = usize::try_from(size.0).ok()?;
    latest_sends.get(shown.min(latest_sends.len()).checked_sub(1)?).copied()
}
