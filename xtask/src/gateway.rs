//! The tests and the demo in `tests/integrations/gateway`, which run the bridge with real gateways and a log
//! shipper.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{files, python, tools};

pub(crate) const FOLDER: &str = "tests/integrations/gateway";

/// Runs every test in `tests/integrations/gateway`. Its modules mostly wait, so they run side by side.
pub(crate) fn test(root: &Path) -> Outcome {
    let tests = || {
        let mut python = interpreter(&tools::long_programs()?)?;
        tools::debian_packages(&[("faketime", "faketime")], "faketime")?;
        python.arg(root.join(python::RUNNER)).arg("--side-by-side").args(modules(&root.join(FOLDER))?);

        let mut outcome = Outcome::default();
        if let Some(traefik) = traefik(root)? {
            python.env("MUNIMENT_TRAEFIK", traefik);
        } else if std::env::var_os("MUNIMENT_TRAEFIK").is_none() {
            outcome = Outcome::skipped(&"the tests with Traefik, which need micromamba");
        }
        Ok(outcome.and(part::own_test(&mut python, "python: ")))
    };
    tests().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// The command of `cargo xtask gateway`.
///
/// # Errors
/// When the programs can't be built or installed.
pub(crate) fn demo(root: &Path) -> Result<Command, String> {
    let mut python = interpreter(&tools::programs()?)?;
    python.arg(root.join(FOLDER).join("demo.py"));
    Ok(python)
}

/// The command of `cargo xtask bench gateway`.
///
/// # Errors
/// When the programs can't be built or installed.
pub(crate) fn measure(root: &Path) -> Result<Command, String> {
    let mut python = interpreter(&tools::release_build(&["--bins"])?)?;
    python.arg(root.join(FOLDER).join("bench.py"));
    Ok(python)
}

/// Installs nginx and syslog-ng if they are missing. Their system services are not left running.
///
/// # Errors
/// Says what to install when it can't be done here.
pub(crate) fn servers() -> Result<(), String> {
    let has = |path: &str| Path::new(path).exists();
    let mut modules = fs::read_dir("/usr/lib/syslog-ng").into_iter().flatten().flatten();
    let has_http = modules.any(|version| version.path().join("libhttp.so").exists());
    let needed = [
        ("nginx", has("/usr/sbin/nginx")),
        ("syslog-ng-core", has("/usr/sbin/syslog-ng")),
        ("syslog-ng-mod-http", has_http),
    ];
    let missing: Vec<&str> = needed.iter().filter(|(_, has)| !has).map(|(package, _)| *package).collect();
    if missing.is_empty() {
        return Ok(());
    }
    // Debian allows one system logger, and only a CI machine can do without its own.
    if missing.contains(&"syslog-ng-core") && has("/usr/sbin/rsyslogd") && std::env::var_os("CI").is_none() {
        return Err(format!(
            "syslog-ng would replace this machine's rsyslog: install {}",
            missing.join(", ")
        ));
    }
    tools::apt_install(&missing, "nginx and syslog-ng")?;
    for (package, service) in [("nginx", "nginx"), ("syslog-ng-core", "syslog-ng")] {
        if missing.contains(&package) && has("/run/systemd/system") {
            part::succeed(tools::as_root("systemctl").args(["disable", "--now", service]))?;
        }
    }
    Ok(())
}

fn interpreter(programs: &Path) -> Result<Command, String> {
    servers()?;
    let mut python = tools::like_cargo("python3");
    python.arg("-B").env("MUNIMENT_PROGRAMS", programs).env("PYTHONPATH", python::module_path(&[FOLDER]));
    Ok(python)
}

/// The names of a directory's test modules.
fn modules(dir: &Path) -> Result<Vec<String>, String> {
    let names = fs::read_dir(dir).map_err(files::at(dir))?.flatten().map(|entry| entry.file_name());
    let stems = names.filter_map(|name| Some(name.to_str()?.strip_suffix(".py")?.to_owned()));
    let mut modules: Vec<String> = stems.filter(|stem| stem.starts_with("test_")).collect();
    modules.sort_unstable();
    Ok(modules)
}

/// conda-forge's Traefik, installed once into `target/traefik`. `None` without micromamba.
fn traefik(root: &Path) -> Result<Option<PathBuf>, String> {
    let prefix = root.join("target/traefik");
    let traefik = prefix.join("bin/traefik");
    if !traefik.exists() {
        if Command::new("micromamba").arg("--version").output().is_err() {
            return Ok(None);
        }
        files::remove_dir(&prefix)?;
        let mut micromamba = Command::new("micromamba");
        micromamba.args(["create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge"]);
        part::succeed(micromamba.arg("--prefix").arg(&prefix).arg("traefik=3.7"))?;
    }
    Ok(Some(traefik))
}
