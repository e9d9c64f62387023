//! Copies of the flags' texts in `xtask/flags.txt`, for each language that prints them.

use std::fs;
use std::path::{Path, PathBuf};

use crate::files;
use crate::part::Outcome;

const TABLE: &str = "xtask/flags.txt";
const BEGIN: &str = "Generated from xtask/flags.txt.\n";
const END: &str = "End of the generated lines.";

struct Flag<'a> {
    code: &'a str,
    bit: &'a str,
    summary: &'a str,
    english: &'a str,
    chinese: &'a str,
    in_libraries: &'a str,
    is_last: bool,
}

/// Writes one flag's lines.
type Template = fn(&Flag<'_>) -> String;

/// Each file with the templates of its generated parts, in their order.
const COPIES: [(&str, &[Template]); 5] = [
    (
        "crates/client/client/src/flag_meaning.rs",
        &[|it| format!("        Flag::{} => \"{}\",", it.code, it.summary)],
    ),
    (
        "crates/oversight/evidence/src/report/names.txt",
        &[|it| format!("flag {} {}|{}", it.code, it.chinese, it.english)],
    ),
    (
        "explorer/src/text/flags.ts",
        &[
            |it| format!("    {}: \"{}\",", it.code, it.english),
            |it| format!("    {}: \"{}\",", it.code, it.chinese),
        ],
    ),
    (
        "clients/go/verify/flags.go",
        &[
            |it| format!("\t{} Flag = {}", it.code, it.bit),
            |it| format!("\t{0}: {{\"{0}\", \"{1}\"}},", it.code, it.in_libraries),
        ],
    ),
    ("clients/java/verifier/src/main/java/muniment/verifier/Flag.java", &[java]),
];

fn java(Flag { code, bit, in_libraries: text, is_last, .. }: &Flag<'_>) -> String {
    let (first, rest) = text.split_at_checked(1).unwrap_or(("", text));
    let end = if *is_last { ';' } else { ',' };
    format!("  /** {}{rest}. */\n  {code}({bit}, \"{text}\"){end}", first.to_uppercase())
}

fn parse(table: &str) -> Result<Vec<Flag<'_>>, String> {
    let entries = Vec::from_iter(table.split("\n\n").skip(1));
    let mut flags = Vec::new();
    for entry in &entries {
        let invalid =
            || format!("{TABLE}: expected CODE BIT and 3 or 4 lines without `\"`, `\\` or `|`:\n{entry}");
        let (head, summary, english, chinese, in_libraries) = match Vec::from_iter(entry.lines())[..] {
            _ if entry.contains(['"', '\\', '|']) => return Err(invalid()),
            [head, summary, english, chinese] => (head, summary, english, chinese, summary),
            [head, summary, english, chinese, other] => (head, summary, english, chinese, other),
            _ => return Err(invalid()),
        };
        let ((code, bit), is_last) =
            (head.split_once(' ').ok_or_else(invalid)?, flags.len() + 1 == entries.len());
        flags.push(Flag { code, bit, summary, english, chinese, in_libraries, is_last });
    }
    Ok(flags)
}

/// A file's text with new generated parts. `None` unless it has one part for each template.
fn with_flags(text: &str, templates: &[Template], flags: &[Flag<'_>]) -> Option<String> {
    let mut pieces = text.split(BEGIN);
    let mut done = pieces.next()?.to_owned();
    for template in templates {
        let piece = pieces.next()?;
        let end = piece[..piece.find(END)?].rfind('\n').map_or(0, |at| at + 1);
        let lines: String = flags.iter().map(|flag| template(flag) + "\n").collect();
        done.extend([BEGIN, &lines, &piece[end..]]);
    }
    pieces.next().is_none().then_some(done)
}

/// The files whose copies are out of date, each with its corrected text.
fn stale(root: &Path) -> Result<Vec<(PathBuf, String)>, String> {
    let read = |path: &Path| fs::read_to_string(path).map_err(files::at(path));
    let (table, mut stale) = (read(&root.join(TABLE))?, Vec::new());
    for (name, templates) in COPIES {
        let (path, unmarked) =
            (root.join(name), || format!("{name} lacks the comments around its generated lines"));
        let text = read(&path)?;
        let current = with_flags(&text, templates, &parse(&table)?).ok_or_else(unmarked)?;
        stale.extend((current != text).then_some((path, current)));
    }
    Ok(stale)
}

/// Whether every copy is current.
pub(crate) fn check(root: &Path) -> Outcome {
    match stale(root).as_deref() {
        Ok([]) => Outcome::PASSED,
        Ok([(path, _), ..]) => {
            Outcome::broken(&format!("{} is stale: run `cargo xtask generate` and commit", path.display()))
        }
        Err(error) => Outcome::broken(error),
    }
}

/// Rewrites the stale copies.
pub(crate) fn replace(root: &Path) -> Result<(), String> {
    stale(root)?.iter().try_for_each(|(path, text)| files::write(path, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_marked_lines_are_replaced() {
        let flags = parse("# About\n\nA01 0\none\nOne\n一\n\nA02 1\ntwo\nTwo\n二\nsecond\n").unwrap();
        let text = |lines: &str| format!("a\n  // {BEGIN}{lines}  // {END}\nb\n");
        let expected = "  /** One. */\n  A01(0, \"one\"),\n  /** Second. */\n  A02(1, \"second\");\n";
        assert_eq!(with_flags(&text("old\n"), &[java], &flags), Some(text(expected)));
        assert_eq!(with_flags("a\n", &[java], &flags), None);
        assert!(parse("# About\n\nA01 0\none\n").is_err());
    }
}
