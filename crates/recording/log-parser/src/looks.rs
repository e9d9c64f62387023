//! Detects a text's encoding from its bytes: whether it is UTF-8, which text in other encodings can resemble,
//! and whether it is in the declared encoding.

use std::collections::HashSet;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::Encoding;

/// What a text's bytes suggest about its encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Looks {
    /// ASCII, which is the same in almost all encodings.
    Ascii,
    /// UTF-8 with several characters of three bytes or more. Of 110,000 Chinese words in GBK, none decodes to
    /// even one such character. Of those in traditional characters, 8 in 10,000 decode to one.
    Utf8,
    /// Plausible UTF-8, such as accents or other alphabets. 3 in 1,000 of those GBK words look like this.
    LikeUtf8,
    /// Valid but very unusual UTF-8, as are 2 in 100 of those GBK words, including "system" and "hospital".
    UnlikeUtf8,
    /// Not valid UTF-8.
    Other,
}

impl Looks {
    pub(crate) fn of(text: &[u8]) -> Self {
        if text.is_ascii() {
            return Self::Ascii;
        }
        let Ok(chars) = str::from_utf8(text) else { return Self::Other };
        // Simplified characters in GBK use no bytes from 80 to A0. Without those bytes, only these common
        // Latin, Greek and Cyrillic letters are plausible UTF-8.
        let is_common = |c: char| matches!(c, '\0'..'\u{180}' | '\u{380}'..'\u{3c0}' | '\u{400}'..'\u{440}');
        let wide = chars.chars().filter(|c| *c >= '\u{800}').count();
        if wide > 1 {
            Self::Utf8
        } else if wide == 1
            || text.iter().any(|byte| matches!(byte, 0x80..=0xa0))
            || chars.chars().all(is_common)
        {
            Self::LikeUtf8
        } else {
            Self::UnlikeUtf8
        }
    }
}

/// The shortest run of UTF-16 characters made of two ASCII bytes each, including a line feed, that counts as
/// ASCII lines. Hardly one in a million texts of 30 Chinese characters has such a run.
const ASCII_PAIRS_MIN: usize = 10;

/// Whether a text decoded as UTF-16 contains ASCII lines, which then appear as characters within one line.
pub(crate) fn has_ascii_as_utf16(text: &[u8]) -> bool {
    let pair = |c: char| u16::try_from(u32::from(c)).unwrap_or_default().to_be_bytes();
    let is_ascii = |c| pair(c).iter().all(|byte| matches!(byte, b' '..=b'~' | b'\t' | b'\r' | b'\n'));
    let chars = str::from_utf8(text).unwrap_or_default();
    chars
        .split(|c| !is_ascii(c))
        .any(|run| run.chars().count() >= ASCII_PAIRS_MIN && run.chars().any(|c| pair(c).contains(&b'\n')))
}

/// Whether a text's invalid UTF-8 consists only of FF bytes, which are not text in another encoding either:
/// multi-byte encodings have no FF, and in single-byte ones it is not a word. Any caller can send it, so it
/// is no evidence of the log's encoding.
pub(crate) fn is_noise(text: &[u8]) -> bool {
    let is_noise = |run: &[u8]| str::from_utf8(run).is_ok() || run.iter().all(|byte| *byte == 0xff);
    text.split(u8::is_ascii).all(is_noise)
}

/// The number of distinct texts in a sample. With this many, none of 5,000 logs of Chinese words was
/// misdetected, nor any of as many in French, German, Russian or Arabic.
const SAMPLE_TEXTS: usize = 30;

/// Checks that texts are in the declared encoding, since texts in another one often decode without error too.
/// Callers choose some of the texts, so one sample is not enough. Samples are taken until the end, at growing
/// intervals because detection is slow, and each counts for all texts since the previous one.
pub(crate) struct Doubt {
    declared: &'static Encoding,
    sample: Sample,
    /// The number of texts so far, and the number at the end of the last full sample.
    count: u64,
    judged: u64,
    /// The numbers of texts that the samples attribute to the declared encoding and to others.
    right: u64,
    wrong: u64,
    /// The other encoding that was detected last.
    other: Option<&'static Encoding>,
}

/// Texts that are judged together.
struct Sample {
    /// The texts without their ASCII characters, and the number that are invalid in the declared encoding.
    texts: HashSet<Vec<u8>>,
    unreadable: usize,
    all: EncodingDetector,
    readable: EncodingDetector,
}

impl Doubt {
    pub(crate) fn new(declared: &'static Encoding) -> Self {
        Self { declared, sample: Sample::new(), count: 0, judged: 0, right: 0, wrong: 0, other: None }
    }

    pub(crate) fn take(&mut self, text: &[u8]) {
        self.count += 1;
        if self.count <= self.judged + self.judged / 8 {
            return;
        }
        self.sample.add(text, self.declared);
        if self.sample.texts.len() == SAMPLE_TEXTS {
            self.judge();
        }
    }

    /// Judges the last sample, which may never fill up if a few callers send most texts.
    pub(crate) fn end(&mut self) {
        if self.judged > 0 {
            self.judge();
        }
    }

    fn judge(&mut self) {
        let texts = self.count - self.judged;
        match std::mem::replace(&mut self.sample, Sample::new()).other(self.declared, self.other) {
            None => self.right += texts,
            found => (self.wrong, self.other) = (self.wrong + texts, found),
        }
        self.judged = self.count;
    }

    /// The most likely encoding of the texts, if it is not the declared one.
    pub(crate) fn other(&self) -> Option<&'static Encoding> {
        match self.judged {
            0 => self.sample.other(self.declared, None),
            _ => self.other.filter(|_| self.wrong > self.right),
        }
    }

    /// Whether enough texts confirm the declared encoding.
    pub(crate) const fn is_settled(&self) -> bool {
        self.right > self.wrong
    }
}

impl Sample {
    fn new() -> Self {
        let [all, readable] = [(); 2].map(|()| EncodingDetector::new(Iso2022JpDetection::Deny));
        Self { texts: HashSet::new(), unreadable: 0, all, readable }
    }

    fn add(&mut self, text: &[u8], declared: &'static Encoding) {
        let read = declared.decode_without_bom_handling_and_without_replacement(text);
        // Misread text has runs of CJK or private-use characters. A text without such a run, such as
        // full-width digits or a name masked to one character, is too little evidence.
        let is_cjk = |c: char| matches!(c, '\u{3040}'..='\u{30ff}' | '\u{3400}'..='\u{d7a3}' | '\u{e000}'..='\u{faff}' | '\u{20000}'..);
        if !declared.is_single_byte()
            && read
                .as_ref()
                .is_some_and(|chars| !chars.split(|c| !is_cjk(c)).any(|word| word.chars().count() > 1))
        {
            return;
        }
        if !self.texts.insert(text.iter().copied().filter(|byte| !byte.is_ascii()).collect()) {
            return;
        }
        self.all.feed(text, false);
        if read.is_some() {
            self.readable.feed(text, false);
        } else {
            self.unreadable += 1;
        }
    }

    /// Returns the most likely encoding of the texts, if it is not the declared one. A small sample cannot
    /// identify the encoding, so it counts for the one that earlier samples found (`known`).
    fn other(
        &self,
        declared: &'static Encoding,
        known: Option<&'static Encoding>,
    ) -> Option<&'static Encoding> {
        // There are two guesses: from all texts, and from those that are valid in the declared encoding. A
        // few invalid ones, such as names truncated mid-character, are ignored. If more than a tenth are
        // invalid, use the guess from all texts. But a single-byte encoding can decode anything, so such a
        // guess counts only if the valid texts also suggest another encoding, or if most texts are invalid.
        let guess = |detector: &EncodingDetector| detector.guess(None, Utf8Detection::Deny);
        let is_other = |found: &&'static Encoding| family(found) != family(declared);
        let (all, readable) = (guess(&self.all), guess(&self.readable));
        let (count, unreadable) = (self.texts.len(), self.unreadable);
        let is_sure = !all.is_single_byte() || is_other(&readable) || 2 * unreadable > count;
        let is_unreadable = 10 * unreadable > count && is_sure;
        let is_enough = count == SAMPLE_TEXTS || is_unreadable && unreadable > 2;
        let found = Some(if is_unreadable { all } else { readable }).filter(is_other);
        if is_enough { found } else { found.and(known) }
    }
}

/// Returns one name for encodings that are similar or hard to distinguish, such as all Latin ones.
fn family(encoding: &'static Encoding) -> &'static str {
    match encoding.name() {
        "gb18030" => "GBK",
        "KOI8-R" => "KOI8-U",
        "ISO-8859-6" => "windows-1256",
        "ISO-8859-7" => "windows-1253",
        "ISO-8859-8" | "ISO-8859-8-I" => "windows-1255",
        "ISO-8859-5" | "windows-874" => encoding.name(),
        latin if latin.starts_with("ISO-8859-") => "windows-1252",
        "windows-1250" | "windows-1254" | "windows-1257" | "windows-1258" | "macintosh" => "windows-1252",
        own => own,
    }
}
