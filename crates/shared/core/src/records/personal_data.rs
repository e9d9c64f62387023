//! Detects personal data in free text: identity, telephone, bank card and passport numbers.
//!
//! It matches formats, and verifies the check digit where there is one. It prefers false positives: a refused
//! record can be resubmitted without the number, but nothing can be removed from the ledger. It returns the
//! type of number, never the value. It is not an anonymiser: names and addresses have no fixed format, and
//! remain the submitter's responsibility.

use std::fmt;

use crate::identifier;
use crate::v1::Time;

/// The maximum number of nested percent-encodings that are decoded.
const ESCAPE_DEPTH_MAX: usize = 3;
/// The digits of a mobile number, the shortest number that is searched for in codes.
const MOBILE_DIGITS: usize = 11;
/// The fewest digits in any of the formats: a passport's seven.
const DIGITS_MIN: usize = 7;
/// Weights of ISO 7064 MOD 11-2 for 17 digits: 2^(17 - i) mod 11.
const RESIDENT_WEIGHTS: [u32; 17] = [7, 9, 10, 5, 8, 4, 2, 1, 6, 3, 7, 9, 10, 5, 8, 4, 2];
/// Check characters of ISO 7064 MOD 11-2 by remainder (GB 11643).
const RESIDENT_CHECKS: &[u8; 11] = b"10X98765432";
/// Digits of bank cards (ISO/IEC 7812-1 allows up to 19).
const CARD_DIGITS: std::ops::RangeInclusive<usize> = 13..=19;
/// How many characters before a number are examined: one more than a passport's letters, to detect words.
const BEFORE_MAX: usize = 3;
/// The maximum number of groups in which a bank card number is written.
const CARD_GROUPS_MAX: usize = 5;
/// A run of spaces and hyphens in the normalised text.
const SEPARATOR: u8 = b'-';
/// A run of separators that includes a dot, underscore, slash or parenthesis. These occur in telephone and
/// identity numbers and in file names, but not in card numbers.
const MARK: u8 = b'/';
/// Any other character in the normalised text.
const OTHER: u8 = b'?';

/// The type of personal data that was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PersonalData {
    /// 18-digit resident identity number with a possible birth date and the right check character (GB 11643).
    ResidentNumber,
    /// 11-digit mobile number of mainland China, with or without country code.
    MobileNumber,
    /// Number of 13 to 19 digits that passes the Luhn check (ISO/IEC 7812-1).
    BankCard,
    /// Number in the shape of a Chinese passport: a letter and eight digits, or E, a letter and seven digits.
    Passport,
}

impl fmt::Display for PersonalData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ResidentNumber => "a resident identity number",
            Self::MobileNumber => "a mobile telephone number",
            Self::BankCard => "a bank card number",
            Self::Passport => "a passport number",
        })
    }
}

/// Searches a text for personal data. Full-width characters count as their ASCII forms; spaces, hyphens and
/// invisible characters inside a number do not hide it. A match must not be part of a longer run of digits,
/// because longer case numbers often begin like a resident number, with a region and a date.
#[must_use]
pub fn find(text: &str) -> Option<PersonalData> {
    scan(text).or_else(|| unescaped(text).find_map(|text| scan(&text)))
}

fn scan(text: &str) -> Option<PersonalData> {
    let text = normalise(text)?;
    let groups = digit_groups(&text);

    (0..groups.len()).find_map(|first| {
        let groups = &groups[first..];
        if resident_birth_day(groups).is_some() {
            Some(PersonalData::ResidentNumber)
        } else if mobile_groups(groups).is_some() {
            Some(PersonalData::MobileNumber)
        } else if is_bank_card(groups) {
            Some(PersonalData::BankCard)
        } else if is_passport(&groups[0]) {
            Some(PersonalData::Passport)
        } else {
            None
        }
    })
}

/// As [`find`], for codes and file names. It searches only for resident numbers, and for mobile numbers with
/// no adjacent letter: one long number in ten passes the bank card check, and digests are full of digits.
#[must_use]
pub fn find_in_code(text: &str) -> Option<PersonalData> {
    find_in_serial(text, None)
}

/// As [`find_in_code`], for the ID of something that happened at a claimed time. Serial numbers often consist
/// of a region, the date and a counter, and one in eleven has a resident number's check digit. So a number
/// whose date is within a day of that time does not count as a resident number.
#[must_use]
pub fn find_in_serial(text: &str, claimed: Option<Time>) -> Option<PersonalData> {
    // Most codes return here. A loop without an early exit can be vectorised.
    let (digits, is_plain) = text.bytes().fold((0_u8, true), |(digits, is_plain), byte| {
        (digits.wrapping_add(byte.is_ascii_digit().into()), is_plain & byte.is_ascii() & (byte != b'%'))
    });
    if is_plain && text.len() <= u8::MAX.into() && usize::from(digits) < MOBILE_DIGITS {
        return None;
    }
    let found = |text: &str| may_contain_number(text).then(|| scan_code(text, claimed)).flatten();
    found(text).or_else(|| if is_plain { None } else { unescaped(text).find_map(|text| found(&text)) })
}

/// Whether a text has a disability card's number as one run of 20 digits: its holder's resident number, a
/// category from 1 to 7 and a grade from 1 to 4. The searches above skip it, because rules before version 5 do.
pub(crate) fn has_disability_number(text: &str) -> bool {
    let has_one = |text: &str| {
        let normalised = normalise(text).unwrap_or_default();
        normalised.split(|byte| !byte.is_ascii_digit()).any(is_disability_number)
    };
    has_one(text) || unescaped(text).any(|text| has_one(&text))
}

fn is_disability_number(digits: &[u8]) -> bool {
    matches!(digits, [resident @ .., b'1'..=b'7', b'1'..=b'4'] if birth_day_in(resident).is_some())
}

/// Yields the text with its percent-escapes (`%20`, RFC 3986) decoded once, twice and so on, while any
/// remain. Identifiers contain escapes, whose digits would make a following number look longer.
fn unescaped(text: &str) -> impl Iterator<Item = String> {
    let digit =
        |byte: Option<&u8>| char::from(*byte?).to_digit(16).and_then(|digit| u8::try_from(digit).ok());

    let once = move |text: &str| {
        let bytes = text.as_bytes();
        let mut plain = Vec::with_capacity(text.len());
        let mut at = 0;
        while let Some(byte) = bytes.get(at) {
            let code = digit(bytes.get(at + 1)).zip(digit(bytes.get(at + 2))).filter(|_| *byte == b'%');
            plain.push(code.map_or(*byte, |(high, low)| 16 * high + low));
            at += if code.is_some() { 3 } else { 1 };
        }
        (plain.len() < bytes.len()).then(|| String::from_utf8_lossy(&plain).into_owned())
    };

    let first = if text.contains('%') { once(text) } else { None };
    std::iter::successors(first, move |text| once(text)).take(ESCAPE_DEPTH_MAX)
}

/// A fast prefilter: whether digit groups joined only by separators have as many digits as a personal number.
/// Every record has several codes, and many are long hexadecimal numbers.
fn may_contain_number(text: &str) -> bool {
    let is_within = |byte: &u8| !byte.is_ascii() || byte.is_ascii_digit() || is_separator(*byte);
    // No number is shorter than the sampling step, so each number covers at least one sample.
    let mut samples = text.as_bytes().iter().skip(MOBILE_DIGITS - 1).step_by(MOBILE_DIGITS);
    if !samples.any(is_within) {
        return false;
    }

    // Bit n is set if n digits were read since the start of a group that could begin such a number.
    let (mut resident, mut mobile) = (0_u32, 0_u32);
    // 17 digits and X, or 18; and 11, perhaps after 86, 086 or 0086.
    let is_whole = |resident: u32, mobile: u32| {
        resident & (1 << 17 | 1 << 18) != 0 || mobile & (1 << 11 | 1 << 13 | 1 << 14 | 1 << 15) != 0
    };
    let mut is_in_group = false;

    for (at, byte) in text.bytes().enumerate() {
        if byte.is_ascii_digit() {
            if !is_in_group {
                resident |= u32::from(byte != b'0');
                mobile |= u32::from(mobile_starts(&text.as_bytes()[at..]).next().is_some());
            }
            (resident, mobile, is_in_group) = (resident << 1, mobile << 1, true);
            continue;
        }

        if !byte.is_ascii() || is_in_group && is_whole(resident, mobile) {
            return true;
        }
        is_in_group = false;
        if !is_separator(byte) {
            (resident, mobile) = (0, 0);
        }
    }

    is_in_group && is_whole(resident, mobile)
}

/// Whether an ASCII character may occur in a number: [`normalise`] turns it into [`SEPARATOR`] or [`MARK`].
const fn is_separator(byte: u8) -> bool {
    matches!(byte, b' ' | b'-' | b'.' | b'_' | b'/' | b'(' | b')')
}

fn scan_code(text: &str, claimed: Option<Time>) -> Option<PersonalData> {
    let text = normalise(text)?;
    let groups = digit_groups(&text);

    (0..groups.len()).find_map(|first| {
        let groups = &groups[first..];
        if resident_birth_day(groups).is_some_and(|day| !claimed.is_some_and(|time| is_near(day, time))) {
            return Some(PersonalData::ResidentNumber);
        }

        let stands_alone = |count: usize| groups[0].before.is_empty() && !groups[count - 1].letter_follows;
        // A value such as 861300000/0000 is a catalogue code; telephone numbers are not written that way.
        let is_of_catalogue = |count: usize| {
            groups[0].digits.starts_with(b"86")
                && groups[..count - 1].iter().any(|group| group.joint == Some(MARK))
        };
        let is_telephone = |count: usize| stands_alone(count) && !is_of_catalogue(count);
        mobile_groups(groups).is_some_and(is_telephone).then_some(PersonalData::MobileNumber)
    })
}

struct DigitGroup<'a> {
    digits: &'a [u8],
    /// Letters directly before it, at most [`BEFORE_MAX`] of them.
    before: &'a [u8],
    letter_follows: bool,
    /// Whether X follows, directly or after a separator.
    x_follows: bool,
    /// The [`SEPARATOR`] or [`MARK`] between this group and the next, if nothing else is between them.
    joint: Option<u8>,
}

/// Maps digits and letters to upper-case ASCII, each run of separators to one [`SEPARATOR`] or [`MARK`], and
/// anything else to [`OTHER`]. Returns `None` if the text has too few digits for any match, as most texts do.
fn normalise(text: &str) -> Option<Vec<u8>> {
    let ascii_digits = text.bytes().filter(u8::is_ascii_digit).count();
    // Only ASCII text can return early: other text may have full-width digits, which are not counted yet.
    if ascii_digits < DIGITS_MIN && text.is_ascii() {
        return None;
    }

    let mut normalised = Vec::with_capacity(text.len());
    for character in text.chars() {
        match plain(character) {
            ' ' | '-' => {
                if !matches!(normalised.last(), Some(&(SEPARATOR | MARK))) {
                    normalised.push(SEPARATOR);
                }
            }
            '.' | '_' | '/' | '(' | ')' => match normalised.last_mut() {
                Some(last @ &mut (SEPARATOR | MARK)) => *last = MARK,
                _ => normalised.push(MARK),
            },
            character => match u8::try_from(character) {
                Ok(byte) if byte.is_ascii_alphanumeric() => normalised.push(byte.to_ascii_uppercase()),
                // Drop invisible characters, so that the text on both sides is joined.
                _ if !character.is_control() && identifier::is_invisible(character) => {}
                _ => normalised.push(OTHER),
            },
        }
    }

    let digits = normalised.iter().filter(|byte| byte.is_ascii_digit()).count();
    (digits >= DIGITS_MIN).then_some(normalised)
}

/// The ASCII form of full-width characters, and of the spaces and dashes that people type.
fn plain(character: char) -> char {
    match character {
        '\u{ff01}'..='\u{ff5e}' => {
            char::from_u32(u32::from(character) - 0xfee0).expect("full-width forms mirror 21 to 7e hex")
        }
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{3000}' => ' ',
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        other => other,
    }
}

/// Whether a day, counted from 1970, is a UTC day of a claimed time or next to one.
fn is_near(day: i64, time: Time) -> bool {
    let day_of = |ms: u64| i64::try_from(ms / 86_400_000).unwrap_or(i64::MAX);
    day_of(time.from_ms) <= day + 1 && day - 1 <= day_of(time.end().0.saturating_sub(1))
}

/// The birth day of a resident number (18 digits in any grouping, or 17 and X) starting at the first group.
fn resident_birth_day(groups: &[DigitGroup<'_>]) -> Option<i64> {
    let mut number = Vec::with_capacity(18);
    for group in groups {
        if number.len() + group.digits.len() > 18 {
            return None;
        }
        number.extend_from_slice(group.digits);
        if number.len() == 17 && group.x_follows {
            number.push(b'X');
        }
        if number.len() == 18 || group.joint.is_none() {
            break;
        }
    }

    birth_day_in(&number)
}

/// The birth day in a resident number, or `None` if the characters are not one.
fn birth_day_in(number: &[u8]) -> Option<i64> {
    let Some((digits, [check])) = number.split_at_checked(17) else {
        return None;
    };
    // The number begins with a region code, and no region code begins with 0.
    birth_day(&digits[6..14]).filter(|_| digits[0] != b'0' && *check == resident_check(digits))
}

/// The check character of 17 digits by ISO 7064 MOD 11-2 (GB 11643).
pub(crate) fn resident_check(digits: &[u8]) -> u8 {
    let sum: u32 = digits.iter().zip(RESIDENT_WEIGHTS).map(|(digit, weight)| value(*digit) * weight).sum();
    RESIDENT_CHECKS[usize::try_from(sum % 11).expect("a remainder of 11 fits")]
}

/// The days since 1970 of eight digits YYYYMMDD, if they are a date from 1900 to 2099.
fn birth_day(digits: &[u8]) -> Option<i64> {
    let number = |digits: &[u8]| digits.iter().fold(0, |number, digit| number * 10 + value(*digit));
    let (year, month, day) = (number(&digits[..4]), number(&digits[4..6]), number(&digits[6..8]));

    let leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    let days = match month {
        2 if leap => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        1..=12 => 31,
        _ => 0,
    };

    ((1900..=2099).contains(&year) && (1..=days).contains(&day)).then(|| {
        // Years are counted from March, so that a leap day ends its year.
        let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
        i64::from(365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day) - 719_469
    })
}

fn digit_groups(text: &[u8]) -> Vec<DigitGroup<'_>> {
    let mut groups: Vec<DigitGroup<'_>> = Vec::new();
    let mut at = 0;

    while let Some(start) = text[at..].iter().position(u8::is_ascii_digit).map(|found| at + found) {
        let end =
            text[start..].iter().position(|byte| !byte.is_ascii_digit()).map_or(text.len(), |n| start + n);
        let near = &text[start.saturating_sub(BEFORE_MAX)..start];
        let before =
            near.iter().rposition(|byte| !byte.is_ascii_alphanumeric()).map_or(near, |n| &near[n + 1..]);
        let follows = &text[end..];

        groups.push(DigitGroup {
            digits: &text[start..end],
            before,
            x_follows: matches!(follows, [b'X', ..] | [SEPARATOR | MARK, b'X', ..]),
            letter_follows: follows.first().is_some_and(u8::is_ascii_alphabetic),
            joint: match follows {
                [joint @ (SEPARATOR | MARK), next, ..] if next.is_ascii_digit() => Some(*joint),
                _ => None,
            },
        });
        at = end;
    }
    groups
}

/// The number of groups in a mobile number that starts at the first group. It is 1, then 3 to 9, then nine
/// digits, in one of the usual groupings. The country code 86 may precede it, joined or as a separate group.
fn mobile_groups(groups: &[DigitGroup<'_>]) -> Option<usize> {
    let shapes: [&[usize]; 4] = [&[11], &[3, 4, 4], &[3, 8], &[7, 4]];
    mobile_starts(groups[0].digits).find_map(|start| {
        let is_shape = |lengths: &&&[usize]| matches_lengths(groups, start.len(), lengths);
        shapes.iter().find(is_shape).map(|shape| shape.len())
    })
}

/// The possible starts of a mobile number: the text itself, and the text after the country code.
fn mobile_starts(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let without_code = match text {
        [b'0', b'0', b'8', b'6', rest @ ..] | [b'0', b'8', b'6', rest @ ..] | [b'8', b'6', rest @ ..] => {
            Some(rest)
        }
        _ => None,
    };
    let is_start = |start: &&[u8]| matches!(start, [b'1', b'3'..=b'9', ..]);
    std::iter::once(text).chain(without_code).filter(is_start)
}

/// Whether the groups, joined by separators, have these lengths, the first one counted as `first_length`.
fn matches_lengths(groups: &[DigitGroup<'_>], first_length: usize, lengths: &[usize]) -> bool {
    groups.len() >= lengths.len()
        && first_length == lengths[0]
        && groups[1..lengths.len()]
            .iter()
            .zip(&lengths[1..])
            .all(|(group, length)| group.digits.len() == *length)
        && groups[..lengths.len() - 1].iter().all(|group| group.joint.is_some())
}

/// Whether a bank card number starts at the first group: in one run, in groups of four, or as 4-6-5 or 6-13.
/// An all-digit unified social credit code identifies an organisation, so it does not match.
fn is_bank_card(groups: &[DigitGroup<'_>]) -> bool {
    let first = &groups[0];
    if !first.before.is_empty() || first.digits[0] == b'0' {
        return false;
    }

    let joined = 1 + groups
        .iter()
        .take(CARD_GROUPS_MAX - 1)
        .take_while(|group| group.joint == Some(SEPARATOR))
        .count();
    let lengths: Vec<usize> = groups.iter().take(joined).map(|group| group.digits.len()).collect();
    let fours = 1 + lengths.iter().take_while(|length| **length == 4).count();
    let mut counts = (1..=CARD_GROUPS_MAX).filter(|count| match lengths.get(..*count) {
        Some([_]) => true,
        Some([6, 13] | [4, 6, 5]) => true,
        Some(fours_then_rest @ [4, .., last]) => fours_then_rest.len() <= fours && *last <= 4,
        _ => false,
    });

    counts.any(|count| {
        let digits: Vec<u8> = groups[..count].iter().flat_map(|group| group.digits).copied().collect();
        CARD_DIGITS.contains(&digits.len())
            && !groups[count - 1].letter_follows
            && passes_luhn(&digits)
            && !std::str::from_utf8(&digits).is_ok_and(identifier::is_credit_code)
    })
}

/// The Luhn check (ISO/IEC 7812-1, annex B).
fn passes_luhn(digits: &[u8]) -> bool {
    let sum: u32 = digits
        .iter()
        .rev()
        .enumerate()
        .map(|(position, digit)| match value(*digit) {
            digit if position.is_multiple_of(2) => digit,
            digit if digit > 4 => 2 * digit - 9,
            digit => 2 * digit,
        })
        .sum();
    sum.is_multiple_of(10)
}

/// Whether the group ends a passport's number: D, E, G, K, P or S and eight digits, or E, a letter and seven.
fn is_passport(group: &DigitGroup<'_>) -> bool {
    !group.letter_follows
        && match (group.before, group.digits.len()) {
            ([letter], 8) => b"DEGKPS".contains(letter),
            ([b'E', letter], 7) => letter.is_ascii_uppercase(),
            _ => false,
        }
}

fn value(digit: u8) -> u32 {
    u32::from(digit - b'0')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { cases: 20_000, ..ProptestConfig::default() })]

        #[test]
        fn the_quick_look_misses_nothing(
            before in "[a-f0-9 ._-]{0,8}",
            number in "1[3-9][0-9] ?[0-9]{4}[._-]?[0-9]{4}|(86|086|0086)?1[3-9][0-9]{9}|340104[-_]?199001010017|11010519491231002 ?X",
            after in "[a-f0-9 X._-]{0,8}",
        ) {
            for text in [format!("{before}{number}{after}"), format!("{before}{after}"), number] {
                prop_assert!(may_contain_number(&text) || scan_code(&text, None).is_none(), "{}", text);
            }
        }
    }

    /// A synthetic resident number with a valid check character.
    const RESIDENT: &str = "340104199001010017";

    fn check(expected: Option<PersonalData>, texts: &[&str]) {
        for text in texts {
            assert_eq!(find(text), expected, "{text}");
        }
    }

    #[test]
    fn a_serial_with_the_date_of_its_record_is_no_resident_number() {
        // 2026-12-16T00:00:00Z.
        let (start, day) = (1_797_379_200_000, 86_400_000);
        let at = |from_ms| Some(Time { from_ms, until_ms: 0 });
        let (serial, found) = ("340100-20261216-0005", Some(PersonalData::ResidentNumber));
        for (claimed, expected) in [
            (None, found),
            (at(start - day - 1), found),
            (at(start - day), None),
            (at(start + 2 * day - 1), None),
            (at(start + 2 * day), found),
            (Some(Time { from_ms: start - 15 * day, until_ms: start + 16 * day }), None),
        ] {
            assert_eq!(find_in_serial(serial, claimed), expected, "{claimed:?}");
        }
        assert_eq!(find_in_serial(&format!("{serial}#{RESIDENT}"), at(start)), found);
        assert_eq!(
            [b"19700101", b"20000229", b"19691231"].map(|date| birth_day(date)),
            [0, 11_016, -1].map(Some)
        );
    }

    #[test]
    fn resident_numbers_are_found_however_they_are_written() {
        check(
            Some(PersonalData::ResidentNumber),
            &[
                RESIDENT,
                "身份证340104199001010017号",
                "no.340104199001010017,",
                "３４０１０４１９９００１０１００１７",
                "340104 19900101 0017",
                "340104-19900101-0017",
                "340104\u{a0}19900101\u{2013}0017",
                "340104\u{200b}199001010017",
                "340104\u{fe0f}199001010017",
                "11010519491231002X",
                "11010519491231002x",
                "110105 19491231 002 X.",
                "2023 340104199001010017 2023",
                "１１０１０５１９４９１２３１００２Ｘ",
                "12-340104-19900101-0017, 340104199001010018",
                "340104.19900101.0017",
                "340104_199001010017.pdf",
            ],
        );
    }

    #[test]
    fn numbers_with_an_impossible_date_or_a_wrong_check_are_no_resident_numbers() {
        for text in ["340104199001010018", "340104199002300016", "340104189901010013", "340104199013010014"] {
            assert_ne!(find(text), Some(PersonalData::ResidentNumber), "{text}");
        }
    }

    #[test]
    fn a_date_must_exist_in_the_calendar() {
        for date in ["19000228", "20000229", "19960229", "19900131", "20991231"] {
            assert!(birth_day(date.as_bytes()).is_some(), "{date}");
        }
        for date in ["19000229", "20010229", "19900431", "19900100", "19900001", "18991231", "21000101"] {
            assert!(birth_day(date.as_bytes()).is_none(), "{date}");
        }
    }

    #[test]
    fn mobile_numbers_are_found_however_they_are_written() {
        check(
            Some(PersonalData::MobileNumber),
            &[
                "13812345678",
                "tel13812345678",
                "电话：13812345678。",
                "+8613812345678",
                "+86 138 1234 5678",
                "0086-138-1234-5678",
                "86 13812345678",
                "138 12345678",
                "1381234 5678",
                "１３８１２３４５６７８",
                "138－1234－5678",
                "138.1234.5678",
                "138_1234_5678",
                "138/1234/5678",
                "a%2013812345678",
                "a%2F138%201234%205678%",
                "100%13812345678",
                "a%2013812345678%2533",
                "%+13812345678",
                "a%E3%80%8013812345678",
                "a%252013812345678",
                "(138) 1234-5678",
            ],
        );
    }

    #[test]
    fn bank_cards_are_found_however_they_are_written() {
        check(
            Some(PersonalData::BankCard),
            &[
                "4111111111111111",
                "4111 1111 1111 1111",
                "4111-1111-1111-1111",
                "卡号4111111111111111",
                "6228480402564890018",
                "622848 0402564890018",
                "6228 4804 0256 4890 018",
                "3782 822463 10005",
                "4222222222222",
            ],
        );
    }

    #[test]
    fn passports_are_found() {
        check(
            Some(PersonalData::Passport),
            &["E12345678", "护照 g12345678", "EA1234567", "Ｅ１２３４５６７８"],
        );
    }

    #[test]
    fn ordinary_text_passes() {
        check(
            None,
            &[
                "",
                "Audit of 2023-10-01 to 2023-11-05, 5230 rows",
                "皖政办〔2020〕12号，共享条件：依法履职",
                "version 4.2 of DARS-NIC-00574-V2H1F, FILE0099526",
                "12813812345679",
                "12345678901",
                "4111111111111112",
                "411111111111",
                "41111111111111111111111",
                "E1234567",
                "3401001990010100171",
                "案号 34010019900101001234",
                "EAB1234567",
                "AEB1234567",
                "E12345678A",
                "4111111111111111A",
                "91350100M000100Y43",
                "54ae525b-c429-471f-97a2-7877233ab57e",
            ],
        );
    }

    #[test]
    fn a_credit_code_of_digits_alone_is_an_organisations() {
        let code = (0..10_000)
            .map(|n| format!("9134010000000{n:04}"))
            .filter_map(|first| {
                let check = identifier::credit_code_check(first.as_bytes().try_into().unwrap())?;
                Some(format!("{first}{check}"))
            })
            .find(|code| code.bytes().all(|byte| byte.is_ascii_digit()) && passes_luhn(code.as_bytes()))
            .expect("one code in some 30 is made of digits and passes Luhn's check");
        assert_eq!(find(&code), None, "{code}");
    }
}
