//! How the sources relate: which contain others, which contradict each other, and what none of them has.

use std::cmp::Reverse;

use muniment_core::LeafIndex;
use muniment_core::checkpoint::Checkpoint;
use muniment_replica::{Archive, Gap, LostPart};

use super::decisions::read;
use super::proofs::{ProvenLeaf, is_decision};
use super::sources::Named;

/// The most ranges of damaged leaves that the report lists for each history.
const GAPS_NAMED_MAX: usize = 50;

/// An archive whose leaves are not all contained in another archive.
pub(super) struct History {
    pub(super) archive: Archive,
    /// The largest checkpoint of its leaves, from any source.
    pub(super) checkpoint: Option<Checkpoint>,
    /// Its source, then those whose leaves it contains.
    sources: Vec<String>,
}

/// The histories and checkpoints of all sources.
pub(super) struct Survey {
    /// Sorted by cosigned size, largest first.
    pub(super) histories: Vec<History>,
    /// Checkpoints whose leaves no archive has, the largest first.
    unmatched: Vec<Named<Checkpoint>>,
}

fn has(archive: &Archive, checkpoint: &Checkpoint) -> bool {
    archive.root_at(checkpoint.body.size) == Some(checkpoint.body.root)
}

impl History {
    fn size(&self) -> u64 {
        self.archive.view().size.0
    }

    fn cosigned(&self) -> u64 {
        self.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.body.size.0)
    }

    fn shared_with(&self, other: &Self) -> u64 {
        let root = |history: &Self, size| history.archive.root_at(muniment_core::TreeSize(size));
        let (mut low, mut high) = (0, self.size().min(other.size()));
        while low < high {
            let middle = low + (high - low).div_ceil(2);
            if root(self, middle).is_some_and(|own| Some(own) == root(other, middle)) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        low
    }
}

impl Survey {
    pub(super) fn of(mut archives: Vec<Named<Archive>>, checkpoints: &[Named<Checkpoint>]) -> Self {
        archives.sort_by_key(|(_, archive)| archive.kept_from());
        archives.sort_by_key(|(_, Archive { losses, .. })| (losses.gaps.len(), losses.not_in_state.len()));
        archives.sort_by_key(|(_, archive)| Reverse(archive.view().size));

        let mut histories: Vec<History> = Vec::new();
        for (name, archive) in archives {
            let (size, root) = (archive.view().size, archive.view().root);
            // A damaged archive may lack records that a shorter one has.
            let lacks_too = |Gap { leaves, part }: &Gap| {
                (leaves.start..leaves.end.min(size.0)).all(|leaf| archive.losses.of(leaf) >= Some(*part))
            };
            let contains = |other: &&mut History| {
                other.archive.root_at(size) == Some(root) && other.archive.losses.gaps.iter().all(lacks_too)
            };

            if let Some(other) = histories.iter_mut().find(contains) {
                other.sources.push(name);
                continue;
            }

            let own = checkpoints.iter().map(|(_, checkpoint)| checkpoint);
            let own = own.filter(|candidate| has(&archive, candidate));
            let checkpoint = own.max_by_key(|checkpoint| checkpoint.body.size).cloned();
            histories.push(History { archive, checkpoint, sources: vec![name] });
        }
        histories.sort_by_key(|history| Reverse(history.cosigned()));

        let is_matched = |checkpoint| histories.iter().any(|history| has(&history.archive, checkpoint));
        let mut unmatched: Vec<_> =
            checkpoints.iter().filter(|(_, checkpoint)| !is_matched(checkpoint)).cloned().collect();
        unmatched.sort_by_key(|(_, checkpoint)| (Reverse(checkpoint.body.size), checkpoint.body.root.0));
        unmatched.dedup_by(|(_, one), (_, other)| one.body == other.body);

        Self { histories, unmatched }
    }

    /// The checkpoints of the histories that no earlier one contains. More than one means a fork.
    fn branches(&self) -> impl Iterator<Item = &Checkpoint> {
        self.histories.iter().enumerate().filter_map(|(at, history)| {
            let is_new = |checkpoint: &&Checkpoint| {
                !self.histories[..at].iter().any(|history| has(&history.archive, checkpoint))
            };
            history.checkpoint.as_ref().filter(is_new)
        })
    }

    /// The checkpoints that the successor anchors: the last of each branch, and those whose leaves are lost.
    pub(super) fn anchors(&self) -> impl Iterator<Item = &Checkpoint> {
        self.branches().chain(self.unmatched.iter().map(|(_, checkpoint)| checkpoint))
    }

    /// The decisions of each history that another one lacks. A revocation in one concerns them all.
    pub(super) fn unshared_decisions(&self) -> Vec<Named<ProvenLeaf>> {
        let mut found = Vec::new();
        for (number, history) in (1..).zip(&self.histories) {
            let shared = self.histories.iter().map(|other| history.shared_with(other)).min().unwrap_or(0);
            for index in (shared..history.size()).map(LeafIndex) {
                let stub = history.archive.stub(index).filter(is_decision);
                let leaf = stub.map(|stub| ProvenLeaf { index, stub, record: read(&history.archive, index) });
                found.extend(leaf.map(|leaf| (format!("history {number}"), leaf)));
            }
        }
        found
    }

    /// Whether a history has damaged leaves.
    pub(super) fn has_gaps(&self) -> bool {
        self.histories.iter().any(|history| !history.archive.losses.gaps.is_empty())
    }

    /// The report's section on what survives.
    pub(super) fn survivors(&self) -> String {
        let mut lines = vec!["\nWhat survives".to_owned()];

        for (number, history) in (1..).zip(&self.histories) {
            let size = history.size();
            let cosigned = history.cosigned();
            let sources = history.sources.join(", ");
            lines.push(format!(
                "  history {number}: {size} leaves, {cosigned} of them cosigned; from {sources}"
            ));
            if cosigned < size {
                lines.push(format!(
                    "    {} have no receipts, and may or may not have been acknowledged",
                    leaves(cosigned, size)
                ));
            }
            if let kept_from @ 1.. = history.archive.kept_from().0 {
                lines.push(format!("    its reports below leaf {kept_from} have expired and are deleted"));
            }
            if !history.archive.losses.gaps.is_empty() {
                lines.push("    some of its leaves are DAMAGED; see below".to_owned());
            }

            let shared = history.shared_with(&self.histories[0]);
            if number > 1 && shared < size {
                lines.push(format!("    it differs from history 1 from leaf {shared} on"));
            }
        }

        if self.histories.is_empty() {
            lines.push("  no records".to_owned());
        }
        if self.branches().count() > 1 {
            lines.push(
                "  THE LEDGER FORKED: the members cosigned different histories. Each is kept and anchored."
                    .to_owned(),
            );
        }

        lines.join("\n")
    }

    /// The report's section on what is missing. `unused` are the unusable sources and parts of sources.
    pub(super) fn missing(&self, unused: &[String]) -> String {
        let mut lines: Vec<String> = unused.iter().map(|line| format!("  {line}")).collect();

        for (number, History { archive, .. }) in (1..).zip(&self.histories) {
            for Gap { leaves: range, part } in archive.losses.gaps.iter().take(GAPS_NAMED_MAX) {
                let what = match part {
                    LostPart::Admission => "the admission, so they can get no receipts",
                    LostPart::Record => "the records",
                    LostPart::Stub => "the stubs, so their records cannot be proven",
                };
                lines
                    .push(format!("  history {number}: {} have lost {what}", leaves(range.start, range.end)));
            }

            let more =
                archive.losses.gaps.iter().skip(GAPS_NAMED_MAX).map(|gap| gap.leaves.end - gap.leaves.start);
            if let more @ 1.. = more.sum::<u64>() {
                lines.push(format!("  history {number}: {more} later leaves are damaged too"));
            }
        }

        let longest = self.histories.iter().map(History::size).max().unwrap_or(0);
        for (name, checkpoint) in &self.unmatched {
            let size = checkpoint.body.size.0;
            lines.push(match size > longest {
                true => format!(
                    "  {} were cosigned, as {name} proves, but no history has them",
                    leaves(longest, size)
                ),
                false => {
                    format!("  {name} proves a different history of {size} leaves, which was not recovered")
                }
            });
        }

        if lines.is_empty() {
            lines.push("  nothing that these sources prove".to_owned());
        }
        lines.push(
            "  Lost members may have had later records. Add every bureau's newest receipts to find out.\n"
                .to_owned(),
        );

        format!("\n\nWhat is missing\n{}", lines.join("\n"))
    }
}

fn leaves(from: u64, until: u64) -> String {
    format!("leaves {from} to {}", until - 1)
}
