//! The container image: the programs, the libraries that they load, the time zones and the licences.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::version::VERSION;
use crate::{dist, files, part, third_party, tools};

/// The image's name. Pushing it adds a registry prefix.
const TAG: &str = concat!("localhost/muniment:", env!("CARGO_PKG_VERSION"));

/// Where the time zones are, on this machine and in the image.
const ZONES: &str = "/usr/share/zoneinfo";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// For operators.
    Release,
    /// With the programs of the long tests, to test the image and the manifests quickly.
    Debug,
}

/// Builds the programs and their image. Returns an archive for `docker load`, `podman load` or
/// `ctr images import`. File times and owners are omitted, so that the same programs give the same image.
pub(crate) fn build(build: Build) -> Result<PathBuf, String> {
    tools::debian_packages(&[("buildah", "buildah"), ("strip", "binutils")], "buildah and binutils")?;
    let programs = match build {
        Build::Debug => tools::long_programs()?,
        Build::Release => tools::release_programs()?,
    };
    let work = tools::root().join("target/image");
    let context = work.join("context");
    stage(&programs, &context.join("root"))?;
    let store = |command: &str| {
        let mut buildah = Command::new("buildah");
        // Use a separate store, so that the machine's own is neither read nor changed.
        buildah.arg("--root").arg(work.join("store")).arg("--runroot").arg(work.join("run"));
        buildah.args(["--storage-driver", "vfs", command]);
        buildah
    };
    let file = tools::root().join("deploy/image/Containerfile");
    let mut image = store("build");
    let labels =
        [("VERSION", VERSION), ("REVISION", &commit(&programs)?), ("LICENSE", env!("CARGO_PKG_LICENSE"))];
    image.args(labels.map(|(name, value)| format!("--build-arg={name}={value}")));
    image.args(["--quiet", "--isolation", "chroot", "--timestamp", "0", "--tag", TAG, "--file"]);
    part::succeed(image.arg(file).arg(&context))?;
    let archive = work.join("muniment.tar");
    // buildah would add to an existing archive.
    if archive.exists() {
        fs::remove_file(&archive).map_err(|error| format!("{}: {error}", archive.display()))?;
    }
    let mut push = store("push");
    part::succeed(push.args(["--quiet", TAG]).arg(format!("docker-archive:{}:{TAG}", archive.display())))?;
    Ok(archive)
}

/// The commit that the programs report. Empty if they know none.
fn commit(programs: &Path) -> Result<String, String> {
    let version = part::output(Command::new(programs.join("munimentd")).arg("--version"))?;
    Ok(version.split(['(', ')']).nth(1).unwrap_or_default().to_owned())
}

fn stage(programs: &Path, root: &Path) -> Result<(), String> {
    files::remove_dir(root)?;
    let mut system_files = vec![stage_zones(root)?];
    for name in tools::SHIPPED_PROGRAMS {
        let (from, to) = (programs.join(name), root.join("usr/bin").join(name));
        files::copy(&from, &to)?;
        part::succeed(Command::new("strip").arg(&to))?;
        for library in libraries(&from)? {
            files::copy(&library, &root.join(library.strip_prefix("/").unwrap_or(&library)))?;
            system_files.push(library);
        }
    }
    let doc = root.join("usr").join(dist::DOC);
    files::copy(&tools::root().join("LICENSE"), &doc.join("LICENSE"))?;
    third_party::write(&doc, &system_files)
}

/// Copies the time zones that `TZ` can name, and returns one of the originals.
fn stage_zones(root: &Path) -> Result<PathBuf, String> {
    let sample = Path::new(ZONES).join("Asia/Shanghai");
    if !sample.exists() {
        tools::apt_install(&["tzdata"], "the time zones")?;
    }
    let copy = root.join(ZONES.trim_start_matches('/'));
    files::empty_dir(&copy)?;
    // `localtime` is this machine's setting, and the other two repeat every zone.
    let unwanted = ["localtime", "posix", "right"];
    for entry in fs::read_dir(ZONES).map_err(files::at(Path::new(ZONES)))? {
        let entry = entry.map_err(files::at(Path::new(ZONES)))?;
        if unwanted.iter().all(|name| entry.file_name() != *name) {
            part::succeed(Command::new("cp").arg("-RP").arg(entry.path()).arg(&copy))?;
        }
    }
    Ok(sample)
}

/// The distribution's libraries that a program loads, and the dynamic linker itself.
///
/// The image has no cache of libraries and no search path. With them, the linker could name copies that it would not
/// find there, such as those of a compiler in `/opt`.
fn libraries(program: &Path) -> Result<Vec<PathBuf>, String> {
    let paths = |text: &str| {
        Vec::from_iter(text.split_whitespace().filter(|word| word.starts_with('/')).map(PathBuf::from))
    };

    let listed = part::output(Command::new("ldd").arg(program))?;
    let linker = listed.lines().filter(|line| !line.contains("=>")).flat_map(paths).next();
    let linker = linker.ok_or_else(|| format!("{} names no dynamic linker", program.display()))?;

    let mut list = Command::new(linker);
    list.env_remove("LD_LIBRARY_PATH").args(["--inhibit-cache", "--list"]).arg(program);
    Ok(paths(&part::output(&mut list)?))
}
