//! The owners of names, as an import needs them.

use muniment_core::BureauNumber;

/// Resolves who owns a name, and which names are one party (`docs/reference/names.md`).
///
/// It is used only for mappings that cite by `granted_to`, or that give catalogue entries or authorisations.
pub trait Owners: Sync {
    /// The bureau that acts and reads in a name.
    fn owner(&self, name: &str) -> Option<BureauNumber>;

    /// All names of the party that has this name.
    fn names_of(&self, name: &str) -> Vec<String>;
}
