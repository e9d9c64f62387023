//! The bureaus, their names, and who owns a name at a leaf (`docs/reference/rules.md`).

mod bureaus;
mod owners;
mod parties;
mod supervisors;

pub use bureaus::{Bureau, Bureaus};
pub(crate) use owners::Adopted;
pub use owners::{Owners, Party};
pub use parties::Parties;
pub use supervisors::Supervisors;
