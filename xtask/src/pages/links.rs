//! Every relative link in the repository's Markdown files leads to a file, and every `#anchor` to a heading.
//! Every page of the manual that code or configuration cites exists.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are inside the repository")
}

/// The Markdown files below a directory.
fn pages(dir: &Path) -> Vec<PathBuf> {
    files(dir).into_iter().filter(|path| is_markdown(path)).collect()
}

/// The files below a directory. Walks the tree instead of asking git, so that it also works in a source
/// archive. Skips build output and git's own files, and follows no symbolic link to a directory.
fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).expect("the directory is readable") {
        let entry = entry.expect("the directory is readable");
        let path = entry.path();
        if entry.file_type().expect("the entry has a type").is_dir() {
            if !["target", ".git", "node_modules"].iter().any(|skipped| entry.file_name() == *skipped) {
                found.extend(files(&path));
            }
        } else {
            found.push(path);
        }
    }
    found.sort();
    found
}

fn is_markdown(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

/// The lines outside fenced code blocks, with their numbers.
fn prose(text: &str) -> Vec<(usize, &str)> {
    let mut lines = Vec::new();
    let mut fence: Option<&str> = None;
    for (number, line) in (1..).zip(text.lines()) {
        let trimmed = line.trim();
        let marker = &trimmed[..trimmed.len() - trimmed.trim_start_matches(['`', '~']).len()];
        match fence {
            Some(open) if marker == trimmed && marker.starts_with(open) => fence = None,
            Some(_) => {}
            None if marker.len() >= 3 => fence = Some(marker),
            None => lines.push((number, line)),
        }
    }
    assert_eq!(fence, None, "a code block is not closed, which would hide the links after it");
    lines
}

/// The targets of a line's links, images and link definitions, outside code spans.
fn targets(line: &str) -> Vec<String> {
    let line: String = line.split('`').step_by(2).collect();
    let inline = line.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    let defined = line.strip_prefix('[').and_then(|rest| rest.split_once("]: "));
    let defined = defined.filter(|(label, _)| !label.starts_with('^') && !label.contains(']'));
    let all = inline.chain(defined.map(|(_, target)| target));
    // A title may follow the target.
    all.map(|target| target.split_whitespace().next().unwrap_or_default().to_owned()).collect()
}

/// The anchors that GitHub gives a page's headings. Repeated headings are numbered from the second on.
fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for (_, line) in prose(text) {
        let Some(title) =
            line.strip_prefix('#').and_then(|rest| rest.trim_start_matches('#').strip_prefix(' '))
        else {
            continue;
        };
        let title = title.trim().to_lowercase().replace(' ', "-");
        let slug: String = title.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect();
        let mut names = std::iter::once(slug.clone()).chain((1..).map(|count| format!("{slug}-{count}")));
        let free = names.find(|name| !anchors.contains(name));
        anchors.extend(free);
    }
    anchors
}

/// Why a link on a page does not resolve.
fn fault(page: &Path, target: &str) -> Option<&'static str> {
    if target.contains("://") || target.starts_with("mailto:") {
        return None;
    }
    if target.is_empty() || target.starts_with('/') {
        return Some("not a relative path");
    }
    let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
    let file = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    if !file.exists() {
        return Some("no such file");
    }
    let has_heading = || is_markdown(&file) && anchors(&read(&file)).contains(anchor);
    (!anchor.is_empty() && !has_heading()).then_some("no such heading")
}

fn read(page: &Path) -> String {
    fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()))
}

/// The broken links below a directory, as `page:line: target: reason`.
fn broken(dir: &Path) -> Vec<String> {
    let mut broken = Vec::new();
    for page in pages(dir) {
        let name = page.strip_prefix(dir).expect("the page is below the directory").display();
        for (number, line) in prose(&read(&page)) {
            for target in targets(line) {
                broken.extend(fault(&page, &target).map(|why| format!("{name}:{number}: {target}: {why}")));
            }
        }
    }
    broken
}

#[test]
fn every_relative_link_resolves() {
    assert!(pages(root()).contains(&root().join("docs/tutorial.md")), "the manual is among the pages");
    let broken = broken(root());
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

/// The paths of the form `docs/….md` in a text, outside URLs of other sites.
fn cited_pages(text: &str) -> Vec<&str> {
    let is_in_path = |c: char| c.is_ascii_alphanumeric() || "/-_.:".contains(c);
    let words = text.split(|c| !is_in_path(c)).filter(|word| !word.starts_with("http"));

    words.filter_map(|word| word.get(word.find("docs/")?..word.rfind(".md")? + ".md".len())).collect()
}

#[test]
fn every_page_that_code_cites_exists() {
    assert_eq!(cited_pages("See `../docs/a/b.md#c`, or https://example.org/docs/d.md."), ["docs/a/b.md"]);

    // These are an earlier release's files, and this test's own examples.
    let skipped = [root().join("tests/compat/releases"), root().join(file!())];
    let sources = files(root()).into_iter().filter(|file| !skipped.iter().any(|path| file.starts_with(path)));

    let mut missing = Vec::new();
    for file in sources {
        let Ok(text) = fs::read_to_string(&file) else { continue };
        let gone = cited_pages(&text).into_iter().filter(|page| !root().join(page).exists());
        missing.extend(gone.map(|page| format!("{}: {page}", file.display())));
    }
    assert!(missing.is_empty(), "no such pages:\n{}", missing.join("\n"));
}

#[test]
fn broken_links_are_found_and_code_is_skipped() {
    let dir = crate::files::Scratch::new("links").expect("a directory");
    let write = |name: &str, lines: &[&str]| {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().expect("it has a parent")).expect("created");
        fs::write(path, lines.join("\n")).expect("written");
    };
    write("target/skipped.md", &["[a](gone.md)"]);
    write(
        "docs/b.md",
        &["# The `a_b` key, again", "## Twice", "## Twice", "```sh", "# comment", "```", "[a](../a.md)"],
    );
    write(
        "a.md",
        &[
            "# Top",
            "[a](#top) [`b`](docs/b.md#the-a_b-key-again) [c](docs/b.md#twice-1 \"title\") [d](docs)",
            "[e](https://example.org/#x) `[f](code.md)`",
            "```",
            "[g](fenced.md)",
            "```",
            "![h](gone.svg) [i](#bottom)",
            "[j](docs/b.md#comment) [k](/docs/b.md)",
            "[l]: gone.md",
        ],
    );
    let expected = [
        "a.md:7: gone.svg: no such file",
        "a.md:7: #bottom: no such heading",
        "a.md:8: docs/b.md#comment: no such heading",
        "a.md:8: /docs/b.md: not a relative path",
        "a.md:9: gone.md: no such file",
    ];
    assert_eq!(broken(dir.path()), expected);
}
