//! Refuses what no record could hold, before any name is looked up or compared.

use std::collections::BTreeSet;

use muniment_core::limits::IDENTIFIER_BYTES_MAX;
use muniment_core::spelling;

use crate::RefusalKind::{Conflict, Invalid};
use crate::{RefusalCode, Result};

/// The most data sets of an application or a grant.
pub(crate) const DATA_SETS_MAX: usize = 8;
/// The most items of a catalogue entry.
pub(crate) const ENTRY_ITEMS_MAX: usize = 256;
/// The most versions of a catalogue entry that the rules accept.
const ENTRY_VERSIONS_MAX: u32 = 10_000;

/// Fails if a typed name is longer than any code or title. The refusal does not repeat it.
pub(crate) fn ensure_short(noun: &str, typed: &str) -> Result<()> {
    let bytes = spelling::text(typed).len();
    if bytes <= IDENTIFIER_BYTES_MAX {
        return Ok(());
    }

    Err(Invalid.coded(
        RefusalCode::InvalidName,
        format!(
            "the name of the {noun} has {bytes} bytes, at most {IDENTIFIER_BYTES_MAX} are allowed: check it"
        ),
    ))
}

/// The distinct names of a typed list, in their order. Fails if there are over `most`, or one is too long.
pub(crate) fn distinct<'a>(noun: &str, typed: &'a [String], most: usize) -> Result<Vec<&'a String>> {
    let mut seen = BTreeSet::new();
    let names = Vec::from_iter(typed.iter().filter(|name| seen.insert(*name)));
    if names.len() > most {
        let count = names.len();
        return Err(
            Invalid.because(format!("{count} {noun}s are named, at most {most} are allowed: name fewer"))
        );
    }

    names.iter().try_for_each(|name| ensure_short(noun, name))?;
    Ok(names)
}

/// The number of a catalogue entry's next version.
pub(crate) fn next_version(data_set: &str, version: u32) -> Result<u32> {
    if version < ENTRY_VERSIONS_MAX {
        return Ok(version + 1);
    }

    Err(Conflict.because(format!(
        "{data_set} has {ENTRY_VERSIONS_MAX} versions, which is the limit: publish it under a new code"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_s_last_version_is_refused_with_the_limit() {
        assert_eq!(next_version("dataset:a", 9_999).unwrap(), 10_000);

        let refusal = next_version("dataset:a", 10_000).unwrap_err().to_string();
        assert!(refusal.starts_with("dataset:a has 10000 versions, which is the limit"), "{refusal}");
    }
}
