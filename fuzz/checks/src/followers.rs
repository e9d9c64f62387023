//! A follower that starts on a damaged store, or on a table with other rows.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use futures::executor::block_on;
use muniment_findings_cache::{Follower, Progress};
use muniment_object_store::{FjallTable, Table as _};
use prost::encoding::decode_varint;
use tempfile::TempDir;

use crate::edits::edited;
use crate::fixtures::{choose, chosen, read};
use crate::frames::{FIELD, expand, frame, unfold};
use crate::history::History;
use crate::model::Model;
use crate::stores::results::{READER, Results};
use crate::{Target, fixtures};

const CHECKS: [fn(&Followers, &[u8]) -> bool; 2] = [Followers::check_damage, Followers::check_row];
const DAMAGE: usize = 0;
const ROW: usize = 1;
/// The position of the follower's own state among the rows.
const STATE_ROW: usize = 0;

/// The first byte chooses between files and rows, and the second chooses one of them. The rest is
/// edits to that file, or the value of that row. Without a rest, it is removed.
///
/// An input is accepted if the follower continues the store, and does not rebuild it.
pub struct Followers {
    dir: TempDir,
    /// The files and directories of the earlier ledger's store, by their paths. A directory has no content.
    entries: BTreeMap<PathBuf, Option<Vec<u8>>>,
    /// The keys and values of its table.
    rows: Vec<(Vec<u8>, Vec<u8>)>,
    earlier: Results,
    later: Results,
}

/// How a follower's first round has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Start {
    Continued,
    Rebuilt,
    Failed,
}

impl Target for Followers {
    fn new() -> Self {
        let dir = fixtures::temporary_dir();
        let History { earlier, later } = History::new();
        assert_eq!(start(dir.path(), &earlier), Start::Continued);

        let rows = rows_of(dir.path()).expect("the table is sound");
        let entries = entries_in(dir.path());
        Self { dir, entries, rows, earlier: Results::of(earlier), later: Results::of(later) }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        // A key's first byte says what type its value has, and one row of each type suffices.
        let by_type = BTreeMap::from_iter(self.rows.iter().enumerate().map(|(at, (key, _))| (key[0], at)));
        let rows = by_type.into_values().map(|at| row_seed(at, &self.rows[at].1));

        // Only readers use these files, and the follower writes them again.
        let published = [self.damage_seed("HEAD", &[0, 70, 1]), self.damage_seed("days/", &[0, 9])];
        rows.chain(published).collect()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        vec![
            row_seed(STATE_ROW, &self.rows[STATE_ROW].1[..100]),
            self.damage_seed("table/keyspaces/1/current", &[]),
            self.damage_seed("table/keyspaces/1/tables/", &[0, 70, 1]),
        ]
    }

    fn check(&self, input: &[u8]) -> bool {
        self.restore().expect("the directory is writable");

        let (check, input) = choose(&CHECKS, input);
        check(self, input)
    }
}

impl Followers {
    /// No damage gives a wrong result, and one round repairs it.
    fn check_damage(&self, input: &[u8]) -> bool {
        let files = self.files();
        let ((path, content), edits) = choose(&files, input);
        let damaged =
            if edits.is_empty() { fs::remove_file(path) } else { fs::write(path, edited(content, edits)) };
        damaged.expect("the directory is writable");

        // A reader removes the damaged files that it notices, which tells the follower to write them again.
        assert!(self.earlier.read(self.dir.path()).is_right, "the damage has changed a result");
        let started = start(self.dir.path(), &self.later.model);
        assert_ne!(started, Start::Failed);

        let reading = self.later.read(self.dir.path());
        assert!(reading.is_right && reading.is_stored, "the store was not repaired: {reading:?}");
        started == Start::Continued
    }

    /// The table's checksums are correct, so results may be wrong, unless the follower has rebuilt the store.
    fn check_row(&self, input: &[u8]) -> bool {
        let ((key, genuine), input) = choose(&self.rows, input);
        let value = expand(input);
        let is_genuine = value == *genuine;

        let row = (key.clone(), (!value.is_empty()).then_some(value));
        let changed = open_table(self.dir.path()).and_then(|table| table.change(&mut std::iter::once(row)));
        changed.expect("the table is sound");

        let started = start(self.dir.path(), &self.later.model);
        if started == Start::Failed {
            assert!(self.earlier.read(self.dir.path()).is_right, "a failed round has changed a result");
            return false;
        }

        let reading = self.later.read(self.dir.path());
        if is_genuine || started == Start::Rebuilt {
            assert!(reading.is_right && reading.is_stored, "{started:?}, but {reading:?}");
        }
        started == Start::Continued
    }

    fn files(&self) -> Vec<(&PathBuf, &Vec<u8>)> {
        self.entries.iter().filter_map(|(path, content)| Some((path, content.as_ref()?))).collect()
    }

    /// The input that damages the first file whose path in the store has this prefix.
    fn damage_seed(&self, prefix: &str, edits: &[u8]) -> Vec<u8> {
        let prefix = format!("{}/{prefix}", self.dir.path().display());
        let position = self.files().iter().position(|(path, _)| path.to_string_lossy().starts_with(&prefix));

        chosen(DAMAGE, &chosen(position.expect("the store has such a file"), edits))
    }

    fn restore(&self) -> io::Result<()> {
        fs::remove_dir_all(self.dir.path())?;
        fs::create_dir(self.dir.path())?;

        for (path, content) in &self.entries {
            match content {
                Some(content) => fs::write(path, content)?,
                None => fs::create_dir(path)?,
            }
        }
        Ok(())
    }
}

/// Runs a follower for one round.
fn start(dir: &Path, model: &Model) -> Start {
    let mut follower = Follower::open(dir).expect("it is a store without a follower");

    let mut is_rebuilt = false;
    let mut note = |progress| is_rebuilt |= matches!(progress, Progress::Rebuilding(_));
    match block_on(follower.catch_up(&model.caller(READER), &mut note)) {
        Ok(_) if is_rebuilt => Start::Rebuilt,
        Ok(_) => Start::Continued,
        Err(_) => Start::Failed,
    }
}

fn row_seed(position: usize, value: &[u8]) -> Vec<u8> {
    // A record is a message with its length in front.
    let mut message = value;
    let is_message = decode_varint(&mut message).is_ok_and(|length| length == message.len() as u64);
    let input = if is_message { frame(FIELD, &unfold(message)) } else { value.to_vec() };

    chosen(ROW, &chosen(position, &input))
}

fn open_table(store: &Path) -> io::Result<FjallTable> {
    FjallTable::open(&store.join("table"))
}

fn rows_of(store: &Path) -> io::Result<Vec<(Vec<u8>, Vec<u8>)>> {
    let table = open_table(store)?;

    let mut rows = Vec::new();
    table.snapshot().scan(&[], &mut |key, value| {
        rows.push((key.to_vec(), value.to_vec()));
        true
    })?;
    Ok(rows)
}

fn entries_in(dir: &Path) -> BTreeMap<PathBuf, Option<Vec<u8>>> {
    let mut entries = BTreeMap::new();

    for entry in fs::read_dir(dir).expect("the directory is readable") {
        let path = entry.expect("the directory is readable").path();
        if path.is_dir() {
            entries.extend(entries_in(&path));
            entries.insert(path, None);
        } else {
            entries.insert(path.clone(), Some(read(path)));
        }
    }
    entries
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frames::varint;

    /// The first byte of the keys under which exchanges are filed by day.
    const SLOTS: u8 = 9;

    #[test]
    fn a_slot_of_too_many_days_makes_the_follower_rebuild() {
        let target = Followers::new();

        // Its two leaves are followed by its first and last day.
        let is_folded_pair = |(key, value): &(Vec<u8>, Vec<u8>)| key[0] == SLOTS && value[0] == 2;
        let position = target.rows.iter().position(is_folded_pair).unwrap();
        let slot = [&target.rows[position].1[..3], &varint(0), &varint(100_000)].concat();

        assert!(!target.check(&row_seed(position, &slot)));
    }
}
