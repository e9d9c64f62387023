//! `setup deploy --export`. `tests/packaging/kubernetes` and `tests/compat` run the job.

use std::fs;

use super::{AGAIN, assert_has, contents, finished, run};
use crate::bureaus::Bureaus;

const CONTEXT_FILES: [&str; 5] = ["ca.pem", "contexts.toml", "tls.crt", "tls.key", "trust.json"];

fn text(bureaus: &Bureaus, name: &str) -> String {
    fs::read_to_string(bureaus.at(&format!("hefei/{name}"))).unwrap()
}

#[test]
fn the_job_is_remembered_and_gets_only_a_readers_key() {
    let on_kubernetes =
        ("kubernetes --image a:1", "member/muniment-export-client", "/var/lib/muniment/client");
    let on_systemd = ("systemd", "etc/muniment-export", "/var/lib/muniment-export/client");

    for (platform, context_dir, state_dir) in [on_kubernetes, on_systemd] {
        let bureaus = finished();
        let deployed = run(&bureaus, &format!("{AGAIN} --to {platform} --export")).expect_code(0);
        assert_has(&deployed.stdout, "as reader/export");

        run(&bureaus, AGAIN).expect_code(0);

        let context = contents(&bureaus.at(&format!("hefei/deploy/generated/{context_dir}")));
        assert_eq!(Vec::from_iter(context.keys()), CONTEXT_FILES);
        assert_eq!(context["tls.key"], text(&bureaus, "clients/export.key").into_bytes());
        assert_has(&String::from_utf8_lossy(&context["contexts.toml"]), state_dir);
    }
}

#[test]
fn the_timer_exists_only_while_the_job_is_chosen() {
    let bureaus = finished();
    let timer = bureaus.at("hefei/deploy/generated/units/muniment-export.timer");

    run(&bureaus, &format!("{AGAIN} --to systemd --watcher")).expect_code(0);
    assert!(!timer.exists());
    assert!(!bureaus.at("hefei/clients/export.pem").exists());
    assert!(!text(&bureaus, "deploy.toml").contains("export"), "an earlier release would refuse the file");

    run(&bureaus, &format!("{AGAIN} --export")).expect_code(0);
    assert_has(&fs::read_to_string(&timer).unwrap(), "OnCalendar=hourly");

    run(&bureaus, &format!("sed -i '/^export = /d' hefei/deploy.toml; {AGAIN}")).expect_code(0);
    assert!(!timer.exists());
}
