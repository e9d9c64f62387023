//! What a cell's number format shows of its value. ECMA-376 defines the formats in 18.8.30 and 18.8.31.

use calamine::NumberFormat;

const GENERAL: &str = "general";
/// The code for the value as text.
const TEXT: &str = "@";
/// Stands for any visible character that a section adds to the value, and for what is malformed.
const ADDED: char = '"';
/// Stands for spacing, a colour or a locale.
const BLANK: char = ' ';
/// A format has sections for positive numbers, negative numbers, zero and text.
const SECTIONS_MAX: usize = 4;

pub(super) struct Format {
    /// The codes of each section, in lower case and without [`BLANK`]. Never empty.
    sections: Vec<String>,
    pub(super) date_shown: DateShown,
}

/// How much of a date a format shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DateShown {
    /// The year, the month or the day is missing.
    Part,
    Day,
    DayAndTime,
}

impl Format {
    pub(super) fn of(format: Option<&NumberFormat>) -> Self {
        let Some(format) = format else { return Self::parse(GENERAL) };
        let is_general = format.format_code.is_empty() || format.format_code.eq_ignore_ascii_case(GENERAL);

        // calamine has no code for the built-in East Asian dates, which depend on the locale. Only these two show a
        // whole date in Chinese.
        match format.format_id {
            Some(30 | 31) if is_general => Self::parse("yyyy-mm-dd"),
            _ if is_general => Self::parse(GENERAL),
            _ => Self::parse(&format.format_code),
        }
    }

    fn parse(code: &str) -> Self {
        let code = code.to_lowercase().replace("am/pm", "").replace("a/p", "");
        let mut rest = code.as_str();
        let mut sections = Vec::new();
        let mut section = String::new();

        while !rest.is_empty() && sections.len() < SECTIONS_MAX {
            let (code, after) = next_code(rest).unwrap_or((ADDED, ""));
            rest = after;

            match code {
                ';' => sections.push(std::mem::take(&mut section)),
                code => section.push(code),
            }
        }
        sections.push(section);

        Self {
            date_shown: DateShown::by(&sections[0]),
            sections: sections.iter().map(|section| section.replace(BLANK, "")).collect(),
        }
    }

    /// Whether a text shows as it is.
    pub(super) fn shows_text(&self) -> bool {
        let last = self.sections.last().filter(|section| section.contains(TEXT));
        self.sections.get(SECTIONS_MAX - 1).or(last).is_none_or(|section| is_plain(section))
    }

    /// Whether a number shows with its own digits. Thousands separators and a whole number's `.00` change nothing.
    pub(super) fn shows_number(&self, number: f64) -> bool {
        let position = if number == 0.0 { 2 } else { usize::from(number < 0.0) };
        let section = self.sections.get(position).unwrap_or(&self.sections[0]);
        if is_plain(section) {
            return true;
        }

        // A comma at the end divides by a thousand.
        let (whole_codes, decimal_codes) = section.split_once('.').unwrap_or((section, ""));
        let is_digit = |code: char| matches!(code, '0' | '#' | '?');
        let has_only_digits = whole_codes.ends_with(is_digit)
            && whole_codes.chars().all(|code| is_digit(code) || code == ',')
            && decimal_codes.chars().all(is_digit);

        let digits = number.abs().to_string();
        let (whole, decimals) = digits.split_once('.').unwrap_or((&digits, ""));
        let is_padded = |digits: &str, codes: &str| (1..codes.matches('0').count()).contains(&digits.len());
        let is_rounded = decimals.len() > decimal_codes.len();

        has_only_digits
            && !is_padded(whole, whole_codes)
            && !is_padded(decimals, decimal_codes)
            && !is_rounded
    }
}

impl DateShown {
    fn by(section: &str) -> Self {
        let runs = section.as_bytes().chunk_by(|one, next| one == next);
        let parts = Vec::from_iter(runs.filter(|run| run[0].is_ascii_alphabetic()));
        let code_at = |position: usize| parts.get(position).map(|part| part[0]);

        // `m` is the minute after an hour or before a second, and otherwise the month.
        let is_minute = |position: &usize| {
            position.checked_sub(1).and_then(code_at) == Some(b'h') || code_at(position + 1) == Some(b's')
        };
        let (minutes, months): (Vec<_>, Vec<_>) =
            (0..parts.len()).filter(|position| code_at(*position) == Some(b'm')).partition(is_minute);

        // `e` is the year of an era, and `ddd` is the weekday.
        let has_year = parts.iter().any(|part| matches!(part[0], b'y' | b'e'));
        let has_day = parts.iter().any(|part| matches!(*part, b"d" | b"dd"));
        let has_hour = parts.iter().any(|part| part[0] == b'h');

        if !has_year || months.is_empty() || !has_day {
            Self::Part
        } else if has_hour && !minutes.is_empty() {
            Self::DayAndTime
        } else {
            Self::Day
        }
    }
}

fn is_plain(section: &str) -> bool {
    section == GENERAL || section == TEXT
}

/// Splits off a format's first code. `None` if it is not closed.
fn next_code(format: &str) -> Option<(char, &str)> {
    let (code, rest) = first_character(format)?;
    let added = |text: &str| if text.trim().is_empty() { BLANK } else { ADDED };

    match code {
        '"' => rest.split_once('"').map(|(text, rest)| (added(text), rest)),
        '\\' | '*' => first_character(rest).map(|(shown, rest)| (added(&shown.to_string()), rest)),
        '_' => first_character(rest).map(|(_, rest)| (BLANK, rest)),
        '[' => {
            let (setting, rest) = rest.split_once(']')?;
            let is_condition = setting.starts_with(['<', '=', '>']);
            let is_currency = setting.starts_with('$') && !setting.starts_with("$-");

            Some((if is_condition || is_currency { ADDED } else { BLANK }, rest))
        }
        _ => Some((code, rest)),
    }
}

fn first_character(text: &str) -> Option<(char, &str)> {
    let mut characters = text.chars();
    characters.next().map(|first| (first, characters.as_str()))
}
