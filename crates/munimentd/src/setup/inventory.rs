//! The secrets that a bureau's directory must have, and that cannot be made again.

use std::fs;
use std::path::{Path, PathBuf};

use muniment_core::founding::{Founder, Founding};
use muniment_io::pem;
use muniment_io::tls::provider;
use rustls::sign::CertifiedKey;

use super::deploy::plan::Plan;
use super::deploy::{bridge, console};
use super::{TAG_KEYS, own_founder, restic};
use crate::{describe, founding, secrets};

/// Names each one that is missing or damaged. `ca.key` may be kept elsewhere, and a destroyed tag key is not
/// missed.
pub(crate) fn missing(dir: &Path) -> anyhow::Result<Vec<String>> {
    let own = own_founder(dir)?;

    let has_content = |file: &PathBuf| fs::metadata(file).is_ok_and(|found| found.len() > 0);
    let absent = needed(dir, &own)?.into_iter().filter(|file| !has_content(file));
    let mut missing: Vec<String> = absent.map(|file| file.display().to_string()).collect();

    if missing.is_empty()
        && let Err(error) = check_signing_keys(dir, &own)
    {
        missing.push(format!("the signing keys ({})", describe(&error)));
    }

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

/// Whether `ca.key` is there, and is the key of the bureau's CA.
pub(crate) fn has_ca_key(dir: &Path, own: &Founder) -> bool {
    let Ok(key) = pem::private_key(&dir.join("ca.key")) else { return false };
    let chain = vec![own.contact.ca_certificate.clone().into()];

    CertifiedKey::from_der(chain, key, &provider()).is_ok()
}

/// Whether the directory has the key of a certificate, which is named without its extension.
pub(crate) fn has_key(dir: &Path, file: &str) -> bool {
    let Ok(key) = pem::private_key(&dir.join(format!("{file}.key"))) else { return false };
    let chain = pem::certificates(&dir.join(format!("{file}.pem"))).ok();

    chain.is_none_or(|chain| CertifiedKey::from_der(chain, key, &provider()).is_ok())
}

fn needed(dir: &Path, own: &Founder) -> anyhow::Result<Vec<PathBuf>> {
    let plan = Plan::read(dir)?.unwrap_or_default();
    let chosen = [
        (true, "keys/admission.key"),
        (true, "keys/cosigning.key"),
        (own.log_key.is_some(), "keys/log.key"),
        (true, "stream.key"),
        (plan.backups.is_some(), restic::LEDGER_PASSWORD),
        (plan.keys_repository().is_some(), restic::KEYS_PASSWORD),
        (plan.console_lookups() && console::is_in(dir), "tag-keys/index"),
    ];

    let needed = chosen.into_iter().filter(|(is_needed, _)| *is_needed).map(|(_, name)| dir.join(name));
    Ok(needed.chain(bridge::secrets(dir)?).chain(console::secrets(dir)).collect())
}

/// Before `setup finish`, the directory has no founding file with which to load them.
fn check_signing_keys(dir: &Path, own: &Founder) -> anyhow::Result<()> {
    let Ok(roster) = founding::read(&dir.join("founding")) else { return Ok(()) };
    let Founding { origin, suite, .. } = roster.founding();

    secrets::check_keys(&secrets::load(&dir.join("keys"), origin, &own.code, *suite)?, own)
}
