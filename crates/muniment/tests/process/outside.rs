//! Auditors without a member, using the commands in `docs/audit.md`.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::keys::SigningKey;
use muniment_core::{BureauNumber, Hash, LedgerId, Suite, possession};
use muniment_demo::Process;
use serde_json::{Value, json};

use crate::bureaus::{Bureaus, DEPLOYMENT, FOUNDERS, SETUP, TIMEOUT, wait_until};
use crate::ledger::{json, now_ms};
use crate::muniment::Ended;

const PAGE: &str = include_str!("../../../../docs/audit.md");
const MAJORITY: [&str; 2] = ["hefei", "bozhou"];
const READ: &str = "muniment --context outside record list";
const QUERY: &str = "/muniment.v1.LedgerService/Query";

fn block(label: &str) -> &'static str {
    crate::bureaus::block(PAGE, label)
}

/// Lets a script use `date` and `openssl`.
fn with_tools(script: &str) -> String {
    format!("PATH=\"$PATH:{}\"\n{script}", std::env::var("PATH").unwrap())
}

/// A shell of the auditor, which has a contexts file and a state directory of its own.
fn shell(bureaus: &Bureaus, script: &str) -> Command {
    let mut shell = bureaus.shell("hefei", &with_tools(script));
    shell.env("MUNIMENT_CONFIG", "auditor/contexts.toml").env_remove("MUNIMENT_CONTEXT");
    shell.env("XDG_STATE_HOME", bureaus.at("auditor/state"));
    shell
}

fn run(bureaus: &Bureaus, script: &str) -> Ended {
    crate::muniment::ended(&mut shell(bureaus, script))
}

/// Starts a command of the auditor, with its output in a file.
fn start(bureaus: &Bureaus, command: &str, output: &str) -> Process {
    let mut shell = shell(bureaus, &format!("exec {command}"));
    shell.stdin(Stdio::piped()).stdout(File::create(bureaus.at(output)).unwrap()).stderr(Stdio::null());
    Process::spawn(&mut shell).unwrap()
}

fn address(bureaus: &Bureaus, name: &str) -> String {
    format!("127.0.0.1:{}", bureaus.ports(name)[1])
}

/// Runs commands with a context that has one endpoint, and the certificate and keys with this prefix.
fn run_at(bureaus: &Bureaus, endpoint: &str, prefix: &str, script: &str) -> Ended {
    let files = format!("--certificate {prefix}.pem --key {prefix}.key");
    let set = format!("export MUNIMENT_CONFIG=auditor/one.toml\nmuniment context set outside {files}");
    let all = format!("{set} --trust trust.json --founding founding");
    run(bureaus, &format!("{all}\n{set} --endpoint {endpoint}\n{script}"))
}

/// Waits until a node serves the certificate. It may have just started, or not have applied the approval.
fn wait_served(bureaus: &Bureaus, name: &str, prefix: &str) {
    wait_until(&format!("{name} serves {prefix}"), || {
        run_at(bureaus, &address(bureaus, name), prefix, READ).code == 0
    });
}

fn assert_refused(ended: Ended, why: &str) {
    let stderr = ended.expect_code(6).stderr;
    assert!(stderr.contains("refused this client's certificate") && stderr.contains(why), "{stderr}");
}

/// Sends a call without a message to Hefei's member, and returns its gRPC status and the open connection.
fn call(bureaus: &Bureaus, prefix: &str, path: &str, headers: &str) -> (String, Process) {
    let files = format!("-cert {prefix}.pem -key {prefix}.key");
    let command = format!("openssl s_client -quiet -connect {} {files}", address(bureaus, "hefei"));
    let mut client = start(bureaus, &command, "response");
    let head = format!("POST {path} HTTP/1.1\r\nHost: test\r\nContent-Length: 0\r\n{headers}\r\n");
    client.stdin.as_mut().unwrap().write_all(head.as_bytes()).unwrap();
    let response = || fs::read_to_string(bureaus.at("response")).unwrap();
    wait_until("the response", || response().contains("\r\n\r\n"));
    let status = response().lines().find_map(|line| Some(line.strip_prefix("grpc-status: ")?.to_owned()));
    (status.unwrap(), client)
}

fn field(ended: &Ended, name: &str) -> String {
    let line = ended.stdout.lines().find_map(|line| line.strip_prefix(name));
    line.unwrap().trim().to_owned()
}

/// Has Hefei propose alone, and returns the leaf.
fn propose(bureaus: &Bureaus, script: &str) -> String {
    field(&bureaus.admin("hefei", &with_tools(script)).expect_code(0), "leaf")
}

/// Has Bozhou complete the majority, and returns what it was shown.
fn approve(bureaus: &Bureaus, leaf: &str) -> String {
    let approved = bureaus.admin("bozhou", &format!("LEAF={leaf}\n{}", block("approve"))).expect_code(0);
    assert!(approved.last_line().contains("in effect"), "{}", approved.stdout);
    approved.stdout
}

/// A ledger with the auditor's bureau, and the fingerprint of the auditor's request.
fn requested(options: &str) -> (Bureaus, String) {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, options);
    approve(&bureaus, &propose(&bureaus, block("register")));
    let fingerprint = field(&run(&bureaus, block("request")).expect_code(0), "fingerprint");
    trust(&bureaus, "bozhou");
    (bureaus, fingerprint)
}

fn trust(bureaus: &Bureaus, code: &str) {
    run(bureaus, &format!("DOMAIN={code}.example\n{}", block("trust"))).expect_code(0);
}

#[test]
fn a_bureau_without_a_member_takes_only_the_word_of_the_member_that_it_names() {
    const PARTIES: &str = "muniment party list";
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    approve(&bureaus, &propose(&bureaus, block("register")));
    let fingerprint = field(&run(&bureaus, block("request")).expect_code(0), "fingerprint");
    approve(&bureaus, &propose_admission(&bureaus, "outside", &fingerprint));
    FOUNDERS.iter().for_each(|code| wait_served(&bureaus, code, "outside"));

    let undecided = run(&bureaus, PARTIES).expect_code(2).stderr;
    assert!(undecided.contains("--trusted-member DOMAIN"), "{undecided}");
    let mistyped = run(&bureaus, "muniment context set outside --trusted-member wuhu").expect_code(2).stderr;
    assert!(mistyped.contains("wuhu.example"), "{mistyped}");
    bureaus.admin("hefei", "muniment context set hefei --trusted-member wuhu.example").expect_code(2);

    trust(&bureaus, "wuhu");
    run(&bureaus, PARTIES).expect_code(0);

    bureaus.kill("wuhu");
    bureaus.write("hefei");
    let waiting = run(&bureaus, PARTIES).expect_code(5).stderr;
    assert!(waiting.contains("only the member that you trust"), "{waiting}");
}

fn propose_admission(bureaus: &Bureaus, prefix: &str, fingerprint: &str) -> String {
    let admit = block("admit").replace("outside.request", &format!("{prefix}.request"));
    propose(bureaus, &format!("FINGERPRINT={fingerprint}\n{admit}"))
}

fn certificate_digest(bureaus: &Bureaus, prefix: &str) -> Hash {
    Suite::Sha256.hash(&[&muniment_io::pem::certificates(&bureaus.at(&format!("{prefix}.pem"))).unwrap()[0]])
}

/// Has a bureau's CA issue an outside certificate for a bureau number.
fn issue(bureaus: &Bureaus, code: &str, number: u32, prefix: &str) {
    let script = format!(
        "openssl req -x509 -CA {code}/ca.pem -CAkey {code}/ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
         -nodes -keyout {prefix}.key -out {prefix}.pem -subj /CN=auditor -days 9 \
         -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=clientAuth \
         -addext subjectAltName=URI:spiffe://{code}.example/outside/{number}"
    );
    run(bureaus, &script).expect_code(0);
}

/// The command that submits a record of this moment.
fn submit(kind: &str, body: &Value) -> String {
    let record = json!({"occurred_at": {"from_ms": now_ms()}, kind: body});
    format!("printf %s '{record}' | muniment record submit -")
}

#[test]
fn an_auditor_works_once_a_majority_admits_it_and_with_any_member_down() {
    let (mut bureaus, fingerprint) = requested("");
    for key in ["outside.key", "outside.admission.key"] {
        assert_eq!(fs::metadata(bureaus.at(key)).unwrap().permissions().mode() & 0o077, 0);
    }
    bureaus.write("wuhu");
    let leaf = propose_admission(&bureaus, "outside", &fingerprint);
    assert_refused(run(&bureaus, READ), "once a majority has admitted it");
    assert!(approve(&bureaus, &leaf).contains(&format!("fingerprint {fingerprint}")));
    FOUNDERS.iter().for_each(|code| wait_served(&bureaus, code, "outside"));
    assert!(run(&bureaus, block("work")).expect_code(0).stdout.contains("dataset:c by org:b"));
    assert_eq!(run(&bureaus, block("compare")).expect_code(0).stdout.matches("holds").count(), 3);

    run(&bureaus, "muniment cluster status").expect_code(6);
    let peer_port = format!("127.0.0.1:{}", bureaus.ports("hefei")[0]);
    assert_refused(run_at(&bureaus, &peer_port, "outside", READ), "not allowed on this port");
    assert_eq!(call(&bureaus, "outside", "/muniment.peer.v1.FeedService/Fetch", "").0, "7");

    for (code, trusted) in [("hefei", "bozhou"), ("bozhou", "wuhu"), ("wuhu", "hefei")] {
        trust(&bureaus, trusted);
        bureaus.kill(code);
        run(&bureaus, block("work")).expect_code(0);
        bureaus.start(code);
        wait_served(&bureaus, code, "outside");
        bureaus.wait_healthy(code, &FOUNDERS);
    }
}

#[test]
fn the_holder_and_the_members_are_warned_before_a_certificate_expires() {
    const EXPIRY: &str = "muniment_binding_expiry_timestamp_seconds{caller=\"outside/100\"}";
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    approve(&bureaus, &propose(&bureaus, block("register")));

    let admit = |request: &str, prefix: &str| {
        let fingerprint = field(&run(&bureaus, request).expect_code(0), "fingerprint");
        let leaf = propose_admission(&bureaus, prefix, &fingerprint);
        approve(&bureaus, &leaf);
        wait_served(&bureaus, "hefei", prefix);
        leaf
    };

    let old = admit(&block("request").replace("1095", "20"), "outside");
    trust(&bureaus, "hefei");
    assert!(run(&bureaus, READ).expect_code(0).stderr.contains("outside.pem expires at"));
    bureaus.wait_page("wuhu", "/metrics", EXPIRY);
    let report = bureaus.run("wuhu", "munimentd doctor wuhu").stdout;
    assert!(report.contains("the outside certificate of bureau 100 expires in "), "{report}");

    let first = bureaus.metric("wuhu", EXPIRY);
    admit(block("renew"), "renewed");
    wait_until("the renewal replaces it", || bureaus.metric("wuhu", EXPIRY) > first);
    assert!(
        !run(&bureaus, &format!("{}\n{READ}", block("switch"))).expect_code(0).stderr.contains("expires")
    );

    run(&bureaus, &format!("LEAF={old} DOMAIN=hefei.example\n{}", block("retire"))).expect_code(0);
    wait_until("the old certificate is refused", || {
        run_at(&bureaus, &address(&bureaus, "hefei"), "outside", READ).code == 6
    });
    run(&bureaus, READ).expect_code(0);
}

#[test]
fn a_majority_renews_and_revokes_at_members_and_replicas() {
    let (mut bureaus, fingerprint) = requested("");
    let admitted = propose_admission(&bureaus, "outside", &fingerprint);
    approve(&bureaus, &admitted);
    bureaus.set_up_replica();
    bureaus.stop("hefei");
    bureaus.start_replica(crate::bureaus::block(DEPLOYMENT, "serve"));
    // A node that has no state yet is unavailable, and does not blame the certificate.
    let undecided = run_at(&bureaus, &address(&bureaus, "replica"), "outside", READ).expect_code(5);
    assert!(undecided.stderr.contains("HandshakeFailure"), "{}", undecided.stderr);
    bureaus.start("hefei");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    wait_served(&bureaus, "replica", "outside");
    let work =
        format!("muniment context set outside --admission-key outside.admission.key\n{}", block("work"));
    run_at(&bureaus, &address(&bureaus, "replica"), "outside", &work).expect_code(0);

    let renewal = run(&bureaus, block("renew")).expect_code(0);
    assert!(renewal.stderr.contains("muniment context set outside --certificate"), "{}", renewal.stderr);
    run(&bureaus, READ).expect_code(0);
    approve(&bureaus, &propose_admission(&bureaus, "renewed", &field(&renewal, "fingerprint")));

    let old = certificate_digest(&bureaus, "outside").to_string();
    let revocation = propose(&bureaus, &format!("LEAF={admitted}\n{}", block("revoke")));
    let watch = start(&bureaus, "muniment record watch", "watched");
    let watched =
        || fs::read_to_string(bureaus.at("watched")).unwrap().matches("certificate_revoked").count();
    wait_until("the watch has the proposal", || watched() == 1);
    let (_, mut idle) = call(&bureaus, "outside", QUERY, "");
    // What a replica sends for the auditor while it does not know of the revocation.
    let header = format!("muniment-forwarded-for: 100/client/outside:{old}\r\n");
    let forwarded = || call(&bureaus, "hefei/replica/replica", QUERY, &header).0;
    assert_eq!(forwarded(), "3", "the caller is accepted, and its empty message is not");
    let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    call(&bureaus, "outside", QUERY, &format!("traceparent: 00-{trace}-00f067aa0ba902b7-01\r\n"));
    wait_until("the refusal is logged", || bureaus.log("hefei").contains(&format!("trace_id={trace}")));
    assert_eq!(idle.exit_status().unwrap(), None);

    assert!(approve(&bureaus, &revocation).contains(&format!("revoke certificate {} of Audit", &old[..16])));
    idle.wait_exit(TIMEOUT).expect("the connection is closed");
    wait_until("the log has the reason", || bureaus.log("hefei").contains("closed an open connection"));
    watch.wait_exit(TIMEOUT).expect("the connection is closed");
    assert_eq!(watched(), 1, "nothing is sent from the revocation on");
    assert_eq!(forwarded(), "16");
    let listed = bureaus.admin("wuhu", block("list")).expect_code(0).stdout;
    assert_eq!(listed.matches(&old[..16]).count(), 4, "{listed}");

    bureaus.stop("wuhu");
    bureaus.start("wuhu");
    for name in ["hefei", "bozhou", "wuhu", "replica"] {
        wait_served(&bureaus, name, "renewed");
        assert_refused(run_at(&bureaus, &address(&bureaus, name), "outside", READ), "it is revoked");
    }
    let old_key = block("switch").replace("renewed.admission.key", "outside.admission.key");
    let refused = run(&bureaus, &format!("{old_key}\n{}", block("work"))).expect_code(6);
    assert!(refused.stderr.contains("BAD_SIGNATURE"), "{}", refused.stderr);
    run(&bureaus, &format!("{}\n{}", block("switch"), block("work"))).expect_code(0);
}

/// Hefei's copy of the auditor's request, with an admission key of its own.
fn with_another_key(bureaus: &Bureaus) -> Value {
    let mut request: Value =
        serde_json::from_slice(&fs::read(bureaus.at("outside.request")).unwrap()).unwrap();
    let ledger = LedgerId::from_hex(request["ledger_id"].as_str().unwrap()).unwrap();
    let key = SigningKey::from_seed(&[9; 32]);
    let proof =
        possession::prove(&key, &ledger, BureauNumber(100), &certificate_digest(bureaus, "outside").0);
    request["admission_key"] = STANDARD.encode(key.public_key().to_bytes()).into();
    request["possession"] = STANDARD.encode(proof).into();
    request
}

fn one_bureau_cannot_admit_revoke_or_impersonate(rules: u8) {
    let (bureaus, fingerprint) = requested(&format!("--rules {rules}"));
    let (hefei, alone) = (address(&bureaus, "hefei"), |script: &str| bureaus.admin("hefei", script));
    fs::write(bureaus.at("swapped.request"), with_another_key(&bureaus).to_string()).unwrap();
    let swapped =
        alone(&format!("muniment outside admit swapped.request --bureau 100 --fingerprint {fingerprint}"));
    assert!(swapped.expect_code(2).stderr.contains("does not have that fingerprint"));

    let leaf = propose_admission(&bureaus, "outside", &fingerprint);
    alone(&format!("muniment proposal approve {leaf}")).expect_code(7);
    assert_refused(run_at(&bureaus, &hefei, "outside", READ), "admitted");
    approve(&bureaus, &leaf);

    // Its own CA issues the names, and it binds them to itself and proposes them for the auditor.
    for (number, prefix) in [(100, "auditor"), (1, "itself")] {
        issue(&bureaus, "hefei", number, prefix);
        alone(&format!("muniment key bind --certificate {prefix}.pem --out {prefix}.admission.key"))
            .expect_code(0);
        let digest = STANDARD.encode(certificate_digest(&bureaus, prefix).0);
        let body = json!({"fingerprint": digest, "bureau": 100, "valid": {"from_ms": 1}});
        alone(&submit("certificate_bound", &body)).expect_code(0);
        assert_refused(run_at(&bureaus, &hefei, prefix, READ), "admitted");
    }

    // It revokes the auditor's certificate in its own name, and proposes to in the auditor's.
    let digest = certificate_digest(&bureaus, "outside");
    let own = json!({"fingerprint": STANDARD.encode(digest.0), "bureau": 1, "valid": {"from_ms": 1}});
    alone(&submit("certificate_bound", &own)).expect_code(0);
    alone(&format!("muniment key revoke {digest}")).expect_code(0);
    assert!(
        alone(&format!("muniment outside revoke {leaf}")).expect_code(0).stdout.contains("waits: 1 of 2")
    );
    alone(&format!("muniment outside revoke {leaf}")).expect_code(7);

    let as_auditor = block("work").split_once("muniment record").unwrap().1;
    let as_auditor =
        format!("muniment context set hefei --bureau 100\nmuniment --context hefei record{as_auditor}");
    assert!(alone(&with_tools(&as_auditor)).expect_code(6).stderr.contains("submitter"));
    run(&bureaus, block("work")).expect_code(0);
}

#[test]
fn one_bureau_cannot_admit_revoke_or_impersonate_under_any_rules() {
    std::thread::scope(|scope| {
        for rules in 1..=muniment_core::RulesVersion::NEWEST.0 {
            scope.spawn(move || one_bureau_cannot_admit_revoke_or_impersonate(rules));
        }
    });
}

#[test]
fn an_auditor_follows_membership_changes_and_a_former_member_is_no_outsider() {
    let (mut bureaus, fingerprint) = requested("");
    approve(&bureaus, &propose_admission(&bureaus, "outside", &fingerprint));
    issue(&bureaus, "wuhu", 3, "former");
    bureaus
        .admin("wuhu", "muniment key bind --certificate former.pem --out former.admission.key")
        .expect_code(0);

    bureaus.by_majority(&MAJORITY, crate::bureaus::block(SETUP, "remove"));
    bureaus.wait_exit("wuhu");
    bureaus.wait_healthy("hefei", &MAJORITY);
    bureaus.invite("fuyang", "invite", &MAJORITY);
    bureaus.start("fuyang");
    let members = ["hefei", "bozhou", "fuyang"];
    bureaus.wait_healthy("fuyang", &members);

    run(&bureaus, block("sync")).expect_code(0);
    let context = json(&run(&bureaus, "muniment context show -o json"));
    assert_eq!(
        context["context"]["endpoints"],
        json!(["bozhou", "fuyang", "hefei"].map(|code| address(&bureaus, code))),
        "rotated by bureau 100"
    );
    run(&bureaus, block("compare")).expect_code(0);
    fs::copy(bureaus.at("roster"), bureaus.at("founding")).unwrap();
    for code in members {
        assert_refused(run_at(&bureaus, &address(&bureaus, code), "former", READ), "admitted");
    }
    wait_until("the reason is logged", || {
        run_at(&bureaus, &address(&bureaus, "hefei"), "former", READ);
        bureaus.log("hefei").contains("bureau 3 is refused, because that bureau has or had a member")
    });
    let refused =
        run(&bureaus, "muniment --context wuhu outside request --founding roster --bureau 3 --out wuhu");
    assert!(refused.expect_code(2).stderr.contains("has or had the member wuhu"));
    bureaus.kill("hefei");
    run(&bureaus, block("work")).expect_code(0);
}

#[test]
fn mistakes_get_an_error_that_names_them() {
    let (bureaus, other) = (Bureaus::bootstrap(&["hefei"], ""), Bureaus::bootstrap(&["hefei"], ""));
    let fingerprint = field(&run(&bureaus, block("request")).expect_code(0), "fingerprint");
    let request = fs::read_to_string(bureaus.at("outside.request")).unwrap();
    let with = |name: &str, value: Value| {
        let mut changed: Value = serde_json::from_str(&request).unwrap();
        changed[name] = value;
        changed.to_string()
    };
    let of_service = &muniment_io::pem::certificates(&bureaus.at("hefei/client.pem")).unwrap()[0];
    for (text, code, why) in [
        (String::new(), 2, "EOF"),
        (fs::read_to_string(bureaus.at("outside.pem")).unwrap(), 2, "at line 1"),
        (" ".repeat(20_000), 2, "larger than 16384 bytes"),
        (with("role", "admin".into()), 2, "unknown field `role`"),
        (with("format", "muniment/v2/outside-request".into()), 2, "its format is not"),
        (with("ledger_id", "0".repeat(64).into()), 2, "its ledger_id is not"),
        (with("certificate", "AAAA".into()), 2, "cannot parse the certificate"),
        (with("certificate", STANDARD.encode(of_service).into()), 2, "URI is not"),
        (with("admission_key", "AAAA".into()), 2, "admission_key is not 32 bytes"),
        (with("possession", STANDARD.encode([1; 64]).into()), 2, "has not signed"),
        (request.clone(), 4, "bureau 100, which is not registered"),
    ] {
        fs::write(bureaus.at("given"), text).unwrap();
        let admit = format!("muniment outside admit given --bureau 100 --fingerprint {fingerprint}");
        let stderr = bureaus.admin("hefei", &admit).expect_code(code).stderr;
        assert!(stderr.contains("given") && stderr.contains(why), "{stderr}");
    }
    let admit = format!("muniment outside admit outside.request --bureau 101 --fingerprint {fingerprint}");
    assert!(bureaus.admin("hefei", &admit).expect_code(2).stderr.contains("is for bureau 100, not 101"));
    bureaus.write("hefei");
    assert!(bureaus.admin("hefei", "muniment outside revoke 0").expect_code(4).stderr.contains("admits no"));

    fs::copy(other.at("founding"), bureaus.at("foreign")).unwrap();
    let before = fs::read(bureaus.at("auditor/contexts.toml")).unwrap();
    for (options, why) in [
        ("--founding founding --bureau 100", "is not overwritten"),
        ("--founding founding --bureau 1 --out new", "has or had the member hefei"),
        ("--founding founding --bureau 101 --out new", "choose another name with --context"),
        ("--founding foreign --bureau 100 --out new", "does not match the trust file"),
        ("--founding outside.pem --bureau 100 --out new", "outside.pem"),
        ("--founding founding --bureau 100 --out new --days 0", "--days"),
    ] {
        let stderr = run(&bureaus, &format!("muniment outside request {options}")).expect_code(2).stderr;
        assert!(stderr.contains(why), "{stderr}");
    }
    assert_eq!(fs::read(bureaus.at("auditor/contexts.toml")).unwrap(), before);
    assert!(!bureaus.at("new.key").exists());
}
