//! The groups of `cargo xtask test`: plain lists of parts and of other groups.

use crate::parts::{PARTS, Part};

pub(crate) struct Group {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    /// Parts and groups, in the order in which they run.
    pub(crate) members: &'static [&'static str],
}

/// The group that runs if nothing is named.
pub(crate) const DEFAULT: &str = "quick";

/// The members of the group `all`.
const ALL: &[&str] = &["lint", DEFAULT, "clients", "cluster", "cli", "integrations", "compat", "packaging"];

pub(crate) const GROUPS: &[Group] = &[
    Group {
        name: DEFAULT,
        about: "the default; needs no root and no other language but Python",
        members: &["build", "rust-quick", "doctests", "stored"],
    },
    Group {
        name: "lint",
        about: "formatters, linters, type checkers, generated files and pages, the quickest first",
        members: &[
            "version",
            "format",
            "pages",
            "proto",
            "licences",
            "site",
            "workflows",
            "generated",
            "scripts",
            "web-sources",
            "lints",
        ],
    },
    Group {
        name: "clients",
        about: "the Go and Java libraries, and the other verifiers",
        members: &["web-verifier", "c2sp", "go", "java"],
    },
    Group {
        name: "cluster",
        about: "members with faults, real and simulated, and the exhaustive tests",
        members: &["build", "rust-slow", "build-long", "rust-cluster", "object-store", "rust-alone"],
    },
    Group { name: "cli", about: "the command line", members: &["build-long", "rust-cli"] },
    Group {
        name: "integrations",
        about: "proxies, databases, gateways, monitoring and a browser",
        members: &[
            "build-long",
            "scenarios",
            "outbox",
            "gateway",
            "store-bench",
            "export",
            "monitoring",
            "web",
            "province",
        ],
    },
    Group {
        name: "compat",
        about: "earlier releases, without their libraries",
        members: &["stored", "released"],
    },
    Group {
        name: "packaging",
        about: "the libraries under earlier releases' programs, the archive and the manifests",
        members: &["build-long", "compat-clients", "archive", "overlay", "lab", "manifests"],
    },
    Group { name: "all", about: "every group above", members: ALL },
    Group {
        name: "release",
        about: "also the longest parts",
        members: &[
            "all",
            "rustdoc",
            "kubernetes",
            "deploy",
            "soak",
            "province-long",
            "upgrade",
            "large-ledger",
            "format-8001",
            "package",
            "spring",
            "mysql",
            "spark",
            "advisories",
        ],
    },
];

/// The parts that these names of parts and groups stand for, in order and each once.
pub(crate) fn expand(names: &[&str]) -> Result<Vec<&'static Part>, String> {
    let mut parts = Vec::new();

    for name in names {
        for part in parts_of(name)? {
            if !contains(&parts, part) {
                parts.push(part);
            }
        }
    }

    Ok(parts)
}

/// The groups that have a part which is not among `run`.
pub(crate) fn not_run(run: &[&Part]) -> Vec<&'static str> {
    let is_complete = |group: &str| parts_of(group).iter().flatten().all(|part| contains(run, part));
    ALL.iter().copied().chain(["release"]).filter(|group| !is_complete(group)).collect()
}

fn parts_of(name: &str) -> Result<Vec<&'static Part>, String> {
    if let Some(group) = GROUPS.iter().find(|group| group.name == name) {
        return expand(group.members);
    }

    match PARTS.iter().find(|part| part.name == name) {
        Some(part) => Ok(vec![part]),
        None => Err(format!("there is no group or part {name:?}: `cargo xtask test --help` lists them")),
    }
}

fn contains(parts: &[&Part], part: &Part) -> bool {
    parts.iter().any(|listed| listed.name == part.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(parts: &[&Part]) -> Vec<&'static str> {
        parts.iter().map(|part| part.name).collect()
    }

    #[test]
    fn a_release_runs_every_part_that_has_tests_of_its_own() {
        let release = expand(&["release"]).unwrap();
        let others: Vec<&Part> = PARTS.iter().filter(|part| !contains(&release, part)).collect();

        assert_eq!(names(&others), ["tools", "compilers", "rust-medium"]);
    }

    #[test]
    fn an_unknown_name_is_refused() {
        assert!(expand(&["clusters"]).is_err());
    }

    #[test]
    fn a_part_of_two_groups_runs_once() {
        let parts = expand(&["compat", "quick", "released"]).unwrap();

        assert_eq!(names(&parts), ["stored", "released", "build", "rust-quick", "doctests"]);
    }

    #[test]
    fn a_group_that_ran_only_in_part_counts_as_not_run() {
        let parts = expand(&[DEFAULT, "lint", "go", "cli"]).unwrap();

        assert_eq!(not_run(&parts), ["clients", "cluster", "integrations", "compat", "packaging", "release"]);
    }
}
