//! Units, each with its own user and its own directory in `/etc`, and the script that installs them.

use std::path::Path;

use toml::{Table, Value};

use super::bridge::{self, Layout};
use super::generated::Files;
use super::plan::Platform;
use super::{Bureau, STAMPS_CA, console, shipped, subject_keys};
use crate::setup::copy_config::set;
use crate::setup::{CONFIG, listen_on, restic, revoke};

/// The member's data directory.
pub(super) const DATA: &str = "/var/lib/muniment/data";
/// Where the backup job sees a repository that is a directory.
const MOUNTED_REPOSITORY: &str = "/var/lib/muniment-backup/repository";

/// Returns the generated files, and the command that installs them.
pub(super) fn files(bureau: &Bureau<'_>, out: &Path) -> anyhow::Result<(Files, String)> {
    let plan = &bureau.plan;
    let mut files = Files::default();

    let context = |job: &str| {
        let state = format!("/var/lib/muniment-{job}/client");
        let import_key = (job == "bridge").then_some(bridge::IMPORT_KEY);
        bureau.context(job, bureau.client_address(), &state, import_key)
    };
    let with_time_zone = |mut own: Files| {
        plan.time_zone.iter().for_each(|zone| own.add("time-zone.env", format!("TZ={zone}\n")));
        own
    };

    add(&mut files, "muniment", member(bureau)?);
    if plan.replica {
        add(&mut files, "muniment-replica", replica(bureau)?);
    }

    if let Some(repository) = plan.ledger_repository() {
        let mut own = node(bureau, ("muniment-backup", "backup/backup"), link(bureau)?)?;
        let is_directory = repository.starts_with('/');
        let seen = if is_directory { MOUNTED_REPOSITORY } else { &repository };
        for (name, content) in restic::job_files(bureau.dir, seen)? {
            own.add(name, content);
        }
        add(&mut files, "muniment-backup", own);
        add_shipped(&mut files, "jobs/", "bin");
        let text = if is_directory { mount(&repository) } else { String::new() };
        files.add("units/muniment-backup.service.d/repository.conf", text);
    }

    if plan.watcher {
        add(&mut files, "muniment-watcher", with_time_zone(context("watcher")?));
    }
    if plan.export {
        add(&mut files, "muniment-export", context("export")?);
    }

    if let Some(url) = &plan.stamps {
        let mut own = context("timestamp")?;
        own.copy(STAMPS_CA, &bureau.dir.join(STAMPS_CA))?;
        own.add("settings.env", bureau.stamp_settings(url));
        add(&mut files, "muniment-timestamp", own);
        add_shipped(&mut files, "timestamp/muniment-timestamp.sh", "bin");
    }

    if bridge::is_in(bureau.dir) {
        let layout = Layout {
            state: "/var/lib/muniment-bridge/bridge",
            internal: "127.0.0.1:7452",
            identity: ["tls.crt", "tls.key"],
            secrets: ".",
        };
        let (mut own, secret) = bridge::files(bureau.dir, &layout)?;
        own.0.extend(secret.0.into_iter().chain(context("bridge")?.0));
        add(&mut files, "muniment-bridge", own);
    }

    if console::is_in(bureau.dir) {
        let mut own = context("console")?;
        let keys_dir = plan.console_lookups().then_some(subject_keys::DIR);
        if let Some(keys_dir) = keys_dir {
            own.add_below(keys_dir, subject_keys::files(bureau.dir)?);
        }

        let deployed = console::files(bureau.dir, own, None, keys_dir, "/var/lib/muniment-console")?;
        add(&mut files, "muniment-console", with_time_zone(deployed.console));
        add(&mut files, "muniment-console-proxy", deployed.proxy);
    }

    shipped::starting_with("systemd/install.sh").for_each(|(_, text)| files.add("install.sh", text));
    Ok((files, format!("sudo sh {}", out.join("generated/install.sh").display())))
}

/// Settings that give the job a directory, even if it may not enter those above it. `+` runs a command as
/// root, and without the unit's restrictions. `-` lets it fail, as it does on NFS with `root_squash`.
fn mount(repository: &str) -> String {
    format!(
        "[Unit]\nRequiresMountsFor={repository}\n\n[Service]\n\
         ExecStartPre=-+/bin/chown --recursive muniment-backup {repository}\n\
         BindPaths=-{repository}:{MOUNTED_REPOSITORY}\n"
    )
}

fn add(files: &mut Files, unit: &str, own: Files) {
    files.add_below(&format!("etc/{unit}"), own);
    for prefix in ["systemd", "timestamp"] {
        add_shipped(files, &format!("{prefix}/{unit}.service"), "units");
        add_shipped(files, &format!("{prefix}/{unit}.timer"), "units");
    }
}

fn add_shipped(files: &mut Files, prefix: &str, dir: &str) {
    for (name, text) in shipped::starting_with(prefix) {
        files.add(format!("{dir}/{}", name.rsplit('/').next().unwrap_or(name)), text);
    }
}

fn value(text: &str) -> Value {
    text.parse::<i64>().map_or_else(|_| text.into(), Value::from)
}

/// The files that a member, a replica and a backup all have. `identity` names its certificate and key.
fn node(bureau: &Bureau<'_>, (unit, identity): (&str, &str), mut config: Table) -> anyhow::Result<Files> {
    let mut files = bureau.identity(identity)?;
    let lists = bureau.revocation_lists()?;
    files.0.extend(bureau.founding()?.0);
    let paths = [("founding", "founding"), ("client.certificate", "tls.crt"), ("client.key", "tls.key")];
    for (key, file) in paths.into_iter().chain((!lists.0.is_empty()).then_some(("crls", revoke::DIR))) {
        set(&mut config, key, format!("/etc/{unit}/{file}").into());
    }
    files.add_below(revoke::DIR, lists);
    files.add(CONFIG, config.to_string());
    Ok(files)
}

fn member(bureau: &Bureau<'_>) -> anyhow::Result<Files> {
    let mut config = Table::new();
    bureau.settings().for_each(|(key, text)| set(&mut config, key.name, value(text)));
    for (key, path) in [
        ("data", DATA),
        ("keys", "/etc/muniment/keys"),
        ("peer.certificate", "/etc/muniment/tls.crt"),
        ("peer.key", "/etc/muniment/tls.key"),
    ] {
        set(&mut config, key, path.into());
    }

    let mut files = node(bureau, ("muniment", "node"), config)?;
    files.add_below("keys", bureau.signing_keys()?);
    Ok(files)
}

/// The settings with which a replica or a backup finds its member.
fn link(bureau: &Bureau<'_>) -> anyhow::Result<Table> {
    let mut config = Table::new();
    set(&mut config, "node", value(bureau.member.require("node")?));
    set(&mut config, "member.address", bureau.client_address().into());
    Ok(config)
}

fn replica(bureau: &Bureau<'_>) -> anyhow::Result<Files> {
    let mut config = link(bureau)?;
    set(&mut config, "data", "/var/lib/muniment-replica/data".into());
    set(&mut config, "client.listen", listen_on(&bureau.replica_address(Platform::Systemd)).into());
    set(&mut config, "internal.listen", "127.0.0.1:7446".into());
    node(bureau, ("muniment-replica", "replica/replica"), config)
}
