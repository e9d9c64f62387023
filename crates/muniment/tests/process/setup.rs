//! The commands in `docs/operate/setup.md` bootstrap a ledger of three bureaus, as printed.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use crate::bureaus::{Bureaus, SETUP, finish_in_place};
use crate::records::access;

const CODES: [&str; 3] = ["hefei", "bozhou", "wuhu"];

fn block(label: &str) -> &'static str {
    crate::bureaus::block(SETUP, label)
}

fn renewal() -> &'static str {
    crate::bureaus::block(crate::bureaus::CERTIFICATES, "renew")
}

/// Submits a record, and verifies its receipt with another bureau's trust file.
fn write(bureaus: &Bureaus, code: &str, context: &str, exchange: &str) {
    fs::write(bureaus.at("record.json"), access(exchange).to_string()).unwrap();
    let submit = format!(
        "until muniment --config $CODE/contexts.toml --context {context} --deadline 30 record submit record.json \
           --receipt receipt; do [ $((tries += 1)) -lt 10 ]; done
         muniment verify receipt --trust wuhu/trust.json"
    );
    bureaus.run(code, &submit).expect_code(0);
}

fn is_private(path: &Path) -> bool {
    fs::metadata(path).unwrap().permissions().mode() & 0o077 == 0
}

#[test]
fn three_bureaus_bootstrap_a_ledger_and_renew_their_certificates() {
    let mut bureaus = Bureaus::new();
    (0..3).for_each(|bureau| drop(bureaus.run(CODES[bureau], block("new")).expect_code(0)));
    bureaus.run(CODES[0], block("founding")).expect_code(0);
    let id = |bureau: usize| {
        bureaus
            .run(CODES[bureau], &finish_in_place())
            .expect_code(0)
            .stdout
            .lines()
            .next()
            .unwrap()
            .to_owned()
    };
    let ids = [0, 1, 2].map(id);
    assert!(ids[0] == ids[1] && ids[1] == ids[2], "{ids:?}");
    CODES.iter().for_each(|code| bureaus.start(code));
    for code in CODES {
        write(&bureaus, code, code, code);
    }
    assert!(bureaus.run(CODES[1], block("status")).expect_code(0).stdout.contains("leader"));
    let hefei = bureaus.root.path().join("hefei");
    assert!(
        ["", "ca.key", "node.key", "client.key", "stream.key"]
            .iter()
            .all(|name| is_private(&hefei.join(name)))
    );

    let config = fs::read(hefei.join("munimentd.toml")).unwrap();
    let again = bureaus.run(CODES[0], &block("finish").replace("$INTERNAL", "127.0.0.1:1")).expect_code(1);
    assert!(again.stderr.contains("already set up"), "{}", again.stderr);
    assert_eq!(fs::read(hefei.join("munimentd.toml")).unwrap(), config);

    let before = fs::read(hefei.join("client.key")).unwrap();
    bureaus.run(CODES[0], renewal()).expect_code(0);
    assert_ne!(fs::read(hefei.join("client.key")).unwrap(), before);
    write(&bureaus, "hefei", "hefei", "renewed");
    let context =
        "muniment --config hefei/contexts.toml context set gateway --founding founding --trust trust.json \
        --certificate hefei/clients/gateway.pem --key hefei/clients/gateway.key --state state
        munimentd config check --config hefei/munimentd.toml";
    bureaus.run(CODES[0], context).expect_code(0);
    write(&bureaus, "hefei", "gateway", "another-service");
}

#[test]
fn mistakes_are_refused_and_leave_the_files_as_they_were() {
    let bureaus = Bureaus::new();
    let refused = |bureau: usize, script: &str, why: &str| {
        let ended = bureaus.run(CODES[bureau], script).expect_code(1);
        assert!(ended.stderr.contains(why), "{}", ended.stderr);
    };
    refused(0, &block("new").replace("gbt2260:340100", "Anhui"), "region");
    assert_eq!(fs::read_dir(bureaus.root.path()).unwrap().count(), 0);
    (0..3).for_each(|bureau| drop(bureaus.run(CODES[bureau], block("new")).expect_code(0)));
    refused(0, block("new"), "never overwritten");

    bureaus.run(CODES[0], block("founding")).expect_code(0);
    let at = |name: &str| bureaus.root.path().join(name);
    let founding = fs::read_to_string(at("founding")).unwrap();
    fs::write(
        at("founding"),
        founding.replace(&format!("127.0.0.1:{}", bureaus.ports("bozhou")[0]), "127.0.0.1:9"),
    )
    .unwrap();
    refused(1, block("finish"), "does not list this bureau");
    // Another bureau cannot detect the change until the ledger IDs are compared. It then repeats the step
    // with the right file.
    assert!(bureaus.run(CODES[2], block("finish")).expect_code(0).stdout.contains("`network = \"wan\"`"));
    fs::write(at("founding"), &founding).unwrap();
    bureaus.run(CODES[2], &format!("{} --network wan", block("finish"))).expect_code(0);
    let shown = bureaus.run(CODES[2], "munimentd config show --config wuhu/munimentd.toml").expect_code(0);
    assert!(shown.stdout.contains("network = wan"), "{}", shown.stdout);
    assert_eq!(fs::read_to_string(at("wuhu/founding")).unwrap(), founding);

    fs::copy(at("wuhu/ca.key"), at("hefei/ca.key")).unwrap();
    refused(0, renewal(), "not the key of this bureau's CA");
}
