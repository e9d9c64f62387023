//! Bureaus join, leave and are replaced, by the commands of `docs/operate/members.md`.

use std::fs;

use crate::bureaus::{Bureaus, FOUNDERS, Load, MEMBERS, block, wait_until};
use crate::ledger::json;

const UPGRADE: &str = include_str!("../../../../docs/operate/upgrade.md");
const FOUR: [&str; 4] = ["hefei", "bozhou", "wuhu", "fuyang"];
/// What the leader logs at each step of a join.
const STEPS: [&str; 5] =
    ["AddNodes", "member_admitted", "is_complete=false", "ReplaceAllVoters", "policy_adopted"];

fn has(signers: &[String], code: &str) -> bool {
    signers.iter().any(|signer| signer == code)
}

#[test]
fn a_ledger_adopts_rules_2_and_a_bureau_joins_under_load() {
    let mut bureaus = Bureaus::found(&FOUNDERS, "--rules 1");
    let load = Load::start(bureaus.client("hefei"));
    bureaus.run("fuyang", block(MEMBERS, "new")).expect_code(0);
    let refused = bureaus.admin("hefei", block(MEMBERS, "invite")).expect_code(7);
    assert!(refused.stderr.contains("muniment cluster upgrade"), "{}", refused.stderr);
    for (code, state) in [
        ("hefei", "waits for bozhou, wuhu"),
        ("bozhou", "waits for wuhu"),
        ("wuhu", "1 of 2 approvals"),
        ("wuhu", "1 of 2 approvals"),
    ] {
        let said = bureaus.admin(code, "muniment cluster upgrade").expect_code(0).stdout;
        assert!(said.contains(state), "{code}: {said}");
    }
    for code in FOUNDERS {
        let said = bureaus
            .run(code, &format!("export MUNIMENT_CONFIG=$CODE/contexts.toml\n{}", block(UPGRADE, "rules")));
        assert!(said.expect_code(0).stdout.contains("rules version 2 is in force"));
    }

    // As mail delivers it.
    let request = bureaus.at("fuyang/keys/join-request");
    fs::write(
        &request,
        format!("\u{feff}{}\r\n", fs::read_to_string(&request).unwrap().replace('\n', "\r\n")),
    )
    .unwrap();
    bureaus.by_majority(&["hefei", "bozhou"], block(MEMBERS, "invite"));
    bureaus.run("fuyang", block(MEMBERS, "finish")).expect_code(0);
    let waiting = bureaus.admin("wuhu", "muniment member list --wait 1").expect_code(5);
    assert!(waiting.stdout.contains("it has not started"), "{}", waiting.stdout);
    bureaus.start("fuyang");
    bureaus.admin("wuhu", block(MEMBERS, "wait")).expect_code(0);
    bureaus.wait_healthy("fuyang", &FOUR);

    bureaus.kill("bozhou");
    assert!(has(&bureaus.write("fuyang"), "fuyang"));
    load.check();
    // Each command is a new process, which finds a pin of an epoch that its trust file lacks.
    for _ in 0..2 {
        let listed = bureaus.admin("hefei", "muniment checkpoint show; muniment bureau list").expect_code(0);
        assert!(listed.stdout.contains("epoch 1") && listed.stdout.contains("fuyang"), "{}", listed.stdout);
    }
    let updated = bureaus.admin("hefei", block(MEMBERS, "trust")).expect_code(0).stdout;
    assert!(updated.contains("epoch 1 (1 added): hefei, bozhou, wuhu, fuyang"), "{updated}");
    bureaus.run("hefei", "muniment verify receipt --trust hefei/trust.json").expect_code(0);
    bureaus.admin("hefei", block(MEMBERS, "export")).expect_code(0);
    let compared =
        bureaus.admin("hefei", "muniment --context hefei checkpoint compare -o json").expect_code(5);
    assert_eq!(json(&compared)[3]["holds"], true, "{}", compared.stdout);
}

#[test]
fn one_bureau_alone_changes_nothing_and_an_unused_invitation_costs_nothing() {
    let mut bureaus = Bureaus::found(&FOUNDERS, "");
    bureaus.run("fuyang", block(MEMBERS, "new")).expect_code(0);
    bureaus.decide("hefei", block(MEMBERS, "invite"));
    bureaus.admin("hefei", "muniment member invite fuyang/keys/join-request --out again").expect_code(7);
    assert!(!bureaus.at("again").exists(), "a refused invitation writes no file");
    bureaus.decide("hefei", block(MEMBERS, "remove"));
    bureaus.admin("hefei", "muniment --context hefei member invite fuyang/keys/join-request").expect_code(6);
    bureaus.run("fuyang", block(MEMBERS, "finish")).expect_code(0);
    bureaus.start("fuyang");
    wait_until("its certificate is refused", || bureaus.log("fuyang").contains("cannot connect to a peer"));
    bureaus.write("wuhu");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    bureaus.kill("fuyang");

    // The same invitation from a second bureau is its approval.
    assert!(bureaus.decide("bozhou", block(MEMBERS, "invite")).stdout.contains("in effect"));
    bureaus.kill("bozhou");
    assert_eq!(bureaus.write("hefei"), ["hefei", "wuhu"]);
    // The member that receives the request judges it by what it sees itself.
    wait_until("Bozhou is missed", || bureaus.nodes("wuhu")[1]["health"] == "unreachable");
    let refused = bureaus.admin("wuhu", block(MEMBERS, "remove")).expect_code(7);
    assert!(refused.stderr.contains("after the change have no Raft majority"), "{}", refused.stderr);
    assert!(refused.stderr.contains("bozhou"), "{}", refused.stderr);
    assert!(refused.stderr.contains("UNSAFE_MEMBERSHIP_CHANGE"), "{}", refused.stderr);

    bureaus.by_majority(&["hefei", "wuhu"], block(MEMBERS, "cancel"));
    bureaus.start("bozhou");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    let request = fs::read_to_string(bureaus.at("fuyang/keys/join-request")).unwrap();
    fs::write(bureaus.at("changed"), request.replace("341200", "341300")).unwrap();
    for (file, why) in [("changed", "signature is invalid"), ("fuyang/keys/founder.toml", "line 1")] {
        let refused = bureaus.admin("hefei", &format!("muniment member invite {file}")).expect_code(2);
        assert!(refused.stderr.contains(why), "{}", refused.stderr);
    }
}

#[test]
fn the_leader_is_removed_and_says_why_it_stops_at_every_start() {
    let mut bureaus = Bureaus::found(&FOUR, "");
    let leader = bureaus.leader("hefei");
    let staying: Vec<&str> = FOUR.into_iter().filter(|code| *code != leader).collect();
    let load = Load::start(bureaus.client(staying[0]));
    bureaus.by_majority(&staying, &block(MEMBERS, "remove").replace("wuhu", &leader));
    let said = bureaus.wait_exit(&leader);
    assert!(said.contains("MEMBER_REMOVED") && said.contains("was removed from the ledger"), "{said}");
    bureaus.wait_healthy(staying[0], &staying);
    bureaus.kill(staying[2]);
    assert_eq!(bureaus.write(staying[1]).len(), 2, "three members need two signatures");
    load.check();

    let refused = bureaus.admin(&leader, "muniment checkpoint show");
    assert!(
        refused.code != 0 && refused.stderr.contains("refused this client's certificate"),
        "{}",
        refused.stderr
    );
    bureaus.start(&leader);
    assert!(bureaus.wait_exit(&leader).contains("MEMBER_REMOVED"));
    // With an empty disk it has only the founding file, and the members tell it.
    fs::remove_dir_all(bureaus.at(&leader).join("data")).unwrap();
    bureaus.run(&leader, "munimentd init --config $CODE/munimentd.toml").expect_code(0);
    bureaus.start(&leader);
    assert!(bureaus.wait_exit(&leader).contains("MEMBER_REMOVED"));
}

#[test]
fn a_member_whose_disk_keys_and_ca_are_gone_is_replaced() {
    let mut bureaus = Bureaus::found(&FOUNDERS, "");
    let load = Load::start(bureaus.client("hefei"));
    bureaus.write("wuhu");
    fs::rename(bureaus.at("receipt"), bureaus.at("old-receipt")).unwrap();
    bureaus.kill("wuhu");
    fs::rename(bureaus.at("wuhu"), bureaus.at("stolen")).unwrap();
    bureaus.invite("wuhu", "replace", &["hefei", "bozhou"]);
    bureaus.start("wuhu");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    assert_eq!(bureaus.nodes("hefei")[2]["node"], 4);
    load.check();

    bureaus.kill("bozhou");
    assert_eq!(bureaus.write("wuhu"), ["hefei", "wuhu"]);
    bureaus.admin("wuhu", "muniment verify old-receipt --trust wuhu/trust.json").expect_code(0);
    let refused = bureaus.run("wuhu", "muniment --config stolen/contexts.toml checkpoint show");
    assert!(
        refused.code != 0 && refused.stderr.contains("refused this client's certificate"),
        "{}",
        refused.stderr
    );
    bureaus.admin("hefei", block(MEMBERS, "export")).expect_code(0);
    let compared = bureaus.admin("hefei", "muniment --context hefei checkpoint compare -o json");
    assert_eq!(json(&compared)[2]["holds"], true, "the context has the new CA: {}", compared.stdout);
}

#[test]
fn five_members_survive_two_lost_disks_if_the_keys_are_kept() {
    let five = ["hefei", "bozhou", "wuhu", "fuyang", "anqing"];
    let mut bureaus = Bureaus::found(&five, "");
    let load = Load::start(bureaus.client("hefei"));
    bureaus.write("anqing");
    for code in &five[3..] {
        bureaus.kill(code);
        fs::remove_dir_all(bureaus.at(code).join("data")).unwrap();
    }
    bureaus.by_majority(&FOUNDERS, &block(MEMBERS, "replace").replace("wuhu", "fuyang"));
    bureaus.run("fuyang", block(MEMBERS, "finish")).expect_code(0);
    bureaus.start("fuyang");
    bureaus.admin("hefei", block(MEMBERS, "wait")).expect_code(0);
    assert_eq!(bureaus.write("fuyang"), FOUR);
    bureaus.run("anqing", "munimentd init --config $CODE/munimentd.toml").expect_code(0);
    bureaus.start("anqing");
    bureaus.wait_healthy("hefei", &five);
    load.check();
}

#[test]
fn a_returning_member_follows_a_leader_that_joined_meanwhile_and_members_move() {
    let mut bureaus = Bureaus::found(&FOUNDERS, "");
    bureaus.kill("wuhu");
    bureaus.invite("fuyang", "invite", &["hefei", "bozhou"]);
    bureaus.start("fuyang");
    bureaus.admin("hefei", block(MEMBERS, "wait")).expect_code(0);
    while bureaus.leader("fuyang") != "fuyang" {
        let leader = bureaus.leader("fuyang");
        bureaus.kill(&leader);
        bureaus.start(&leader);
        bureaus.write("fuyang");
    }
    bureaus.start("wuhu");
    bureaus.wait_healthy("hefei", &FOUR);

    for code in ["bozhou", "wuhu"] {
        bureaus.kill(code);
        let [peer, client, _] = bureaus.move_ports(code).map(|port| format!("127.0.0.1:{port}"));
        let settings = "--set peer.listen=$PEER --set peer.advertise=$PEER --set client.listen=$CLIENT \
                        --set client.advertise=$CLIENT";
        bureaus.start_with(code, settings);
        bureaus.wait_healthy("hefei", &FOUR);
        let listed =
            |node: &serde_json::Value| node["peer_address"] == *peer && node["client_address"] == *client;
        wait_until("the new addresses are listed", || bureaus.nodes("hefei").iter().any(listed));
        // It must be on disk before Wuhu moves too.
        let kept = || fs::read_to_string(bureaus.at("wuhu/data/ADDRESSES")).unwrap_or_default();
        wait_until("the address is kept", || kept().contains(&peer));
    }
    bureaus.kill("hefei");
    assert_eq!(bureaus.write("wuhu"), FOUR[1..]);
}

/// Lets a bureau join for each step, kills a node as soon as the leader has logged that step, and starts it again.
fn kill_at_each_step(kills_leader: bool) {
    let mut bureaus = Bureaus::found(&FOUNDERS, "");
    let load = Load::start(bureaus.client("hefei"));
    for (number, step) in STEPS.iter().enumerate() {
        let code = format!("city{number}");
        bureaus.invite(&code, "invite", &["hefei", "bozhou"]);
        let logged = FOUNDERS.map(|founder| bureaus.log(founder).len());
        let leader = bureaus.leader("hefei");
        bureaus.start(&code);
        wait_until(step, || {
            FOUNDERS.iter().zip(logged).any(|(code, from)| bureaus.log(code)[from..].contains(step))
        });
        let victim = if kills_leader { &leader } else { &code };
        bureaus.kill(victim);
        // The others go on without it, as far as they can.
        std::thread::sleep(std::time::Duration::from_secs(1));
        bureaus.start(victim);
        bureaus.wait_healthy("hefei", &["hefei", "bozhou", "wuhu", &code]);
        bureaus.write(&code);
        bureaus.by_majority(&FOUNDERS, &format!("muniment member remove {code}"));
        assert!(bureaus.wait_exit(&code).contains("MEMBER_REMOVED"), "{step}");
        bureaus.wait_healthy("hefei", &FOUNDERS);
    }
    load.check();
}

#[test]
fn the_leader_is_killed_at_each_step_of_a_join() {
    kill_at_each_step(true);
}

#[test]
fn the_newcomer_is_killed_at_each_step_of_a_join() {
    kill_at_each_step(false);
}
