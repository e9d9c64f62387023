//! `muniment demo`: its story, its scenes' steps, its totals for synthetic and real records, and its findings
//! when a byte of a file is changed between scenes.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::inputs::{public_data, synthetic};
use crate::ledger::munimentd;
use crate::muniment::{copy_dir, demo, demo_dir, ended, print_note};

const SYNTHETIC: &str = "3070 rows, 3070 leaves, 2985 authorised, 5 A01, 5 exchange ids used 2 times, \
                       90 of 90 violations found, 0 false positives, 0 lost";
const XROAD: &str = "5230 rows, 5230 leaves, 3810 authorised, 1420 A01, no exchange id used twice, 0 lost";

/// Runs the demo on the real records if they are available, otherwise on synthetic ones. Returns its output
/// and the expected totals.
fn demo_of_records(dir: &Path, more: &[&str]) -> (crate::muniment::Ended, &'static str) {
    let input = public_data("xroad_opmon_records.jsonl.gz");
    let mut arguments: Vec<&OsStr> = more.iter().map(OsStr::new).collect();
    if let Some(input) = &input {
        arguments.extend(["--input".as_ref(), input.as_os_str()]);
    }
    (demo(dir, &arguments), if input.is_some() { XROAD } else { SYNTHETIC })
}

#[test]
fn the_default_output_tells_the_story() {
    let dir = tempfile::tempdir().unwrap();
    let ended = demo(dir.path(), &["--scenes".as_ref(), "1-8".as_ref()]).expect_code(0);
    let story = &ended.stdout;

    let mut lines = story.lines();
    for event in [
        "Hefei, Bozhou and Wuhu",
        "Bozhou grants",
        "gets a receipt",
        "The ledger flags this use",
        "Hefei explains",
        "Wuhu decides",
        "cleared, as Bozhou's late paperwork",
        "3070 reports",
        "planted 90",
        "forgery is rejected",
        "killed 3 times",
        "none is lost",
        "repairs the record",
        "Fuyang joins",
        "Wuhu asks to leave",
        "equal byte for byte",
        "Every check passed",
    ] {
        assert!(lines.any(|line| line.contains(event)), "{event:?} is missing or out of order:\n{story}");
    }

    assert!(ended.last_line().ends_with(" dev --console"), "{story}");
    assert!(!story.contains("leaf "), "the steps need --verbose:\n{story}");
}

#[test]
fn the_console_command_suits_how_the_demo_was_started() {
    let dir = tempfile::tempdir().unwrap();
    copy_dir(&demo_dir(), dir.path());
    let programs = dir.path().join("my programs");
    let program = programs.join("munimentd");
    fs::create_dir(&programs).unwrap();
    std::os::unix::fs::symlink(munimentd(), &program).unwrap();

    let last_line = |variable: &str, value: &OsStr| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
        command.args(["demo", "--scenes", "5", "--dir"]).arg(dir.path()).arg("--munimentd").arg(&program);
        command.env_clear().env(variable, value);
        ended(&mut command).expect_code(0).last_line().trim().to_owned()
    };

    assert_eq!(last_line("CARGO_PKG_NAME", "xtask".as_ref()), "cargo xtask dev --console");
    assert_eq!(last_line("PATH", programs.as_ref()), "munimentd dev --console");
    assert_eq!(last_line("PATH", dir.path().as_ref()), format!("'{}' dev --console", program.display()));
}

#[test]
fn seven_scenes_pass_on_three_processes_and_report_their_narration_and_duration() {
    let dir = tempfile::tempdir().unwrap();
    let (ended, figures) = demo_of_records(dir.path(), &["--json"]);
    let ended = ended.expect_code(0);
    let report: Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!(report["ok"], true);
    let scenes = report["scenes"].as_array().unwrap();
    let numbers: Vec<u64> = scenes.iter().map(|scene| scene["scene"].as_u64().unwrap()).collect();
    assert_eq!(numbers, [1, 2, 3, 4, 5, 6, 7]);
    let mut last = 0;
    for scene in scenes.iter().chain([&report["ending"]]) {
        assert_eq!(scene["ok"], true, "{scene}");
        assert!(scene["elapsed_ms"].is_u64(), "{scene}");
        for entry in scene["said"].as_array().unwrap() {
            let at = entry["at_ms"].as_u64().unwrap();
            assert!(at >= last && !entry["line"].as_str().unwrap().is_empty(), "{entry}");
            last = at;
        }
    }
    let lines = |scene: &Value| {
        let entry = scene["said"].as_array().unwrap().iter();
        entry.map(|entry| entry["line"].as_str().unwrap().to_owned()).collect::<Vec<_>>().join("\n")
    };
    for (scene, parts) in [
        (
            0,
            &[
                "3 processes, 3 CAs",
                "leaf 0: Hefei votes to make Wuhu a supervisor: pending",
                "leaf 1: Bozhou votes to make Wuhu a supervisor: in effect",
            ][..],
        ),
        (1, &["no flags; receipt verified"]),
        (2, &["flagged A03", "revoked by leaf 7", "(leaf 5) was in force from"]),
        (3, &[figures]),
        (4, &["files identical on 3 members", "verified offline", "tampered at step"]),
        (5, &["kill 3: ", "every receipt verified"]),
        (6, &["DAMAGED", "Wuhu raises an alarm: EVIDENCE_DAMAGED: records/", "serves the repaired record"]),
    ] {
        let report = lines(&scenes[scene]);
        let missing = parts.iter().find(|part| !report.contains(**part));
        // Which member is damaged depends on which one is the leader.
        let found_for_bozhou = |part: &&str| report.contains(&part.replace("Wuhu", "Bozhou"));
        assert!(missing.is_none_or(found_for_bozhou), "{missing:?}:\n{report}");
    }
    assert!(lines(&report["ending"]).ends_with(figures), "{}", report["ending"]);
    assert_eq!(report["figures"]["lost"], 0);
    let verify = format!("muniment verify {}", dir.path().join("receipt.txt").display());
    assert!(ended.stderr.contains(&verify), "the way to go on is shown: {}", ended.stderr);
}

#[test]
fn the_figures_are_the_same_in_each_suite() {
    for suite in ["sha256", "sm3"] {
        let dir = tempfile::tempdir().unwrap();
        let (ended, figures) =
            demo_of_records(dir.path(), &["--scenes", "1,4", "--suite", suite, "--verbose"]);
        let ended = ended.expect_code(0);
        assert_eq!(ended.figures(), figures, "{suite}");
        let equal = ended.stdout.lines().any(|line| line.contains("files identical on 3 members"));
        assert!(equal, "{suite}: {}", ended.stdout);
    }
}

#[test]
fn synthetic_traffic_is_in_the_ledger_and_every_violation_flagged() {
    let dir = tempfile::tempdir().unwrap();
    let ended = demo(dir.path(), &["--scenes".as_ref(), "1,4".as_ref(), "--verbose".as_ref()]).expect_code(0);
    assert_eq!(ended.figures(), SYNTHETIC);
    // A scene runs only once in a directory, and only after the scenes that it depends on.
    for (scenes, why) in [("4", "has already run in this directory"), ("3", "run that scene first")] {
        let ended = demo(dir.path(), &["--scenes".as_ref(), scenes.as_ref()]).expect_code(2);
        assert!(ended.stderr.contains(why), "{scenes}: {}", ended.stderr);
    }
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { files.extend(files_below(&path)) } else { files.push(path) }
    }
    files.sort();
    files
}

#[test]
fn a_changed_byte_of_any_members_evidence_is_reported_with_file_and_offset() {
    let dir = tempfile::tempdir().unwrap();
    copy_dir(&demo_dir(), dir.path());
    let check = || demo(dir.path(), &["--scenes".as_ref(), "5-7".as_ref(), "--json".as_ref()]);

    // Change every file's first, middle and last byte, each time in the next bit.
    let (mut tried, mut bit) = (0, 0);
    for (member, family) in
        [("hefei", "records"), ("bozhou", "admissions"), ("wuhu", "stubs"), ("hefei", "tree")]
    {
        for file in files_below(&dir.path().join(member).join("data/ledger").join(family)) {
            let bytes = fs::read(&file).unwrap();
            if bytes.is_empty() {
                continue;
            }
            for offset in [0, bytes.len() / 2, bytes.len() - 1] {
                let mut damaged = bytes.clone();
                damaged[offset] ^= 1 << bit;
                bit = (bit + 1) % 8;
                fs::write(&file, &damaged).unwrap();
                let ended = check().expect_code(1);
                let name = file.display().to_string();
                let byte = format!("differ at offset {offset}");
                let by_itself =
                    ended.stderr.lines().any(|line| line.starts_with(&format!("{name}: offset ")));
                let compared = ended.stderr.lines().any(|line| line.contains(&name) && line.contains(&byte));
                assert!(by_itself && compared, "{name} at {offset}:\n{}", ended.stderr);
                let report: Value = serde_json::from_str(&ended.stdout).unwrap();
                let scenes = report["scenes"].as_array().unwrap();
                assert!(scenes.len() == 1 && scenes[0]["ok"] == false, "{name} at {offset}: {report}");
                tried += 1;
            }
            fs::write(&file, &bytes).unwrap();
        }
    }
    let ended = demo(dir.path(), &["--scenes".as_ref(), "5".as_ref(), "--verbose".as_ref()]).expect_code(0);
    assert!(ended.stdout.contains("files identical on 3 members"), "{}", ended.stdout);
    print_note(&format!("{tried} of {tried} changed bytes named with file and offset"));
    assert!(tried >= 12, "{tried}");
}

#[test]
fn a_missing_file_of_one_member_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    copy_dir(&demo_dir(), dir.path());
    let file = dir.path().join("wuhu/data/ledger/stubs/0000");
    fs::remove_file(&file).unwrap();
    let ended = demo(dir.path(), &["--scenes".as_ref(), "5".as_ref()]).expect_code(1);
    assert!(ended.stderr.contains(&file.display().to_string()), "{}", ended.stderr);

    // The story gives way to the failed scene's steps, and claims nothing that was not checked.
    assert!(ended.stdout.contains("leaves, every byte verified"), "{}", ended.stdout);
    for claim in ["still proves", "Every check passed"] {
        assert!(!ended.stdout.contains(claim), "{}", ended.stdout);
    }
}

#[test]
fn a_directory_that_is_not_empty_is_left_alone() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("mine.txt"), b"mine").unwrap();
    let ended = demo(dir.path(), &[]).expect_code(2);
    assert!(ended.stderr.contains("is not empty"), "{}", ended.stderr);
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    let ended = demo(dir.path(), &["--scenes".as_ref(), "5".as_ref()]).expect_code(2);
    assert!(ended.stderr.contains("the directory of an earlier `muniment demo`"), "{}", ended.stderr);
}

#[test]
fn several_files_are_streams_of_several_bureaus_and_two_of_one_name_are_refused() {
    let input = synthetic("xroad-opmon.jsonl");
    let dir = tempfile::tempdir().unwrap();
    let (second, third) = (dir.path().join("second.jsonl"), dir.path().join("third.jsonl"));
    fs::copy(&input, &second).unwrap();
    fs::copy(&input, &third).unwrap();
    let inputs = [&input, &second, &third].map(|path| ["--input".as_ref(), path.as_os_str()]);
    // Other bureaus report the same exchanges again. Identical content is not a contradiction.
    let scenes = [["--scenes=1,4".as_ref(), "--verbose".as_ref()]];
    let arguments = [&scenes[..], &inputs[..]].concat();
    let ended = demo(&dir.path().join("demo"), arguments.as_flattened()).expect_code(0);
    let expected = "54 rows, 54 leaves, 42 authorised, 12 A01, ";
    assert!(ended.figures().starts_with(expected), "{}", ended.stdout);

    let inputs = [&input, &input].map(|path| ["--input".as_ref(), path.as_os_str()]);
    let ended = demo(&dir.path().join("other"), inputs.as_flattened()).expect_code(2);
    assert!(ended.stderr.contains("another input has the same"), "{}", ended.stderr);
}
