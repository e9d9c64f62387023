//! The names of the streams that an import writes to. They are derived from the import key.

use crate::department::Department;
use crate::key::{ImportKey, Name, letters};

/// The number of streams that all imports with one key share. A whole ledger tracks some 50,000 at a time.
const STREAMS: u16 = 4_096;
/// The number of further streams in each set of [`Streams::for_lookups`].
const LOOKUP_STREAMS: u16 = 256;
/// The same two for a department. With these, 50 departments fit into a bureau's share of a ledger of 32.
const DEPARTMENT_STREAMS: u16 = 16;
const DEPARTMENT_LOOKUP_STREAMS: u16 = 4;
/// A department's streams for files are one of so many sets, which fill the upper half of the numbers.
const DEPARTMENT_SETS: u16 = 2_048;
const FIRST_OF_DEPARTMENT: u16 = DEPARTMENT_SETS * DEPARTMENT_STREAMS;
/// A stream's name is this prefix and `STREAM_BYTES` bytes of a keyed hash, as [`letters`]. The rules
/// recognise import streams by that form.
const STREAM_PREFIX: &str = "import-";
const STREAM_BYTES: usize = 8;

pub(crate) struct Streams {
    pub(crate) key: ImportKey,
    pub(crate) department: Option<Department>,
}

impl Streams {
    /// The stream for the rows of a file that begins with this event.
    pub(crate) fn for_file(&self, first: &Name) -> String {
        let [high, low, ..] = self.key.name(b"file", first);
        self.file_stream(u16::from_be_bytes([high, low]) % self.count())
    }

    /// All streams that [`Self::for_file`] chooses from.
    pub(crate) fn for_files(&self) -> impl Iterator<Item = String> {
        (0..self.count()).map(|number| self.file_stream(number))
    }

    /// A stream for rows that were looked up. A key that was not accepted yet has a set of its own, so that
    /// its records do not make it pass as the key of earlier imports.
    pub(crate) fn for_lookups(&self, random: u8, is_accepted: bool) -> String {
        let first = if is_accepted { STREAMS } else { STREAMS + LOOKUP_STREAMS };
        let count = if self.department.is_some() { DEPARTMENT_LOOKUP_STREAMS } else { LOOKUP_STREAMS };

        self.named(first + u16::from(random) % count)
    }

    /// The streams that the key writes to only after it was accepted: the whole bureau's, and a department's under
    /// any names.
    pub(crate) fn accepted(&self) -> impl Iterator<Item = String> {
        let lookups = STREAMS..STREAMS + LOOKUP_STREAMS;
        let of_bureau = (0..lookups.end).map(|number| self.unprefixed(number));
        let of_department =
            lookups.chain(FIRST_OF_DEPARTMENT..=u16::MAX).filter(|_| self.department.is_some());

        of_bureau.chain(of_department.map(|number| self.named(number)))
    }

    const fn count(&self) -> u16 {
        if self.department.is_some() { DEPARTMENT_STREAMS } else { STREAMS }
    }

    /// Such a stream continues after its last readable record. A department whose names have changed may not read
    /// all of them, and would use their positions again. So its names choose its set of streams.
    fn file_stream(&self, number: u16) -> String {
        let Some(department) = &self.department else { return self.named(number) };

        let [high, low, ..] = self.key.name(b"stream set", &department.view);
        let set = u16::from_be_bytes([high, low]) % DEPARTMENT_SETS;
        self.named(FIRST_OF_DEPARTMENT + set * DEPARTMENT_STREAMS + number)
    }

    fn named(&self, number: u16) -> String {
        let prefix = self.department.as_ref().map_or("", |department| &department.stream_prefix);
        format!("{prefix}{}", &self.unprefixed(number)[prefix.len()..])
    }

    fn unprefixed(&self, number: u16) -> String {
        let hash = self.key.name(b"stream", &number.to_be_bytes());
        format!("{STREAM_PREFIX}{}", letters(&hash[..STREAM_BYTES]))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use muniment_core::acts_for::{import_stream_prefix, owns_stream};
    use muniment_core::record::is_import_stream;

    use super::*;

    fn streams(view: &str) -> Streams {
        let department = Department { stream_prefix: import_stream_prefix("health"), view: view.into() };
        Streams { key: ImportKey([1; 32]), department: Some(department) }
    }

    #[test]
    fn a_department_has_24_streams_of_its_own() {
        let streams = &streams("org:health");
        let lookups = (0..=u8::MAX)
            .flat_map(|number| [true, false].map(|is_accepted| streams.for_lookups(number, is_accepted)));
        let names: HashSet<String> = streams.for_files().chain(lookups).collect();

        assert_eq!(names.len(), 24);
        assert!(names.iter().all(|name| is_import_stream(name) && owns_stream("health", name)));
    }

    #[test]
    fn under_other_names_it_recognises_its_earlier_streams_but_continues_none() {
        let earlier: HashSet<String> = streams("org:health").for_files().collect();
        let later = streams("org:cdc");

        assert!(earlier.is_subset(&later.accepted().collect()));
        assert!(earlier.is_disjoint(&later.for_files().collect()));
    }
}
