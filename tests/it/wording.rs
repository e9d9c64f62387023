//! Names and comments in Rust and `.proto` files use the glossary's terms, and comments fit in 110 columns.

use std::fs;
use std::path::Path;

use regex::Regex;

/// Words that have a standard term, with that term.
const AVOIDED: &[(&str, &str)] = &[
    ("worlds?", "state"),
    ("sync points?", "recovery point"),
    ("derived points?", "certified snapshot"),
    ("derived values?", "state digest"),
    ("look ups", "secondary index"),
    ("carriers?", "healthy voter"),
    ("comebacks?|takes files", "rejoin, or installs a snapshot"),
    ("verbs?", "command"),
    ("patience", "timeout"),
    ("anew", "again"),
    ("for ever", "forever"),
    ("made up", "synthetic"),
    ("insist(s|ed)?", "check"),
    ("mend(s|ed|ing)?", "repair"),
    ("passed over", "skipped"),
    ("misfits?", "faulty member"),
    ("whoever", "the subject's name"),
];

/// Names fixed by a format, the API or a file in `xtask/unlinted.txt`, each with part of its allowed paths.
const FIXED: &[(&str, &str)] = &[
    ("World", "muniment-core/"),
    ("World", "muniment-ledger/src/state/"),
    ("world_dump_bytes", ""),
    ("sync_point_size", ""),
    ("carrier_node_ids", ""),
    ("verb", "muniment-client/src/pin.rs"),
    ("insist_on", "munimentd/src/serve"),
    ("insist_on_machine", "munimentd/src/cli.rs"),
];

const COLUMNS_MAX: usize = 110;

struct Checker {
    /// Matches a comment, a literal or an identifier.
    token: Regex,
    /// Matches quoted code, which may name a stored file or field.
    quoted: Regex,
    word_start: Regex,
    avoided: Regex,
}

impl Checker {
    fn new() -> Self {
        let regex = |pattern: &str| Regex::new(pattern).expect("the pattern is valid");
        let avoided: Vec<String> =
            (0..).zip(AVOIDED).map(|(at, (words, _))| format!("(?<w{at}>{words})")).collect();
        Self {
            token: regex(r##"(?s)//[^\n]*|b?r#".*?"#|b?r"[^"]*"|"(?:\\.|[^"\\])*"|'(?:\\.|")'|\w+"##),
            quoted: regex("`[^`]*`"),
            word_start: regex("([a-z0-9])([A-Z])"),
            avoided: regex(&format!(r"(?-u)\b(?:{})\b", avoided.join("|"))),
        }
    }

    fn advice(&self, text: &str) -> Option<String> {
        let words = self.word_start.replace_all(text, "$1 $2").replace(['_', '-'], " ").to_lowercase();
        let found = self.avoided.captures(&words)?;
        let at = (0..AVOIDED.len()).find(|at| found.name(&format!("w{at}")).is_some())?;
        Some(format!("{:?}: write {}", &found[0], AVOIDED[at].1))
    }

    fn findings(&self, path: &str, text: &str) -> Vec<String> {
        let mut findings = Vec::from_iter(self.advice(path).map(|advice| format!("{path}: {advice}")));
        for token in self.token.find_iter(text) {
            let (before, name) = (&text[..token.start()], token.as_str());
            let finding = if name.starts_with("//") {
                let indent = before.rsplit('\n').next().unwrap_or_default();
                let is_long = indent.chars().chain(name.chars()).count() > COLUMNS_MAX;
                let long = is_long.then(|| format!("the comment passes column {COLUMNS_MAX}"));
                long.or_else(|| self.advice(&self.quoted.replace_all(name, "`")))
            } else {
                let is_fixed = FIXED.iter().any(|(fixed, place)| *fixed == name && path.contains(place));
                if is_fixed || name.contains('"') { None } else { self.advice(name) }
            };
            findings.extend(finding.map(|it| format!("{path}:{}: {it}", before.split('\n').count())));
        }
        findings
    }

    fn findings_below(&self, root: &Path, path: &str) -> Vec<String> {
        if let Ok(entries) = fs::read_dir(root.join(path)) {
            let names = entries.map(|entry| entry.expect("the directory is readable").file_name());
            return names
                .flat_map(|it| self.findings_below(root, &format!("{path}/{}", it.display())))
                .collect();
        }
        let is_unlinted = include_str!("../../xtask/unlinted.txt").lines().any(|line| line == path);
        if is_unlinted || !(path.ends_with(".rs") || path.ends_with(".proto")) {
            return Vec::new();
        }
        self.findings(path, &fs::read_to_string(root.join(path)).expect("sources are text"))
    }
}

#[test]
fn names_and_comments_use_the_standard_terms() {
    let (checker, root) = (Checker::new(), Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
    let folders =
        ["crates", "proto", "tests/benches", "tests/fuzz", "tests/harness", "tests/it", "xtask/src"];
    let findings = folders.map(|folder| checker.findings_below(&root, folder)).concat();
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

#[test]
fn names_comments_and_paths_are_checked_but_not_literals() {
    let long = format!("let a = 1; // {}", "x".repeat(97));
    let text = format!("struct SyncPoint;\n// Mends `world/`.\nlet amend = ('\"', \"world\");\n{long}");
    let expected = [
        r#"verbs/a.rs: "verbs": write command"#,
        r#"verbs/a.rs:1: "sync point": write recovery point"#,
        r#"verbs/a.rs:2: "mends": write repair"#,
        "verbs/a.rs:4: the comment passes column 110",
    ];
    assert_eq!(Checker::new().findings("verbs/a.rs", &text), expected);
}
