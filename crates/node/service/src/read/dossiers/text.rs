//! Searching catalogue entries by their code and title.
//!
//! Chinese has no spaces between words, so a search looks for parts of the text, not for whole words.

use muniment_core::limits::IDENTIFIER_BYTES_MAX;
use muniment_core::v1;
use unicode_normalization::UnicodeNormalization as _;

/// An entry's code and title, in the form in which they are compared.
#[derive(Default)]
pub(super) struct EntryText {
    code: Box<str>,
    title: Box<str>,
}

impl EntryText {
    pub(super) fn of(entry: &v1::CataloguePublished) -> Self {
        Self { code: fold(&entry.data_set).into(), title: fold(&entry.title).into() }
    }

    pub(super) fn lengths(&self) -> [usize; 2] {
        [self.code.len(), self.title.len()]
    }
}

/// What somebody searches for.
pub(super) struct SearchText {
    text: String,
    /// Those of the text without a scheme.
    pairs: Vec<[char; 2]>,
}

impl SearchText {
    pub(super) fn new(typed: &str) -> Self {
        let text = fold(typed.trim());
        Self { pairs: pairs(without_scheme(&text)), text }
    }

    pub(super) fn is_in(&self, entry: &EntryText) -> bool {
        self.text.split_whitespace().all(|word| entry.title.contains(word) || entry.code.contains(word))
    }

    pub(super) fn is_name_of(&self, entry: &EntryText) -> bool {
        self.text == entry.title.trim() || self.text == without_scheme(&entry.code)
    }

    /// From 0 to 100: the share of neighbouring characters that it has in common with the code or the title.
    /// Unlike an edit distance, that stays cheap for long texts.
    pub(super) fn similarity(&self, entry: &EntryText) -> usize {
        let similarity = |text: &str| {
            let other = pairs(text);
            let common = other.iter().filter(|pair| self.pairs.binary_search(pair).is_ok()).count();
            200 * common / (self.pairs.len() + other.len())
        };

        similarity(without_scheme(&entry.code)).max(similarity(&entry.title))
    }
}

/// Makes case, full-width forms and the escapes of codes irrelevant.
fn fold(text: &str) -> String {
    // A ligature can expand to 18 characters.
    let lower: String = text.nfkc().flat_map(char::to_lowercase).take(IDENTIFIER_BYTES_MAX).collect();
    lower.replace("%20", " ").replace("%2f", "/")
}

fn without_scheme(code: &str) -> &str {
    code.split_once(':').map_or(code, |(_, value)| value)
}

/// The distinct pairs of neighbouring characters, sorted. The start and the end count as spaces.
fn pairs(text: &str) -> Vec<[char; 2]> {
    let firsts = [' '].into_iter().chain(text.chars());
    let seconds = text.chars().chain([' ']);

    let mut pairs: Vec<[char; 2]> = firsts.zip(seconds).map(Into::into).collect();
    pairs.sort_unstable();
    pairs.dedup();
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(data_set: &str, title: &str) -> EntryText {
        EntryText::of(&v1::CataloguePublished {
            data_set: data_set.into(),
            title: title.into(),
            ..Default::default()
        })
    }

    #[test]
    fn any_part_matches_in_any_case_and_width() {
        let entry = entry("dataset:Land%20Register", "合肥市不动产登记（2026）");

        for typed in ["", "动产", "产", "登记(2026)", "合肥\u{3000}登记", "ＬＡＮＤ register", "Land%20Reg"]
        {
            assert!(SearchText::new(typed).is_in(&entry), "{typed}");
        }
        for typed in ["合肥登记", "不动产 亳州", ".*"] {
            assert!(!SearchText::new(typed).is_in(&entry), "{typed}");
        }
    }

    #[test]
    fn a_typing_error_is_similar_and_a_common_scheme_is_not() {
        let births = entry("dataset:births", "出生医学证明");
        let similarity = |typed| SearchText::new(typed).similarity(&births);

        assert_eq!(["Births", "briths", "出生医学正明", "dataset:land"].map(similarity), [100, 57, 71, 0]);
    }
}
