//! The scope of a department: the party names of its bureau for which it acts (`docs/operate/departments.md`).

use std::fmt::{self, Write as _};
use std::sync::Arc;

use thiserror::Error;

use crate::Suite;
use crate::parties::{Entry, EntryError};
use crate::record::is_import_stream;

/// The most entries in a scope. However they are spelled, they then take at most 1,511 of a SPIFFE ID's 2,048 bytes.
pub const ENTRIES_MAX: usize = 8;
/// The segment of a SPIFFE ID that follows the name, and precedes the entries.
pub const URI_SEGMENT: &str = "acts-for";
/// With this header a caller narrows its own scope, and a node confirms that it has applied that scope.
pub const HEADER: &str = "muniment-acts-for";
/// Precedes the scope in the message of every refusal for it. Importers tell such a refusal by these words.
pub const REFUSAL: &str = "the caller acts only for";
/// The actor's system in what a console's staff write. A department's other certificates cannot state it.
pub const CONSOLE_SYSTEM: &str = "system:console";
/// How many letters of an importer's stream depend on its certificate's name.
const IMPORT_LETTERS: usize = 8;

/// Names, and prefixes that end in `*`. It is never empty, and cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ActsFor(Arc<[String]>);

/// Why some texts are no scope.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ActsForError {
    /// There are too few or too many.
    #[error("a scope has 1 to {ENTRIES_MAX} names: use a prefix for more, as in org:hefei-health-*")]
    Count,
    /// One is neither a name nor a prefix.
    #[error("{0:.80?} is no party's name or prefix: {1}")]
    Entry(String, EntryError),
    /// The encoded form is wrong.
    #[error(
        "in a scope, write each byte but letters, digits, `.` and `-` as `_` and two capital hexadecimal digits, as in \
         org_3Ahefei-health"
    )]
    Encoding,
}

impl ActsFor {
    /// The scope with these entries, in any order.
    ///
    /// # Errors
    /// [`ActsForError`].
    pub fn new(entries: impl IntoIterator<Item = impl Into<String>>) -> Result<Self, ActsForError> {
        let mut entries: Vec<String> = entries.into_iter().map(Into::into).collect();
        entries.sort_unstable();
        entries.dedup();

        if !(1..=ENTRIES_MAX).contains(&entries.len()) {
            return Err(ActsForError::Count);
        }
        for entry in &entries {
            Entry(entry).check().map_err(|error| ActsForError::Entry(entry.clone(), error))?;
        }
        Ok(Self(entries.into()))
    }

    /// Its entries, ascending.
    #[must_use]
    pub fn entries(&self) -> &[String] {
        &self.0
    }

    /// Its names, unless it has a prefix. No index finds the names under one.
    #[must_use]
    pub fn names(&self) -> Option<&[String]> {
        self.0.iter().all(|entry| Entry(entry).prefix().is_none()).then_some(&self.0)
    }

    /// Whether an entry matches a name. The name is the department's only if its bureau also owns it.
    #[must_use]
    pub fn covers(&self, name: &str) -> bool {
        self.0.iter().any(|entry| Entry(entry).covers(name))
    }

    /// Whether it covers every name that another scope does.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        // No name has a `*`, so only a prefix can cover another prefix's text.
        other.0.iter().all(|entry| self.covers(entry))
    }

    /// The entries as segments of a SPIFFE ID, with `/` between them.
    #[must_use]
    pub fn encode(&self) -> String {
        Vec::from_iter(self.0.iter().map(|entry| escaped(entry))).join("/")
    }

    /// Reverses [`Self::encode`]. The entries may have any order.
    ///
    /// # Errors
    /// [`ActsForError`].
    pub fn decode(segments: &str) -> Result<Self, ActsForError> {
        let entries: Option<Vec<String>> = segments.split('/').map(unescaped).collect();
        Self::new(entries.ok_or(ActsForError::Encoding)?)
    }

    /// Splits a SPIFFE ID into the part up to its name, and its scope if it has one.
    ///
    /// # Errors
    /// If the scope is invalid. The other part is not checked.
    pub fn split_uri(uri: &str) -> Result<(&str, Option<Self>), ActsForError> {
        // Two slashes precede the trust domain, and one each the role and the name.
        let Some((name_end, _)) = uri.match_indices('/').nth(4) else { return Ok((uri, None)) };
        let (id, rest) = uri.split_at(name_end);

        match rest[1..].split_once('/') {
            Some((URI_SEGMENT, segments)) => Ok((id, Some(Self::decode(segments)?))),
            _ => Ok((uri, None)),
        }
    }
}

impl fmt::Display for ActsFor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join(", "))
    }
}

fn escaped(entry: &str) -> String {
    let mut segment = String::new();

    for byte in entry.bytes() {
        if byte.is_ascii_alphanumeric() || b".-".contains(&byte) {
            segment.push(byte.into());
        } else {
            write!(segment, "_{byte:02X}").expect("a string takes any text");
        }
    }
    segment
}

fn unescaped(segment: &str) -> Option<String> {
    let mut parts = segment.split('_');
    let mut bytes = parts.next()?.as_bytes().to_vec();

    for part in parts {
        let (digits, plain) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend_from_slice(plain.as_bytes());
    }
    String::from_utf8(bytes).ok().filter(|entry| escaped(entry) == segment)
}

/// How the streams of a scoped certificate with this name begin. Its name outlasts a change of its scope.
#[must_use]
pub fn stream_prefix(certificate_name: &str) -> String {
    format!("department/{certificate_name}/")
}

/// The same for its importer's streams, which must have the form of [`is_import_stream`].
#[must_use]
pub fn import_stream_prefix(certificate_name: &str) -> String {
    let hash = Suite::Sha256.hash(&[b"muniment/v1/department-stream\0", certificate_name.as_bytes()]);
    let letters = hash.0[..IMPORT_LETTERS].iter().map(|byte| char::from(b'a' + byte % 16));

    format!("import-{}", String::from_iter(letters))
}

/// Whether a scoped certificate may write to a stream. A position that it takes suppresses any other record there.
#[must_use]
pub fn owns_stream(certificate_name: &str, id: &str) -> bool {
    let prefix = if is_import_stream(id) { import_stream_prefix } else { stream_prefix };
    id.starts_with(&prefix(certificate_name))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn scope(entries: &[&str]) -> ActsFor {
        ActsFor::new(entries.iter().copied()).unwrap()
    }

    #[test]
    fn a_scope_follows_the_name_in_an_id() {
        let uri = "spiffe://hefei.example/client/acts-for/acts-for/xroad_3ADEV_2FGOV_2F_2A/org_3Ahealth";
        let expected = scope(&["org:health", "xroad:DEV/GOV/*"]);
        assert_eq!(ActsFor::split_uri(uri), Ok(("spiffe://hefei.example/client/acts-for", Some(expected))));

        for wrong in ["", "org_3ahealth", "org:health", "org_3Ahealth/", "_6Frg_3Ahealth", "health", "_2A"] {
            let uri = format!("spiffe://hefei.example/client/health/acts-for/{wrong}");
            assert!(ActsFor::split_uri(&uri).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_scope_includes_only_narrower_ones() {
        let wide = scope(&["org:health-*", "org:cdc"]);

        assert!(wide.includes(&scope(&["org:health-north-*", "org:health-1", "org:cdc"])));
        for wider in ["org:health*", "org:cdc*", "org:police"] {
            assert!(!wide.includes(&scope(&["org:cdc", wider])), "{wider}");
        }
    }

    #[test]
    fn a_certificate_owns_only_the_streams_of_its_name() {
        let import = |name| format!("{}abcdefgh", import_stream_prefix(name));

        assert!(
            owns_stream("health", "department/health/outbox") && owns_stream("health", &import("health"))
        );
        for other in ["outbox", "department/health-2/outbox", &import("police")] {
            assert!(!owns_stream("health", other), "{other}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            rng_seed: RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn any_text_survives_its_encoding(entry in "\\PC{0,12}") {
            prop_assert_eq!(unescaped(&escaped(&entry)), Some(entry));
        }

        #[test]
        fn a_segment_is_refused_or_is_the_only_spelling(segment in "org_3A[a_35F+é]{0,6}") {
            if let Ok(decoded) = ActsFor::decode(&segment) {
                prop_assert_eq!(decoded.encode(), segment);
            }
        }
    }
}
