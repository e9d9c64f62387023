//! Creates directories for a bureau's read replicas and backups, with all that they need and no signing key.

use std::path::{self, Path, PathBuf};

use anyhow::Context as _;
use toml::{Table, Value};

use super::{CONFIG, listen_on, read_small, settings, write};

/// The name of the replicas' directory, certificate and key.
pub(super) const REPLICA: &str = "replica";
/// The same for backups.
pub(super) const BACKUP: &str = "backup";

/// Writes the founding file and configuration for a replica at `address`. Requires `setup finish` in `dir`.
pub(super) fn for_replica(dir: &Path, address: &str) -> anyhow::Result<String> {
    let (file, message) = configure(dir, REPLICA, |config, own| {
        set(config, "data", path_value(&own.join("data")));
        set(config, "client.listen", listen_on(address).into());
        // Use the port after the member's default, in case both run on one machine.
        set(config, "internal.listen", "127.0.0.1:7446".into());
    })?;
    Ok(format!("{message}to start a replica, run:\n  munimentd replica --config {}", file.display()))
}

/// Writes the founding file and the configuration for backups.
pub(super) fn for_backup(dir: &Path) -> anyhow::Result<String> {
    let (file, message) = configure(dir, BACKUP, |_, _| {})?;
    Ok(format!("{message}to back up, run:\n  munimentd backup create DIR --config {}", file.display()))
}

/// Returns the configuration file, and lines that say what has changed in it. An existing one keeps all its
/// values except those that must follow the member's.
fn configure(
    dir: &Path,
    name: &str,
    complete: impl FnOnce(&mut Table, &Path),
) -> anyhow::Result<(PathBuf, String)> {
    let member = settings(&dir.join(CONFIG))?.context("run `munimentd setup finish` first")?;

    let own = path::absolute(dir.join(name))?;
    let founding = member.require("founding")?;
    let text = read_small(Path::new(founding)).with_context(|| format!("cannot read {founding}"))?;
    write(&own.join("founding"), text)?;

    let file = own.join(CONFIG);
    let existing = settings(&file)?;
    let mut config = Table::new();
    if existing.is_some() {
        config = String::from_utf8(read_small(&file)?)?.parse()?;
    } else {
        set(&mut config, "founding", path_value(&own.join("founding")));
        set(&mut config, "client.certificate", path_value(&own.join(format!("{name}.pem"))));
        set(&mut config, "client.key", path_value(&own.join(format!("{name}.key"))));
        complete(&mut config, &own);
    }

    // A backup accepts no calls, so it needs no revocation lists.
    let lacks_lists = name == REPLICA && !existing.as_ref().is_some_and(|existing| existing.is_set("crls"));
    let followed = [
        ("node", member.require("node")?),
        ("member.address", member.require("client.advertise")?),
        ("crls", if lacks_lists { member.require("crls")? } else { "" }),
    ];

    let mut changes = Vec::new();
    for (key, value) in followed.into_iter().filter(|(_, value)| !value.is_empty()) {
        if existing.as_ref().is_none_or(|existing| existing.require(key).ok() != Some(value)) {
            set(&mut config, key, value.parse::<i64>().map_or_else(|_| value.into(), Value::from));
            changes.push(format!("{key} = {value}"));
        }
    }
    if !changes.is_empty() {
        write(&file, config.to_string())?;
    }

    let restart = if name == REPLICA { "; restart the replicas" } else { "" };
    let message = match existing.is_some() && !changes.is_empty() {
        true => format!("set {} in {}{restart}\n", changes.join(" and "), file.display()),
        false => String::new(),
    };
    Ok((file, message))
}

fn path_value(path: &Path) -> Value {
    path.display().to_string().into()
}

pub(super) fn set(config: &mut Table, key: &str, value: Value) {
    let Some((table, key)) = key.split_once('.') else { return drop(config.insert(key.to_owned(), value)) };
    if let Value::Table(table) = config.entry(table).or_insert_with(|| Table::new().into()) {
        table.insert(key.to_owned(), value);
    }
}
