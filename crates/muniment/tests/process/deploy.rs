//! `munimentd setup deploy`, `setup save` and `doctor`, as `docs/operate/setup.md` has them.
//! `tests/packaging/kubernetes` runs the results.

mod console_choices;
mod doctor;
mod export;
mod lost_machine;
mod repositories;
mod saved_keys;
mod scopes;
mod tickets;
mod time_zones;
mod used_keys;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use crate::bureaus::{Bureaus, RECOVERY, SETUP, block, finish_in_place};
use crate::ledger::json;
use crate::muniment::Ended;

const EVERYTHING: &str = "AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=secret \
    OAUTH2_PROXY_CLIENT_SECRET=secret munimentd setup deploy hefei \
    --to kubernetes --image registry.example:5000/muniment:1 --backups s3:http://127.0.0.1:9/bucket \
    --stamps http://127.0.0.1:9/ --stamps-ca hefei/ca.pem --replica --watcher --export --bridge audit.toml \
    --console https://console.example:8444 --console-issuer https://127.0.0.1:9/oidc --proxy-image proxy:1 \
    --console-certificate hefei/client.pem --console-key hefei/client.key";
const AGAIN: &str = "munimentd setup deploy hefei";

fn run(bureaus: &Bureaus, script: &str) -> Ended {
    bureaus.run("hefei", &format!("export PATH=$PATH:/usr/bin:/bin TZ=Asia/Shanghai\n{script}"))
}

fn found(bureaus: &Bureaus) {
    let founding = block(SETUP, "founding").split_once('\\').unwrap().0;
    run(bureaus, &format!("{founding} hefei/keys/founder.toml")).expect_code(0);
}

/// Hefei's directory, for a ledger that has not started.
fn finished() -> Bureaus {
    let bureaus = Bureaus::new();
    run(&bureaus, block(SETUP, "new")).expect_code(0);
    found(&bureaus);
    run(&bureaus, &finish_in_place()).expect_code(0);
    run(&bureaus, "muniment mapping show kubernetes-audit >audit.toml").expect_code(0);
    bureaus
}

/// Deploys Hefei's running member for the first time, and returns the output. These tests have no systemd, so its
/// data then goes back to where it was.
fn deploy_running(bureaus: &mut Bureaus, command: &str) -> String {
    bureaus.stop("hefei");
    let output = run(bureaus, &format!("mv hefei/data moved\n{command}\nmv moved hefei/data")).expect_code(0);

    bureaus.start("hefei");
    bureaus.wait_page("hefei", "/readyz", "200 OK");
    output.stdout
}

/// The subjects of the problems that the doctor finds.
fn problems(bureaus: &Bureaus) -> Vec<String> {
    let report = json(&run(bureaus, "munimentd doctor hefei -o json"));
    let problems = report["checks"].as_array().unwrap().iter().filter(|check| check["remedy"].is_string());

    problems.map(|check| check["subject"].as_str().unwrap().to_owned()).collect()
}

fn contents(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let name = |file: &Path| file.strip_prefix(dir).unwrap().to_str().unwrap().to_owned();
    crate::backups::files(dir).iter().map(|file| (name(file), fs::read(file).unwrap())).collect()
}

#[track_caller]
fn assert_has(text: &str, expected: &str) {
    assert!(text.contains(expected), "{expected:?} is not in:\n{text}");
}

#[test]
fn the_manuals_table_has_every_secret_and_a_replacement_keeps_those_that_it_needs() {
    let bureaus = finished();
    run(
        &bureaus,
        &format!("muniment --config hefei/contexts.toml tag keys hefei/tag-keys --from 2026\n{EVERYTHING}"),
    )
    .expect_code(0);
    let table = RECOVERY.split_once("| File | If it is lost |").unwrap().1.split_once("\n\n").unwrap().0;
    let cells = table.lines().filter_map(|row| row.split('|').nth(1));
    let patterns: Vec<&str> = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
    let matches = |pattern: &str, name: &str| match pattern.split_once('*') {
        Some((start, end)) => name.starts_with(start) && name.ends_with(end),
        None => pattern == name,
    };
    let mut secrets = contents(&bureaus.at("hefei"));
    let public =
        ["data/*", "deploy/*", "*.pem", "*.toml", "founding", "trust.json", "*/join-request", "*/index"];
    let of_ticket = ["keys.ticket", "keys/NEEDS_TICKET"];
    secrets.retain(|name, _| !public.iter().chain(&of_ticket).any(|pattern| matches(pattern, name)));
    for name in secrets.keys() {
        assert!(patterns.iter().any(|pattern| matches(pattern, name)), "the manual lacks {name}");
    }
    for pattern in patterns {
        assert!(secrets.keys().any(|name| matches(pattern, name)), "setup writes no {pattern}");
    }

    let new = block(SETUP, "new").replacen("\"$CODE\"", "next", 1);
    run(&bureaus, &format!("{new} --from hefei")).expect_code(0);
    let kept = contents(&bureaus.at("next"));
    let renewed = ["keys/*", "node.key", "client.key", "admin.key", "clients/*", "replica/*", "backup/*"];
    secrets.retain(|name, _| !renewed.iter().any(|pattern| matches(pattern, name)));
    assert!(secrets.iter().all(|(name, content)| kept.get(name) == Some(content)), "{:?}", kept.keys());
}

#[test]
fn a_second_run_renews_only_what_is_due_and_loses_no_edit() {
    let bureaus = finished();
    let first = run(&bureaus, EVERYTHING).expect_code(0).stdout;
    for id in
        ["reader/watcher", "stamper/timestamp", "reporter/bridge", "node/hefei-replica", "node/hefei-backup"]
    {
        assert_has(&first, &format!("as {id}"));
    }
    assert!(!bureaus.at("hefei/data/FIRST").exists(), "a second ledger could begin on this machine");
    let generated = || contents(&bureaus.at("hefei/deploy/generated"));
    let before = generated();
    for secret in ["ca.key", "admin.key", "restic/keys.password"] {
        let text = fs::read_to_string(bureaus.at(&format!("hefei/{secret}"))).unwrap();
        assert!(before.values().all(|file| !String::from_utf8_lossy(file).contains(text.trim())), "{secret}");
    }
    run(&bureaus, AGAIN).expect_code(0);
    assert!(generated() == before);

    let edit =
        "echo '# mine' >>hefei/deploy/kustomization.yaml; sed -i '1i network = \"wan\"' hefei/munimentd.toml
        echo '# mine' >>hefei/deploy.toml
        echo 'envelope = \"kubernetes\"' >>hefei/bridge/bridge.toml
        faketime '-300 days' munimentd setup issue hefei --client watcher
        faketime '-300 days' munimentd setup revoke hefei";
    run(&bureaus, edit).expect_code(0);
    assert_has(
        &run(&bureaus, "cp -r hefei copy; rm copy/deploy.toml; munimentd doctor copy").expect_code(1).stdout,
        "PROBLEM  expiry: clients/watcher.pem",
    );
    let renewed = run(&bureaus, AGAIN).expect_code(0).stdout;
    assert!(
        renewed.matches("issued hefei").count() == 1 && renewed.contains("as reader/watcher"),
        "{renewed}"
    );
    assert_has(&renewed, "hefei.crl, valid for 365 days");
    let text = |name: &str| fs::read_to_string(bureaus.at(&format!("hefei/deploy/{name}"))).unwrap();
    assert_has(&text("kustomization.yaml"), "# mine");
    assert_has(&text("../deploy.toml"), "# mine");
    assert_has(&text("generated/member/kustomization.yaml"), "MUNIMENT_NETWORK=wan");
    for component in ["components/console-store", "components/watcher-store"] {
        assert_has(&text("generated/member/kustomization.yaml"), component);
        assert_has(&text(&format!("generated/manifests/kustomize/{component}/patch.yaml")), "--store=");
    }
    assert_has(&text("generated/member/muniment-bridge/bridge.toml"), "envelope = \"kubernetes\"");

    let refused =
        run(&bureaus, &format!("echo >>hefei/deploy/generated/kustomization.yaml; {AGAIN}")).expect_code(1);
    assert_has(&refused.stderr, "generated/kustomization.yaml was edited");
    assert!(text("generated/kustomization.yaml").ends_with("\n\n"));

    let lose = format!("rm -r hefei/deploy/generated hefei/restic/ledger.password; {AGAIN}");
    assert_has(&run(&bureaus, &lose).expect_code(1).stderr, "ledger.password is missing");
}

#[test]
fn the_console_gets_its_staff_and_keys_for_years_and_a_mistake_is_not_deployed() {
    let bureaus = finished();
    assert_has(&run(&bureaus, EVERYTHING).expect_code(0).stdout, "as console/console");
    let generated = |name: &str| contents(&bureaus.at(&format!("hefei/deploy/generated/member/{name}")));
    let text =
        |files: &BTreeMap<String, Vec<u8>>, name: &str| String::from_utf8(files[name].clone()).unwrap();
    let (first, proxy) = (generated("muniment-console"), generated("muniment-console-proxy"));
    assert_eq!(Vec::from_iter(proxy.keys()), ["oauth2-proxy.toml", "web.key", "web.pem"]);
    assert_has(&text(&proxy, "oauth2-proxy.toml"), "https://console.example:8444/oauth2/callback");
    assert_eq!(first.keys().filter(|name| name.starts_with("20")).count(), 6);

    let add =
        |line: &str| run(&bureaus, &format!("echo '{line}' >>hefei/console/console.toml; {EVERYTHING}"));
    add(r#""li" = ["responder"]"#).expect_code(0);
    let mut second = generated("muniment-console");
    assert_has(&text(&second, "console.toml"), r#"li = ["responder"]"#);
    assert_has(&add(r#""wu" = ["granter"]"#).expect_code(1).stderr, r#""wu" needs"#);
    assert!(generated("muniment-console") == second);
    second.insert("console.toml".to_owned(), first["console.toml"].clone());
    assert!(second == first, "a key has changed");

    let other_key = format!("{AGAIN} --console-certificate hefei/client.pem --console-key hefei/admin.key");
    assert_has(&run(&bureaus, &other_key).expect_code(1).stderr, "not the key of that certificate");
    let lost = run(&bureaus, &format!("rm -r hefei/console/keys; {AGAIN}")).expect_code(1);
    assert_has(&lost.stderr, "restore the console's keys");
}

#[test]
fn saving_gets_past_a_stale_lock_and_a_wrong_clock_and_never_drops_a_key() {
    let bureaus = finished();
    let restic = "restic --no-cache --repo vault/keys --password-file hefei/restic/keys.password";
    let deploy =
        format!("{AGAIN} --to systemd --backups $PWD/vault; ln -s . link; munimentd setup save link/hefei");
    // `key passwd` holds its lock while it waits for a password.
    let disturb = format!(
        "{restic} backup --time '2099-01-01 00:00:00' audit.toml; mkfifo never; exec 3<>never
         {restic} key passwd <never & until [ -n \"$(ls vault/keys/locks)\" ]; do sleep 0.1; done; sleep 1; kill -9 $!; wait"
    );
    run(&bureaus, &format!("{deploy}\n{disturb}\nmunimentd setup save link/hefei --forget-earlier"))
        .expect_code(0);
    assert_eq!(contents(&bureaus.at("vault/keys/snapshots")).len(), 1);
    let saved = run(&bureaus, &format!("{restic} ls latest")).expect_code(0).stdout;
    assert!(
        saved.contains("\n/ca.key") && !saved.contains("\n/data") && !saved.contains("generated"),
        "{saved}"
    );
    assert_has(&run(&bureaus, "munimentd doctor hefei").expect_code(1).stdout, "PROBLEM  off site");
    let tag_keys = "muniment --config hefei/contexts.toml tag keys hefei/tag-keys --from 2025";
    run(&bureaus, &format!("{tag_keys}; munimentd setup save hefei")).expect_code(0);
    for (lost, named) in [
        ("tag-keys/2025.key", "a tag key of 2025"),
        ("tag-keys", "tag-keys/index"),
        ("keys/cosigning.key", "cosigning.key"),
        ("ca.key", "ca.key"),
    ] {
        let script = format!("mv hefei/{lost} lost; munimentd setup save hefei --forget-earlier");
        assert_has(&run(&bureaus, &script).expect_code(1).stderr, named);
        fs::rename(bureaus.at("lost"), bureaus.at(&format!("hefei/{lost}"))).unwrap();
    }
    assert_eq!(contents(&bureaus.at("vault/keys/snapshots")).len(), 2);
    let moved = "mv hefei moved; munimentd setup revoke moved; munimentd setup deploy moved; mv moved hefei";
    run(&bureaus, &format!("{moved}; {AGAIN}")).expect_code(0);
    let linked = "mv hefei/ca.key .; ln -s ../ca.key hefei; munimentd setup save hefei";
    assert_has(&run(&bureaus, linked).expect_code(1).stderr, "ca.key is behind a link");
}

#[test]
fn a_wrong_option_is_named_and_not_remembered() {
    let bureaus = finished();
    for (options, error) in [
        ("", "--to kubernetes"),
        ("--to kubernetes", "needs --image"),
        ("--to kubernetes --image registry.example:5000/muniment", "expected NAME:TAG"),
        ("--to kubernetes --image a:1 --backups /mnt", "an S3 bucket"),
        ("--to systemd --backups backups", "absolute path"),
        ("--to systemd --backups s3:http://127.0.0.1:9/bucket", "needs AWS_ACCESS_KEY_ID"),
        ("--to systemd --stamps 'http://127.0.0.1:9/\nTSA_CA=opaque'", "without spaces"),
        ("--to systemd --stamps http://127.0.0.1:9/", "needs --stamps-ca"),
        ("--to systemd --console http://console.example", "must be https://HOST"),
        ("--to systemd --console https://console.example", "needs --console-issuer"),
        ("--to kubernetes --image a:1 --console https://console.example", "needs --proxy-image"),
        ("--to systemd --console-grants", "--console-grants needs --console"),
        ("--to systemd --console-lookups", "--console-lookups needs --console"),
        ("--to systemd --restic-options s3.bucket-lookup=dns", "as on restic's command line"),
        ("--to systemd --backups-ca founding", "--backups-ca founding"),
        ("--to systemd --bridge absent.toml", "cannot read absent.toml"),
    ] {
        assert_has(
            &run(&bureaus, &format!("unset AWS_ACCESS_KEY_ID; {AGAIN} {options}")).expect_code(1).stderr,
            error,
        );
        assert!(
            !bureaus.at("hefei/deploy.toml").exists() && !bureaus.at("hefei/deploy").exists(),
            "{options}"
        );
    }
}

#[test]
fn a_bureaus_own_ca_signs_requests_and_the_doctor_finds_nothing() {
    const SIGN: &str = r#"for request in hefei/requests/*.csr; do
        openssl x509 -req -in "$request" -CA root.pem -CAkey root.key -days 90 $COPY -out "${request%csr}pem"; done"#;
    let mut bureaus = Bureaus::new();
    let root = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 3650 -subj /CN=Root \
        -keyout root.key -out root.pem";
    run(&bureaus, &format!("{root}\n{} --ca root.pem", block(SETUP, "new"))).expect_code(0);
    found(&bureaus);
    assert_has(&run(&bureaus, block(SETUP, "finish")).expect_code(1).stderr, "requests/node.csr");
    let without_extensions = run(&bureaus, &format!("{SIGN}\n{}", block(SETUP, "finish"))).expect_code(1);
    assert_has(&without_extensions.stderr, "lacks the requested name");
    let sign = format!("COPY='-copy_extensions copy'; {SIGN}");
    run(&bureaus, &format!("{sign}\n{}", block(SETUP, "finish"))).expect_code(0);

    let lacking = run(&bureaus, &format!("{AGAIN} --to systemd --watcher --replica")).expect_code(1);
    assert_has(&lacking.stderr, "requests/clients.watcher.csr");
    run(&bureaus, "munimentd init --first --config hefei/munimentd.toml").expect_code(0);
    bureaus.start("hefei");
    bureaus.write("hefei");

    deploy_running(&mut bureaus, &format!("{sign}\n{AGAIN}"));
    assert_has(&run(&bureaus, AGAIN).expect_code(0).stdout, "Stop that member for good");
    run(&bureaus, "openssl verify -CAfile root.pem hefei/deploy/generated/etc/muniment-watcher/tls.crt")
        .expect_code(0);
    assert!(contents(&bureaus.at("hefei/requests")).is_empty());

    let report =
        run(&bureaus, &format!("{} --bundle bundle.json", block(SETUP, "doctor"))).expect_code(0).stdout;
    for subject in ["expiry", "secrets", "member", "clock", "backup", "time stamp", "disk"] {
        assert_has(&report, &format!("ok       {subject}: "));
    }
    let bundle = fs::read_to_string(bureaus.at("bundle.json")).unwrap();
    assert_has(&bundle, "muniment_tree_size 1");
    assert!(!bundle.contains("PRIVATE KEY") && !bundle.contains("dataset:c"), "{bundle}");
    bureaus.stop("hefei");
    run(&bureaus, "rm hefei/stream.key; munimentd doctor hefei").expect_code(1);
    assert_eq!(problems(&bureaus), ["secrets", "member"]);
}
