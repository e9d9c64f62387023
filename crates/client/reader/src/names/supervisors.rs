//! Which bureaus had the supervisor's role, and when.

use std::collections::BTreeMap;

use muniment_core::v1::Role;
use muniment_core::{BureauNumber, LeafIndex};

/// Whether each bureau has the role from a leaf on.
#[derive(Debug, Default)]
pub struct Supervisors(BTreeMap<(BureauNumber, LeafIndex), bool>);

impl Supervisors {
    pub(crate) fn set(
        &mut self,
        bureau: BureauNumber,
        from: LeafIndex,
        mut roles: impl Iterator<Item = i64>,
    ) {
        self.0.insert((bureau, from), roles.any(|role| role == Role::Supervisor as i64));
    }

    /// Whether a bureau was a supervisor at a leaf.
    pub fn has_role(&self, bureau: BureauNumber, at: LeafIndex) -> bool {
        self.0.range((bureau, LeafIndex(0))..=(bureau, at)).next_back().is_some_and(|(_, has_role)| *has_role)
    }
}
