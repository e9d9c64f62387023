//! Each Chinese page is as new as its source, and has the same commands and output.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::part;

const PAGES: [(&str, &str); 4] = [
    ("docs/zh/README.md", "README.md"),
    ("docs/zh/tutorial.md", "docs/tutorial.md"),
    ("docs/zh/evidence.md", "docs/evidence.md"),
    ("docs/zh/console.md", "docs/console.md"),
];

fn fenced(page: &str) -> Vec<&str> {
    page.split("\n```").skip(1).step_by(2).collect()
}

fn sha256(file: &Path) -> String {
    let line = part::output(Command::new("sha256sum").arg(file)).unwrap();
    line.split(' ').next().unwrap().to_owned()
}

#[test]
fn no_translation_is_behind_its_source() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    assert_eq!(root.join("docs/zh").read_dir().unwrap().count(), PAGES.len(), "list the new page here");
    for (name, source_name) in PAGES {
        let [page, source] = [name, source_name].map(|name| fs::read_to_string(root.join(name)).unwrap());
        let mark = format!("<!-- source: {source_name} {} -->", sha256(&root.join(source_name)));
        assert!(
            page.lines().last() == Some(&mark),
            "{name} is behind {source_name}. Translate the change, and make this its last line:\n{mark}"
        );
        assert!(page.contains("机器翻译"), "{name} must say that it is machine-translated");
        assert_eq!(fenced(&page), fenced(&source), "{name}");
    }
}
