//! Copies of the workspace's version, in files that cannot read it from `Cargo.toml`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::files;
use crate::part::{self, Outcome};

/// The version of everything that is released.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Where copies are looked for.
const PLACES: [&str; 5] = ["README.md", "clients", "deploy", "docs", "examples"];

/// What precedes a copy: in Maven's files, in Go's, and in an overlay.
const ANCHORS: [&str; 8] = [
    "<artifactId>muniment-parent</artifactId>",
    "<artifactId>muniment-client</artifactId>",
    "<artifactId>muniment-client-shaded</artifactId>",
    "<artifactId>muniment-junit</artifactId>",
    "<artifactId>muniment-spring-boot-starter</artifactId>",
    "muniment.example/muniment v",
    "muniment.example/muniment@v",
    "newTag:",
];

/// Whether every copy is current.
pub(crate) fn check(root: &Path) -> Outcome {
    let report = |(path, _): &(PathBuf, String)| {
        let path = path.display();
        Outcome::broken(&format!(
            "{path} does not have version {VERSION}: run `cargo xtask generate` and commit"
        ))
    };
    match stale(root) {
        Ok(stale) => stale.iter().map(report).reduce(Outcome::and).unwrap_or(Outcome::PASSED),
        Err(error) => Outcome::broken(&error),
    }
}

/// Rewrites the stale copies.
pub(crate) fn replace(root: &Path) -> Result<(), String> {
    stale(root)?.iter().try_for_each(|(path, text)| files::write(path, text))
}

/// The tracked files that have a stale copy, each with its corrected text.
fn stale(root: &Path) -> Result<Vec<(PathBuf, String)>, String> {
    let mut git = Command::new("git");
    git.args(["grep", "--files-with-matches", "-z", "-I", "--fixed-strings"]);
    git.args(ANCHORS.iter().flat_map(|anchor| ["-e", anchor])).arg("--").args(PLACES);
    let mut stale = Vec::new();
    for path in part::output(git.current_dir(root))?.split_terminator('\0').map(|path| root.join(path)) {
        let text = fs::read_to_string(&path).map_err(files::at(&path))?;
        let current = with_version(&text, VERSION);
        if current != text {
            stale.push((path, current));
        }
    }
    Ok(stale)
}

fn with_version(text: &str, version: &str) -> String {
    ANCHORS.iter().fold(text.to_owned(), |text, anchor| {
        let mut pieces = text.split(anchor);
        let first = pieces.next().unwrap_or_default().to_owned();
        pieces.fold(first, |done, piece| done + anchor + &replace_leading(piece, version))
    })
}

/// Replaces the version at the start of a text. A reference such as `${project.version}` is left unchanged.
fn replace_leading(text: &str, version: &str) -> String {
    let value = text.trim_start().trim_start_matches("<version>");
    if !value.starts_with(|first: char| first.is_ascii_digit()) {
        return text.to_owned();
    }
    let rest = value.trim_start_matches(|next: char| next.is_ascii_alphanumeric() || ".+-".contains(next));
    [&text[..text.len() - value.len()], version, rest].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_own_versions_are_replaced() {
        let text = |version: &str| {
            format!(
                "<artifactId>muniment-parent</artifactId>\n  <version>{version}</version>\n\
                 <artifactId>muniment-client</artifactId>\n  <version>${{project.version}}</version>\n\
                 <artifactId>slf4j-api</artifactId>\n  <version>0.1.0</version>\n\
                 require muniment.example/muniment v{version}\n\
                 - {{ newTag: {version} }}\n- {{ newTag: {version} }}\nRelease 0.1.0"
            )
        };
        assert_eq!(with_version(&text("0.1.0-rc.1"), "1.2.3"), text("1.2.3"));
    }
}
