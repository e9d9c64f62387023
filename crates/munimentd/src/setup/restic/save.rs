//! `munimentd setup save`: stores a bureau's keys and settings. It is also the only command that creates
//! repositories, so that a job can never hide the loss of one.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use clap::Args;
use muniment_core::Suite;

use super::{KEYS_PASSWORD, LEDGER_PASSWORD, Repository, SAVED, StorageOptions, prepare};
use crate::setup::deploy::plan::Plan;
use crate::setup::{files_in_except, inventory, issue, own_founder, read_small, write};

/// Secrets that only some bureaus have. One that was saved must not go missing.
const OPTIONAL: [&str; 3] = ["tag-keys/index", "import.key", "clients/import.key"];
/// What the directory has besides keys and settings. All of it can be made again, except the ticket: a restored
/// one could be spent a second time.
const UNSAVED: [&str; 8] = [
    "keys.ticket",
    "data/",
    "state/",
    "replica/data/",
    "deploy/generated/",
    "deploy/generated.new/",
    "deploy/generated.old/",
    SAVED,
];
const NO_LEDGER_REPOSITORY: &str = "the keys are saved, but THE LEDGER'S REPOSITORY CANNOT BE OPENED; correct the \
    cause, and if it is new or lost, repeat this with --create";

/// Arguments of `munimentd setup save`.
#[derive(Debug, Args)]
pub(crate) struct SaveArguments {
    /// The directory that `setup new` created.
    dir: PathBuf,
    /// Also delete the earlier generations. Use this after `muniment tag destroy`.
    #[arg(long)]
    forget_earlier: bool,
    /// Create the repositories again, empty, if they are lost. The first run creates them without this.
    #[arg(long)]
    create: bool,
}

/// The digest of the keys and settings. Each generation has it as its tag.
pub(crate) fn digest(dir: &Path) -> anyhow::Result<String> {
    let mut digest = Suite::Sha256.hash(&[]);

    for name in files_in_except(dir, &UNSAVED)? {
        let content = Suite::Sha256.hash(&[&read_small(&dir.join(&name)).with_context(|| name.clone())?]);
        digest = Suite::Sha256.hash(&[&digest.0, &content.0, name.as_bytes()]);
    }

    Ok(digest.to_string())
}

/// Whether the directory differs from what was last saved from it.
pub(crate) fn has_changed(dir: &Path) -> anyhow::Result<bool> {
    Ok(read_small(&dir.join(SAVED)).ok() != Some(digest(dir)?.into_bytes()))
}

/// Returns what to tell the operator.
pub(crate) fn save(arguments: &SaveArguments) -> anyhow::Result<String> {
    let plan = Plan::read(&arguments.dir)?.unwrap_or_default();
    let name = plan.keys_repository().context("give `munimentd setup deploy` --backups first")?;

    // restic matches its patterns against the real path.
    let dir = fs::canonicalize(&arguments.dir)?;
    prepare(&dir, &plan, &plan, &StorageOptions::default())?;
    ensure_complete(&dir, arguments.forget_earlier)?;

    let keys = Repository::new(&dir, name, KEYS_PASSWORD)?;
    let may_create = arguments.create || !dir.join(SAVED).exists();
    let mut lines = Vec::new();
    if may_create {
        lines.extend(keys.open_or_create()?);
    } else {
        keys.open().context(
            "nothing was saved, because the repository of the earlier saves cannot be opened. Check that its \
             storage is mounted or reachable; if it is lost, add --create",
        )?;
    }

    store(&dir, &keys, arguments.forget_earlier)?;

    if let Some(name) = plan.ledger_repository().filter(|name| !belongs_to_job(name)) {
        let ledger = Repository::new(&dir, name, LEDGER_PASSWORD)?;
        if may_create {
            lines.extend(ledger.open_or_create().context(NO_LEDGER_REPOSITORY)?);
        } else if let Err(error) = ledger.open() {
            // The job may reach storage that this machine cannot.
            lines.push(format!("{NO_LEDGER_REPOSITORY}: {error:#}"));
        }
    }

    lines.push(format!(
        "saved the keys in {}\nkeep that name, its credentials and a copy of {} away from this machine: without \
         them, nothing can be restored",
        keys.name,
        dir.join(KEYS_PASSWORD).display()
    ));
    Ok(lines.join("\n"))
}

/// Whether a repository is a directory that the nightly job's user has taken over.
fn belongs_to_job(name: &str) -> bool {
    Path::new(name).is_dir()
        && fs::read_dir(name).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

/// A generation that lacks a key would hide the earlier ones that have it.
fn ensure_complete(dir: &Path, forgets_earlier: bool) -> anyhow::Result<()> {
    for name in files_in_except(dir, &UNSAVED)? {
        let is_inside = fs::canonicalize(dir.join(&name)).is_ok_and(|real| real.starts_with(dir));
        ensure!(
            is_inside,
            "{name} is behind a link, and restic would store only the link; put the file itself there"
        );
    }

    let missing = inventory::missing(dir)?;
    ensure!(missing.is_empty(), "nothing was saved; first restore {}", missing.join(", "));

    let own = own_founder(dir)?;
    let has_ca = inventory::has_ca_key(dir, &own) || issue::has_own_ca(dir, &own);
    ensure!(
        has_ca || !forgets_earlier,
        "earlier generations may have the only copy of ca.key; put it here first"
    );
    Ok(())
}

fn store(dir: &Path, keys: &Repository, forgets_earlier: bool) -> anyhow::Result<()> {
    // This removes only the locks of runs that have ended.
    keys.run(&["unlock"])?;

    let earlier = keys.run(&["list", "snapshots"])?;
    let earlier: Vec<&str> = earlier.split_whitespace().collect();
    if !earlier.is_empty() {
        let last = keys.run(&["ls", "latest"])?;
        for name in OPTIONAL.into_iter().filter(|name| !dir.join(name).exists()) {
            let was_saved = last.lines().any(|line| line.strip_prefix('/') == Some(name));
            ensure!(!was_saved, "nothing was saved; first restore {name}");
        }
    }

    let digest = digest(dir)?;
    let escaped: String = dir.to_string_lossy().chars().map(escape).collect();
    let excluded = UNSAVED.map(|name| format!("--exclude={escaped}/{}", name.trim_end_matches('/')));
    keys.run(&[&["backup", ".", "--tag", &digest][..], &excluded.each_ref().map(String::as_str)].concat())?;

    // By their IDs, because a wrong clock may have dated one of them later than the new one.
    if forgets_earlier && !earlier.is_empty() {
        keys.run(&["check", "--read-data"])?;
        keys.run(&[&["forget", "--prune", "--max-unused=0"][..], &earlier].concat())?;
    }

    keys.run(&["check", "--read-data"])?;
    write(&dir.join(SAVED), digest)
}

fn escape(letter: char) -> String {
    if "*?[\\".contains(letter) { format!("\\{letter}") } else { letter.to_string() }
}
