//! Text from records, certificates and file names, made safe to show.

/// Escapes the characters that are invisible, or that could move or hide other text on a terminal or a page.
///
/// ```
/// assert_eq!(muniment_evidence::printable("合肥 \"a\"\n\u{202e}"), r#"合肥 "a"\n\u{202e}"#);
/// ```
#[must_use]
pub fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for ch in text.chars() {
        match ch {
            // The last is the space of Chinese text.
            '"' | '\'' | '\\' | '\u{3000}' => shown.push(ch),
            _ => shown.extend(ch.escape_debug()),
        }
    }
    shown
}
