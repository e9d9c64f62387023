//! All commands and RPCs.

use std::collections::BTreeSet;
use std::process::Command;

use prost_reflect::DescriptorPool;

use crate::ledger::munimentd;
use crate::muniment::ended;

/// Other tests keep these pages equal to the programs' definitions.
const REFERENCES: [&str; 2] = [
    include_str!("../../../../../docs/reference/cli.md"),
    include_str!("../../../../../docs/reference/munimentd.md"),
];

/// The commands that can be run, such as `muniment record get`.
pub(super) fn commands() -> BTreeSet<String> {
    let headings = REFERENCES.iter().flat_map(|page| page.lines()).filter(|line| line.starts_with("##"));
    let titles = headings.map(|heading| heading.trim_start_matches(['#', ' ']));

    titles.filter(|title| title.starts_with("muniment") && !is_group(title)).map(str::to_owned).collect()
}

fn is_group(command: &str) -> bool {
    let mut words = command.split(' ');
    let program = munimentd().with_file_name(words.next().unwrap());
    let help = ended(Command::new(program).args(words).arg("--help")).expect_code(0).stdout;

    help.lines().any(|line| line.starts_with("Usage:") && line.ends_with("<COMMAND>"))
}

/// The command that a shell line runs.
pub(super) fn command_in<'a>(line: &str, commands: &'a BTreeSet<String>) -> Option<&'a String> {
    let line = format!("{line} ");
    commands
        .iter()
        .filter(|command| line.contains(&format!("{command} ")))
        .max_by_key(|command| command.len())
}

/// The RPCs of `proto/`, such as `GetRecord`.
pub(super) fn methods() -> BTreeSet<String> {
    let pool = DescriptorPool::decode(muniment_proto::FILE_DESCRIPTOR_SET).unwrap();

    let mut names = BTreeSet::new();
    for service in pool.services() {
        for method in service.methods() {
            assert!(names.insert(method.name().to_owned()), "two services have {}", method.name());
        }
    }
    names
}
