//! A flipped bit in any file of `state/` gives an error or changes nothing.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::Suite;
use muniment_object_store::{Engine as _, Fjall, FjallTable};
use muniment_state_machine::state::entities::Licence;
use muniment_storage::FileDisk;

use crate::fixture::PROVIDER;
use crate::member::{Member, copy_dir, files_below};

/// Flips for each kind of file. `MUNIMENT_FLIPS` sets another number.
const FLIPS: u64 = 12;

fn kind_of(path: &Path) -> String {
    let shape = |part: &str| {
        if part.ends_with(|it: char| it.is_ascii_digit()) && !part.starts_with('v') {
            "N".to_owned()
        } else {
            part.replace(|it: char| it.is_ascii_digit(), "")
        }
    };
    let parts: Vec<&str> = path.iter().map(|part| part.to_str().unwrap()).collect();
    // fjall's own keyspace is number 0.
    let is_meta = parts.windows(2).any(|pair| pair == ["keyspaces", "0"]);
    let last = if parts.contains(&"dumps") { "dump".to_owned() } else { shape(parts[parts.len() - 1]) };
    format!("{}{last}", if is_meta { "meta " } else { "" })
}

#[test]
fn a_flipped_bit_never_changes_an_object_or_the_digest() {
    let flips = std::env::var("MUNIMENT_FLIPS").map_or(FLIPS, |flips| flips.parse().unwrap());
    let mut member = Member::new();
    for _ in 0..3 {
        member.apply();
        member.spill(true, true);
    }
    member.restart();
    member.ledger = None;
    let (state, digest, expected) =
        (member.dir.path().join("state"), member.digest(), member.scene.ledger.view());
    let mut kinds = BTreeMap::<String, Vec<PathBuf>>::new();
    for file in files_below(&state).into_iter().filter(|file| fs::metadata(file).unwrap().len() > 0) {
        let file = file.strip_prefix(member.dir.path()).unwrap().to_owned();
        kinds.entry(kind_of(&file)).or_default().push(file);
    }
    for kind in ["dump", "N", "current", "v", "meta N", "meta current", "meta v", "version"] {
        assert!(kinds.contains_key(kind), "no {kind} in {kinds:?}");
    }
    let mut errors = 0;
    for (kind, files, flip) in
        kinds.iter().flat_map(|(kind, files)| (0..flips).map(move |flip| (kind, files, flip)))
    {
        let copy = tempfile::tempdir().unwrap();
        copy_dir(&state, &copy.path().join("state"));
        let random = Suite::Blake3.hash(&[kind.as_bytes(), &flip.to_be_bytes()]).0;
        let name = &files[usize::from(random[0]) % files.len()];
        let file = fs::File::options().read(true).write(true).open(copy.path().join(name)).unwrap();
        // Every other flip is near the end, where a table has its index and its table of contents.
        let length = file.metadata().unwrap().len();
        let range = if flip % 2 == 0 { length } else { length.min(400) };
        let (offset, mut byte) =
            (length - 1 - u64::from_be_bytes(*random.last_chunk().unwrap()) % range, [0]);
        file.read_exact_at(&mut byte, offset).unwrap();
        file.write_all_at(&[byte[0] ^ 1 << (random[1] % 8)], offset).unwrap();

        let Ok(resumed) = member.resume_in(copy.path()) else {
            errors += 1;
            continue;
        };
        let (view, place) = (resumed.unwrap().ledger.view(), format!("byte {offset} of {}", name.display()));
        for key in (0..610).map(|licence| (PROVIDER.to_owned(), format!("licence:food/{licence}"))) {
            let [found, expected] =
                [&view, &expected].map(|view| view.read(|state| state.get::<Licence>(&key).cloned()));
            assert!(found.is_err() || found == expected, "{place}: {found:?}");
        }
        errors += u64::from(view.digest().inspect(|found| assert_eq!(*found, digest, "{place}")).is_err());
    }
    assert!(errors > flips, "only {errors} flips were noticed");
}

#[test]
fn a_damaged_count_of_sections_is_refused_before_it_is_allocated() {
    let mut member = Member::new();
    for _ in 0..2 {
        member.apply();
        member.spill(true, true);
    }
    member.ledger = None;
    let table = files_below(&member.dir.path().join("state/1/objects/keyspaces/1/tables")).remove(0);
    let mut bytes = fs::read(&table).unwrap();
    let magic = bytes.windows(4).rposition(|it| it == b"TOC!").unwrap();
    bytes[magic + 7] ^= 0x80;
    fs::write(&table, bytes).unwrap();
    assert!(member.resume().unwrap_err().contains(&format!("{} is damaged", table.display())));
}

/// A closed table with one file of rows.
fn filled_table() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let mut rows = (0..=u8::MAX).map(|key| (vec![key], Some(vec![key; 1_000])));

    FjallTable::open(dir.path()).unwrap().change(&mut rows).unwrap();
    dir
}

#[test]
fn a_table_without_its_journal_is_refused() {
    let dir = filled_table();
    fs::remove_file(dir.path().join("0.jnl")).unwrap();

    assert!(FjallTable::open(dir.path()).err().unwrap().to_string().contains("journal"));
}

#[test]
fn damage_that_only_a_compaction_reads_is_reported_as_such() {
    let dir = filled_table();
    let path = files_below(&dir.path().join("keyspaces/1/tables")).remove(0);
    fs::File::options().write(true).open(path).unwrap().write_all_at(b"damage", 100).unwrap();

    let table = FjallTable::open(dir.path()).unwrap();
    let change = |_| table.change(&mut [0, u8::MAX].map(|key| (vec![key], None)).into_iter());
    let error = (0..100).try_for_each(change).unwrap_err();

    assert_eq!(error.kind(), ErrorKind::Other, "{error}");
}

#[test]
fn many_ingestions_leave_few_tables_and_the_newest_rows() {
    let (dir, disk) = (tempfile::tempdir().unwrap(), Arc::new(FileDisk) as _);
    let table = Fjall.open(&disk, dir.path()).unwrap();
    let rows = |round: u8| (0..=u8::MAX).map(move |key| (vec![key], vec![round; 100]));
    table.ingest(&mut rows(0)).unwrap();
    let first = table.snapshot();
    (1..100).for_each(|round| table.ingest(&mut rows(round)).unwrap());
    assert_eq!(first.get(&[7]).unwrap(), Some(vec![0; 100]));
    drop((first, table));
    assert_eq!(Fjall.open(&disk, dir.path()).unwrap().snapshot().get(&[7]).unwrap(), Some(vec![99; 100]));
    assert!(files_below(&dir.path().join("keyspaces/1/tables")).len() < 30);
}
