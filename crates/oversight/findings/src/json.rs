//! The JSON of the results. The explorer's TypeScript types are generated from these structs.
//!
//! Programs may compare the output as text, so the order of the keys is kept. What passes through a
//! [`serde_json::Value`] has them in alphabetical order.

use serde::ser::Error as _;
use serde::{Serialize, Serializer};

pub use crate::finding::json::FindingJson;
pub use crate::follow_up::case::CaseJson;
pub use crate::reports::effectiveness::EffectivenessJson;
pub use crate::reports::findings::FindingsReportJson;
pub use crate::reports::findings::inbox::InboxJson;
pub use crate::reports::reconciliation::ReconciliationJson;
pub use crate::view::ViewJson;

/// Writes a field with the keys of its objects in alphabetical order.
pub(crate) fn sorted<S: Serializer>(field: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    serde_json::to_value(field).map_err(S::Error::custom)?.serialize(serializer)
}
