//! The secrets that a bureau's directory must have, and that cannot be made again.

use std::path::Path;

use super::deploy::plan::Plan;
use super::deploy::{bridge, console};
use super::{TAG_KEYS, own_founder, restic};

/// Names each one that is missing. `ca.key` may be kept elsewhere, and a destroyed tag key is not missed.
pub(crate) fn missing(dir: &Path) -> anyhow::Result<Vec<String>> {
    let (own, plan) = (own_founder(dir)?, Plan::read(dir)?.unwrap_or_default());
    let chosen = [
        (true, "keys/admission.key"),
        (true, "keys/cosigning.key"),
        (own.log_key.is_some(), "keys/log.key"),
        (true, "stream.key"),
        (plan.backups.is_some(), restic::LEDGER_PASSWORD),
        (plan.keys_repository().is_some(), restic::KEYS_PASSWORD),
    ];
    let needed = chosen.into_iter().filter(|(is_needed, _)| *is_needed).map(|(_, name)| dir.join(name));
    let absent =
        needed.chain(bridge::secrets(dir)?).chain(console::secrets(dir)).filter(|file| !file.exists());
    let mut missing: Vec<String> = absent.map(|file| file.display().to_string()).collect();
    for (name, whose) in [(TAG_KEYS, ""), (console::KEYS, " for the console")] {
        match dir.join(name).exists().then(|| muniment_io::tag_keys::load(dir.join(name))) {
            Some(Ok(keys)) => {
                let lost = keys.years().filter(|year| !keys.is_destroyed(*year) && keys.keys(*year).is_err());
                missing.extend(lost.map(|year| format!("a tag key of {year}{whose}")));
            }
            Some(Err(error)) => missing.push(format!("the tag keys{whose} ({error})")),
            None => {}
        }
    }
    Ok(missing)
}
