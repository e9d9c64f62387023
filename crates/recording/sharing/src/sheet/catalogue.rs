//! A sheet of catalogue entries. The key is the data set's code, and an entry may have a row for each item.

mod row;

use std::collections::HashMap;

use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, CataloguePublished, CatalogueUpdated, ShareClass};

use self::row::EntryRow;
pub use self::row::{COLUMNS, listed, mapped};
use super::cells::Cells;
use super::stamp::Seen;
use super::undoing::{Wanted, ensure_only_narrows, ensure_undoes_nothing};
use super::{Planned, Row, Verdict};
use crate::RefusalKind::{Conflict, Invalid};
use crate::catalogue::{Description, Entry, EntryState, full_codes};
use crate::history::{body, records};
use crate::{Draft, Result, Sharing};

/// The command that changes an entry.
const UPDATE: &str = "catalogue update";

impl Sharing<'_> {
    /// Plans each row of a catalogue.
    pub async fn plan_catalogue(&self, rows: &[Row]) -> Result<Vec<Planned>> {
        let codes = rows.iter().flat_map(|row| codes_of(row).unwrap_or_default());
        self.remember_entries(codes.collect(), true).await?;
        self.ensure_listed_whole()?;

        let mut plan = vec![Planned::default(); rows.len()];
        let mut groups: Vec<Group> = Vec::new();
        let mut by_code = HashMap::new();

        for (index, row) in rows.iter().enumerate() {
            let group = match self.read_entry_row(index, row).await {
                Ok(Ok(group)) => group,
                Ok(Err(verdict)) => {
                    plan[index].verdict = verdict;
                    continue;
                }
                Err(error) => {
                    plan[index] = Planned::or_refused(Err(error))?;
                    continue;
                }
            };

            let position = *by_code.entry(group.wanted.entry.data_set.clone()).or_insert(groups.len());
            match groups.get_mut(position) {
                Some(earlier) => plan[index].verdict = earlier.merge(group, rows),
                None => groups.push(group),
            }
        }

        for group in groups {
            let mut planned = Planned::or_refused(self.plan_entry(&group, &rows[group.first]).await)?;
            for index in std::iter::once(&group.first).chain(&group.further) {
                planned = planned.within_sight_of(&rows[*index]);
            }

            for index in group.further.into_iter().filter(|_| planned.verdict == Verdict::Changed) {
                plan[index].verdict = Verdict::Changed;
            }
            plan[group.first] = planned;
        }
        Ok(plan)
    }

    /// The inner error is the verdict of a row that needs no plan.
    async fn read_entry_row(&self, index: usize, row: &Row) -> Result<Result<Group, Verdict>> {
        let codes = codes_of(row)?;
        let mut found = self.entries_of(&codes).await?;
        found.sort_by_key(|entry| codes.iter().position(|code| *code == entry.current.data_set));
        let known = found.into_iter().next();

        let is_former = |entry: &Entry| row.formers.contains(&Body::CataloguePublished(first_version(entry)));
        let is_respelled = |entry: &Entry| entry.current.data_set != codes[0] && is_former(entry);
        if known.as_ref().is_some_and(is_respelled) {
            return Ok(Err(Verdict::Unchanged));
        }

        let wanted = EntryRow::read(self, row, &codes[0], known.as_ref())?;
        let is_foreign = |entry: &Entry| {
            !self.is_own_entry(entry) && self.is_same_party(&entry.current.provider, &wanted.entry.provider)
        };
        if known.as_ref().is_some_and(is_foreign) {
            return Ok(Err(Verdict::Skipped));
        }
        Ok(Ok(Group { first: index, further: Vec::new(), wanted, known }))
    }

    async fn plan_entry(&self, group: &Group, row: &Row) -> Result<Planned> {
        let EntryRow { entry: wanted, is_withdrawn, reason } = group.wanted.clone();
        let own = group.known.as_ref().filter(|entry| self.is_own_entry(entry));

        let Some(known) = own else {
            if is_withdrawn {
                return Err(Conflict.because(
                    "no such entry is recorded, so nothing is withdrawn: check the code, or remove the row",
                ));
            }
            let drafts = vec![self.as_issued(self.draft_entry(wanted).await?, COLUMNS, row)?];
            return Ok(Planned { verdict: Verdict::Changed, drafts, before: None });
        };

        let cells = Cells { columns: COLUMNS, row, listed: Vec::new() };
        if !is_withdrawn {
            self.ensure_same_secrecy(&cells, &known.dossier)?;
        }

        let draft = match (known.state() == EntryState::Withdrawn, is_withdrawn) {
            (true, true) => return Ok(Planned::default()),
            (true, false) => {
                return Err(Conflict.because(format!(
                    "{} was withdrawn, which is permanent: remove the row, or give it a new code",
                    wanted.data_set
                )));
            }
            (false, true) => self.withdraw_entry(known, reason).await?,
            (false, false) if wanted == known.current => return Ok(Planned::default()),
            (false, false) => {
                self.ensure_follows(known, &wanted, Seen::of(&cells)?, &row.actor())?;
                self.draft_update(known, wanted).await?
            }
        };

        let before = Some(Body::CataloguePublished(known.current.clone()));
        Ok(Planned { verdict: Verdict::Changed, drafts: vec![self.as_changed(draft)?], before })
    }

    async fn draft_entry(&self, entry: CataloguePublished) -> Result<Draft> {
        let description = Description {
            share_class: Some(entry.share_class()),
            modes: entry.modes().collect(),
            title: Some(entry.title),
            condition: Some(entry.condition),
            personal_data: Some(entry.personal_data),
            items: entry.items,
        };
        self.publish(&entry.data_set, Some(&entry.provider), description).await
    }

    fn ensure_follows(
        &self,
        known: &Entry,
        wanted: &CataloguePublished,
        seen: Seen,
        actor: &Actor,
    ) -> Result<()> {
        if wanted.provider != known.current.provider {
            return Err(Conflict.because(format!(
                "the provider of {} is {}, which cannot be changed: correct the row, or give it a new code",
                wanted.data_set,
                self.label(&known.current.provider)
            )));
        }

        let cells = |entry| listed(self, entry, EntryState::Shared);
        let versions = records(&known.dossier).filter_map(|found| match body(found)? {
            Body::CataloguePublished(entry)
            | Body::CatalogueUpdated(CatalogueUpdated { entry: Some(entry) }) => Some((found, cells(entry))),
            _ => None,
        });

        let asked = Wanted { cells: cells(wanted), seen, actor };
        ensure_undoes_nothing(COLUMNS, &Vec::from_iter(versions), &asked, UPDATE)?;
        ensure_only_narrows(seen, &widened(&known.current, wanted), UPDATE)
    }
}

/// The columns in which a new version of an entry protects its data less. Items and modes only describe the data.
fn widened(old: &CataloguePublished, new: &CataloguePublished) -> Vec<&'static str> {
    let openness = |entry: &CataloguePublished| match entry.share_class() {
        ShareClass::NotShared => 0,
        ShareClass::Unconditional => 2,
        _ => 1,
    };

    let columns = [
        ("sharing", openness(new) > openness(old)),
        ("condition", new.condition.is_empty() && !old.condition.is_empty()),
        ("personal_data", old.personal_data && !new.personal_data),
    ];
    columns.into_iter().filter_map(|(column, is_widened)| is_widened.then_some(column)).collect()
}

/// The rows of one entry.
struct Group {
    first: usize,
    /// The other rows that add an item.
    further: Vec<usize>,
    wanted: EntryRow,
    known: Option<Entry>,
}

impl Group {
    /// Adds a further row's items, and returns its verdict so far.
    fn merge(&mut self, other: Self, rows: &[Row]) -> Verdict {
        let without_items = |row: &EntryRow| {
            (CataloguePublished { items: Vec::new(), ..row.entry.clone() }, row.is_withdrawn)
        };
        let entry = &self.wanted.entry;
        let has_other_name = other.wanted.entry.items.iter().any(|item| {
            entry.items.iter().any(|earlier| earlier.code == item.code && earlier.name != item.name)
        });

        if has_other_name || without_items(&self.wanted) != without_items(&other.wanted) {
            return Verdict::Rejected(format!(
                "{} describes {} differently: the rows of one data set may differ only in which items they list",
                rows[self.first].place, entry.data_set
            ));
        }

        let merged = Description { items: other.wanted.entry.items, ..Description::default() }
            .applied_to(entry.clone());
        if merged != *entry {
            self.further.push(other.first);
            self.wanted.entry = merged;
        }
        Verdict::Unchanged
    }
}

/// The codes that a row's data set may have in the ledger, the likeliest first. Never empty.
fn codes_of(row: &Row) -> Result<Vec<String>> {
    let cells = Cells { columns: COLUMNS, row, listed: Vec::new() };
    let name = cells.changed("data_set", crate::typed::one_line)?;
    let mut codes = full_codes(&name.ok_or_else(|| Invalid.because("the row has no data set"))?)?;

    for former in &row.formers {
        if let Body::CataloguePublished(entry) = former {
            codes.push(entry.data_set.clone());
        }
    }
    Ok(codes)
}

fn first_version(entry: &Entry) -> CataloguePublished {
    match body(&entry.dossier.first) {
        Some(Body::CataloguePublished(first)) => first.clone(),
        _ => entry.current.clone(),
    }
}
