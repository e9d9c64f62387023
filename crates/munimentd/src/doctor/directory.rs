//! The checks of the directory that `munimentd setup` created.

use std::fs;
use std::path::Path;

use muniment_core::UnixMillis;
use muniment_core::founding::Founder;
use muniment_core::tag::Year;
use muniment_io::shell::quote;
use muniment_io::tag_keys::INDEX;

use super::{Checks, DAY, repositories};
use crate::describe;
use crate::founding::TRUST_FILE;
use crate::setup::deploy::plan::{Plan, Platform};
use crate::setup::deploy::{self, console, subject_keys};
use crate::setup::{TAG_KEYS, files_in, inventory, issue, own_founder, requests, revoke, scope};

const RESTORE: &str =
    "restore it from the backup of the keys; docs/operate/recovery.md says what is lost otherwise";

pub(super) fn check(dir: &Path, now: i64, checks: &mut Checks) -> anyhow::Result<()> {
    let own = own_founder(dir)?;
    let plan = Plan::read(dir)?;
    let command = if plan.is_some() { "deploy" } else { "issue" };
    let renewal = format!("run `munimentd setup {command} {}`", quote(dir.display()));

    let certificates = unrevoked_certificates(dir, &own, checks)?;
    for file in &certificates {
        check_expiry(dir, &format!("{file}.pem"), now, &renewal, checks);
        check_scope(dir, &own, file, checks)?;
    }
    if console::is_in(dir) {
        let remedy =
            "give a new one to `munimentd setup deploy`, with --console-certificate and --console-key";
        check_expiry(dir, console::WEB_CERTIFICATE, now, remedy, checks);
    }

    let (_, ca) = x509_parser::parse_x509_certificate(&own.contact.ca_certificate)?;
    let end = ca.validity().not_after.timestamp();
    checks.expiry("the CA", (end, now), end - now < 360 * DAY, "replace the member, with a new CA");

    for request in files_in(&dir.join(requests::DIR))?.iter().filter(|file| file.ends_with(".csr")) {
        let remedy = format!("have it signed, and {renewal}");
        checks.add("expiry", true, format!("requests/{request} waits"), &remedy);
    }

    check_secrets(dir, &own, &certificates, checks)?;
    check_tag_keys(&dir.join(TAG_KEYS), now, checks);
    check_tag_keys(&dir.join(console::KEYS), now, checks);

    if let Some(plan) = plan {
        check_deployed_copies(dir, &plan, &certificates, checks)?;
        repositories::check(dir, &plan, now, checks);
    }
    Ok(())
}

/// Reports the revoked certificates, and returns the others, without their extensions.
fn unrevoked_certificates(dir: &Path, own: &Founder, checks: &mut Checks) -> anyhow::Result<Vec<String>> {
    let (revoked, others): (Vec<_>, Vec<_>) =
        issue::files(dir)?.into_iter().partition(|file| revoke::is_revoked(dir, own, file));

    for file in revoked {
        checks.add("expiry", true, format!("{file}.pem is revoked"), &issue::after_revocation(dir, &file));
    }
    Ok(others)
}

fn check_expiry(dir: &Path, file: &str, now: i64, remedy: &str, checks: &mut Checks) {
    match issue::validity(&dir.join(file)) {
        Ok(valid) => checks.expiry(file, (valid.end, now), issue::is_due(&valid), remedy),
        Err(error) => checks.add("expiry", true, describe(&error), remedy),
    }
}

fn check_scope(dir: &Path, own: &Founder, file: &str, checks: &mut Checks) -> anyhow::Result<()> {
    let wider = scope::wider_copies(dir, own, file)?;

    if !wider.is_empty() {
        let finding =
            format!("{file}.pem has earlier certificates with a wider scope, which are still valid");
        checks.add("scope", true, finding, &scope::how_to_revoke(dir, &wider));
    }
    Ok(())
}

fn check_secrets(
    dir: &Path,
    own: &Founder,
    certificates: &[String],
    checks: &mut Checks,
) -> anyhow::Result<()> {
    let mut missing = inventory::missing(dir)?;
    let keyless = certificates.iter().filter(|file| !inventory::has_key(dir, file));
    missing.extend(keyless.map(|file| format!("{file}.key")));
    if dir.join("ca.key").exists() && !inventory::has_ca_key(dir, own) {
        missing.push("ca.key".to_owned());
    }

    match &missing[..] {
        [] => checks.add("secrets", false, "none is missing".to_owned(), ""),
        _ => checks.add("secrets", true, format!("missing or damaged: {}", missing.join(", ")), RESTORE),
    }

    if !dir.join("ca.key").exists() && !issue::has_own_ca(dir, own) {
        checks.add("secrets", false, "ca.key is not here; a renewal will need it".to_owned(), "");
    }
    Ok(())
}

fn check_tag_keys(dir: &Path, now: i64, checks: &mut Checks) {
    let Ok(keys) = muniment_io::tag_keys::load(dir) else { return };
    let year = Year::of(UnixMillis((now + 60 * DAY).unsigned_abs() * 1_000));
    let is_ready = year.is_some_and(|year| keys.count(year) > 0 && keys.keys(year).is_ok());

    let finding =
        format!("the key that is needed in 60 days is {}", if is_ready { "listed" } else { "missing" });
    checks.add("tag keys", !is_ready, finding, &format!("run `muniment tag keys {}`", quote(dir.display())));
}

/// The jobs use copies of the certificates and of the trust file, and the console of the citizens' tag keys,
/// so the directory's own prove nothing. Installed copies are compared if they are on this machine, and this
/// user may read them.
fn check_deployed_copies(
    dir: &Path,
    plan: &Plan,
    certificates: &[String],
    checks: &mut Checks,
) -> anyhow::Result<()> {
    let others = [TRUST_FILE.to_owned(), format!("{TAG_KEYS}/{INDEX}")];
    let originals = certificates.iter().map(|file| format!("{file}.pem")).chain(others);
    let originals: Vec<Vec<u8>> = originals.filter_map(|file| fs::read(dir.join(file)).ok()).collect();

    let generated = dir.join(deploy::DIR).join(deploy::GENERATED);
    let mut names = files_in(&generated)?;
    names.retain(|name| {
        name.ends_with("/tls.crt") || name.ends_with(TRUST_FILE) || subject_keys::is_index(name)
    });

    let installed = (plan.to == Some(Platform::Systemd)).then_some(Path::new("/"));
    let roots = [generated.as_path()].into_iter().chain(installed);
    let mut copies = roots.flat_map(|root| names.iter().map(|name| root.join(name)));

    if let Some(old) = copies.find(|copy| fs::read(copy).is_ok_and(|content| !originals.contains(&content))) {
        let remedy =
            format!("run `munimentd setup deploy {}`, and install or apply the result", quote(dir.display()));
        checks.add("deployment", true, format!("{} is out of date", old.display()), &remedy);
    }
    Ok(())
}
