//! `muniment key bind`, and contexts for writing through other members.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::ledger::{Ledger, json, ledger};
use crate::records::access;

fn context(ledger: &Ledger, name: &str) -> serde_json::Value {
    json(&ledger.run(name, &["context", "show", "-o", "json"]).expect_code(0))["context"].clone()
}

#[test]
fn a_bound_key_lets_a_context_write_through_another_member() {
    let ledger = Ledger::start();
    let file = |name: &str| ledger.dir.join(name).to_str().unwrap().to_owned();
    let foreign = context(&ledger, "wuhu")["endpoints"][0].as_str().unwrap().to_owned();
    ledger.run("hefei", &["context", "set", "hefei", "--endpoint", &foreign]).expect_code(0);
    let submit = || {
        let arguments = ["record", "submit", "-", "--receipt", &file("receipt")];
        ledger.run_with("hefei", &arguments, &access("elsewhere").to_string())
    };
    assert!(submit().expect_code(6).stderr.contains("ATTRIBUTION_REQUIRED"));

    let bind = ["key", "bind", "--for", "hefei", "-o", "json"];
    assert!(ledger.run("hefei", &bind).expect_code(6).stderr.contains("administrator"));
    assert!(ledger.run("wuhu-admin", &bind).expect_code(2).stderr.contains("belongs to hefei"));
    let tls_key = file("hefei/client.key");
    let overwriting = ledger.run("hefei-admin", &["key", "bind", "--for", "hefei", "--out", &tls_key]);
    assert!(overwriting.expect_code(2).stderr.contains("not overwritten"));

    let bound = json(&ledger.run("hefei-admin", &bind).expect_code(0));
    let key = file("hefei/client.admission.key");
    assert_eq!(context(&ledger, "hefei")["admission_key"], "hefei/client.admission.key");
    assert_eq!(fs::metadata(&key).unwrap().permissions().mode() & 0o077, 0);
    submit().expect_code(0);
    ledger.run("hefei", &["verify", &file("receipt"), "--trust", &file("trust.json")]).expect_code(0);

    let before = fs::read(&key).unwrap();
    assert!(ledger.run("hefei-admin", &bind).expect_code(7).stderr.contains("bound already"));
    assert_eq!(fs::read(&key).unwrap(), before, "a refusal keeps the bound key");

    // Simulate an interruption just after the binding was written.
    fs::rename(&key, format!("{key}.pending")).unwrap();
    assert_eq!(json(&ledger.run("hefei-admin", &bind).expect_code(0))["leaf"], bound["leaf"]);
    assert_eq!(fs::read(&key).unwrap(), before);

    let revoke = ["key", "revoke", bound["fingerprint"].as_str().unwrap()];
    ledger.run("hefei", &revoke).expect_code(6);
    ledger.run("wuhu-admin", &revoke).expect_code(7);
    submit().expect_code(0);
    ledger.run("hefei-admin", &revoke).expect_code(0);
    assert!(submit().expect_code(6).stderr.contains("BAD_SIGNATURE"));

    let (certificate, out) = (file("wuhu/client.pem"), file("apart.key"));
    ledger.run("wuhu-admin", &["key", "bind", "--certificate", &certificate, "--out", &out]).expect_code(0);
    let foreign = context(&ledger, "bozhou")["endpoints"][0].as_str().unwrap().to_owned();
    ledger
        .run("wuhu", &["context", "set", "wuhu", "--endpoint", &foreign, "--admission-key", &out])
        .expect_code(0);
    ledger.submit("wuhu", &access("apart"));
    ledger.run("wuhu-admin", &["key", "revoke", "--certificate", &certificate]).expect_code(0);
}

#[test]
fn a_context_takes_its_members_and_their_cas_from_the_founding_file() {
    let (ledger, dir) = (ledger(), tempfile::tempdir().unwrap());
    let config = dir.path().join("contexts.toml");
    let set = |founding: &std::path::Path| {
        let mut set = ledger.command_by(&config, "mine");
        set.current_dir(&ledger.dir).args([
            "context",
            "set",
            "mine",
            "--trust",
            "trust.json",
            "--state",
            "mine",
        ]);
        set.args(["--certificate", "wuhu/client.pem", "--key", "wuhu/client.key"]);
        crate::muniment::ended(
            set.arg("--founding").arg(founding).arg("--stream-key").arg(dir.path().join("outbox.key")),
        )
    };
    let run = |arguments: &[&str]| {
        crate::muniment::ended(ledger.command_by(&config, "mine").args(arguments)).expect_code(0)
    };

    let redirected = dir.path().join("founding");
    fs::write(
        &redirected,
        fs::read_to_string(ledger.dir.join("founding")).unwrap().replace("127.0.0.1", "127.0.0.2"),
    )
    .unwrap();
    assert!(set(&redirected).expect_code(2).stderr.contains("does not match the trust file"));

    set("founding".as_ref()).expect_code(0);
    let stream_key = fs::read(dir.path().join("outbox.key")).unwrap();
    set("founding".as_ref()).expect_code(0);
    assert_eq!((stream_key.len(), &stream_key), (32, &fs::read(dir.path().join("outbox.key")).unwrap()));
    let mine = &json(&run(&["context", "show", "-o", "json"]))["context"];
    assert_eq!((&mine["endpoints"], &mine["bureau"]), (&context(ledger, "wuhu")["endpoints"], &3.into()));

    ledger.submit("hefei", &access("from-the-founding-file"));
    for endpoint in mine["endpoints"].as_array().unwrap() {
        run(&["context", "set", "mine", "--endpoint", endpoint.as_str().unwrap()]);
        run(&["record", "list"]);
    }
}

#[test]
fn the_rust_client_loads_a_context_and_leaves_its_checkpoint_readable() {
    let (config, load) = (ledger().config(), muniment_client::Client::from_context);
    assert!(load(&config, Some("nobody")).unwrap_err().to_string().contains("its contexts are"));
    let client = load(&config, Some("wuhu")).unwrap();
    crate::bureaus::block_on(async {
        client.receipt(crate::bureaus::submit(&client).await.0).await.unwrap()
    });
    let file = client.state_dir().unwrap().join(format!("{}.checkpoint", client.trust().ledger_id));
    assert_eq!(fs::metadata(file).unwrap().permissions().mode() & 0o644, 0o644);
}
