//! Paths that a gateway and its backend may take for different resources.

use serde::Deserialize;

/// A part of a path that a source can allow, if its backend treats it as ordinary text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(crate) enum Mark {
    #[serde(rename = "//")]
    EmptySegment,
    /// Also in its percent-encoded form.
    #[serde(rename = ";")]
    Semicolon,
    #[serde(rename = "%2F", alias = "%2f")]
    EncodedSlash,
    #[serde(rename = "%25")]
    EncodedPercent,
}

const MARKS: [(&str, Mark); 5] = [
    ("//", Mark::EmptySegment),
    (";", Mark::Semicolon),
    ("%3b", Mark::Semicolon),
    ("%2f", Mark::EncodedSlash),
    ("%25", Mark::EncodedPercent),
];
const NEVER_ALLOWED: [&str; 4] = ["\\", "#", "%5c", "%00"];
/// The most times that a path may have been percent-encoded.
const ENCODINGS_MAX: usize = 4;

/// Whether a request's path is ambiguous. A dot segment can lead out of the route, so it is ambiguous even
/// behind an allowed mark, as in `/a/..%2Fb`.
pub(super) fn is_ambiguous(uri: &[u8], allowed: &[Mark]) -> bool {
    let path = String::from_utf8_lossy(uri).split('?').next().unwrap_or_default().to_ascii_lowercase();
    let has_mark = MARKS.iter().any(|(text, mark)| !allowed.contains(mark) && path.contains(text));
    // The path as a backend sees it if it decodes repeatedly: `%252e` becomes `.`.
    let decoded = (0..ENCODINGS_MAX).fold(path, |path, _| decode(&path));
    let is_dots = |segment: &str| matches!(segment.split(';').next(), Some("." | ".."));
    has_mark
        || !decoded.starts_with('/')
        // A URL parser reads `//a/b` as the host `a` and the path `/b`.
        || decoded.starts_with("//")
        || decoded != decode(&decoded)
        || decoded.split('/').any(is_dots)
        || NEVER_ALLOWED.iter().any(|text| decoded.contains(text))
}

/// Decodes the escapes that can form a dot segment or another escape.
fn decode(path: &str) -> String {
    let mut parts = path.split('%');
    let mut decoded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let byte = part.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok());
        match byte.filter(|byte| byte.is_ascii_hexdigit() || b"%./;".contains(byte)) {
            Some(byte) => {
                decoded.extend([char::from(byte.to_ascii_lowercase())].into_iter().chain(part[2..].chars()))
            }
            None => decoded.extend(["%", part]),
        }
    }
    decoded
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const ALL: [Mark; 4] = [Mark::EmptySegment, Mark::Semicolon, Mark::EncodedSlash, Mark::EncodedPercent];

    #[test]
    fn only_the_path_can_be_ambiguous() {
        for uri in ["/", "/a/b.c", "/a/..b/", "/%E7%96%AB%20x", "/a?next=//b/../c;d%2F", "/a%23b%", "/%41"] {
            assert!(!is_ambiguous(uri.as_bytes(), &[]), "{uri}");
        }
        let dots = ["/a/../b", "/a/./b", "/a/..", "/a/%2E%2e/b", "/a/.%2e?x", "/a/..%3B/b", "/a/..;x/b"];
        let hidden = ["/a/..%2Fb", "/a%2F../b", "/%252e", "/a/%25252e%2e", "/a/%25%32%65", "/a%255C"];
        for uri in
            dots.into_iter().chain(hidden).chain(["", "a", "//a/b", "/a\\b", "/a#b", "/a%5cb", "/a%00"])
        {
            assert!(is_ambiguous(uri.as_bytes(), &[]) && is_ambiguous(uri.as_bytes(), &ALL), "{uri}");
        }
    }

    #[test]
    fn each_mark_is_allowed_by_itself() {
        for (uri, mark) in ["/a//b", "/a;jsessionid=1%3B", "/a/2026%2F17", "/a/100%25"].into_iter().zip(ALL) {
            let others: Vec<Mark> = ALL.into_iter().filter(|other| *other != mark).collect();
            assert!(is_ambiguous(uri.as_bytes(), &others) && !is_ambiguous(uri.as_bytes(), &[mark]), "{uri}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn an_allowed_path_has_no_dot_segment_however_often_it_is_decoded(
            uri in "/(\\.|/|;|%|25|2e|2F|%32|%45|%2e|a|合){0,10}",
        ) {
            let mut path = uri.clone();
            for _ in 0..8 {
                let has_dots = path.split('/').any(|segment| matches!(segment.split(';').next(), Some("." | "..")));
                prop_assert!(!has_dots || is_ambiguous(uri.as_bytes(), &ALL));
                path = percent_encoding::percent_decode_str(&path).decode_utf8_lossy().into_owned();
            }
        }
    }
}
