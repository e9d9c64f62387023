//! Bureaus join, leave and are replaced, using the commands in `docs/operate/setup.md`.

use std::fs;

use muniment_core::invitation::{Invitation, JoinRequest};
use muniment_core::keys::SigningKey;
use muniment_core::roster::Roster;
use muniment_core::{NodeId, key_file};
use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS, Load, SETUP, block, wait_until};
use crate::ledger::json;

const UPGRADE: &str = include_str!("../../../../docs/operate/upgrade.md");
const FOUR: [&str; 4] = ["hefei", "bozhou", "wuhu", "fuyang"];
/// What the leader logs at each step of a join.
const STEPS: [&str; 5] =
    ["AddNodes", "member_admitted", "is_complete=false", "ReplaceAllVoters", "policy_adopted"];

/// The settings of a member that has moved, except for the client address that it advertises.
const MOVED: &str = "--set peer.listen=$PEER --set peer.advertise=$PEER --set client.listen=$CLIENT";

fn has(signers: &[String], code: &str) -> bool {
    signers.iter().any(|signer| signer == code)
}

fn context(bureaus: &Bureaus, code: &str, name: &str) -> Value {
    let shown = bureaus.admin(code, &format!("muniment context show {name} -o json")).expect_code(0);
    json(&shown)["context"].clone()
}

fn client_addresses(bureaus: &Bureaus, codes: &[&str]) -> Value {
    codes.iter().map(|code| format!("127.0.0.1:{}", bureaus.ports(code)[1])).collect()
}

/// Runs the manual's command, and checks that both of the bureau's contexts have these members, in order.
fn sync(bureaus: &Bureaus, codes: &[&str]) -> String {
    let output = bureaus.admin(codes[0], block(SETUP, "sync")).expect_code(0);
    for name in [codes[0].to_owned(), format!("{}-admin", codes[0])] {
        let context = context(bureaus, codes[0], &name);
        assert_eq!(context["endpoints"], client_addresses(bureaus, codes), "{name}: {}", output.stderr);
        assert_eq!(context["authorities"].as_array().unwrap().len(), codes.len(), "{context}");
    }
    output.stdout
}

/// Checks that `member sync` updates Hefei's files after Fuyang has joined, while Bozhou is down.
fn one_command_updates_the_bureau(bureaus: &Bureaus) {
    bureaus.set_up_replica();
    let [hefei, wuhu] = ["hefei", "wuhu"].map(|code| bureaus.ports(code)[1]);
    let picked = format!(
        "muniment context set picked --certificate hefei/client.pem --key hefei/client.key --trust second.json \
         --endpoint 127.0.0.1:{hefei} --endpoint 127.0.0.1:{wuhu} --ca hefei/ca.pem --ca wuhu.example=wuhu/ca.pem"
    );
    fs::copy(bureaus.at("trust.json"), bureaus.at("second.json")).unwrap();
    bureaus.admin("hefei", &picked).expect_code(0);
    let chosen = || ["replica", "picked"].map(|name| context(bureaus, "hefei", name));
    let (before, read) = (chosen(), |name| fs::read(bureaus.at(name)).unwrap());

    let refused = bureaus.admin("hefei", "muniment member sync --roster hefei/trust.json").expect_code(2);
    assert!(refused.stderr.contains("is not an earlier roster"), "{}", refused.stderr);
    // Earlier commands have saved the new epoch.
    fs::copy(bureaus.at("trust.json"), bureaus.at("hefei/trust.json")).unwrap();
    let alone = bureaus.admin("hefei", "muniment trust update --out alone.json").expect_code(0).stdout;
    for output in [alone, sync(bureaus, &FOUR)] {
        assert!(output.contains("epoch 1 (1 added): hefei, bozhou, wuhu, fuyang"), "{output}");
    }
    assert_eq!(chosen(), before);
    assert_eq!([read("hefei/trust.json"), read("second.json")], [read("alone.json"), read("alone.json")]);
    let roster = Roster::decode(&read("hefei/roster")).unwrap();
    assert_eq!(roster.epoch(), 1);
    // A service's certificate is enough, and a second run changes nothing.
    let contexts = read("hefei/contexts.toml");
    bureaus.admin("hefei", "muniment --context hefei member sync").expect_code(0);
    assert_eq!(read("hefei/contexts.toml"), contexts);

    // Fuyang signs another join request, in which its CA claims Wuhu's trust domain.
    let mut node = roster.node(NodeId(4)).unwrap().clone();
    "wuhu.example".clone_into(&mut node.contact.trust_domain);
    let seed = key_file::decode(&String::from_utf8(read("fuyang/keys/admission.key")).unwrap()).unwrap();
    let (founding, number) = (roster.founding(), node.number);
    let request = JoinRequest::sign(&founding.origin, founding.suite, node, &SigningKey::from_seed(&seed));
    let mut forged = Roster::from(founding.clone());
    forged.invite(Invitation::new(request.unwrap(), number, NodeId(4), None)).unwrap();
    let invitation =
        |text: &str| text.lines().find(|line| line.starts_with("invitation ")).unwrap().to_owned();
    let (genuine, invited) = (roster.to_string(), forged.to_string());
    let admitted = genuine.replace(&invitation(&genuine), &invitation(&invited));
    for (text, why) in [
        (invited, "wuhu.example to both wuhu and fuyang"),
        (admitted, "node 4 has the trust domain of another"),
    ] {
        fs::write(bureaus.at("forged"), text).unwrap();
        let refused = bureaus.admin("hefei", "muniment context set hefei --founding forged").expect_code(2);
        assert!(refused.stderr.contains(why), "{}", refused.stderr);
    }
}

/// Asserts that `proposal list` has a row with this action and text, and its JSON this action and kind.
fn assert_proposed(bureaus: &Bureaus, action: &str, kind: &str, what: &str) {
    let table = bureaus.admin("hefei", "muniment proposal list").expect_code(0).stdout;
    let row = table.lines().find(|row| row.contains(what)).unwrap_or_else(|| panic!("{what}: {table}"));
    let [leaf, listed] = [0, 1].map(|column| row.split_whitespace().nth(column).unwrap());
    assert_eq!(listed, action, "{table}");
    let shown =
        json(&bureaus.admin("hefei", &format!("muniment proposal show {leaf} -o json")).expect_code(0));
    assert_eq!((&shown["action"], &shown["record"]["kind"]), (&json!(action), &json!(kind)), "{shown}");
}

#[test]
fn a_ledger_adopts_rules_2_and_a_bureau_joins_under_load() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "--rules 1");
    let load = Load::start(bureaus.client("hefei"));
    bureaus.run("fuyang", block(SETUP, "join-new")).expect_code(0);
    let refused = bureaus.admin("hefei", block(SETUP, "invite")).expect_code(7);
    assert!(refused.stderr.contains("muniment cluster upgrade"), "{}", refused.stderr);
    for (code, state) in [
        ("hefei", "waits for bozhou, wuhu"),
        ("bozhou", "waits for wuhu"),
        ("wuhu", "1 of 2 approvals"),
        ("wuhu", "1 of 2 approvals"),
        ("bozhou", "version 3 has 1 of 2 approvals"),
        ("wuhu", "version 4 has 1 of 2 approvals"),
        ("bozhou", "version 5 has 1 of 2 approvals"),
        ("wuhu", "version 6 has 1 of 2 approvals"),
    ] {
        let output = bureaus.admin(code, "muniment cluster upgrade --yes").expect_code(0);
        assert!(output.stdout.contains(state), "{code}: {}", output.stdout);
        let approves = state.starts_with("version") && state.ends_with("approvals");
        assert!(!approves || output.stderr.contains("replicas, backup jobs"), "{}", output.stderr);
    }
    for code in FOUNDERS {
        let output = bureaus.run(
            code,
            &format!("export MUNIMENT_CONFIG=$CODE/contexts.toml\n{} --yes", block(UPGRADE, "rules")),
        );
        assert!(output.expect_code(0).stdout.contains("rules version 6 is in force"));
    }

    // Add a byte order mark and CRLF line endings, as mail might.
    let request = bureaus.at("fuyang/keys/join-request");
    fs::write(
        &request,
        format!("\u{feff}{}\r\n", fs::read_to_string(&request).unwrap().replace('\n', "\r\n")),
    )
    .unwrap();
    bureaus.by_majority(&["hefei", "bozhou"], block(SETUP, "invite"));
    bureaus.run("fuyang", block(SETUP, "join-finish")).expect_code(0);
    let waiting = bureaus.admin("wuhu", "muniment member list --wait 1").expect_code(5);
    assert!(waiting.stdout.contains("it has not started"), "{}", waiting.stdout);
    bureaus.start("fuyang");
    bureaus.admin("wuhu", block(SETUP, "wait")).expect_code(0);
    bureaus.wait_healthy("fuyang", &FOUR);

    bureaus.kill("bozhou");
    assert!(has(&bureaus.write("fuyang"), "fuyang"));
    load.check();
    // Each command is a new process, which finds a pin of an epoch that its trust file lacks.
    for _ in 0..2 {
        fs::copy(bureaus.at("trust.json"), bureaus.at("hefei/trust.json")).unwrap();
        let listed = bureaus.admin("hefei", "muniment checkpoint show; muniment bureau list").expect_code(0);
        assert!(listed.stdout.contains("epoch 1") && listed.stdout.contains("fuyang"), "{}", listed.stdout);
    }
    assert!(bureaus.admin("hefei", "muniment member list").stderr.contains(" kB to each new receipt"));
    bureaus.admin("hefei", "muniment query --submitter fuyang --save joined.answer").expect_code(0);
    let verified = bureaus.run("hefei", "muniment verify joined.answer --trust trust.json");
    let verified = verified.expect_code(0).stdout;
    assert!(verified.contains("handovers lead there from epoch 0"), "{verified}");
    assert!(verified.contains("access_executed  fuyang"), "only a handover has its code: {verified}");
    bureaus.admin("hefei", "muniment report reconcile").expect_code(0);
    one_command_updates_the_bureau(&bureaus);
    bureaus.run("hefei", "muniment verify receipt --trust hefei/trust.json").expect_code(0);
    let compared =
        bureaus.admin("hefei", "muniment --context hefei checkpoint compare -o json").expect_code(5);
    assert_eq!(json(&compared)[3]["holds"], true, "{}", compared.stdout);
}

#[test]
fn one_bureau_alone_changes_nothing_and_an_unused_invitation_costs_nothing() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.run("fuyang", block(SETUP, "join-new")).expect_code(0);
    bureaus.decide("hefei", block(SETUP, "invite"));
    bureaus.admin("hefei", "muniment member invite fuyang/keys/join-request --out again").expect_code(7);
    assert!(!bureaus.at("again").exists(), "a refused invitation writes no file");
    assert_proposed(&bureaus, "invitation", "policy_adopted", "invite fuyang as node 4");
    let waiting = bureaus.admin("hefei", "muniment member list --wait 1 -o json").expect_code(5);
    let proposed = &json(&waiting)[3];
    assert_eq!((&proposed["bureau"], &proposed["state"]), (&json!("fuyang"), &json!("proposed")));
    assert!(waiting.stderr.contains("its invitation has 1 of 2 approvals"), "{}", waiting.stderr);
    bureaus.decide("hefei", block(SETUP, "remove"));
    assert_proposed(&bureaus, "removal", "member_removed", "remove wuhu (node 3)");
    let leaving = &bureaus.nodes("hefei")[2];
    assert_eq!(
        (&leaving["state"], &leaving["proposals"][0]["change"]),
        (&json!("member"), &json!("removal"))
    );
    bureaus.admin("hefei", "muniment --context hefei member invite fuyang/keys/join-request").expect_code(6);
    bureaus.run("fuyang", block(SETUP, "join-finish")).expect_code(0);
    bureaus.start("fuyang");
    wait_until("its certificate is refused", || bureaus.log("fuyang").contains("cannot connect to a peer"));
    bureaus.write("wuhu");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    bureaus.kill("fuyang");

    // A second proposal, which gets the next node ID and no approval.
    bureaus.run("anqing", block(SETUP, "join-new")).expect_code(0);
    bureaus.decide("wuhu", "muniment member invite anqing/keys/join-request");
    // The same invitation from a second bureau is its approval.
    assert!(bureaus.decide("bozhou", block(SETUP, "invite")).stdout.contains("in effect"));
    // An invitation has no proof, so its address and CA are not added.
    sync(&bureaus, &FOUNDERS);
    bureaus.kill("bozhou");
    assert_eq!(bureaus.write("hefei"), ["hefei", "wuhu"]);
    // The member that receives the request judges it by its own view of the members' health.
    wait_until("Bozhou is missed", || bureaus.nodes("wuhu")[1]["health"] == "unreachable");
    let refused = bureaus.admin("wuhu", block(SETUP, "remove")).expect_code(7);
    assert!(refused.stderr.contains("after the change have no Raft majority"), "{}", refused.stderr);
    assert!(refused.stderr.contains("bozhou"), "{}", refused.stderr);
    assert!(refused.stderr.contains("UNSAFE_MEMBERSHIP_CHANGE"), "{}", refused.stderr);

    bureaus.by_majority(&["hefei", "wuhu"], block(SETUP, "cancel"));
    assert_proposed(&bureaus, "cancellation", "member_removed", "cancel the invitation of fuyang (node 4)");
    bureaus.start("bozhou");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    let [_, _, _, waiting] = &bureaus.nodes("hefei")[..] else { panic!("only Anqing's proposal is left") };
    assert_eq!(
        json!([waiting["bureau"], waiting["node"], waiting["state"]]),
        json!(["anqing", 5, "proposed"])
    );
    let request = fs::read_to_string(bureaus.at("fuyang/keys/join-request")).unwrap();
    fs::write(bureaus.at("changed"), request.replace("341200", "341300")).unwrap();
    for (file, why) in [("changed", "signature is invalid"), ("fuyang/keys/founder.toml", "line 1")] {
        let refused = bureaus.admin("hefei", &format!("muniment member invite {file}")).expect_code(2);
        assert!(refused.stderr.contains(why), "{}", refused.stderr);
    }
}

#[test]
fn a_removed_leader_exits_and_reports_its_removal_at_every_start() {
    let mut bureaus = Bureaus::bootstrap(&FOUR, "");
    let leader = bureaus.leader("hefei");
    let staying: Vec<&str> = FOUR.into_iter().filter(|code| *code != leader).collect();
    let load = Load::start(bureaus.client(staying[0]));
    let observed_peers = |bureaus: &Bureaus| {
        bureaus.page(staying[0], "/metrics").matches("muniment_peer_silence_seconds{").count()
    };
    assert_eq!(observed_peers(&bureaus), 3);
    bureaus.by_majority(&staying, &block(SETUP, "remove").replace("wuhu", &leader));
    let output = bureaus.wait_exit(&leader);
    assert!(output.contains("MEMBER_REMOVED") && output.contains("was removed from the ledger"), "{output}");
    bureaus.wait_healthy(staying[0], &staying);
    wait_until("the metrics omit the removed node", || observed_peers(&bureaus) == 2);
    let listed = json(&bureaus.admin(staying[0], "muniment bureau list -o json").expect_code(0));
    for (row, code) in listed.as_array().unwrap().iter().zip(FOUR) {
        let membership = if code == leader { "left" } else { "member" };
        assert_eq!((&row["member"], &row["membership"]), (&json!(code), &json!(membership)));
    }
    let table = bureaus.admin(staying[0], "muniment bureau list").expect_code(0).stdout;
    assert_eq!(
        table.split_whitespace().filter(|cell| *cell == leader).count(),
        1,
        "its code, and no member: {table}"
    );
    sync(&bureaus, &staying);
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
    // With an empty disk it has only the founding file, and learns of its removal from the members.
    fs::remove_dir_all(bureaus.at(&leader).join("data")).unwrap();
    bureaus.run(&leader, "munimentd init --config $CODE/munimentd.toml").expect_code(0);
    bureaus.start(&leader);
    assert!(bureaus.wait_exit(&leader).contains("MEMBER_REMOVED"));
}

#[test]
fn a_member_whose_disk_keys_and_ca_are_gone_is_replaced() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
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
    assert_proposed(&bureaus, "replacement", "policy_adopted", "invite wuhu as node 4 in place of node 3");
    let by_hand = "muniment member export roster; muniment context set hefei --founding roster";
    for (update, name) in [(by_hand, "hefei"), (block(SETUP, "sync"), "hefei-admin")] {
        bureaus.admin("hefei", update).expect_code(0);
        let compared =
            bureaus.admin("hefei", &format!("muniment --context {name} checkpoint compare -o json"));
        assert_eq!(json(&compared)[2]["holds"], true, "{name} has the new CA: {}", compared.stdout);
    }
}

#[test]
fn five_members_survive_two_lost_disks_if_the_keys_are_kept() {
    let five = ["hefei", "bozhou", "wuhu", "fuyang", "anqing"];
    let mut bureaus = Bureaus::bootstrap(&five, "");
    let load = Load::start(bureaus.client("hefei"));
    bureaus.write("anqing");
    for code in &five[3..] {
        bureaus.kill(code);
        fs::remove_dir_all(bureaus.at(code).join("data")).unwrap();
    }
    bureaus.by_majority(&FOUNDERS, &block(SETUP, "replace").replace("wuhu", "fuyang"));
    bureaus.run("fuyang", block(SETUP, "join-finish")).expect_code(0);
    bureaus.start("fuyang");
    bureaus.admin("hefei", block(SETUP, "wait")).expect_code(0);
    assert_eq!(bureaus.write("fuyang"), FOUR);
    bureaus.run("anqing", "munimentd init --config $CODE/munimentd.toml").expect_code(0);
    bureaus.start("anqing");
    bureaus.wait_healthy("hefei", &five);
    load.check();
}

#[test]
fn a_returning_member_follows_a_leader_that_joined_meanwhile_and_members_move() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.kill("wuhu");
    bureaus.invite("fuyang", "invite", &["hefei", "bozhou"]);
    bureaus.start("fuyang");
    bureaus.admin("hefei", block(SETUP, "wait")).expect_code(0);
    loop {
        let leader = bureaus.leader("fuyang");
        if leader == "fuyang" {
            break;
        }
        // A killed leader usually resumes its Raft term. One that stops without a majority fails to transfer
        // leadership, which forces an election. Fuyang's restart also gives it a new election timeout.
        bureaus.kill("fuyang");
        bureaus.stop(&leader);
        bureaus.start("fuyang");
        bureaus.start(&leader);
        bureaus.write("fuyang");
    }
    bureaus.start("wuhu");
    bureaus.wait_healthy("hefei", &FOUR);
    sync(&bureaus, &FOUR);
    let first_addresses = client_addresses(&bureaus, &FOUR);

    for code in ["bozhou", "wuhu"] {
        bureaus.kill(code);
        let [peer, client, _] = bureaus.move_ports(code).map(|port| format!("127.0.0.1:{port}"));
        bureaus.start_with(code, &format!("{MOVED} --set client.advertise=$CLIENT"));
        bureaus.wait_healthy("hefei", &FOUR);
        let listed =
            |node: &serde_json::Value| node["peer_address"] == *peer && node["client_address"] == *client;
        wait_until("the new addresses are listed", || bureaus.nodes("hefei").iter().any(listed));
        // The address must be on disk before Wuhu moves too.
        let kept = || fs::read_to_string(bureaus.at("wuhu/data/ADDRESSES")).unwrap_or_default();
        wait_until("the address is kept", || kept().contains(&peer));
    }
    contexts_follow_moved_members(&mut bureaus);
    bureaus.kill("hefei");
    assert_eq!(bureaus.write("wuhu"), FOUR[1..]);
    // Fuyang knows the new addresses, but is not Hefei's own member.
    let output = bureaus.admin("hefei", block(SETUP, "sync")).expect_code(0).stderr;
    assert!(output.contains("changed addresses are not updated"), "{output}");
    assert_eq!(context(&bureaus, "hefei", "hefei")["endpoints"], first_addresses);
}

/// Checks that contexts get the new addresses after Bozhou and Wuhu have moved.
fn contexts_follow_moved_members(bureaus: &mut Bureaus) {
    // A later joiner, and a bureau whose contexts have only the old address of its own member.
    let orders = [["fuyang", "hefei", "bozhou", "wuhu"], ["wuhu", "hefei", "bozhou", "fuyang"]];
    let wait_for = |bureaus: &Bureaus, caller: &str, endpoints: &Value| {
        wait_until("the contexts have the advertised addresses", || {
            bureaus.admin(caller, block(SETUP, "sync")).expect_code(0);
            context(bureaus, caller, caller)["endpoints"] == *endpoints
        });
    };
    for order in orders {
        wait_for(bureaus, order[0], &client_addresses(bureaus, &order));
        sync(bureaus, &order);
    }

    // Fuyang lists a replica first. Bozhou advertises that address and moves again, trying to come first.
    let (replica, honest) = (bureaus.replica_address(), client_addresses(bureaus, &orders[0]));
    let addresses = honest.as_array().unwrap().iter().map(|address| address.as_str().unwrap());
    let endpoints: Vec<&str> = [replica.as_str()].into_iter().chain(addresses).collect();
    let set = format!("muniment context set fuyang --endpoint {}", endpoints.join(" --endpoint "));
    bureaus.admin("fuyang", &set).expect_code(0);
    let claimed = json!([honest[0], replica, honest[1], honest[3]]);
    let moved_on = json!([honest[0], honest[2], honest[1], honest[3]]);
    for (address, endpoints) in [(replica.as_str(), claimed), ("$CLIENT", moved_on)] {
        bureaus.kill("bozhou");
        bureaus.start_with("bozhou", &format!("{MOVED} --set client.advertise={address}"));
        wait_for(bureaus, "fuyang", &endpoints);
    }
    bureaus.wait_healthy("hefei", &FOUR);
}

/// For each step, lets a bureau join, kills a node as soon as the leader logs that step, and restarts it.
fn kill_at_each_step(kills_leader: bool) {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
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
        // Let the others continue without it, as far as they can.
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
