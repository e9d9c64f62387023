//! What changes over a deployment's life is noticed by `doctor`, and repaired by `setup deploy`.

use std::fs;

use super::{AGAIN, assert_has, deploy_running, finished, problems, run};
use crate::bureaus::{Bureaus, wait_until};

fn wait_for_line(bureaus: &Bureaus, start: &str) {
    wait_until(start, || run(bureaus, "munimentd doctor hefei").stdout.contains(start));
}

#[test]
fn a_renewal_warns_that_the_bound_key_ends_until_a_new_one_is_bound() {
    const BIND: &str = "muniment key bind --for hefei";
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    run(&bureaus, "faketime '-274 days' munimentd setup issue hefei").expect_code(0);
    bureaus.admin("hefei", BIND).expect_code(0);

    // The member restarts here, and the service never calls it.
    assert_has(&deploy_running(&mut bureaus, &format!("{AGAIN} --to systemd")), BIND);
    wait_for_line(&bureaus, "PROBLEM  expiry: the bound key of client/service expires in 9");

    bureaus.admin("hefei", BIND).expect_code(0);
    wait_for_line(&bureaus, "ok       expiry: the bound key of client/service expires in 36");

    bureaus.admin("hefei", "muniment key revoke --certificate hefei/client.pem").expect_code(0);
    wait_for_line(&bureaus, "PROBLEM  expiry: the bound key of client/service expires in 9");
}

#[test]
fn a_deployment_does_not_renew_a_revoked_certificate() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    let issue = "for name in listed recorded valid; do
        faketime '-300 days' munimentd setup issue hefei --client $name --role client --whole-bureau; done";
    run(&bureaus, &format!("{issue}; munimentd setup revoke hefei hefei/clients/listed.pem")).expect_code(0);
    bureaus.admin("hefei", "muniment certificate revoke hefei/clients/recorded.pem").expect_code(0);

    let deployed = deploy_running(&mut bureaus, &format!("{AGAIN} --to systemd"));
    assert_eq!(deployed.matches("issued hefei/clients/").count(), 1, "{deployed}");
    assert_eq!(deployed.matches("is revoked, and was not renewed").count(), 2, "{deployed}");

    run(&bureaus, "munimentd setup issue hefei --client listed").expect_code(0);
    let report = run(&bureaus, "munimentd doctor hefei").expect_code(1).stdout;
    assert_has(&report, "ok       expiry: clients/listed.pem");
    assert_has(&report, "PROBLEM  expiry: clients/recorded.pem is revoked");
}

#[test]
fn a_new_member_reaches_the_jobs_files_and_its_other_timing_is_reported() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    deploy_running(&mut bureaus, &format!("{AGAIN} --to systemd --watcher"));
    bureaus.invite("fuyang", "invite", &["hefei"]);
    bureaus.start_with("fuyang", "--set network=wan");
    bureaus.wait_healthy("hefei", &["hefei", "fuyang"]);
    wait_for_line(&bureaus, "PROBLEM  peers: node 2 has another `network`");

    assert_has(
        &bureaus.admin("hefei", "muniment member sync").expect_code(0).stderr,
        "munimentd setup deploy",
    );
    assert!(problems(&bureaus).contains(&"deployment".to_owned()));

    run(&bureaus, AGAIN).expect_code(0);
    assert!(!problems(&bureaus).contains(&"deployment".to_owned()));
    let read = |file: &str| fs::read_to_string(bureaus.at(&format!("hefei/{file}"))).unwrap();
    assert_eq!(read("deploy/generated/etc/muniment-watcher/trust.json"), read("trust.json"));
    assert_eq!(read("deploy/generated/etc/muniment/founding"), read("roster"));

    bureaus.stop("hefei");
    bureaus.start_with("hefei", "--set founding=hefei/deploy/generated/etc/muniment/founding");
    bureaus.write("hefei");

    let other = format!("munimentd doctor hefei --member 127.0.0.1:{}", bureaus.ports("fuyang")[2]);
    assert_has(&run(&bureaus, &other).expect_code(1).stdout, "belongs to another member");
}

#[test]
fn a_secret_counts_only_if_it_is_the_right_one() {
    let bureaus = finished();
    assert_eq!(problems(&bureaus), ["member"]);

    for (secret, wrong) in [
        ("keys/cosigning.key", "hefei/keys/admission.key"),
        ("ca.key", "hefei/node.key"),
        ("admin.key", "hefei/client.key"),
        ("stream.key", "/dev/null"),
    ] {
        run(&bureaus, &format!("cp -a hefei/{secret} right; cat {wrong} >hefei/{secret}")).expect_code(0);
        assert_eq!(problems(&bureaus), ["secrets", "member"], "{secret}");
        run(&bureaus, &format!("mv right hefei/{secret}")).expect_code(0);
    }
}
