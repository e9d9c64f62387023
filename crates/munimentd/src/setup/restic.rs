//! The passwords of a bureau's two restic repositories, and `munimentd setup save`, which fills that of its
//! keys.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail, ensure};
use muniment_core::Suite;

use super::deploy::plan::{PLAIN, Plan, is_plain};
use super::{create_secret, files_in_except, inventory, issue, own_founder, read_small, write};

pub(crate) const DIR: &str = "restic";
pub(crate) const LEDGER_PASSWORD: &str = "restic/ledger.password";
pub(crate) const KEYS_PASSWORD: &str = "restic/keys.password";
/// Further variables for restic, which the operator may edit.
const SETTINGS: &str = "restic/settings.env";
/// The digest of what `save` last stored.
const SAVED: &str = "restic/saved";
const CREDENTIALS: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
/// Secrets that only some bureaus have. One that was saved must not go missing.
const OPTIONAL: [&str; 3] = ["tag-keys/index", "import.key", "clients/import.key"];
/// What the directory has besides keys and settings. All of it can be made again.
const UNSAVED: [&str; 7] = [
    "data/",
    "state/",
    "replica/data/",
    "deploy/generated/",
    "deploy/generated.new/",
    "deploy/generated.old/",
    SAVED,
];

/// Stores the credentials for S3 if there are none yet, and creates the password of a new repository.
pub(super) fn prepare(dir: &Path, plan: &Plan, earlier: &Plan) -> anyhow::Result<()> {
    let repositories = [
        (LEDGER_PASSWORD, plan.ledger_repository(), earlier.ledger_repository()),
        (KEYS_PASSWORD, plan.keys_repository(), earlier.keys_repository()),
    ];
    let mut known = variables(dir)?;
    let is_s3 = repositories.iter().any(|(_, it, _)| it.as_ref().is_some_and(|it| it.starts_with("s3:")));
    let lacks = |name: &&str| is_s3 && known.iter().all(|(known, _)| known != name);
    let missing: Vec<&str> = CREDENTIALS.into_iter().filter(lacks).collect();
    for name in &missing {
        // Without them, restic would ask a cloud's metadata service.
        let value =
            std::env::var(name).ok().with_context(|| format!("S3 needs {name} in the environment"))?;
        ensure!(is_plain(&value), "{name}: {PLAIN}");
        known.push(((*name).to_owned(), value));
    }
    if !missing.is_empty() {
        write(&dir.join(SETTINGS), lines(&known))?;
    }
    for (file, repository, before) in repositories.into_iter().filter(|(_, it, _)| it.is_some()) {
        let file = dir.join(file);
        let is_lost = repository == before && !file.exists();
        ensure!(!is_lost, "{} is missing; restore it, or name a new repository", file.display());
        create_secret(&file)?;
    }
    Ok(())
}

fn lines(variables: &[(String, String)]) -> String {
    variables.iter().flat_map(|(name, value)| [name, "=", value, "\n"]).collect()
}

fn read_text(file: &Path) -> anyhow::Result<String> {
    muniment_io::read_small_text(file).with_context(|| format!("cannot read {}", file.display()))
}

fn variables(dir: &Path) -> anyhow::Result<Vec<(String, String)>> {
    let file = dir.join(SETTINGS);
    let text = if file.exists() { read_text(&file)?.replace('\u{feff}', "") } else { String::new() };
    let lines =
        text.lines().map(str::trim).zip(1..).filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    let variable = |(line, number): (&str, usize)| match line.split_once('=') {
        Some((name, value)) if is_plain(name) && value.split(' ').all(is_plain) => {
            Ok((name.into(), value.into()))
        }
        _ => bail!("{}, line {number}: expected NAME=VALUE, without quotes", file.display()),
    };
    lines.map(variable).collect()
}

/// The variables of the daily backup. They do not open the repository of the keys.
pub(super) fn ledger_variables(dir: &Path, repository: &str) -> anyhow::Result<String> {
    let password = read_text(&dir.join(LEDGER_PASSWORD))?.trim().to_owned();
    ensure!(is_plain(&password), "{LEDGER_PASSWORD}: {PLAIN}");
    Ok(format!("RESTIC_REPOSITORY={repository}\nRESTIC_PASSWORD={password}\n{}", lines(&variables(dir)?)))
}

fn digest(dir: &Path) -> anyhow::Result<String> {
    let mut digest = Suite::Sha256.hash(&[]);
    for name in files_in_except(dir, &UNSAVED)? {
        let content = Suite::Sha256.hash(&[&read_small(&dir.join(&name)).with_context(|| name.clone())?]);
        digest = Suite::Sha256.hash(&[&digest.0, &content.0, name.as_bytes()]);
    }
    Ok(digest.to_string())
}

/// Whether the repository has the directory as it is now.
pub(crate) fn is_saved(dir: &Path) -> anyhow::Result<bool> {
    Ok(read_small(&dir.join(SAVED)).ok() == Some(digest(dir)?.into_bytes()))
}

/// Stores the directory's keys and settings, and returns what to tell the operator.
pub(super) fn save(dir: &Path, forgets_earlier: bool) -> anyhow::Result<String> {
    let plan = Plan::read(dir)?.unwrap_or_default();
    let repository = plan.keys_repository().context("give `munimentd setup deploy` --backups first")?;
    prepare(dir, &plan, &plan)?;
    // restic matches its patterns against the real path.
    let dir = fs::canonicalize(dir)?;
    for name in files_in_except(&dir, &UNSAVED)? {
        let is_inside = fs::canonicalize(dir.join(&name)).is_ok_and(|real| real.starts_with(&dir));
        ensure!(
            is_inside,
            "{name} is behind a link, and restic would store only the link; put the file itself there"
        );
    }
    let (digest, missing) = (digest(&dir)?, inventory::missing(&dir)?);
    ensure!(missing.is_empty(), "nothing was saved; first restore {}", missing.join(", "));
    let has_ca = dir.join("ca.key").exists() || issue::has_own_ca(&dir, &own_founder(&dir)?);
    ensure!(
        has_ca || !forgets_earlier,
        "earlier generations may have the only copy of ca.key; put it here first"
    );
    let restic =
        |arguments: &[&str]| run(Command::new("restic"), &dir, [&repository, KEYS_PASSWORD], arguments);
    // `init` fails on a repository that exists, so a wrong password replaces nothing.
    if let Err(unread) = restic(&["cat", "config", "--no-lock"]) {
        restic(&["init"]).map_err(|failed| unread.context(failed))?;
    }
    // This removes only the locks of runs that have ended.
    restic(&["unlock"])?;
    let earlier = restic(&["list", "snapshots"])?;
    if !earlier.trim().is_empty() {
        let last = restic(&["ls", "latest"])?;
        for name in OPTIONAL.into_iter().filter(|name| !dir.join(name).exists()) {
            ensure!(
                last.lines().all(|it| it.strip_prefix('/') != Some(name)),
                "nothing was saved; first restore {name}"
            );
        }
    }
    let escaped: String = dir.to_string_lossy().chars().map(escape).collect();
    let excluded = UNSAVED.map(|name| format!("--exclude={escaped}/{}", name.trim_end_matches('/')));
    restic(&[&["backup", "."][..], &excluded.each_ref().map(String::as_str)].concat())?;
    // By their IDs, because a wrong clock may have dated one of them later than the new one.
    if forgets_earlier && !earlier.trim().is_empty() {
        restic(
            &["forget", "--prune", "--max-unused=0"]
                .into_iter()
                .chain(earlier.split_whitespace())
                .collect::<Vec<_>>(),
        )?;
    }
    restic(&["check", "--read-data"])?;
    write(&dir.join(SAVED), digest)?;
    let password = dir.join(KEYS_PASSWORD);
    Ok(format!(
        "saved the keys in {repository}\nkeep that name, its credentials and {} away from this machine: \
         without them, nothing can be restored",
        password.display()
    ))
}

/// Runs restic in the bureau's directory, and returns its output.
fn run(
    mut restic: Command,
    dir: &Path,
    [repository, password]: [&str; 2],
    arguments: &[&str],
) -> anyhow::Result<String> {
    restic.args(["--no-cache", "--quiet", "--repo", repository, "--password-file", password]).args(arguments);
    restic.envs(variables(dir)?).current_dir(dir).env("PWD", dir).stdin(Stdio::null());
    let output = restic.output().context("cannot run restic; install it")?;
    let (command, said) = (arguments[0], String::from_utf8_lossy(&output.stderr));
    ensure!(
        output.status.success(),
        "restic {command} failed for {repository} ({}): {}",
        output.status,
        said.trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// When the newest backup in the ledger's repository was made, in seconds since 1970.
pub(crate) fn last_upload(dir: &Path, repository: &str) -> anyhow::Result<Option<i64>> {
    let has_credentials =
        CREDENTIALS.iter().all(|name| variables(dir).is_ok_and(|all| all.iter().any(|it| it.0 == *name)));
    ensure!(has_credentials || !repository.starts_with("s3:"), "{SETTINGS} lacks the credentials");
    // restic retries an unreachable server for many minutes.
    let mut limited = Command::new("timeout");
    limited.args(["30", "restic"]);
    let listed = run(
        limited,
        &fs::canonicalize(dir)?,
        [repository, LEDGER_PASSWORD],
        &["snapshots", "--json", "--no-lock"],
    )?;
    let snapshots: Option<Vec<serde_json::Value>> = serde_json::from_str(&listed)?;
    let time = |it: &serde_json::Value| chrono::DateTime::parse_from_rfc3339(it["time"].as_str()?).ok();
    Ok(snapshots.iter().flatten().filter_map(time).map(|time| time.timestamp()).max())
}

fn escape(letter: char) -> String {
    if "*?[\\".contains(letter) { format!("\\{letter}") } else { letter.to_string() }
}
