//! The web explorer in `explorer/`: building the files that `muniment` embeds, and its checks.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{files, tools, verifier};

/// The built files. They are committed, so that building Muniment needs no Node.
pub(crate) const ASSETS: &str = "crates/oversight/console/assets";

/// Rebuilds the embedded files.
pub(crate) fn rebuild(root: &Path) -> Result<(), String> {
    prepare(root)?;
    part::succeed(&mut npm(root, &["run", "build"]))
}

/// Runs Prettier, tsc and ESLint, and checks that the embedded files match their sources.
pub(crate) fn sources(root: &Path) -> Outcome {
    let check = || {
        prepare(root)?;
        let (built, embedded) = (root.join("target/explorer/assets"), root.join(ASSETS));
        files::empty_dir(&built)?;
        part::succeed(npm(root, &["run", "build", "--"]).arg(&built))?;
        let is_current = if contents(&built)? == contents(&embedded)? {
            Outcome::PASSED
        } else {
            Outcome::broken(&format!("{ASSETS} does not match its sources: run `cargo xtask explorer`"))
        };
        Ok(is_current.and(part::check(&mut npm(root, &["run", "lint"]))))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// The TypeScript verifier on the vectors and on mutated receipts.
pub(crate) fn verifier(root: &Path) -> Outcome {
    let test = || {
        let mut playwright = playwright(root, "verifier")?;
        Ok(counted(root, "verifier", playwright.env("MUNIMENT_CASES", verifier::mutated_receipts(root)?)))
    };
    test().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// The TypeScript verifier on every case of each `SUITE.jsonl` in a directory.
pub(crate) fn compare(root: &Path, cases: &Path) -> Result<Outcome, String> {
    let mut playwright = playwright(root, "verifier")?;
    playwright.args(["--grep", "mutated receipts end as", "--grep-invert", "epochs:", "--timeout=0"]);
    Ok(counted(root, "verifier", playwright.env("MUNIMENT_CASES", cases).env("MUNIMENT_CASES_ALL", "1")))
}

/// The pages in Chromium, against real ledgers.
pub(crate) fn browser(root: &Path) -> Outcome {
    let test = || {
        let packages = [("faketime", "faketime"), ("pdftotext", "poppler-utils")];
        tools::debian_packages(&packages, "faketime and pdftotext")?;
        let mut playwright = with_programs(root, "browser", tools::long_programs()?)?;
        let Some([proxy, provider]) = login(root)? else {
            let skipped = Outcome::skipped(&"the console's login needs micromamba and Debian's packages");
            return Ok(counted(root, "browser", &mut playwright).and(skipped));
        };
        Ok(counted(
            root,
            "browser",
            playwright.env("MUNIMENT_OAUTH2_PROXY", proxy).env("MUNIMENT_GLEWLWYD", provider),
        ))
    };
    test().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Installs Chromium's headless shell, or else Chromium, unless `XTASK_CHROMIUM` names a browser.
pub(crate) fn chromium() -> Result<(), String> {
    if std::env::var_os("XTASK_CHROMIUM").is_some() {
        return Ok(());
    }
    let install =
        |name: &str| tools::debian_packages(&[(name, name)], "Chromium, or set XTASK_CHROMIUM to its path");
    install("chromium-headless-shell").or_else(|_| install("chromium"))
}

/// Installs oauth2-proxy, and returns its prefix. `None` without micromamba.
pub(crate) fn oauth2_proxy(root: &Path) -> Result<Option<PathBuf>, String> {
    tools::conda(root, "oauth2-proxy", &["oauth2-proxy>=7.15"])
}

/// Installs oauth2-proxy and the identity provider Glewlwyd, and returns their prefixes. `None` without
/// micromamba or dpkg. Glewlwyd is only unpacked: its package would start a server with a known password.
pub(crate) fn login(root: &Path) -> Result<Option<[PathBuf; 2]>, String> {
    let has_dpkg = Command::new("dpkg-deb").arg("--version").output().is_ok();
    let Some(proxy) = oauth2_proxy(root)?.filter(|_| has_dpkg) else {
        return Ok(None);
    };
    let dir = root.join("target/glewlwyd");
    let runs = Command::new(dir.join("usr/bin/glewlwyd")).arg("--version").output();
    if !runs.is_ok_and(|output| output.status.success()) {
        // This also updates the lists of packages.
        tools::apt_install(&["sqlite3"], "Glewlwyd's database")?;
        files::empty_dir(&dir)?;
        let unpack = "apt-get download glewlwyd glewlwyd-common >&2 && for it in *.deb; do dpkg-deb -x $it .; done \
            && dpkg-deb --field glewlwyd_*.deb Depends >needs";
        part::succeed(Command::new("sh").args(["-ec", unpack]).current_dir(&dir))?;
        let needs = fs::read_to_string(dir.join("needs")).map_err(files::at(&dir))?;
        let names = needs.split(',').filter_map(|it| it.split_whitespace().next());
        tools::apt_install(
            &Vec::from_iter(names.filter(|it| it.starts_with("lib"))),
            "Glewlwyd's libraries",
        )?;
    }
    Ok(Some([proxy, dir]))
}

/// Installs the locked packages and generates the protobuf code, each only if its sources have changed.
fn prepare(root: &Path) -> Result<(), String> {
    let own = |name: &str| root.join("explorer").join(name);
    verifier::make_once(&own("node_modules"), &["package.json", "package-lock.json"].map(own), || {
        let options =
            ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--loglevel=error"];
        part::succeed(&mut npm(root, &options))
            .map_err(|error| format!("{error}: the explorer's checks need Node.js 26 or newer, with npm"))
    })?;
    let sources = [root.join("proto"), own("buf.gen.yaml"), own("package-lock.json")];
    verifier::make_once(&own("src/gen"), &sources, || part::succeed(&mut npm(root, &["run", "generate"])))
}

fn npm(root: &Path, arguments: &[&str]) -> Command {
    let mut npm = Command::new("npm");
    npm.arg("--no-update-notifier").args(arguments).current_dir(root.join("explorer"));
    npm
}

fn playwright(root: &Path, project: &str) -> Result<Command, String> {
    prepare(root)?;
    Ok(npm(root, &["test", "--", "--project", project]))
}

fn with_programs(root: &Path, project: &str, programs: PathBuf) -> Result<Command, String> {
    chromium()?;
    let mut path = OsString::from(programs);
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_default());
    let mut playwright = playwright(root, project)?;
    playwright.env("PATH", path);
    Ok(playwright)
}

/// Each project has its own report, so that two can run side by side.
fn counted(root: &Path, project: &str, playwright: &mut Command) -> Outcome {
    let report = root.join(format!("target/explorer/{project}.xml"));
    part::junit(playwright.env("PLAYWRIGHT_JUNIT_OUTPUT_FILE", &report), &report)
}

/// The names and contents of a directory's files, by name.
fn contents(dir: &Path) -> Result<Vec<(OsString, Vec<u8>)>, String> {
    let read = |entry: std::io::Result<fs::DirEntry>| {
        entry.and_then(|it| Ok((it.file_name(), fs::read(it.path())?)))
    };
    let mut all: Vec<_> =
        fs::read_dir(dir).and_then(|entries| entries.map(read).collect()).map_err(files::at(dir))?;
    all.sort_unstable();
    Ok(all)
}
