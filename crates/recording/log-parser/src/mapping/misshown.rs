//! Rejects a register's row that needs a [`Misshown`] cell of a workbook.

use super::condition::Condition;
use super::{Fault, Mapping};
use crate::Misshown;
use crate::error::RowFault;
use crate::fields::Fields;
use crate::target::REASON;

impl Mapping {
    /// A log has no such cells, and a caller must not evade its import by sending their mark.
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
    fn depends_on(&self, name: &String, fields: &Fields) -> bool {
        let is_selector = self.only.iter().flat_map(Condition::parts).any(|only| only.field == *name);

        let end_rules = self.ends.iter().flat_map(|(_, rules)| rules);
        let rules = self.rules.iter().chain(end_rules).chain(&self.persons);
        let mut sources = rules.filter(|rule| rule.target.path != REASON).flat_map(|rule| &rule.sources);

        is_selector || self.selects(fields) && sources.any(|source| source.reads().contains(name))
    }
}
