//! The values that a report must state, because its grant limits them.

use muniment_core::v1::{AccessExecuted, Outcome, Time};
use muniment_core::{Flag, Verdict};

use super::report::doubtful;
use super::{Access, TypedAccess};
use crate::RefusalKind::Invalid;
use crate::Result;

/// Fails if a served access leaves out a limited value. Its reporter may not know the purpose or the items, so
/// `as_typed` turns those into the warnings that this returns.
pub(super) fn check(typed: &TypedAccess, access: &Access, claimed: Time) -> Result<Vec<String>> {
    let is_served = !matches!(typed.outcome, Outcome::Refused | Outcome::Failed);
    let Some(grant) = access.cited.as_ref().filter(|_| is_served) else { return Ok(Vec::new()) };
    let Some(terms) = grant.versions.iter().rfind(|terms| terms.effective_ms < claimed.end().0) else {
        return Ok(Vec::new());
    };
    let leaf = grant.leaf_index;

    if typed.rows.is_none() && terms.quota_rows > 0 {
        return Err(Invalid.because(format!("grant {leaf} has a quota, which counts rows: give --rows")));
    }

    let mut warnings = Vec::new();
    for (option, is_left_out, allowed) in [
        ("--purpose", access.body.purpose.is_empty(), &terms.purposes),
        ("--item", access.body.items.is_empty(), &terms.items),
    ] {
        if !is_left_out || allowed.is_empty() {
            continue;
        }

        let limit = format!("grant {leaf} allows only {}", allowed.join(", "));
        if !typed.as_typed {
            return Err(Invalid.because(doubtful(&format!("{limit}: give {option}"))));
        }
        warnings.push(format!("it states no {option}, but {limit}"));
    }
    Ok(warnings)
}

/// The flags of a check that the record gets too. Only a check objects to items or a purpose that are left out.
pub(super) fn recorded_flags(checked: Verdict, body: &AccessExecuted) -> Verdict {
    let is_recorded = |flag: &Flag| match flag {
        Flag::A06 => !body.items.is_empty(),
        Flag::A08 => !body.purpose.is_empty(),
        _ => true,
    };
    checked.flags().filter(is_recorded).fold(Verdict::NONE, Verdict::with)
}
