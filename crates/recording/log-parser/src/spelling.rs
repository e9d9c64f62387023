//! How a row's values are spelled: by [`muniment_core::spelling`], or as an earlier release did.

use std::borrow::Cow;

use muniment_core::spelling;
use unicode_normalization::UnicodeNormalization as _;

/// The character with which some databases pad values.
const PADDING: char = '\0';

/// A way to spell values. Those of earlier releases must not change: they identify rows already imported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Spelling {
    /// The current spelling, which queries use too.
    #[default]
    Current,
    /// CSV cells in release 0.2.0: trimmed and in Unicode normal form C.
    Trimmed,
    /// Unchanged: all formats in release 0.1.0, and all but CSV in 0.2.0.
    Verbatim,
}

impl Spelling {
    /// Spells a row's value. One that starts with a slash is a path.
    pub(crate) fn value(self, raw: &str) -> Cow<'_, str> {
        match self {
            _ if is_simple(raw) => raw.into(),
            Self::Current => match spelling::text(raw.trim_end_matches(PADDING)) {
                path if path.starts_with('/') => spelling::text(&decode_path(&path)).into_owned().into(),
                text => text,
            },
            Self::Trimmed => {
                let is_padding = |character: char| {
                    character.is_whitespace() || matches!(character, '\u{200b}' | '\u{feff}')
                };
                raw.trim_matches(is_padding).nfc().collect()
            }
            Self::Verbatim => raw.into(),
        }
    }

    /// Whether a row's value is the text that a mapping compares it with, which may be escaped as in the log.
    pub(crate) fn equals(self, value: &str, compared: &str) -> bool {
        if is_simple(compared) {
            return value == compared;
        }

        value == self.value(compared)
            || self == Self::Current && !is_plain(compared) && value == logged(compared, true)
    }

    /// The text of a record's field. An invalid identifier is left for the record's checks to report.
    pub(crate) fn field(self, text: &str, is_identifier: bool) -> Cow<'_, str> {
        let is_spelled = text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'%');
        match self {
            Self::Current if is_spelled => text.into(),
            Self::Current if is_identifier => spelling::identifier(text).map_or(text.into(), Cow::Owned),
            Self::Current => spelling::text(text),
            Self::Trimmed | Self::Verbatim => text.into(),
        }
    }
}

/// Whether every spelling leaves a text as it is.
pub(crate) fn is_plain(text: &str) -> bool {
    !text.contains(['%', '\\', PADDING]) && spelling::text(text) == text
}

/// A quick test that most texts pass, and that implies [`is_plain`].
fn is_simple(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_graphic() && !matches!(byte, b'%' | b'\\'))
}

/// A value of a text log, in the current spelling.
pub(crate) fn logged(raw: &str, follows_slash: bool) -> String {
    let unescaped = unescape(raw);
    let text = spelling::text(unescaped.trim_end_matches(PADDING));
    let is_path = follows_slash || text.starts_with('/');
    spelling::text(&if is_path { decode_path(&text) } else { Cow::Borrowed(&*text) }).into_owned()
}

/// Decodes `\xE7`, `\"` and `\\` from nginx and Apache. Any other backslash means the value has no escapes.
fn unescape(raw: &str) -> Cow<'_, str> {
    let escape = |rest: &[u8]| match rest {
        [b'x', digits @ ..] => Some((hexadecimal(digits)?, 3)),
        [byte @ (b'"' | b'\\'), ..] => Some((*byte, 1)),
        _ => None,
    };
    decode(raw, b'\\', escape).map_or(raw.into(), Cow::Owned)
}

/// Decodes percent-escapes. A text with an invalid one is left as it is.
pub(crate) fn decode_path(raw: &str) -> Cow<'_, str> {
    decode(raw, b'%', |rest| Some((hexadecimal(rest)?, 2))).map_or(raw.into(), Cow::Owned)
}

/// Replaces each `marker`, and the bytes after it that `escape` counts, by the byte that it returns. `None`
/// if there is no marker, or if decoding would be lossy: an escape is invalid, or the result is not text.
fn decode(raw: &str, marker: u8, escape: impl Fn(&[u8]) -> Option<(u8, usize)>) -> Option<String> {
    let mut rest = Some(raw.as_bytes()).filter(|raw| raw.contains(&marker))?;
    let mut bytes = Vec::with_capacity(rest.len());
    while let [first, after @ ..] = rest {
        let (byte, used) = if *first == marker { escape(after)? } else { (*first, 0) };
        bytes.push(byte);
        rest = &after[used..];
    }
    String::from_utf8(bytes).ok().filter(|text| !text.contains('\u{fffd}'))
}

fn hexadecimal(digits: &[u8]) -> Option<u8> {
    let digit = |at: usize| char::from(*digits.get(at)?).to_digit(16);
    u8::try_from(digit(0)? << 4 | digit(1)?).ok()
}

pub(crate) fn column_name(text: impl AsRef<[u8]>) -> String {
    spelling::text(&String::from_utf8_lossy(text.as_ref())).to_lowercase()
}
