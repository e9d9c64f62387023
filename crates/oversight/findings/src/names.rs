//! The bureaus, their names, and who owns a name at a leaf (`docs/reference/names.md`).

mod bureaus;
mod owners;
mod parties;
mod supervisors;

pub use bureaus::{Bureau, Bureaus};
pub(crate) use owners::{Adopted, Owners, Party};
pub use parties::Parties;
pub(crate) use supervisors::Supervisors;
