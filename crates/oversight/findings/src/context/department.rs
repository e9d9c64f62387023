//! Tells a department's own findings from its siblings'. Both concern its bureau, but it can answer only its own.

use muniment_reader::statement::PROVIDER;

use super::Context;
use crate::finding::{Finding, FindingType};
use crate::view::View;

impl Context {
    /// Marks the findings in a record that concern a sibling.
    pub(super) fn mark_siblings(&self, view: &mut View) {
        let Some((parties, side)) = &view.parties else { return };

        for finding in &mut view.findings {
            let name = if finding.kind() == FindingType::Form { &parties[*side].name } else { &finding.name };
            finding.is_of_sibling = self.is_sibling(finding.bureau, name);
            // The sibling's grants are withheld, and may cover the use.
            finding.is_state_uncertain |= finding.is_of_sibling;

            let is_siblings_use = finding.is_of_sibling && finding.is_about_use();
            if is_siblings_use && self.is_in_scope(&parties[PROVIDER].name) {
                finding.provider = finding.bureau;
            }
        }
    }

    /// The same for a finding that pairing has made.
    pub(crate) fn mark_sibling(&self, claim: &mut Finding) {
        if claim.is_about_pair() {
            claim.is_of_sibling = self.is_sibling(claim.bureau, &claim.name);
        }
    }

    fn is_sibling(&self, bureau: Option<u32>, name: &str) -> bool {
        let is_own_bureau = self.department.as_ref().is_some_and(|own| bureau == Some(own.bureau.0));
        is_own_bureau && !self.is_in_scope(name)
    }

    fn is_in_scope(&self, name: &str) -> bool {
        let today = &self.owners.today;
        self.department.as_ref().is_some_and(|own| today.is_own(own.bureau, Some(&own.acts_for), name))
    }
}
