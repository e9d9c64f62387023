//! The checks of the directory that `munimentd setup` created.

use std::path::Path;

use muniment_core::UnixMillis;
use muniment_core::tag::Year;

use super::{Checks, DAY};
use crate::describe;
use crate::setup::deploy::console;
use crate::setup::deploy::plan::Plan;
use crate::setup::{TAG_KEYS, files_in, inventory, issue, own_founder, requests, restic};

const RESTORE: &str =
    "restore it from the backup of the keys; docs/operate/recovery.md says what is lost otherwise";

pub(super) fn check(dir: &Path, now: i64, checks: &mut Checks) -> anyhow::Result<()> {
    let (own, plan, name) = (own_founder(dir)?, Plan::read(dir)?, dir.display());
    let renewal = format!("run `munimentd setup {} {name}`", if plan.is_some() { "deploy" } else { "issue" });
    let (plan, certificates) = (plan.unwrap_or_default(), issue::files(dir)?);
    for file in certificates.iter().map(|file| format!("{file}.pem")) {
        match issue::validity(&dir.join(&file)) {
            Ok(valid) => checks.expiry(&file, (valid.end, now), issue::is_due(&valid), &renewal),
            Err(error) => checks.add("expiry", true, describe(&error), &renewal),
        }
    }
    if console::is_in(dir) {
        let remedy =
            "give a new one to `munimentd setup deploy`, with --console-certificate and --console-key";
        match issue::validity(&dir.join(console::WEB_CERTIFICATE)) {
            Ok(valid) => {
                checks.expiry(console::WEB_CERTIFICATE, (valid.end, now), issue::is_due(&valid), remedy)
            }
            Err(error) => checks.add("expiry", true, describe(&error), remedy),
        }
    }
    let (_, ca) = x509_parser::parse_x509_certificate(&own.contact.ca_certificate)?;
    let end = ca.validity().not_after.timestamp();
    checks.expiry("the CA", (end, now), end - now < 360 * DAY, "replace the member, with a new CA");
    for request in files_in(&dir.join(requests::DIR))?.iter().filter(|file| file.ends_with(".csr")) {
        checks.add(
            "expiry",
            true,
            format!("requests/{request} waits"),
            &format!("have it signed, and {renewal}"),
        );
    }

    let lost = certificates.iter().map(|file| format!("{file}.key")).filter(|file| !dir.join(file).exists());
    let missing: Vec<String> = inventory::missing(dir)?.into_iter().chain(lost).collect();
    match &missing[..] {
        [] => checks.add("secrets", false, "none is missing".to_owned(), ""),
        _ => checks.add("secrets", true, format!("missing: {}", missing.join(", ")), RESTORE),
    }
    if !dir.join("ca.key").exists() && !issue::has_own_ca(dir, &own) {
        checks.add("secrets", false, "ca.key is not here; a renewal will need it".to_owned(), "");
    }
    check_tag_keys(&dir.join(TAG_KEYS), now, checks);
    check_tag_keys(&dir.join(console::KEYS), now, checks);
    if plan.keys_repository().is_some() {
        let is_saved = restic::is_saved(dir)?;
        let finding =
            if is_saved { "the keys are saved" } else { "the directory has changed since it was saved" };
        checks.add("backup", !is_saved, finding.to_owned(), &format!("run `munimentd setup save {name}`"));
    }
    if let Some(repository) = plan.ledger_repository() {
        let (is_problem, finding) = match restic::last_upload(dir, &repository) {
            Ok(Some(time)) => {
                (now - time > DAY * 3 / 2, format!("the newest is {} hours old", (now - time) / 3_600))
            }
            Ok(None) => (true, "the repository has no backup".to_owned()),
            Err(error) => (true, describe(&error)),
        };
        let remedy = "start the job, and see docs/operate/runbooks/MunimentJobFailing.md. Only root can read a \
            repository that is a directory";
        checks.add("off site", is_problem, finding, remedy);
    }
    Ok(())
}

fn check_tag_keys(dir: &Path, now: i64, checks: &mut Checks) {
    let Ok(keys) = muniment_io::tag_keys::load(dir) else { return };
    let is_ready =
        Year::of(UnixMillis((now + 60 * DAY).unsigned_abs() * 1_000)).is_some_and(|it| keys.count(it) > 0);
    let finding =
        format!("the key that is needed in 60 days is {}", if is_ready { "listed" } else { "missing" });
    checks.add("tag keys", !is_ready, finding, &format!("run `muniment tag keys {}`", dir.display()));
}
