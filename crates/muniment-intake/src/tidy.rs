//! The one step that normalises a table's headers and cells.
//!
//! Other formats are read as they are: there, a caller may have chosen the name `alice ` in order to pass for
//! `alice`.

use std::borrow::Cow;

use unicode_normalization::{UnicodeNormalization as _, is_nfc};

/// A cell without the space around it, in Unicode normal form C.
pub(crate) fn cell(text: &str) -> Cow<'_, str> {
    let text =
        text.trim_matches(|sign: char| sign.is_whitespace() || matches!(sign, '\u{200b}' | '\u{feff}'));
    if is_nfc(text) { Cow::Borrowed(text) } else { Cow::Owned(text.nfc().collect()) }
}

/// The same for a cell that was read as unquoted. After `, ` a CSV reader takes quotes for text.
pub(crate) fn bare_cell(text: &str) -> Cow<'_, str> {
    let quoted = text.strip_prefix(' ').and_then(|rest| rest.trim().strip_prefix('"')?.strip_suffix('"'));
    quoted.map_or_else(|| cell(text), |inner| cell(&inner.replace("\"\"", "\"")).into_owned().into())
}

/// What all spellings of a column's name have in common.
pub(crate) fn name(text: impl AsRef<[u8]>) -> String {
    bare_cell(&String::from_utf8_lossy(text.as_ref())).to_lowercase()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            rng_seed: RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn space_quotes_and_unicode_form_make_no_difference(text in "\\PC*", space in "[ \t\u{a0}\u{3000}]{0,3}") {
            let tidied = cell(&text);
            let padded = format!("{space}{}{space}", text.nfd().collect::<String>());
            let quoted = format!(" \"{}\"", padded.replace('"', "\"\""));
            prop_assert_eq!(&cell(&padded), &tidied);
            prop_assert_eq!(&bare_cell(&quoted), &tidied);
        }
    }
}
