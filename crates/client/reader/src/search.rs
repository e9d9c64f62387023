//! Turns the names that people type into questions.

mod bureau_names;
mod names;
mod plan;
mod spellings;
mod suggest;

pub use bureau_names::BureauNames;
pub use names::Names;
pub use plan::{Plan, Plans, Search};
pub use spellings::Spellings;
pub use suggest::suggestions;
