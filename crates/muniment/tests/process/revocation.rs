//! Revocation lists across changes of the members, and what `munimentd setup` does for them.

use std::fs;

use crate::bureaus::{Bureaus, CERTIFICATES, DEPLOYMENT, FOUNDERS, RECOVERY, SETUP, block, wait_until};
use crate::muniment::Ended;

const FOUR: [&str; 4] = ["hefei", "bozhou", "wuhu", "fuyang"];

fn revoke(bureaus: &Bureaus, code: &str, certificates: &str) -> Ended {
    bureaus.run(code, &format!("REVOKED='{certificates}'\n{}", block(CERTIFICATES, "revoke-list")))
}

fn read(bureaus: &Bureaus, file: &str) -> String {
    fs::read_to_string(bureaus.at(file)).unwrap()
}

/// Replaces a file atomically, because a node may be reading it.
fn replace(bureaus: &Bureaus, file: &str, text: &str) {
    fs::write(bureaus.at("draft"), text).unwrap();
    fs::rename(bureaus.at("draft"), bureaus.at(file)).unwrap();
}

fn send_list(bureaus: &Bureaus, from: &str, to: &[&str]) {
    let list = read(bureaus, &format!("{from}/{from}.crl"));
    to.iter().for_each(|code| replace(bureaus, &format!("{code}/crls/{from}.crl"), &list));
}

/// Configures Bozhou with each of these bureaus' lists by number, instead of with their directory.
fn name_files(bureaus: &Bureaus, codes: &[&str]) {
    let files: Vec<_> =
        codes.iter().zip(1..).map(|(code, n)| format!("{n} = 'bozhou/crls/{code}.crl'")).collect();
    let config = read(bureaus, "bozhou/munimentd.toml");
    let rest = config.strip_prefix("crls = ").unwrap().split_once('\n').unwrap().1;
    replace(bureaus, "bozhou/munimentd.toml", &format!("crls = {{ {} }}\n{rest}", files.join(", ")));
}

/// Reads from one node of a bureau with a certificate and its key, given without their extensions.
fn call(bureaus: &Bureaus, (code, endpoint): (&str, &str), certificate: &str) -> Ended {
    let files = format!("--certificate {certificate}.pem --key {certificate}.key --trust trust.json");
    let context =
        format!("muniment context set c --endpoint {endpoint} {files} --ca {code}.example={code}/ca.pem");
    bureaus.run(
        code,
        &format!("export MUNIMENT_CONFIG=caller.toml\n{context} --state state\nmuniment checkpoint show"),
    )
}

fn wait_revoked(bureaus: &Bureaus, node: (&str, &str), certificate: &str) {
    wait_until(&format!("{node:?} refuses {certificate}"), || {
        let called = call(bureaus, node, certificate);
        called.code != 0 && called.stderr.contains("it is revoked")
    });
}

fn member(bureaus: &Bureaus, code: &str) -> String {
    format!("127.0.0.1:{}", bureaus.ports(code)[1])
}

/// Starts a member and polls its own readiness, because the others may still report its earlier health.
fn start(bureaus: &mut Bureaus, code: &str) {
    bureaus.start(code);
    bureaus.wait_page(code, "/readyz", "200 OK");
    bureaus.wait_healthy(code, &FOUR);
}

/// Fuyang joins. Its revocation list arrives before its invitation, and no member restarts for it.
fn join(bureaus: &mut Bureaus) {
    bureaus.run("fuyang", block(SETUP, "join-new")).expect_code(0);
    revoke(bureaus, "fuyang", "fuyang/client.pem").expect_code(0);
    send_list(bureaus, "fuyang", &FOUNDERS);
    FOUNDERS.iter().for_each(|code| send_list(bureaus, code, &["fuyang"]));
    name_files(bureaus, &FOUR);
    let checked =
        bureaus.run("bozhou", "munimentd config check --config bozhou/munimentd.toml").expect_code(0);
    assert!(checked.stdout.contains("bureau 4, which is not among the members"), "{}", checked.stdout);

    let invitation = bureaus.decide("hefei", block(SETUP, "invite")).stdout;
    bureaus.run("fuyang", block(SETUP, "join-finish")).expect_code(0);
    bureaus.start("fuyang");
    wait_until("it says why it waits", || bureaus.log("fuyang").contains("until a majority has approved"));
    assert!(!bureaus.log("fuyang").contains("refuses this member's certificate"));
    let leaf = invitation.split_whitespace().nth(1).unwrap();
    bureaus.decide("bozhou", &format!("LEAF={leaf}\n{}", block(SETUP, "approve")));
    bureaus.wait_healthy("hefei", &FOUR);
    for code in ["hefei", "bozhou", "fuyang"] {
        wait_revoked(bureaus, (code, &member(bureaus, code)), "fuyang/client");
    }
    bureaus.run("fuyang", "munimentd setup issue fuyang fuyang/client.pem").expect_code(0);
}

/// Wuhu gets a new node and a new CA. Afterwards Bozhou has only the new CA's list, and the others have both.
fn replace_wuhu(bureaus: &mut Bureaus) {
    let others = ["hefei", "bozhou", "fuyang"];
    bureaus.kill("wuhu");
    fs::rename(bureaus.at("wuhu"), bureaus.at("old")).unwrap();
    let created =
        bureaus.run("wuhu", &format!("{} --from old --new-ca", block(SETUP, "join-new"))).expect_code(0);
    assert!(
        created.stdout.ends_with("send wuhu/wuhu.crl to every bureau that checks your revocation list\n"),
        "{}",
        created.stdout
    );
    bureaus.by_majority(&others, block(SETUP, "replace"));
    bureaus.run("wuhu", block(SETUP, "join-finish")).expect_code(0);
    bureaus.start("wuhu");
    let waits_for = |caller: &str, cause: &str| {
        bureaus.nodes(caller).iter().any(|node| node["waits_for"].as_str().unwrap().contains(cause))
    };
    wait_until("the missing list is named", || waits_for("hefei", "`crls` has no list from its issuer"));

    let leader = bureaus.leader("hefei");
    let follower = others.into_iter().find(|code| *code != leader).unwrap();
    send_list(bureaus, "wuhu", &[follower]);
    wait_until("a member with the list refers to the leader", || {
        waits_for(follower, &format!("`member list` at {leader}")) || bureaus.leader("hefei") != leader
    });
    send_list(bureaus, "wuhu", &others);
    bureaus.wait_healthy("hefei", &FOUR);
    let lists = read(bureaus, "wuhu/wuhu.crl");
    let lists: Vec<&str> = lists.split_inclusive("-----END X509 CRL-----\n").collect();
    assert_eq!(lists[1..], [read(bureaus, "old/wuhu.crl")]);
    replace(bureaus, "bozhou/crls/wuhu.crl", lists[0]);
}

#[test]
fn after_a_join_and_a_new_ca_every_member_restarts_backs_up_and_returns_from_a_lost_disk() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.write("hefei");
    FOUNDERS.iter().for_each(|code| drop(revoke(&bureaus, code, "").expect_code(0)));
    FOUNDERS.iter().for_each(|code| send_list(&bureaus, code, &FOUNDERS));
    name_files(&bureaus, &FOUNDERS);
    join(&mut bureaus);
    replace_wuhu(&mut bureaus);

    for code in FOUR {
        bureaus.admin(code, block(SETUP, "sync")).expect_code(0);
    }
    for code in FOUR {
        bureaus.kill(code);
        let checked =
            bureaus.run(code, "munimentd config check --config $CODE/munimentd.toml").expect_code(0);
        assert_eq!(checked.stdout, "the configuration is valid\n", "{code}");
        start(&mut bureaus, code);
    }
    let guide =
        |code: &str, label| bureaus.run(code, &format!("BACKUP=$CODE.backup\n{}", block(RECOVERY, label)));
    for code in FOUR {
        assert!(!guide(code, "backup").expect_code(0).stderr.contains("warning"), "{code}");
    }
    // On another machine there is only the founding file.
    let elsewhere = "munimentd backup create elsewhere --config bozhou/munimentd.toml --set data=none";
    assert!(bureaus.run("bozhou", elsewhere).expect_code(0).stderr.contains("warning: revocation lists"));

    let restore = format!("BACKUP=hefei.backup\n{}", block(RECOVERY, "restore"));
    for (code, command) in [("bozhou", "munimentd init --config $CODE/munimentd.toml"), ("hefei", &restore)] {
        bureaus.destroy(code);
        bureaus.run(code, command).expect_code(0);
        start(&mut bureaus, code);
    }
    revoke(&bureaus, "wuhu", "wuhu/client.pem").expect_code(0);
    send_list(&bureaus, "wuhu", &FOUR);
    for code in FOUR {
        wait_revoked(&bureaus, (code, &member(&bureaus, code)), "wuhu/client");
        bureaus.wait_page(code, "/metrics", "\nmuniment_revocation_lists_refused 0");
    }
    bureaus.write("fuyang");
}

#[test]
fn a_bureaus_first_list_reaches_the_other_members_by_itself() {
    let mut bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    bureaus.write("hefei");
    let endpoint = member(&bureaus, "bozhou");
    call(&bureaus, ("bozhou", &endpoint), "hefei/client").expect_code(0);

    revoke(&bureaus, "hefei", "hefei/client.pem").expect_code(0);
    wait_revoked(&bureaus, ("bozhou", &endpoint), "hefei/client");
    call(&bureaus, ("bozhou", &endpoint), "hefei/admin").expect_code(0);

    // Bozhou restarts alone, so it can fetch nothing.
    wait_until("the list is stored", || bureaus.at("bozhou/data/REVOCATIONS").exists());
    bureaus.kill("hefei");
    bureaus.kill("bozhou");
    bureaus.start("bozhou");
    wait_revoked(&bureaus, ("bozhou", &endpoint), "hefei/client");
}

#[test]
fn a_revoked_certificate_is_refused_by_the_member_and_its_replica_without_a_restart() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.write("hefei");
    bureaus.set_up_replica();
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.wait_page("replica", "/readyz", "200 OK");
    let issue =
        "for name in a b; do munimentd setup issue hefei --client $name --role client --whole-bureau; done";
    bureaus.run("hefei", issue).expect_code(0);
    bureaus.run("other", block(SETUP, "new")).expect_code(0);
    for (file, why) in [
        ("hefei/node.pem", "the member uses it"),
        ("hefei/ca.pem", "a CA's certificate"),
        ("other/client.pem", "did not issue it"),
        ("hefei/client.key", "has no certificate"),
    ] {
        let refused = revoke(&bureaus, "hefei", &format!("hefei/clients/a.pem {file}")).expect_code(1);
        assert!(
            refused.stderr.contains(why) && !bureaus.at("hefei/hefei.crl").exists(),
            "{}",
            refused.stderr
        );
    }

    // Each list has the entries of the one before, even if one of its two files is lost.
    revoke(&bureaus, "hefei", "hefei/clients/a.pem").expect_code(0);
    fs::remove_file(bureaus.at("hefei/hefei.crl")).unwrap();
    revoke(&bureaus, "hefei", "hefei/clients/b.pem").expect_code(0);
    for endpoint in [member(&bureaus, "hefei"), bureaus.replica_address()] {
        wait_revoked(&bureaus, ("hefei", &endpoint), "hefei/clients/b");
        wait_revoked(&bureaus, ("hefei", &endpoint), "hefei/clients/a");
        call(&bureaus, ("hefei", &endpoint), "hefei/client").expect_code(0);
    }
    let list = read(&bureaus, "hefei/hefei.crl");
    fs::write(bureaus.at("hefei/hefei.crl"), &list[..list.len() / 2]).unwrap();
    assert!(revoke(&bureaus, "hefei", "").expect_code(1).stderr.contains("cannot read the previous list"));
}

#[test]
fn a_replica_and_a_backup_are_reconfigured_after_their_member_has_moved() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.write("hefei");
    bureaus.set_up_replica();
    bureaus.start_replica(&format!("{} --set member.absence_max_ms=3000", block(DEPLOYMENT, "serve")));
    bureaus.wait_page("replica", "/readyz", "200 OK");
    bureaus.kill("hefei");
    let (old, port) = (member(&bureaus, "hefei"), bureaus.ports("moved")[1]);
    let moved = format!("listen = '127.0.0.1:{port}'\nadvertise = 'localhost:{port}'");
    let config = read(&bureaus, "hefei/munimentd.toml").replace(&format!("listen = \"{old}\""), &moved);
    replace(&bureaus, "hefei/munimentd.toml", &config);
    bureaus.start("hefei");
    wait_until("the replica is not ready, and says what to do", || {
        let page = bureaus.page("replica", "/readyz?verbose");
        page.contains("[-]lag") && page.contains("set `member.address`")
    });

    bureaus.kill("replica");
    bureaus.set_up_replica();
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.wait_page("replica", "/readyz", "200 OK");
    bureaus.run("hefei", "munimentd setup issue hefei").expect_code(0);
    let certificate = &muniment_io::pem::certificates(&bureaus.at("hefei/node.pem")).unwrap()[0];
    assert!(certificate.windows(9).any(|name| name == b"localhost"), "it has the new host name");

    bureaus.run("hefei", block(CERTIFICATES, "backup")).expect_code(0);
    let config = "--config hefei/backup/munimentd.toml";
    assert_eq!(fs::read_dir(bureaus.at("hefei/backup")).unwrap().count(), 4);
    bureaus.run("hefei", &format!("munimentd backup create copy {config}")).expect_code(0);
    let refused = bureaus.run("hefei", &format!("munimentd replica {config} --set data=data")).expect_code(1);
    assert!(refused.stderr.contains("node/hefei-replica"), "{}", refused.stderr);
}

#[test]
fn a_replacement_that_keeps_the_ca_needs_no_new_list_and_no_new_certificates() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.write("hefei");
    bureaus
        .run("wuhu", "for name in a b; do munimentd setup issue wuhu --client $name --role client --whole-bureau; done")
        .expect_code(0);
    revoke(&bureaus, "hefei", "").expect_code(0);
    revoke(&bureaus, "wuhu", "wuhu/clients/a.pem").expect_code(0);
    send_list(&bureaus, "wuhu", &["hefei"]);
    bureaus.kill("wuhu");
    fs::rename(bureaus.at("wuhu"), bureaus.at("old")).unwrap();
    bureaus.run("wuhu", &format!("{} --from old", block(SETUP, "join-new"))).expect_code(0);
    bureaus.by_majority(&["hefei", "bozhou"], block(SETUP, "replace"));
    bureaus.run("wuhu", block(SETUP, "join-finish")).expect_code(0);
    bureaus.start("wuhu");
    bureaus.wait_page("wuhu", "/readyz", "200 OK");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    for code in ["hefei", "wuhu"] {
        wait_revoked(&bureaus, (code, &member(&bureaus, code)), "old/clients/a");
        call(&bureaus, (code, &member(&bureaus, code)), "old/clients/b").expect_code(0);
    }
}

#[test]
fn a_successor_keeps_the_record_keys_and_the_ca_if_it_survives() {
    let bureaus = Bureaus::new();
    let new = |dir: &str, options: &str| {
        let command = block(SETUP, "join-new").replacen("\"$CODE\"", dir, 1);
        bureaus.run("wuhu", &format!("{command} {options}"))
    };
    new("old", "").expect_code(0);
    fs::write(bureaus.at("old/import.key"), [7; 32]).unwrap();
    fs::create_dir_all(bureaus.at("old/clients")).unwrap();
    fs::write(bureaus.at("old/clients/health.import.key"), [8; 32]).unwrap();
    bureaus.run("wuhu", "munimentd setup revoke old old/client.pem").expect_code(0);
    // As an editor on Windows saves it.
    replace(
        &bureaus,
        "old/wuhu.crl",
        &format!("\u{feff}{}", read(&bureaus, "old/wuhu.crl").replace('\n', "\r\n")),
    );
    let is_kept = |dir: &str, name: &str| {
        fs::read(bureaus.at(dir).join(name)).unwrap() == fs::read(bureaus.at("old").join(name)).unwrap()
    };
    let kept =
        |dir| ["import.key", "stream.key", "ca.pem", "keys/cosigning.key"].map(|name| is_kept(dir, name));
    let count =
        |dir: &str| bureaus.run("wuhu", &format!("munimentd setup revoke {dir}")).expect_code(0).stdout;

    new("same", "--from old").expect_code(0);
    assert_eq!(kept("same"), [true, true, true, false]);
    assert!(count("same").contains("revoked certificates: 1"));
    fs::write(bureaus.at("old/ca.key"), "damaged").unwrap();
    assert!(new("other", "--from old").expect_code(1).stderr.contains("--new-ca"));
    fs::remove_file(bureaus.at("old/ca.key")).unwrap();
    assert!(new("other", "--from old").expect_code(0).stdout.contains("created a new CA"));
    assert_eq!(kept("other"), [true, true, false, false]);
    assert!(is_kept("other", "clients/health.import.key"));
    assert!(count("other").contains("revoked certificates: 0"));

    assert!(new("typo", "--from odl").expect_code(1).stderr.contains("odl has no ca.key"));
    let foreign = bureaus.run("hefei", &format!("{} --from old", block(SETUP, "join-new"))).expect_code(1);
    assert!(foreign.stderr.contains("belongs to bureau wuhu"), "{}", foreign.stderr);
    assert!(!bureaus.at("typo").exists() && !bureaus.at("hefei").exists());
}
