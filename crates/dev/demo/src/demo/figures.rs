//! The totals of the import: the records that were sent, compared with those that every member returns.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use muniment_core::{Flag, Verdict};
use serde_json::json;

use super::accesses::{Access, Accesses, StreamPosition};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Expected {
    pub(super) position: StreamPosition,
    /// The exchange ID, if the source gives it. It distinguishes two records at the same stream position.
    pub(super) exchange: Option<String>,
    /// The expected flags. They are known only for synthetic traffic.
    pub(super) verdict: Option<Verdict>,
}

/// Totals for the records that were sent. A record counts only if it is the same on *all* members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Figures {
    rows: u64,
    pub(super) bad_rows: u64,
    leaves: u64,
    in_force: u64,
    by_flag: BTreeMap<Flag, u64>,
    /// For exchange IDs used more than once on one side: the number of IDs for each number of uses.
    reused: BTreeMap<usize, u64>,
    /// The numbers of synthetic violations that were injected and found.
    injected: Option<(u64, u64)>,
    /// Synthetic accesses with a flag that no injected violation explains.
    false_positives: u64,
}

impl Figures {
    /// Computes the totals. `rows` counts the source's rows, and `bad_rows` the invalid ones.
    pub(super) fn count(rows: u64, bad_rows: u64, expected: &[Expected], members: &[Accesses]) -> Self {
        let mut figures = Self { rows, bad_rows, ..Self::default() };
        let mut uses: BTreeMap<(String, i32), usize> = BTreeMap::new();
        let mut counted = BTreeSet::new();

        for due in expected {
            let Some(access) = find(due, members) else { continue };
            // Count each leaf for one row only.
            if !counted.insert(access.leaf) {
                continue;
            }

            figures.leaves += 1;
            figures.in_force += u64::from(access.is_in_force());
            for flag in access.verdict.flags() {
                *figures.by_flag.entry(flag).or_default() += 1;
            }
            *uses.entry(access.exchange.clone()).or_default() += 1;
            figures.score(due, access);
        }

        let mut most_by_exchange: BTreeMap<String, usize> = BTreeMap::new();
        for ((exchange, _), count) in uses {
            let most = most_by_exchange.entry(exchange).or_default();
            *most = count.max(*most);
        }
        for count in most_by_exchange.into_values().filter(|count| *count > 1) {
            *figures.reused.entry(count).or_default() += 1;
        }

        if expected.iter().any(|due| due.verdict.is_some()) {
            let injected =
                expected.iter().filter(|due| due.verdict.is_some_and(|due| due != Verdict::NONE)).count();
            let found = figures.injected.map_or(0, |(_, found)| found);
            figures.injected = Some((u64::try_from(injected).unwrap_or(u64::MAX), found));
        }

        figures
    }

    fn score(&mut self, due: &Expected, access: &Access) {
        let Some(due) = due.verdict else { return };
        let found = due != Verdict::NONE && access.verdict.0 & due.0 == due.0;
        let (_, hits) = self.injected.get_or_insert_default();
        *hits += u64::from(found);
        self.false_positives += u64::from(access.verdict.0 & !due.0 != 0);
    }

    /// The number of valid rows that some member lacks.
    pub(super) fn lost(&self) -> u64 {
        self.rows.saturating_sub(self.bad_rows).saturating_sub(self.leaves)
    }

    /// Whether no valid row was lost, every violation was found, and there were no false positives.
    pub(super) fn is_complete(&self) -> bool {
        let scored = self.injected.is_none_or(|(injected, found)| injected == found);
        self.lost() == 0 && scored && self.false_positives == 0
    }

    pub(super) fn to_json(&self) -> serde_json::Value {
        let flags: BTreeMap<_, _> = self.by_flag.iter().map(|(flag, count)| (flag.code(), count)).collect();
        let reused: BTreeMap<_, _> =
            self.reused.iter().map(|(times, ids)| (times.to_string(), ids)).collect();

        json!({
            "rows": self.rows,
            "bad_rows": self.bad_rows,
            "leaves": self.leaves,
            "in_force": self.in_force,
            "flags": flags,
            "exchange_ids_by_uses": reused,
            "violations_injected": self.injected.map(|(injected, _)| injected),
            "violations_found": self.injected.map(|(_, found)| found),
            "flagged_in_vain": self.false_positives,
            "lost": self.lost(),
        })
    }

    fn flagged(&self, flag: Flag) -> u64 {
        self.by_flag.get(&flag).copied().unwrap_or(0)
    }

    /// The totals in plain words. They are true only if [`Self::is_complete`].
    pub(super) fn story(&self) -> [String; 2] {
        let imported =
            format!("{} reports of data use are imported. Every server has all of them.", self.leaves);

        let judged = match self.injected {
            Some((planted, _)) => {
                format!("The demo planted {planted} suspect ones. The ledger flags those, and no others.")
            }
            None => format!(
                "A grant covers {} of them, and {} are flagged for naming no grant.",
                self.in_force,
                self.flagged(Flag::A01)
            ),
        };

        [imported, judged]
    }

    /// Lists the flags other than A01, each with its number of accesses.
    pub(super) fn other_flags(&self) -> String {
        let others = self.by_flag.iter().filter(|(flag, _)| **flag != Flag::A01);
        let listed: Vec<_> = others.map(|(flag, count)| format!("{count} {}", flag.code())).collect();
        if listed.is_empty() { "none".to_owned() } else { listed.join(", ") }
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rows, leaves, in_force, .. } = self;
        write!(f, "{rows} rows, {leaves} leaves, {in_force} authorised, {} A01", self.flagged(Flag::A01))?;

        if self.reused.is_empty() {
            f.write_str(", no exchange id used twice")?;
        }
        for (times, ids) in &self.reused {
            write!(f, ", {ids} exchange id{} used {times} times", if *ids == 1 { "" } else { "s" })?;
        }

        if let Some((injected, found)) = self.injected {
            write!(f, ", {found} of {injected} violations found, {} false positives", self.false_positives)?;
        }
        if self.bad_rows > 0 {
            write!(f, ", {} bad", self.bad_rows)?;
        }

        write!(f, ", {} lost", self.lost())
    }
}

/// Returns the expected access, if every member has it and all agree.
fn find<'a>(due: &Expected, members: &'a [Accesses]) -> Option<&'a Access> {
    let matching = |member: &'a Accesses| {
        let exchange = due.exchange.as_deref();
        member
            .at(&due.position)
            .iter()
            .find(|access| exchange.is_none_or(|exchange| access.exchange.0 == exchange))
    };
    let (first, others) = members.split_first()?;
    let access = matching(first)?;
    others.iter().all(|member| matching(member) == Some(access)).then_some(access)
}
