//! What the [`Misshown`] cells of a workbook mean for a register's row.

use muniment_core::v1::Record;

use super::condition::Condition;
use super::source::Notes;
use super::{Fault, Mapping};
use crate::error::RowFault;
use crate::fields::Fields;
use crate::rows::Import;
use crate::target::{QUOTA, REASON, REVOKED, Slot};
use crate::workbook::{Misshown, struck_text};

impl Mapping {
    /// Rejects a row that needs such a cell. A log has none, and a caller must not evade its import by sending their
    /// mark.
    pub(crate) fn check_shown(&self, fields: &Fields) -> Result<(), Fault> {
        if !self.is_register() {
            return Ok(());
        }

        for name in &self.fields {
            let misshown = fields.get(name).and_then(|value| Misshown::of(value.as_str()?));

            if let Some(misshown) = misshown.filter(|_| self.depends_on(name, fields)) {
                return Err((Some(name.clone()), RowFault::Misshown(misshown)));
            }
        }
        Ok(())
    }

    /// Whether a field decides if a row is selected, or gives a selected row more than its reason.
    pub(crate) fn depends_on(&self, name: &String, fields: &Fields) -> bool {
        if self.reads_list() {
            return !self.lists.iter().any(|list| list.bookkeeping.contains(&name.as_str()));
        }
        let is_selector = self.only.iter().flat_map(Condition::parts).any(|only| only.field == *name);

        let end_rules = self.ends.iter().flat_map(|(_, rules)| rules);
        let rules = self.rules.iter().chain(end_rules).chain(&self.persons);
        let mut sources = rules.filter(|rule| rule.target.path != REASON).flat_map(|rule| &rule.sources);

        is_selector || self.selects(fields) && sources.any(|source| source.reads().contains(name))
    }

    /// Whether a column has a grant's quota.
    pub(crate) fn is_quota(&self, name: &str) -> bool {
        self.lists.iter().any(|list| list.quota == Some(name))
            || self.rules.iter().any(|rule| rule.target.path == QUOTA && rule.reads(name))
    }

    /// Reads the struck-out cells of a revoked row as ordinary ones, because both say the same. The state itself may
    /// be struck out only with the whole row. Alone, that takes the revocation back.
    pub(crate) fn unstruck_if_revoked(&self, fields: Fields, import: &Import) -> Fields {
        let texts = || self.fields.iter().filter_map(|name| Some((name, fields.get(name)?.as_str()?)));
        if !self.is_register() || !texts().any(|(_, text)| struck_text(text).is_some()) {
            return fields;
        }

        let unstruck = fields.changed(&|text| struck_text(text).unwrap_or(text).to_owned());
        let is_all_struck =
            texts().all(|(name, text)| struck_text(text).is_some() || !self.depends_on(name, &unstruck));

        if self.is_revoked(if is_all_struck { &unstruck } else { &fields }, import) {
            unstruck
        } else {
            fields
        }
    }

    /// Whether a row's state ends its licence, grant or entry permanently.
    fn is_revoked(&self, fields: &Fields, import: &Import) -> bool {
        let has_final_state = self.lists.iter().any(|list| {
            let state = fields.get(list.state).and_then(|state| state.as_str());
            state.is_some_and(|state| state.eq_ignore_ascii_case(list.final_state))
        });

        let mut notes = Notes::default();
        for rule in self.rules.iter().filter(|rule| matches!(rule.target.slot, Slot::Status)) {
            // A status that cannot be read leaves none in the notes.
            drop(rule.apply(fields, import, None, &mut Record::default(), &mut notes));
        }
        has_final_state || notes.status == Some(REVOKED)
    }
}
