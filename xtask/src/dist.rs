//! `cargo xtask dist`: one archive with everything that an installation needs.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::clients::Language;
use crate::version::VERSION;
use crate::{explorer, files, part, third_party, tools};

/// Files and directories of the repository that the archive holds at the same paths.
const SHIPPED: [&str; 10] = [
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "LICENSE",
    "README.md",
    "SECURITY.md",
    "deploy",
    "docs",
    "examples/gateway",
    "mappings",
    "proto",
];

/// Where the documents are below an installation's prefix. The systemd unit and the alerts link there.
pub(crate) const DOC: &str = "share/doc/muniment";

/// Shells, with the directory below `share` where each looks for completions, and the file name's affixes.
const COMPLETIONS: [(&str, &str, &str); 3] = [
    ("bash", "bash-completion/completions/", ""),
    ("fish", "fish/vendor_completions.d/", ".fish"),
    ("zsh", "zsh/site-functions/_", ""),
];

/// Builds release programs and packs them; returns the archive.
pub(crate) fn build() -> Result<PathBuf, String> {
    pack(&tools::release_programs()?, &tools::root().join("target/dist"))
}

/// Packs the programs in the directory `programs` into an archive in `out`, and returns its path.
pub(crate) fn pack(programs: &Path, out: &Path) -> Result<PathBuf, String> {
    tools::debian_packages(&[("strip", "binutils")], "binutils")?;
    let (os, arch) = (std::env::consts::OS, std::env::consts::ARCH);
    let name = format!("muniment-{VERSION}-{os}-{arch}");
    let staged = out.join(&name);
    files::empty_dir(&staged)?;
    for program in tools::SHIPPED_PROGRAMS {
        let path = staged.join("bin").join(program);
        files::copy(&programs.join(program), &path)?;
        part::succeed(Command::new("strip").arg(&path))?;
        part::succeed(Command::new(&path).arg("man").arg(staged.join("share/man/man1")))?;
        for (shell, prefix, suffix) in COMPLETIONS {
            let script = part::output(Command::new(&path).args(["completions", shell]))?;
            files::write(&staged.join(format!("share/{prefix}{program}{suffix}")), script)?;
        }
    }
    copy_tracked(&SHIPPED, &staged)?;
    // Operators install `share` alone, and the pages link to the other files.
    copy_tracked(&SHIPPED, &staged.join(DOC))?;
    third_party::write(&staged.join(DOC), &[])?;
    let verifier = tools::root().join(explorer::ASSETS).join("verifier.html");
    files::copy(&verifier, &staged.join("verifier.html"))?;
    Language::ALL.into_iter().try_for_each(|language| stage_library(language, &staged))?;
    let archive = out.join(format!("{name}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["--sort=name", "--owner=0", "--group=0", "-czf"]).arg(&archive).arg(&name);
    part::succeed(tar.current_dir(out))?;
    files::remove_dir(&staged)?;
    Ok(archive)
}

/// Puts a client library and its examples into `staged`, at their paths in the archive. Go's library is its
/// source, and Java's is a Maven repository.
pub(crate) fn stage_library(language: Language, staged: &Path) -> Result<(), String> {
    copy_tracked(&[&format!("examples/{}", language.name())], staged)?;
    match language {
        Language::Go => copy_tracked(&["clients/go"], staged),
        Language::Java => {
            tools::java()?;
            copy_tracked(&["examples/spring-boot"], staged)?;
            // Built from a copy, because the library's tests may be using the checkout's build directories.
            let sources = files::Scratch::new("java")?;
            copy_tracked(&["LICENSE", "clients/java", "proto"], sources.path())?;
            let mut maven = tools::maven();
            maven.args([
                "--quiet",
                "deploy",
                "--projects",
                "junit,shaded,spring-boot-starter",
                "--also-make",
            ]);
            maven.arg(format!("-Ddist={}", language.library(staged).join("repository").display()));
            // Stdout is for the archive's path.
            part::succeed(maven.current_dir(language.library(sources.path())).stdout(std::io::stderr()))
        }
    }
}

/// Copies the tracked files below some paths. An operator's overlay in deploy/ may have untracked keys.
fn copy_tracked(paths: &[&str], to: &Path) -> Result<(), String> {
    let root = tools::root();
    let tracked = part::output(Command::new("git").args(["ls-files", "-z"]).args(paths).current_dir(&root))?;
    tracked.split_terminator('\0').try_for_each(|path| files::copy(&root.join(path), &to.join(path)))
}
