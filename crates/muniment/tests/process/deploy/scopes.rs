//! A certificate gets the scope that the operator chooses, and no renewal widens it.

use muniment_core::ActsFor;

use super::{AGAIN, assert_has, finished, problems, run};
use crate::bureaus::{Bureaus, SETUP, block};

const PAGE: &str = include_str!("../../../../../docs/operate/departments.md");
const ISSUE: &str = "munimentd setup issue hefei";

/// The URI in a certificate, from its role on.
fn name_in(bureaus: &Bureaus, file: &str) -> String {
    let names = run(bureaus, &format!("openssl x509 -in {file} -noout -ext subjectAltName")).expect_code(0);
    names.stdout.split_once("spiffe://hefei.example/").unwrap().1.trim().to_owned()
}

#[test]
fn a_new_certificate_needs_a_choice_which_renewals_keep() {
    let bureaus = finished();
    for (options, remedy) in [
        ("--role client", "--whole-bureau"),
        ("--role stamper --acts-for org:hefei-health", "cannot have a scope"),
        ("--role client --acts-for health", "is no party's name"),
    ] {
        assert_has(
            &run(&bureaus, &format!("{ISSUE} --client health {options}")).expect_code(1).stderr,
            remedy,
        );
    }
    assert!(!bureaus.at("hefei/clients").exists());

    run(&bureaus, block(PAGE, "issue")).expect_code(0);
    let scope = ActsFor::new(["org:hefei-health", "org:hefei-health-*"]).unwrap().encode();
    assert_has(PAGE, &name_in(&bureaus, "hefei/clients/health.pem"));

    for renewal in ["", "hefei/clients/health.pem", "--client health", "--client health --role reporter"] {
        let said = run(&bureaus, &format!("{ISSUE} {renewal}")).expect_code(0).stdout;
        assert_has(&said, "/health for org:hefei-health, org:hefei-health-*");
        assert_has(&name_in(&bureaus, "hefei/clients/health.pem"), &scope);
    }

    run(&bureaus, &format!("{ISSUE} --client health --role stamper")).expect_code(1);
    run(&bureaus, &format!("{ISSUE} --client health --whole-bureau")).expect_code(0);
    assert_eq!(name_in(&bureaus, "hefei/clients/health.pem"), "reporter/health");
}

#[test]
fn narrowing_a_scope_revokes_the_wider_certificates() {
    let bureaus = finished();
    run(&bureaus, &format!("{ISSUE} --client health --role client --whole-bureau")).expect_code(0);

    let renewed = run(&bureaus, &format!("{ISSUE} --client health")).expect_code(0);
    assert!(!renewed.stdout.contains("revoked certificates"));

    let narrowed = run(&bureaus, block(PAGE, "issue")).expect_code(0);
    assert_has(&narrowed.stdout, "revoked certificates: 2");
    assert!(!problems(&bureaus).iter().any(|subject| subject == "scope"));
}

#[test]
fn a_deployed_bridge_keeps_its_scope_even_if_its_certificate_is_lost() {
    let bureaus = finished();
    let deployed = || name_in(&bureaus, "hefei/deploy/generated/etc/muniment-bridge/tls.crt");
    let expected = "reporter/bridge/acts-for/org_3Ahefei-health";
    run(&bureaus, &format!("{AGAIN} --to systemd --bridge audit.toml")).expect_code(0);

    let said = run(&bureaus, block(PAGE, "deploy")).expect_code(0).stdout;
    assert_has(&said, "revoked the earlier ones with a wider scope");
    assert_eq!(deployed(), expected);

    let contexts =
        run(&bureaus, "cat hefei/deploy/generated/etc/muniment-bridge/contexts.toml").expect_code(0);
    assert_has(&contexts.stdout, "import_key = \"import.key\"");

    for cause in
        [format!("faketime '-300 days' {ISSUE} --client bridge"), "rm hefei/clients/bridge.*".to_owned()]
    {
        run(&bureaus, &cause).expect_code(0);
        assert_has(&run(&bureaus, AGAIN).expect_code(0).stdout, "as reporter/bridge for org:hefei-health");
        assert_eq!(deployed(), expected);
    }

    run(&bureaus, &format!("{ISSUE} --client bridge --whole-bureau; {AGAIN}")).expect_code(0);
    assert_eq!(deployed(), "reporter/bridge");
}

#[test]
fn a_bureaus_own_ca_must_return_the_requested_scope() {
    const CA: &str = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 \
        -subj /CN=root -keyout root.key -out root.pem";
    const SIGN: &str = "openssl x509 -req -in hefei/requests/clients.health.csr -CA root.pem -CAkey root.key \
        -out hefei/requests/clients.health.pem";

    let bureaus = Bureaus::new();
    let request = format!("{ISSUE} --client health --role client --acts-for org:hefei-health");
    run(&bureaus, &format!("{CA}\n{} --ca root.pem\n{request}", block(SETUP, "new"))).expect_code(0);

    let other = run(&bureaus, &request.replace("org:hefei-health", "org:hefei-cdc")).expect_code(1);
    assert_has(&other.stderr, "have it signed or delete it");

    let unscoped = "echo subjectAltName=URI:spiffe://hefei.example/client/health >unscoped";
    let refused = run(&bureaus, &format!("{unscoped}; {SIGN} -extfile unscoped; {request}")).expect_code(1);
    assert_has(&refused.stderr, "lacks the requested name");

    run(&bureaus, &format!("{SIGN} -copy_extensions copy; {request}")).expect_code(0);
    assert_eq!(name_in(&bureaus, "hefei/clients/health.pem"), "client/health/acts-for/org_3Ahefei-health");
}
