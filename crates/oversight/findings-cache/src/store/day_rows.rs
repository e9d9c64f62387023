//! A store's lists, day by day, for programs that copy them.

use muniment_core::UnixMillis;
use muniment_findings::exchanges::{Exchange, Status};
use muniment_findings::reports::{Element, Entry};
use muniment_findings::{Finding, is_counted};
use muniment_reader::{DAY_MS, Error};
use serde_json::Value;

use super::{Group, Item, Store};

/// One of a day's lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DayList {
    /// The findings.
    Findings,
    /// The exchanges that are not matched.
    Unmatched,
}

/// A finding or an exchange.
pub struct DayRow {
    /// The object that `finding list` or `report reconcile` prints.
    pub json: Value,
    /// The records whose bodies it tells of, beginning with its own.
    pub leaves: Vec<u64>,
    /// Whether the reports count it. They leave out flaws of form, and a second finding about one use.
    pub is_counted: bool,
}

impl Store {
    /// Each UTC day that has results, with a checksum that changes with them.
    pub fn day_checksums(&self) -> impl Iterator<Item = (u64, u64)> {
        self.head.days.iter().map(|(day, index)| (*day, index.checksum))
    }

    /// Visits the rows of one day, in no order. None is about an expired report.
    pub fn each_row<E: From<Error> + From<serde_json::Error>>(
        &self,
        list: DayList,
        day: u64,
        visit: &mut dyn FnMut(DayRow) -> Result<(), E>,
    ) -> Result<(), E> {
        let period = UnixMillis(day * DAY_MS)..UnixMillis((day + 1) * DAY_MS);

        match list {
            DayList::Findings => self.each_item(&self.findings(&period)?, |entry: &Entry, json| {
                if entry.finding.is_expired {
                    return Ok(());
                }
                visit(DayRow {
                    json,
                    leaves: leaves_of(&entry.finding),
                    is_counted: is_counted(&entry.finding),
                })
            }),
            DayList::Unmatched => {
                let mut groups = self.exchanges(&period)?;
                groups.retain(|group| group.sample.status() != Status::Matched);

                self.each_item(&groups, |exchange: &Exchange, json| {
                    let leaves = exchange.reports.iter().map(|report| report.leaf).collect();
                    visit(DayRow { json, leaves, is_counted: true })
                })
            }
        }
    }

    fn each_item<T: Item + Element, E: From<Error> + From<serde_json::Error>>(
        &self,
        groups: &[Group<T>],
        mut visit: impl FnMut(&T, Value) -> Result<(), E>,
    ) -> Result<(), E> {
        for group in groups {
            self.each(&group.nodes, &mut |single| {
                let item: T = self.item(single)?;
                visit(&item, serde_json::to_value(item.json(&self.bureaus))?)
            })?;
        }
        Ok(())
    }
}

fn leaves_of(finding: &Finding) -> Vec<u64> {
    let mut leaves = vec![finding.leaf];
    leaves.extend(finding.other_leaf);
    leaves.extend(finding.duplicate.map(|duplicate| duplicate.of));
    leaves
}
