//! Sorts a list of findings by age, and shortens it so that a flood pushes nobody else out.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use muniment_reader::{Result, Spool};

use super::{Entry, Findings, SortKey};
use crate::figures::Subject;
use crate::finding::{Finding, State};

/// Only findings that agree in all of this compete for the places in a list.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    subject: Subject,
    claimant: Option<u32>,
    state: State,
    returns_to: Option<u32>,
    awaits_reply: bool,
    is_duplicate: bool,
}

impl Group {
    fn of(finding: &Finding) -> Self {
        Self {
            subject: Subject::of(finding),
            claimant: finding.claimant,
            state: finding.state(),
            returns_to: finding.returns_to(),
            awaits_reply: finding.awaits_reply(),
            is_duplicate: finding.duplicate.is_some(),
        }
    }
}

/// The positions in the list that a group keeps.
#[derive(Default)]
struct Kept {
    latest: BTreeSet<Reverse<u64>>,
    oldest_open: BTreeSet<(SortKey, u64)>,
}

impl Kept {
    fn positions(self) -> impl Iterator<Item = u64> {
        let latest = self.latest.into_iter().map(|Reverse(position)| position);
        latest.chain(self.oldest_open.into_iter().map(|(_, position)| position))
    }
}

impl Findings {
    /// Puts the findings that both sides' records show first, and within each part the oldest.
    pub fn by_age(self) -> Result<Self> {
        let mut sorted = Spool::new();
        self.each(|entry| sorted.push(age(&entry.finding), &entry))?;
        Ok(Self { listed: sorted.into(), ..self })
    }

    /// Keeps the latest `count` of each group, and as many of its oldest if they are open.
    pub fn shortened(self, count: usize) -> Result<Self> {
        let mut groups = BTreeMap::<Group, Kept>::new();
        self.each_with_position(|position, Entry { finding, .. }| {
            let kept = groups.entry(Group::of(&finding)).or_default();
            keep_least(&mut kept.latest, Reverse(position), count);
            if finding.state() == State::Open {
                keep_least(&mut kept.oldest_open, (age(&finding), position), count);
            }
            Ok(())
        })?;

        let kept: BTreeSet<u64> = groups.into_values().flat_map(Kept::positions).collect();
        let mut shortened = Spool::new();
        self.each_with_position(|position, entry| {
            if kept.contains(&position) { shortened.push([position, 0, 0, 0], &entry) } else { Ok(()) }
        })?;
        Ok(Self { listed: shortened.into(), ..self })
    }

    fn each_with_position(&self, mut visit: impl FnMut(u64, Entry) -> Result<()>) -> Result<()> {
        let mut position = 0;
        self.each(|entry| {
            position += 1;
            visit(position, entry)
        })
    }
}

fn age(finding: &Finding) -> SortKey {
    let [source, noticed_ms, leaf] = finding.age();
    [source, noticed_ms, leaf, 0]
}

fn keep_least<T: Ord>(kept: &mut BTreeSet<T>, candidate: T, count: usize) {
    kept.insert(candidate);
    if kept.len() > count {
        kept.pop_last();
    }
}
