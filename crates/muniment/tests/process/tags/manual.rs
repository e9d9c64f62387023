//! The commands of `docs/subjects.md` work as printed.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::column;
use crate::ledger::Ledger;
use crate::muniment::ended;

const PAGE: &str = include_str!("../../../../../docs/subjects.md");
/// The blocks that are run, in one shell. The libraries' tests run the page's others.
const LABELS: [&str; 8] = ["sample", "keys", "yearly", "import", "tag", "usage", "replace", "destroy"];

#[test]
fn the_commands_of_the_page_on_subjects_work_as_printed() {
    let (ledger, dir) = (Ledger::of_members("3 --sample"), tempfile::tempdir().unwrap());
    symlink(&ledger.dir, dir.path().join("ledger")).unwrap();
    let block = |label| {
        let (_, rest) = PAGE.split_once(&format!("```sh {label}\n")).expect(label);
        format!("{{\n{}}} >{label}.out\n", rest.split_once("```").unwrap().0)
    };
    let programs = Path::new(env!("CARGO_BIN_EXE_muniment")).parent().unwrap();
    let script = format!("PATH=\"$0:$PATH\"\n{}", LABELS.map(block).concat());
    let mut shell = Command::new("bash");
    ended(shell.args(["-eo", "pipefail", "-c", &script]).arg(programs).current_dir(&dir)).expect_code(0);
    let output = |label: &str| fs::read_to_string(dir.path().join(format!("{label}.out"))).unwrap();

    let sample = output("sample");
    for what in ["dataset:insurance-status", "licence:food-business/0417"] {
        assert_eq!(sample.matches(what).count(), 6, "{sample}");
    }
    assert!(sample.contains("L01") && sample.contains("Not covered:"), "{sample}");
    assert!(output("keys").starts_with("2024  added\n") && !output("yearly").contains("added"));
    let tag = output("tag");
    let tagged =
        ledger.run("wuhu", &["query", "--subject-tag", tag.trim(), "-o", "json"]).expect_code(0).stdout;
    assert!(tagged.contains("q-2") && !tagged.contains("q-1") && !tagged.contains("q-3"), "{tagged}");
    let usage = output("usage");
    assert!(["org:housing", "org:police", "\n2 uses"].iter().all(|it| usage.contains(it)), "{usage}");
    let after: Value = serde_json::from_str(output("destroy").split_once('\n').unwrap().1).unwrap();
    assert_eq!(column(&after["uses"], "used_by"), json!(["org:police"]));
    for code in column(&after["not_covered"], "code").as_array().unwrap() {
        assert!(PAGE.contains(&format!("`{}`", code.as_str().unwrap())), "{code}");
    }
}
