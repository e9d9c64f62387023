//! Keeps a caller's free text out of a record's purpose.

use muniment_core::v1::Record;
use muniment_core::v1::record::Body;

use crate::rows::Import;

/// Replaces a purpose by `substitute`, unless it has the form of a code or a grant of its consumer names it.
///
/// A later grant may name the purpose, and the same row then maps to another record. So if the grants
/// decided, this returns the value that was not chosen, and the row can be recognised by either.
pub(super) fn restrict(record: &mut Record, substitute: &str, import: &Import) -> Option<String> {
    let Some(Body::AccessExecuted(access)) = &mut record.body else { return None };
    if access.purpose.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte)) {
        return None;
    }
    let grants = import.grants.get(&access.consumer);
    let mut other = substitute.to_owned();
    if !grants.is_some_and(|grants| grants.names_purpose(&access.purpose)) {
        std::mem::swap(&mut access.purpose, &mut other);
    }
    Some(other)
}
