//! The programs of an earlier commit, built from git history.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{files, part, tools};

/// Builds both programs of a commit, unless that was done before, and returns their directory.
pub(crate) fn programs(commit: &str) -> Result<PathBuf, String> {
    let source = Source::of(commit)?;
    let bin = source.dir.with_file_name("bin");
    if !bin.exists() {
        source.unpack()?;
        source.build(&["--locked"], &tools::PROGRAMS, &bin)?;
    }
    Ok(bin)
}

/// The files of one commit, in `target/releases/COMMIT/source`.
pub(crate) struct Source {
    commit: String,
    /// The root of the commit's workspace.
    pub(crate) dir: PathBuf,
}

impl Source {
    /// Finds a commit in this clone by its hash, tag or branch.
    pub(crate) fn of(name: &str) -> Result<Self, String> {
        let mut git = Command::new("git");
        git.args(["rev-parse", "--verify", "--quiet", "--end-of-options", &format!("{name}^{{commit}}")]);
        let commit = part::output(git.current_dir(tools::root())).map_err(|_| {
            format!(
                "commit {name:?} is not in this checkout's git history: check the name, and use a full clone \
                 (`git fetch --unshallow`)"
            )
        })?;
        let commit = commit.trim().to_owned();
        Ok(Self { dir: releases().join(&commit).join("source"), commit })
    }

    /// Writes the commit's files, replacing whatever is there.
    pub(crate) fn unpack(&self) -> Result<(), String> {
        files::empty_dir(&self.dir)?;
        let archive = self.dir.with_extension("tar");
        let mut git = Command::new("git");
        git.args(["archive", "--output"]).arg(&archive).arg(&self.commit);
        part::succeed(git.current_dir(tools::root()))?;
        // `-m` sets the files' times to now. All commits share one build directory, and with their commit's
        // date cargo would mistake the files for the unchanged sources of its last build.
        part::succeed(Command::new("tar").arg("-xmf").arg(&archive).current_dir(&self.dir))?;
        fs::remove_file(&archive).map_err(files::at(&archive))
    }

    /// Builds packages in the commit's development profile into `bin`, which appears only when complete.
    pub(crate) fn build(&self, options: &[&str], packages: &[&str], bin: &Path) -> Result<(), String> {
        let target = releases().join("build");
        let mut cargo = tools::cargo(&["build"]);
        // The same packages select the same features, so that every build shares the compiled dependencies.
        cargo
            .args(options)
            .args(tools::PROGRAMS.iter().chain(packages).map(|name| format!("--package={name}")));
        cargo.args(packages.iter().map(|name| format!("--bin={name}")));
        // So does the same debug setting: the oldest commits have line tables, and the later ones do not.
        cargo.env("CARGO_PROFILE_DEV_DEBUG", "false").env("MUNIMENT_COMMIT", &self.commit);
        cargo.env("CARGO_INCREMENTAL", "0").arg("--target-dir").arg(&target);
        part::succeed(cargo.current_dir(&self.dir))?;
        let staged = bin.with_extension("new");
        files::empty_dir(&staged)?;
        for name in packages {
            files::copy(&target.join("debug").join(name), &staged.join(name))?;
        }
        files::remove_dir(bin)?;
        fs::rename(&staged, bin).map_err(files::at(bin))
    }
}

fn releases() -> PathBuf {
    tools::root().join("target/releases")
}
