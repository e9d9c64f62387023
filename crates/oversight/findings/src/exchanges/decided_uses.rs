//! Two reports that showed one use when a person decided about it stay one finding.
//!
//! Either side can change how reports pair, by a correction or by a further report. That must neither undo a decision
//! nor count it twice. So these findings are joined by what their reports said then, and not by today's exchanges.

use std::collections::{BTreeMap, BTreeSet};

use muniment_reader::{Error, Parties, Result, Spool};

use super::both_sides::{Half, are_of_both_sides, joined};
use super::pairing::GROUP_MAX;
use super::report::Report;
use super::said::Said;
use crate::finding::{Finding, Key};

/// Findings that replace those of their reports, by leaf and key.
pub(super) type Joined = BTreeMap<(u64, Key), Finding>;

/// Collects the reports that have a finding about a use.
#[derive(Default)]
pub(super) struct DecidedUses {
    reports: Spool<u64, Report>,
    /// The exchange IDs that reports had when a person decided about them.
    ids: BTreeSet<String>,
}

impl DecidedUses {
    pub(super) fn add(&mut self, report: &Report) -> Result<()> {
        // An acknowledgement has no such finding, so only accesses have two.
        if report.is_delivery || halves(report).next().is_none() {
            return Ok(());
        }

        let decided_in = halves(report).flat_map(|half| decisions(half.finding));
        self.ids.extend(decided_in.map(|leaf| report.said_before(leaf).id()));
        self.reports.push(report.leaf, report)
    }

    pub(super) fn join(mut self, parties: &Parties) -> Result<Joined> {
        let mut reports = Vec::new();
        if !self.ids.is_empty() {
            self.reports.each::<Error>(|report| {
                reports.extend((!self.ids.is_disjoint(&ids_of(&report))).then_some(report));
                Ok(())
            })?;
        }
        let candidates = Candidates::of(&reports, parties);

        let mut decided = Vec::new();
        for half in reports.iter().flat_map(halves) {
            decided.extend(decisions(half.finding).map(|leaf| (leaf, half)));
        }
        decided.sort_by_key(|(leaf, _)| *leaf);

        let mut all = Joined::new();
        for (leaf, half) in decided {
            let Some(other) = candidates.other_half(half, leaf) else { continue };

            let is_taken = [half, other].iter().any(|half| all.contains_key(&place(half.finding)));
            if !is_taken && let Some(both) = joined(half, other, Some(leaf)) {
                all.extend(both.map(|finding| (place(&finding), finding)));
            }
        }
        Ok(all)
    }
}

/// Findings by each exchange ID that their reports have had.
struct Candidates<'a> {
    by_id: BTreeMap<String, Vec<Half<'a>>>,
    parties: &'a Parties,
}

impl<'a> Candidates<'a> {
    /// `reports` must be in the order of their leaves, in which they are looked up.
    fn of(reports: &'a [Report], parties: &'a Parties) -> Self {
        let mut by_id = BTreeMap::<_, Vec<_>>::new();
        for report in reports {
            for id in ids_of(report) {
                by_id.entry(id).or_default().extend(halves(report));
            }
        }
        Self { by_id, parties }
    }

    /// The same finding in the other side's report, as the records stood before a leaf.
    fn other_half(&self, half: Half<'a>, before: u64) -> Option<Half<'a>> {
        let other = self.nearest(half, before)?;

        let is_mutual = self.nearest(other, before)?.report.leaf == half.report.leaf;
        is_mutual.then_some(other)
    }

    fn nearest(&self, half: Half<'a>, before: u64) -> Option<Half<'a>> {
        let said = half.report.said_before(before);
        let with_id = self.by_id.get(&said.id())?;

        // An ID that is used so often identifies nothing. Today's exchanges then decide.
        let existing = &with_id[..with_id.partition_point(|other| other.report.leaf < before)];
        if existing.len() > GROUP_MAX {
            return None;
        }

        let others = existing.iter().filter(|other| are_of_both_sides(half.finding, other.finding));
        let with_distance = others.filter_map(|other| {
            let other_said = other.report.said_before(before);
            self.is_same_exchange(&said, &other_said).then_some((said.distance_ms(&other_said)?, *other))
        });
        with_distance.min_by_key(|(distance_ms, _)| *distance_ms).map(|(_, other)| other)
    }

    fn is_same_exchange(&self, one: &Said, other: &Said) -> bool {
        let mut names = one.statement().parties.into_iter().zip(other.statement().parties);
        let is_same_party = |(name, other): (&str, &str)| {
            self.parties.names_of(&name.to_owned()).iter().any(|alias| alias == other)
        };

        one.id() == other.id() && names.all(is_same_party)
    }
}

pub(super) fn place(finding: &Finding) -> (u64, Key) {
    (finding.leaf, finding.key())
}

fn halves(report: &Report) -> impl Iterator<Item = Half<'_>> {
    let of_uses = report.findings.iter().filter(|finding| finding.is_about_use());
    of_uses.map(move |finding| Half { finding, report })
}

fn ids_of(report: &Report) -> BTreeSet<String> {
    report.earlier.iter().map(Said::id).chain([report.said_today().id()]).collect()
}

/// The leaves of the decisions about a finding that stand, and of the first that they replace.
fn decisions(finding: &Finding) -> impl Iterator<Item = u64> + use<> {
    let standing = finding.closing.iter().chain(&finding.acceptance);
    let mut leaves: BTreeSet<u64> = standing.map(|decided| decided.leaf).collect();

    if !leaves.is_empty() {
        leaves.extend(finding.first_decided_in);
    }
    leaves.into_iter()
}
