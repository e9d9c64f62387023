//! A lost repository is noticed, and the nightly job gets past what a killed run leaves.

use std::fs;

use super::{AGAIN, assert_has, contents, finished, problems, run};
use crate::bureaus::Bureaus;

/// The upload of `muniment-backup.service`, with any directory in place of a backup.
const UPLOAD: &str = "set -a; . hefei/deploy/generated/etc/muniment-backup/restic.env
    RESTIC_CACHE_DIR=$PWD/cache RESTIC_REPOSITORY=$PWD/vault/ledger
    sh hefei/deploy/generated/bin/muniment-offsite.sh hefei/authorities";
const SAVE: &str = "munimentd setup save hefei";

fn saved() -> Bureaus {
    let bureaus = finished();
    run(&bureaus, &format!("{AGAIN} --to systemd --backups $PWD/vault; {SAVE}")).expect_code(0);
    bureaus
}

#[test]
fn emptied_storage_fails_the_job_and_the_doctor_until_the_operator_starts_again() {
    let bureaus = saved();
    run(&bureaus, UPLOAD).expect_code(0);
    assert_eq!(problems(&bureaus), ["member"]);

    run(&bureaus, "rm vault/*/data/*/*").expect_code(0);
    assert_eq!(problems(&bureaus), ["backup", "off site", "member"]);

    run(&bureaus, "rm -r vault/*").expect_code(0);
    assert_has(&run(&bureaus, UPLOAD).expect_code(1).stderr, "setup save --create");
    assert_has(&run(&bureaus, &format!("{AGAIN}; {SAVE}")).expect_code(1).stderr, "add --create");
    assert_eq!(problems(&bureaus), ["backup", "off site", "member"]);
    assert_eq!(fs::read_dir(bureaus.at("vault")).unwrap().count(), 0);

    let created = run(&bureaus, &format!("{SAVE} --create")).expect_code(0).stdout;
    assert_eq!(created.matches("created the empty repository").count(), 2);
    assert_eq!(problems(&bureaus), ["off site", "member"]);

    // The storage goes back to an older state.
    run(&bureaus, &format!("cp -a vault old; touch hefei/new; {SAVE}; rm -r vault; mv old vault"))
        .expect_code(0);
    assert_eq!(problems(&bureaus), ["backup", "off site", "member"]);
}

#[test]
fn saving_names_a_missing_repository_of_the_ledger() {
    let bureaus = saved();
    let output = run(&bureaus, &format!("rm -r vault/ledger; {SAVE}")).expect_code(0).stdout;

    assert_has(&output, "THE LEDGER'S REPOSITORY CANNOT BE OPENED");
    assert!(!bureaus.at("vault/ledger").exists());
}

#[test]
fn saving_gives_up_on_a_restic_that_keeps_retrying() {
    let bureaus = saved();
    let retrying = r"mkdir bin; printf '#!/bin/sh\necho retrying >&2; exec sleep 100\n' >bin/restic; chmod +x bin/restic";
    let failed = run(&bureaus, &format!("{retrying}; PATH=$PWD/bin:$PATH {SAVE}")).expect_code(1);

    assert_has(&failed.stderr, "(no response): retrying");
}

#[test]
fn the_job_waits_for_a_lock_that_restic_takes_for_live() {
    let bureaus = saved();

    // `key passwd` holds its lock while it waits for a password. It ends when the job first sleeps.
    let lock = r#"mkfifo never; exec 3<>never
        restic --no-cache --repo vault/ledger --password-file hefei/restic/ledger.password key passwd <never >log 2>&1 &
        trap "kill $! 2>log || true" EXIT
        until ls vault/ledger/locks | grep -x '[0-9a-f]*'; do sleep 0.1; done
        mkdir bin; printf '#!/bin/sh\nkill -9 %s || true\n' $! >bin/sleep; chmod +x bin/sleep; PATH=$PWD/bin:$PATH"#;
    let uploaded = run(&bureaus, &format!("{lock}\n{UPLOAD}")).expect_code(0);

    assert_has(&uploaded.stderr, "waiting for the lock");
    assert_eq!(contents(&bureaus.at("vault/ledger/snapshots")).len(), 1);
}

#[test]
fn options_reach_every_restic_command_and_keep_the_operators_comments() {
    let bureaus = finished();
    let spy = r#"mkdir bin hefei/restic; echo '# mine' >hefei/restic/settings.env
        printf '#!/bin/sh\necho "$*" >>%s/calls\nexec %s "$@"\n' "$PWD" "$(command -v restic)" >bin/restic
        chmod +x bin/restic; PATH=$PWD/bin:$PATH"#;
    let script = format!(
        "{spy}
        {AGAIN} --to systemd --backups $PWD/vault --restic-options '--limit-upload 1'
        {AGAIN} --restic-options '-o s3.bucket-lookup=dns'; {AGAIN}; {SAVE}
        sed \"s|=/var/.*|=$PWD/vault/ledger|\" hefei/deploy/generated/etc/muniment-backup/restic.env >job.env
        RESTIC_CACHE_DIR=$PWD/cache sh hefei/deploy/generated/bin/muniment-offsite.sh hefei/authorities job.env
        munimentd doctor hefei | grep 'ok  *off site'"
    );
    run(&bureaus, &script).expect_code(0);

    let calls = fs::read_to_string(bureaus.at("calls")).unwrap();
    assert_has(&calls, " forget ");
    assert!(calls.lines().all(|call| call.contains("-o s3.bucket-lookup=dns")), "{calls}");

    let settings = fs::read_to_string(bureaus.at("hefei/restic/settings.env")).unwrap();
    assert_eq!(settings, "# mine\nRESTIC_OPTIONS=-o s3.bucket-lookup=dns\n");
}
