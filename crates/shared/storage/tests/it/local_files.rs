//! A start recovers from damage in any one of the files that no other member has.

use std::fs;
use std::path::{Path, PathBuf};

use muniment_core::Suite;
use muniment_storage::ledger::{CheckpointAges, OpenLedger};
use muniment_storage::{DataDir, SideFile};

use crate::support::{append, batch, check_all, data_dir, flip, open_ledger, recovery_point, state_after};

const SUITE: Suite = Suite::Blake3;
const BATCHES: u64 = 30;
/// The batches with a state dump: the snapshot's and the newest.
const DUMPS: [u64; 2] = [14, 20];
const SIDE_FILES: [(SideFile, &[u8]); 2] =
    [(SideFile::Vote, b"node 2 in term 7"), (SideFile::DurableStates, b"node 3: 40")];

/// Opens the ledger and replays the batches after its state dump.
fn open(data: &DataDir) -> OpenLedger {
    let mut opened = open_ledger(data).unwrap();
    let dumped = opened
        .state
        .as_ref()
        .map(|dumped| (dumped.reference.position.log_index.0, crate::support::content(dumped)));
    if let Some((number, state)) = dumped.clone() {
        assert_eq!(state, state_after(number));
    }
    let first = dumped.map_or(1, |(number, _)| number + 1);
    for number in first..=BATCHES {
        append(&mut opened.writer, &batch(SUITE, number, 2)).unwrap();
    }
    opened
}

/// Builds a ledger with every kind of local file.
fn build(dir: &Path) {
    let data = data_dir(dir);
    for (file, content) in SIDE_FILES {
        data.store(file, content).unwrap();
    }
    let mut opened = open_ledger(&data).unwrap();
    opened.checkpoints.set_ages(CheckpointAges { all_s: 5, minute_s: 1, minutes_s: 10, hour_s: 10 });
    for number in 1..=BATCHES {
        append(&mut opened.writer, &batch(SUITE, number, 2)).unwrap();
        opened.checkpoints.append(opened.writer.size(), &crate::thinning::note_of(number)).unwrap();
        if number == DUMPS[0] {
            crate::support::snapshot(&opened.writer, number, true);
        } else {
            recovery_point(&opened.writer, number, DUMPS.contains(&number)).unwrap();
        }
    }
}

fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let (path, target) = (entry.path(), to.join(entry.file_name()));
        if path.is_dir() { copy_dir(&path, &target) } else { fs::copy(path, target).map(|_| ()).unwrap() }
    }
}

/// Names of the files below a directory that no other member has.
fn local_files(dir: &Path) -> Vec<String> {
    let duplicated = ["identity", "VOTE", "PROMISES"].map(str::to_owned);
    let mut names = [duplicated.clone(), duplicated.map(|name| format!("{name}.copy"))].concat();
    for below in [
        "ledger",
        "ledger/world",
        "ledger/checkpoints",
        "ledger/checkpoints/minutes",
        "ledger/checkpoints/for-ever",
    ] {
        let files = fs::read_dir(dir.join(below)).unwrap().map(|entry| entry.unwrap().path());
        let files = files.filter(|path| path.is_file());
        names.extend(files.map(|path: PathBuf| path.strip_prefix(dir).unwrap().display().to_string()));
    }
    names
}

type Damage = (&'static str, fn(&Path));

const DAMAGES: [Damage; 4] = [
    ("with 256 MiB of nothing behind it", |path| {
        fs::OpenOptions::new().write(true).open(path).unwrap().set_len(1 << 28).unwrap();
    }),
    ("lost", |path| fs::remove_file(path).unwrap()),
    ("cut in the middle", |path| {
        let bytes = fs::read(path).unwrap();
        fs::write(path, &bytes[..bytes.len() / 2]).unwrap();
    }),
    ("with a changed byte", |path| flip(path, fs::read(path).unwrap().len() / 2)),
];

#[test]
fn a_start_recovers_from_damage_in_any_local_file() {
    let built = tempfile::tempdir().unwrap();
    build(built.path());
    let names = local_files(built.path());
    let has = |part: &str| names.iter().filter(|name| name.contains(part)).count();
    assert_eq!((has("/CURRENT"), has("/DERIVING"), has("/world/")), (2, 2, 2), "{names:?}");
    assert!(has("/minutes/") > 0 && has("/for-ever/") > 0 && has("/checkpoints/0") > 1, "{names:?}");
    let root = open(&data_dir(built.path())).writer.root();
    let snapshot_suffix = format!("{:016x}", DUMPS[0]);
    for name in &names {
        // Damage to a copy, or to a dump older than the one in use, is not reported.
        let is_reported = !name.ends_with(".copy") && !name.ends_with(&snapshot_suffix);
        for (what, damage) in DAMAGES {
            // A checkpoint segment is silently truncated after its last valid frame.
            let is_reported =
                is_reported && !(what.starts_with("with 256 MiB") && name.contains("/checkpoints/"));
            let dir = tempfile::tempdir().unwrap();
            copy_dir(built.path(), dir.path());
            damage(&dir.path().join(name));
            let data = data_dir(dir.path());
            let mut opened = open(&data);
            assert_eq!(opened.writer.root(), root, "{name} {what}");
            for (file, content) in SIDE_FILES {
                assert_eq!(data.load(file).unwrap().as_deref(), Some(content), "{name} {what}");
            }
            let repairs = [data.repairs(), opened.view.repairs()].concat().join("\n");
            assert_eq!(repairs.contains(name.as_str()), is_reported, "{name} {what}: {repairs:?}");

            // The ledger continues normally. Afterwards only the snapshot's dump can still be damaged.
            append(&mut opened.writer, &batch(SUITE, BATCHES + 1, 2)).unwrap();
            let size = opened.writer.size();
            opened.checkpoints.append(size, b"the next note").unwrap();
            recovery_point(&opened.writer, BATCHES + 1, true).unwrap();
            drop((opened, data));
            let findings = check_all(dir.path()).findings;
            assert_eq!(findings.is_empty(), !name.ends_with(&snapshot_suffix), "{name} {what}: {findings:?}");
            let data = data_dir(dir.path());
            let again = open_ledger(&data).unwrap();
            assert_eq!((data.repairs(), again.view.repairs()), (&[][..], &[][..]), "{name} {what}");
            assert_eq!(again.checkpoints.latest().unwrap().unwrap(), (size, b"the next note".to_vec()));
        }
    }
}

/// Otherwise an old file that someone restored would be used, and the evidence would be truncated to it.
#[test]
fn the_newer_of_a_file_and_its_copy_is_used() {
    let built = tempfile::tempdir().unwrap();
    build(built.path());
    let current = built.path().join("ledger/CURRENT");
    let size = open(&data_dir(built.path())).view.size();
    // The pending snapshot has the same format, and is older.
    fs::copy(built.path().join("ledger/DERIVING"), &current).unwrap();
    let data = data_dir(built.path());
    assert!(data.repairs()[0].contains("CURRENT: it is older than its copy"), "{:?}", data.repairs());
    assert_eq!(open(&data).view.size(), size);
    drop(data);
    // If both are lost or old, the certified snapshot is used. The log reaches back to it.
    for name in ["CURRENT", "CURRENT.copy"] {
        fs::remove_file(built.path().join("ledger").join(name)).unwrap();
    }
    fs::rename(built.path().join("ledger/DERIVING"), built.path().join("ledger/DERIVED")).unwrap();
    let data = data_dir(built.path());
    assert!(
        data.repairs().concat().contains("CURRENT: it is missing or older than DERIVED"),
        "{:?}",
        data.repairs()
    );
    let opened = open(&data);
    recovery_point(&opened.writer, BATCHES, false).unwrap();
    assert_eq!(opened.view.size(), size);
}

/// Otherwise the member would exit at every start.
#[test]
fn a_file_in_the_place_of_a_directory_is_put_aside() {
    let built = tempfile::tempdir().unwrap();
    build(built.path());
    let root = open(&data_dir(built.path())).writer.root();
    for name in ["damaged", "ledger.incoming", "ledger.repair", "ledger/records/permanent", "ledger/tree/99"]
    {
        let path = built.path().join(name);
        drop(fs::remove_dir_all(&path));
        fs::write(&path, "?").unwrap();
        let data = data_dir(built.path());
        let opened = open(&data);
        assert_eq!(opened.writer.root(), root, "{name}");
        assert_eq!(data.repairs().len() + opened.view.repairs().len(), 1, "{name}");
        assert_eq!(fs::read_to_string(path.with_added_extension("aside")).unwrap(), "?");
    }
    // A directory in the place of a duplicated file is handled too.
    fs::remove_file(built.path().join("identity")).unwrap();
    fs::create_dir(built.path().join("identity")).unwrap();
    assert!(data_dir(built.path()).repairs()[0].contains("identity"));
    // A dangling link counts as a lost file, which another member can supply.
    let stubs = built.path().join("ledger/stubs/0000");
    fs::remove_file(&stubs).unwrap();
    std::os::unix::fs::symlink("/nowhere", &stubs).unwrap();
    let data = data_dir(built.path());
    let error = open_ledger(&data).unwrap_err();
    assert!(error.to_string().contains("it has 0 bytes"), "{error}");
}
