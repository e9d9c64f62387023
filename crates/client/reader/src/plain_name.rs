//! Names as people type them, without a scheme: `health` for `org:health`.

use muniment_core::spelling;
use muniment_core::v1::Word;

/// Whether a plain name is a word's title, or its code without the scheme.
#[must_use]
pub fn is_called(word: &Word, typed: &str) -> bool {
    let typed = spelling::text(typed).to_lowercase();
    !typed.is_empty() && (word.label.to_lowercase() == typed || plain(&word.code) == typed)
}

/// A name without its scheme, in lower case and with its spaces.
#[must_use]
pub fn plain(name: &str) -> String {
    name.split_once(':').map_or(name, |(_, value)| value).replace("%20", " ").to_lowercase()
}
