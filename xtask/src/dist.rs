//! `cargo xtask dist`: one archive with everything that an installation needs.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{files, part, tools};

/// Files and directories of the repository that the archive holds at the same paths.
const SHIPPED: [&str; 9] = [
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "LICENSE",
    "README.md",
    "SECURITY.md",
    "deploy",
    "docs",
    "mappings",
    "proto",
];

/// Shells, with the directory below `share` where each looks for completions, and the file name's affixes.
const COMPLETIONS: [(&str, &str, &str); 3] = [
    ("bash", "bash-completion/completions/", ""),
    ("fish", "fish/vendor_completions.d/", ".fish"),
    ("zsh", "zsh/site-functions/_", ""),
];

/// Builds release programs and packs them; returns the archive.
///
/// # Errors
/// Says which step failed.
pub(crate) fn build() -> Result<PathBuf, String> {
    pack(&tools::release_programs()?, &tools::root().join("target/dist"))
}

/// Packs the programs in the directory `programs` into an archive in `out`, and returns its path.
///
/// # Errors
/// Says which step failed.
pub(crate) fn pack(programs: &Path, out: &Path) -> Result<PathBuf, String> {
    tools::debian_packages(&[("strip", "binutils")], "binutils")?;
    let (os, arch) = (std::env::consts::OS, std::env::consts::ARCH);
    let name = format!("muniment-{}-{os}-{arch}", env!("CARGO_PKG_VERSION"));
    let staged = out.join(&name);
    files::empty_dir(&staged)?;
    for program in tools::PROGRAMS {
        let path = staged.join("bin").join(program);
        files::copy(&programs.join(program), &path)?;
        part::succeed(Command::new("strip").arg(&path))?;
        part::succeed(Command::new(&path).arg("man").arg(staged.join("share/man/man1")))?;
        for (shell, prefix, suffix) in COMPLETIONS {
            let script = part::output(Command::new(&path).args(["completions", shell]))?;
            files::write(&staged.join(format!("share/{prefix}{program}{suffix}")), script)?;
        }
    }
    // Tracked files only: an operator's overlay in deploy/ may have keys beside it.
    let root = tools::root();
    let tracked =
        part::output(Command::new("git").args(["ls-files", "-z"]).args(SHIPPED).current_dir(&root))?;
    for path in tracked.split_terminator('\0') {
        files::copy(&root.join(path), &staged.join(path))?;
    }
    let archive = out.join(format!("{name}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["--sort=name", "--owner=0", "--group=0", "-czf"]).arg(&archive).arg(&name);
    part::succeed(tar.current_dir(out))?;
    files::remove_dir(&staged)?;
    Ok(archive)
}
