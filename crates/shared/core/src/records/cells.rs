//! How people write lists, numbers and text, in a spreadsheet's cell or a command's option.

/// Stands for a line break in a workbook's cell, so that each row stays one line. It counts as white space.
pub const LINE_BREAK: char = '\u{b}';

/// What separates the values of a list.
pub const SEPARATORS: [char; 8] = [',', '，', '、', ';', '；', '\n', '\r', LINE_BREAK];

/// What spreadsheets show for a formula that has no result.
pub const ERRORS: &[&str] = &[
    "#REF!", "#NAME?", "#VALUE!", "#DIV/0!", "#NUM!", "#NULL!", "#N/A", "#SPILL!", "#ERROR!", "#NV",
    "#WERT!", "#BEZUG!", "#CALC!",
];

/// The values of a list, trimmed, without empty ones.
pub fn list(text: &str) -> impl Iterator<Item = &str> {
    text.split(SEPARATORS).map(str::trim).filter(|value| !value.is_empty())
}

/// A text for a record, which cannot have line breaks.
#[must_use]
pub fn one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// Reads `10000`, `10,000`, `10 000` or `10000.00`. `10.000` is refused, since countries read it differently.
#[must_use]
pub fn whole_number(text: &str) -> Option<u64> {
    let whole = text.strip_suffix(".0").or_else(|| text.strip_suffix(".00")).unwrap_or(text);
    let groups = Vec::from_iter(whole.split([',', ' ']));

    let (first, rest) = groups.split_first()?;
    let is_grouped = (1..=3).contains(&first.len()) && rest.iter().all(|group| group.len() == 3);
    let digits = groups.concat();
    let is_number = (rest.is_empty() || is_grouped) && digits.bytes().all(|byte| byte.is_ascii_digit());

    digits.parse().ok().filter(|_| is_number)
}

/// Reads a yes or a no.
#[must_use]
pub fn truth(text: &str) -> Option<bool> {
    match &*text.to_lowercase() {
        "yes" | "y" | "true" | "1" | "是" => Some(true),
        "no" | "n" | "false" | "0" | "否" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_read_only_if_it_has_one_meaning() {
        for text in ["12000", "12,000", "12 000", "12000.0", "12,000.00"] {
            assert_eq!(whole_number(text), Some(12_000), "{text}");
        }
        for text in ["", "12.000", "1,2000", "12,00", ",120", "1.2E+04", "-1", "+1", "12000.5", "1万"] {
            assert_eq!(whole_number(text), None, "{text}");
        }
    }
}
