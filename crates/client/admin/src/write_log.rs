//! Reads the lines in which members log who wrote which leaves, as text or JSON, and as journald wraps them.

use std::io::{self, BufRead, Read as _};
use std::ops::RangeInclusive;

use data_encoding::HEXLOWER_PERMISSIVE;
use muniment_core::{BureauNumber, Hash};

/// The lines' log target.
const TARGET: &str = "muniment_service::write_log";
/// The rest of a longer line is read as another one. A member's own lines are shorter.
const LINE_BYTES_MAX: u64 = 1 << 20;

/// Sets of leaves, as sorted ranges that do not touch.
#[derive(Debug, Default, PartialEq)]
pub struct Leaves(Vec<RangeInclusive<u64>>);

impl Leaves {
    /// Whether a range has the leaf.
    #[must_use]
    pub fn contains(&self, leaf: u64) -> bool {
        let position = self.0.partition_point(|range| *range.end() < leaf);
        self.0.get(position).is_some_and(|range| range.contains(&leaf))
    }

    /// The lowest leaf.
    #[must_use]
    pub fn first(&self) -> Option<u64> {
        self.0.first().map(|range| *range.start())
    }

    fn merge(&mut self) {
        self.0.sort_unstable_by_key(|range| *range.start());
        self.0.dedup_by(|next, last| {
            let touches = *next.start() <= last.end().saturating_add(1);
            if touches {
                *last = *last.start()..=*last.end().max(next.end());
            }
            touches
        });
    }
}

/// What some logs say about one bureau's leaves.
#[derive(Debug, Default)]
pub struct Logged {
    /// Written with the key that is looked for, or forwarded with it.
    pub with_key: Leaves,
    /// Written with any known key.
    pub with_any: Leaves,
}

impl Logged {
    /// Returns whether the log names any writer of the bureau.
    pub fn read(&mut self, mut log: impl BufRead, (bureau, key): (BureauNumber, Hash)) -> io::Result<bool> {
        let before = self.with_any.0.len();

        let mut line = Vec::new();
        while log.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? > 0 {
            // A line without its end may have lost digits.
            let text = without_colours(&String::from_utf8_lossy(&line));
            if let Some((keys, leaves)) = parse(&text, bureau).filter(|_| line.ends_with(b"\n")) {
                let is_wanted = keys.contains(&Some(key));
                self.with_key.0.extend(leaves.iter().filter(|_| is_wanted).cloned());
                self.with_any.0.extend(leaves.into_iter().filter(|_| is_wanted || keys[0].is_some()));
            }
            line.clear();
        }

        let has_lines = self.with_any.0.len() > before;
        self.with_key.merge();
        self.with_any.merge();
        Ok(has_lines)
    }
}

/// Removes what a member adds on a terminal, also as JSON escapes it.
fn without_colours(line: &str) -> String {
    let line = line.replace("\\u001b", "\x1b");
    let mut parts = line.split('\x1b');
    parts
        .next()
        .into_iter()
        .chain(parts.map(|part| part.split_once('m').map_or(part, |(_, rest)| rest)))
        .collect()
}

/// The caller's key, the replica's, and the leaves.
type Line = ([Option<Hash>; 2], Vec<RangeInclusive<u64>>);

fn parse(line: &str, bureau: BureauNumber) -> Option<Line> {
    // A container runtime marks a line that it has split with `P`. It may end in half a number.
    if line.contains(" stderr P ") {
        return None;
    }
    // A warning can quote what a caller chose.
    let is_info = line.find("INFO").is_some_and(|info| line.find("WARN").is_none_or(|warn| info < warn));
    if !line.contains(TARGET) || !is_info {
        return None;
    }

    // A caller's name has a slash, so it is never taken for a field's.
    let words =
        line.split(|character: char| !character.is_ascii_alphanumeric() && !"_-,./".contains(character));
    let words: Vec<&str> = words.map(|word| word.trim_matches(',')).filter(|word| !word.is_empty()).collect();
    let field = |name: &str| words.windows(2).rfind(|pair| pair[0] == name).map(|pair| pair[1]);

    field("bureau")?.parse::<u32>().ok().filter(|number| bureau.0 == *number)?;

    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse().ok()?..=last.parse().ok()?).filter(|range| !range.is_empty())
    };
    let leaves = field("leaves")?.split(',').map(range).collect::<Option<_>>()?;
    let key = |name| Some(Hash(HEXLOWER_PERMISSIVE.decode(field(name)?.as_bytes()).ok()?.try_into().ok()?));
    Some((["key", "replica_key"].map(key), leaves))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    const KEY: Hash = Hash([0xab; 32]);

    fn read(log: &str) -> Logged {
        let mut logged = Logged::default();
        logged.read(log.as_bytes(), (BureauNumber(1), KEY)).unwrap();
        logged
    }

    fn line(fields: &str) -> String {
        format!("2026-12-30T10:00:00.1Z  INFO {TARGET}: wrote {fields}\n")
    }

    #[test]
    fn text_json_and_journal_give_the_same_leaves() {
        let text = line(&format!("bureau=1 caller=\"client/leaves\" key={KEY} leaves=3-5,9"));
        let fields = json!({"message": "wrote", "bureau": 1, "caller": "\"client/key\"", "key": KEY.to_string(), "leaves": "3-5,9"});
        let json = json!({"level": "INFO", "fields": fields, "target": TARGET}).to_string();
        let journal = json!({"MESSAGE": json, "_PID": "7"}).to_string();
        for log in [
            text.replace('\n', "\r\n"),
            format!("Dec 30 host munimentd[7]: {text}"),
            json + "\n",
            journal + "\n",
            text.replace("bureau=", "\x1b[3mbureau\x1b[0m\x1b[2m=\x1b[0m"),
            text.replace("leaves=", "\\u001b[3mleaves\\u001b[0m="),
            format!(
                "2026-12-30T10:00:00Z stderr P {}2026-12-30T10:00:00Z stderr F {text}",
                text.replace(",9", ",1")
            ),
        ] {
            assert_eq!(read(&log).with_key, Leaves(vec![3..=5, 9..=9]), "{log}");
        }
    }

    #[test]
    fn only_whole_lines_of_the_bureau_name_a_writer() {
        let other = Hash([1; 32]);
        let lines = [
            format!("bureau=1 key={other} leaves=1"),
            format!("bureau=1 key={other} replica=127.0.0.1:9 replica_key={KEY} leaves=2"),
            format!("bureau=1 replica_key={other} leaves=3"),
            format!("bureau=2 key={KEY} leaves=4"),
            format!("bureau=1 key={KEY} leaves=5"),
        ];
        let logged = read(lines.map(|fields| line(&fields)).concat().trim_end());
        assert_eq!(logged.with_key, Leaves(Vec::from_iter(std::iter::once(2..=2))));
        assert_eq!(logged.with_any, Leaves(Vec::from_iter(std::iter::once(1..=2))));
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_leaf_is_found_if_some_range_has_it(ranges in prop::collection::vec((0..40_u64, 0..5_u64), 0..9), noise in "[0-9,= a-z-]{0,30}") {
            let of_range = |(first, more): &(u64, u64)| line(&format!("bureau=1 key={KEY} leaves={first}-{}", first + more));
            let logged = read(&(ranges.iter().map(of_range).collect::<String>() + &line(&format!("bureau=1 leaves={noise}"))));
            for leaf in 0..50 {
                let expected = ranges.iter().any(|(first, more)| (*first..=first + more).contains(&leaf));
                prop_assert_eq!(logged.with_key.contains(leaf), expected);
            }
        }
    }
}
