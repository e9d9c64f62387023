//! The container image: both programs and the libraries that they load, nothing else.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{files, part, tools};

/// The image's name. A registry's comes before it when it is pushed.
const TAG: &str = concat!("localhost/muniment:", env!("CARGO_PKG_VERSION"));

/// How programs are built.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// For operators.
    Release,
    /// Quickly, for tests of what is around them.
    Debug,
}

/// Builds the programs and their image; answers the archive, which `docker load`, `podman load` and `ctr images import` read.
///
/// Times and owners of files are left out, so that the same programs make the same image.
///
/// # Errors
/// Says which step failed.
pub(crate) fn build(build: Build) -> Result<PathBuf, String> {
    tools::debian_packages(&[("buildah", "buildah"), ("strip", "binutils")], "buildah and binutils")?;
    let programs = match build {
        Build::Debug => tools::programs()?,
        Build::Release => tools::release_programs()?,
    };
    let work = tools::root().join("target/image");
    let context = work.join("context");
    stage(&programs, &context.join("root"))?;
    let store = |command: &str| {
        let mut buildah = Command::new("buildah");
        // A store of its own: nothing of the machine's is read or changed.
        buildah.arg("--root").arg(work.join("store")).arg("--runroot").arg(work.join("run"));
        buildah.args(["--storage-driver", "vfs", command]);
        buildah
    };
    let file = tools::root().join("deploy/image/Containerfile");
    let mut image = store("build");
    image.args(["--quiet", "--isolation", "chroot", "--timestamp", "0", "--tag", TAG, "--file"]);
    part::succeed(image.arg(file).arg(&context))?;
    let archive = work.join("muniment.tar");
    // It adds to an archive that is there.
    if archive.exists() {
        fs::remove_file(&archive).map_err(|error| format!("{}: {error}", archive.display()))?;
    }
    let mut push = store("push");
    part::succeed(push.args(["--quiet", TAG]).arg(format!("docker-archive:{}:{TAG}", archive.display())))?;
    Ok(archive)
}

/// Puts together what the image holds.
fn stage(programs: &Path, root: &Path) -> Result<(), String> {
    files::remove_dir(root)?;
    for name in tools::PROGRAMS {
        let (from, to) = (programs.join(name), root.join("usr/bin").join(name));
        files::copy(&from, &to)?;
        part::succeed(Command::new("strip").arg(&to))?;
        for library in libraries(&from)? {
            files::copy(&library, &root.join(library.strip_prefix("/").unwrap_or(&library)))?;
        }
    }
    Ok(())
}

/// What the dynamic linker loads for a program, and the linker itself.
fn libraries(program: &Path) -> Result<Vec<PathBuf>, String> {
    let output = Command::new("ldd").arg(program).output().map_err(|error| format!("ldd: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let paths = text.split_whitespace().filter(|word| word.starts_with('/')).map(PathBuf::from);
    let paths: Vec<PathBuf> = paths.collect();
    if paths.is_empty() { Err(format!("{} names no libraries", program.display())) } else { Ok(paths) }
}
