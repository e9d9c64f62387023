//! Tests that no module imports from a higher layer of its crate. The table in the crate's `OVERVIEW.md`
//! gives the order: a module may use its own row or those below, and there may be no cycles.
//!
//! The test examines all paths that begin with `crate::` or `super::`. It misses calls to a method that a
//! higher module adds to a lower module's type, because they have no such path.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Crates that have such a table.
const CRATES: [&str; 2] = ["node/raft", "shared/storage"];

/// A module or an item, by its path from the crate's root.
type Name = Vec<String>;

/// The files of one crate.
#[derive(Default)]
struct Source {
    /// Each module's text, without comments.
    modules: BTreeMap<Name, String>,
    /// The re-exports of `lib.rs` and each `mod.rs`, with the paths that they refer to.
    exports: BTreeMap<Name, Name>,
}

impl Source {
    fn read(crate_dir: &Path) -> Self {
        let mut source = Self::default();
        source.read_folder(&crate_dir.join("src"), &Name::new());
        source
    }

    fn read_folder(&mut self, folder: &Path, name: &Name) {
        for entry in std::fs::read_dir(folder).expect("the folder is there") {
            let path = entry.expect("it can be listed").path();
            let stem = path.file_stem().and_then(|stem| stem.to_str()).expect("names are text");
            let inner = [name.as_slice(), &[stem.to_owned()]].concat();
            if path.is_dir() {
                self.read_folder(&path, &inner);
                continue;
            }
            let text = std::fs::read_to_string(&path).expect("sources are text");
            let lines = text.lines().filter(|line| !line.starts_with("#!["));
            let code: Vec<&str> = lines.map(|line| line.split("//").next().unwrap_or(line)).collect();
            if stem == "lib" || stem == "mod" {
                self.read_list(&path, &code.join(" "), name);
            } else {
                self.modules.insert(inner, code.join("\n"));
            }
        }
    }

    /// Reads the re-exports of a `lib.rs` or `mod.rs`, which may contain only `mod` and `use` items.
    fn read_list(&mut self, path: &Path, code: &str, name: &Name) {
        for line in code.split(';').map(str::trim).filter(|line| !line.is_empty()) {
            let words = line.trim_start_matches("pub(crate) ").trim_start_matches("pub ");
            let Some(tree) = words.strip_prefix("use ") else {
                assert!(
                    words.starts_with("mod "),
                    "{}: only `mod` and `use` belong here: {line}",
                    path.display()
                );
                continue;
            };
            for shown in paths(tree) {
                let item = shown.last().expect("a path has a last part").clone();
                self.exports.insert([name.as_slice(), &[item]].concat(), [name.as_slice(), &shown].concat());
            }
        }
    }

    fn module_of(&self, path: &[String]) -> Option<Name> {
        let starts = || (1..=path.len()).rev().map(|length| path.split_at(length));
        if let Some((start, _)) = starts().find(|(start, _)| self.modules.contains_key(*start)) {
            return Some(start.to_vec());
        }
        let (shown, rest) = starts().find_map(|(start, rest)| Some((self.exports.get(start)?, rest)))?;
        self.module_of(&[shown, rest].concat())
    }

    fn used_by(&self, module: &Name) -> BTreeSet<Name> {
        let code = &self.modules[module];
        let from_root =
            code.match_indices("crate::").flat_map(|(at, start)| paths(&code[at + start.len()..]));
        let parent = &module[..module.len() - 1];
        // In an inline test module, `super` is the file itself, so the path matches no module.
        let from_parent =
            code.match_indices("super::").flat_map(|(at, start)| paths(&code[at + start.len()..]));
        let from_parent = from_parent.map(|path| [parent, &path].concat());
        let used = from_root.chain(from_parent).filter_map(|path| self.module_of(&path));
        used.filter(|used| used != module).collect()
    }
}

/// The paths at the start of `code`: one, or all that a `{...}` behind it names.
fn paths(code: &str) -> Vec<Name> {
    let code = code.trim_start();
    if let Some(group) = code.strip_prefix('{') {
        let (mut depth, mut start, mut found) = (0, 0, Vec::new());
        for (at, letter) in group.char_indices() {
            match letter {
                '{' => depth += 1,
                '}' if depth > 0 => depth -= 1,
                ',' | '}' if depth == 0 => {
                    found.extend(paths(&group[start..at]));
                    start = at + 1;
                }
                _ => {}
            }
            if letter == '}' && start == at + 1 {
                break;
            }
        }
        return found;
    }
    let end = code.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(code.len());
    let (word, rest) = code.split_at(end);
    if word.is_empty() {
        return Vec::new();
    }
    let behind = rest.strip_prefix("::").map(paths).unwrap_or_default();
    if behind.is_empty() {
        return vec![vec![word.to_owned()]];
    }
    behind.into_iter().map(|path| [vec![word.to_owned()], path].concat()).collect()
}

/// The row of each module and folder at the crate's root, counted from the top.
fn documented(crate_dir: &Path) -> BTreeMap<String, usize> {
    let text = std::fs::read_to_string(crate_dir.join("OVERVIEW.md")).expect("the document is there");
    let (_, after) = text.split_once("<!-- modules: begin -->").expect("the begin mark is there");
    let (table, _) = after.split_once("<!-- modules: end -->").expect("the end mark is there");
    let rows = table.lines().filter(|line| line.starts_with('|')).skip(2);
    let cells = rows.map(|row| row.split('|').nth(1).expect("a row has cells"));
    let names =
        cells.enumerate().flat_map(|(row, cell)| cell.split_whitespace().map(move |name| (name, row)));
    names.map(|(name, row)| (name.trim_end_matches('/').to_owned(), row)).collect()
}

#[test]
fn no_module_imports_upwards() {
    for name in CRATES {
        let root =
            Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the tests lie in the project");
        let crate_dir = root.join("crates").join(name);
        let (source, rows) = (Source::read(&crate_dir), documented(&crate_dir));
        let actual: BTreeSet<&String> = source.modules.keys().map(|module| &module[0]).collect();
        assert_eq!(actual, rows.keys().collect(), "{name}: left: the files, right: OVERVIEW.md");

        let mut uses: BTreeMap<&Name, BTreeSet<Name>> =
            source.modules.keys().map(|module| (module, source.used_by(module))).collect();
        for (module, used) in &uses {
            let upwards: Vec<_> = used.iter().filter(|used| rows[&used[0]] < rows[&module[0]]).collect();
            assert!(upwards.is_empty(), "{name}: {module:?} imports upwards: {upwards:?}");
        }
        // A module that uses no other, or that no other uses, is not part of a cycle.
        let is_free = |uses: &BTreeMap<&Name, BTreeSet<Name>>, module: &Name| {
            uses[module].is_empty() || !uses.values().any(|used| used.contains(module))
        };
        while let Some(free) = uses.keys().find(|module| is_free(&uses, module)).copied() {
            uses.remove(free);
            uses.values_mut().for_each(|used| {
                used.remove(free);
            });
        }
        assert!(uses.is_empty(), "{name}: these use each other in a ring: {uses:?}");
    }
}
