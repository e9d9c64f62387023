//! Ordinary problems in a member's environment: partitions, load balancers, a blocked log, and external CAs.

use std::fs;
use std::io::Write as _;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

use futures::StreamExt as _;
use muniment_client::{Client, Options, WatchOptions, Watched};
use muniment_proto::submission::Level;
use tokio::time::timeout;

use crate::ledger::{Ledger, TIMEOUT, leaf, program, until};
use crate::links::{Link, addresses};

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_on_a_member_that_is_cut_off_goes_on_at_another() {
    let mut ledger = Ledger::create();
    let links = Link::open_all(&ledger).await;
    (0..3).for_each(|member| ledger.start_with(member, &[&addresses(&links, member)]));
    for member in 0..3 {
        ledger.submit(&ledger.client(member), 1, Level::Cosigned).await;
    }
    let client = Client::new(&Options { deadline: TIMEOUT, ..ledger.options(0) }).expect("the options hold");
    let mut watch = std::pin::pin!(client.watch(WatchOptions::default()));
    watch.next().await.expect("a watch has no end").expect("it begins");
    let mut watched = 0;
    while ledger.metric(watched, "muniment_watches").await < 1.0 {
        watched += 1;
    }
    links.iter().filter(|link| link.from == watched || link.to == watched).for_each(|link| link.shut());
    let written = leaf(&ledger.submit(&ledger.client((watched + 1) % 3), 2, Level::Cosigned).await);
    let seen = async {
        let is_written = |item: Watched| matches!(item, Watched::Record(record) if record.leaf == written);
        while !is_written(watch.next().await.expect("a watch has no end").expect("it goes on")) {}
    };
    timeout(TIMEOUT, seen).await.expect("the record is delivered");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_nobody_reads_blocks_nothing_and_its_dropped_lines_are_counted() {
    let mut ledger = Ledger::create();
    (1..3).for_each(|member| ledger.start(member));
    let (_unread, log) = std::io::pipe().expect("a pipe");
    let mut command = program();
    command.args(["serve", "--config"]).arg(ledger.bureau_dir(0).join("munimentd.toml"));
    ledger.start_as(0, command.env("RUST_LOG", "trace").stderr(log));
    until(async || (ledger.metric(0, "muniment_log_lines_dropped_total").await > 0.0).then_some(())).await;
    ledger.submit(&ledger.client(0), 1, Level::Cosigned).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_balancer_s_probe_is_no_fault_and_its_misconfiguration_is_named() {
    let ledger = Ledger::bootstrap().await;
    let log = || ledger.log(0);
    let peer = ledger.founding.founders[0].contact.peer_address.clone();
    for (address, sent, expected, port) in [
        (ledger.endpoint(0), "GET / HTTP/1.1\r\n\r\n", "it sent HTTP without TLS", ""),
        (peer, "PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n", "it sent a PROXY protocol header", "peer_"),
    ] {
        (0..5).for_each(|_| drop(TcpStream::connect(&address).expect("the port is open")));
        TcpStream::connect(&address).and_then(|mut stream| stream.write_all(sent.as_bytes())).expect("sent");
        until(async || log().contains(expected).then_some(())).await;
        let refused = format!("muniment_{port}connections_closed_total{{reason=\"handshake\"}}");
        assert_eq!(ledger.metric(0, &refused).await, 1.0);
    }
    assert_eq!(log().matches("refused a connection").count(), 2, "{}", log());
}

#[test]
fn the_configuration_check_names_a_port_that_listens_for_the_other_ip_version() {
    let ledger = Ledger::create();
    let mut check = program();
    check.args(["config", "check", "--set", "peer.advertise=[::1]:7444", "--config"]);
    let checked = check.arg(ledger.bureau_dir(0).join("munimentd.toml")).stdout(Stdio::piped()).output();
    let output = String::from_utf8(checked.expect("munimentd runs").stdout).expect("text");
    assert!(
        output.contains("accepts only IPv4, but this member is called at the IPv6 address [::1]:7444"),
        "{output}"
    );
}

/// Runs OpenSSL commands, then `munimentd keys` with more options. Returns its success and its output.
fn keys(dir: &Path, script: &str, options: &str) -> (bool, String) {
    let script = format!(
        "ec() {{ echo -newkey ec -pkeyopt ec_paramgen_curve:$1; }}
         root() {{ openssl req -x509 -noenc -days 3650 -subj /CN=Root -keyout root.key -out root.pem \"$@\"; }}
         issue() {{ name=$1 by=$2 extensions=$3; shift 3; printf \"$extensions\" >ext
           openssl req -new $(ec P-256) -noenc -keyout $name.key -subj /CN=$name |
             openssl x509 -req -CA $by.pem -CAkey $by.key -days 3650 -extfile ext -out $name.pem \"$@\"; }}
         NODE=subjectAltName=URI:spiffe://a.example/node/a
         rm -rf keys; {{ {script}; }} >/dev/null 2>&1
         exec \"$0\" keys --origin a.example/ledger --suite sha256 --code a --region gbt2260:340100 --out keys \
           --trust-domain a.example --peer-address a.example:1 --client-address a.example:2 {options} 2>&1"
    );
    let mut shell = Command::new("sh");
    let ran = shell.args(["-ec", &script, env!("CARGO_BIN_EXE_munimentd")]).current_dir(dir).output();
    let ran = ran.expect("sh runs");
    (ran.status.success(), String::from_utf8(ran.stdout).expect("text"))
}

#[test]
fn the_root_of_a_chain_is_kept_and_what_members_would_refuse_is_refused_before_founding() {
    let dir = tempfile::tempdir().expect("a directory");
    let chain =
        "root $(ec P-256); issue issuing root basicConstraints=critical,CA:TRUE; issue node issuing $NODE
                 cat issuing.pem root.pem >chain.pem; cat node.pem issuing.pem >whole.pem";
    let (is_made, output) = keys(dir.path(), chain, "--ca chain.pem --certificate whole.pem");
    assert!(is_made && output.contains("kept the root, CN=Root"), "{output}");
    let root = fs::read_to_string(dir.path().join("root.pem")).expect("written");
    let root: String = root.lines().filter(|line| !line.starts_with('-')).collect();
    assert!(fs::read_to_string(dir.path().join("keys/founder.toml")).expect("written").contains(&root));
    for (script, expected) in [
        ("true", "an intermediate CA's certificate is missing"),
        ("root $(ec P-384); issue node root $NODE -sha512", "signed in an unsupported way"),
        (
            "root -newkey rsa:2048; issue node root $NODE -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:max",
            "a PSS salt must be as long as the hash",
        ),
        (
            "root $(ec P-256) -addext 'nameConstraints=critical,permitted;URI:a.example'",
            "name constraints on URIs",
        ),
    ] {
        let (is_made, output) = keys(dir.path(), script, "--ca root.pem --certificate node.pem");
        assert!(!is_made && output.contains(expected) && output.lines().count() == 1, "{script}: {output}");
        assert!(!dir.path().join("keys").exists(), "{script}");
    }
}
