//! The commands of `docs/operate/setup.md` found a ledger of three bureaus, as printed.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use crate::ledger::munimentd;
use crate::muniment::{Ended, ended};
use crate::records::access;

const PAGE: &str = include_str!("../../../../docs/operate/setup.md");
const CODES: [&str; 3] = ["hefei", "bozhou", "wuhu"];

/// Three bureaus with a directory each, and their running members.
struct Bureaus {
    root: tempfile::TempDir,
    ports: Vec<u16>,
    members: Vec<Child>,
}

impl Drop for Bureaus {
    fn drop(&mut self) {
        for member in &mut self.members {
            drop(member.kill());
            drop(member.wait());
        }
    }
}

fn block(label: &str) -> &'static str {
    PAGE.split_once(&format!("```sh {label}\n")).unwrap().1.split_once("\n```").unwrap().0
}

impl Bureaus {
    /// The ports are below those that `munimentd dev` and outgoing connections use.
    fn new() -> Self {
        let first = 2_000 + u16::try_from(std::process::id() % 500).unwrap() * 10;
        let ports =
            (first..).filter(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).take(9).collect();
        Self { root: tempfile::tempdir().unwrap(), ports, members: Vec::new() }
    }

    /// A shell with a bureau's variables, and only the two programs on its `PATH`.
    fn shell(&self, bureau: usize, script: &str) -> Command {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", script]).current_dir(self.root.path()).env("PATH", munimentd().parent().unwrap());
        for (name, port) in ["PEER", "CLIENT", "INTERNAL"].iter().zip(&self.ports[3 * bureau..]) {
            shell.env(name, format!("127.0.0.1:{port}"));
        }
        shell.env("CODE", CODES[bureau]).env("FIRST", if bureau == 0 { "--first" } else { "" });
        shell
    }

    fn run(&self, bureau: usize, script: &str) -> Ended {
        ended(&mut self.shell(bureau, script))
    }

    fn start(&mut self) {
        for bureau in 0..3 {
            let serve = format!("exec {}", block("serve"));
            self.members.push(self.shell(bureau, &serve).stderr(Stdio::null()).spawn().unwrap());
        }
    }

    /// Submits a record, and verifies its receipt with another bureau's trust file.
    fn write(&self, bureau: usize, context: &str, exchange: &str) {
        fs::write(self.root.path().join("record.json"), access(exchange).to_string()).unwrap();
        let submit = format!(
            "until muniment --config $CODE/contexts.toml --context {context} --deadline 30 record submit record.json \
               --receipt receipt; do [ $((tries += 1)) -lt 10 ]; done
             muniment verify receipt --trust wuhu/trust.json"
        );
        self.run(bureau, &submit).expect_code(0);
    }
}

fn is_private(path: &Path) -> bool {
    fs::metadata(path).unwrap().permissions().mode() & 0o077 == 0
}

#[test]
fn three_bureaus_found_a_ledger_and_renew_their_certificates() {
    let mut bureaus = Bureaus::new();
    (0..3).for_each(|bureau| drop(bureaus.run(bureau, block("new")).expect_code(0)));
    bureaus.run(0, block("founding")).expect_code(0);
    let id = |bureau| {
        bureaus.run(bureau, block("finish")).expect_code(0).stdout.lines().next().unwrap().to_owned()
    };
    let ids = [0, 1, 2].map(id);
    assert!(ids[0] == ids[1] && ids[1] == ids[2], "{ids:?}");
    bureaus.start();
    for (bureau, code) in CODES.iter().enumerate() {
        bureaus.write(bureau, code, code);
    }
    assert!(bureaus.run(1, block("status")).expect_code(0).stdout.contains("leader"));
    let hefei = bureaus.root.path().join("hefei");
    assert!(
        ["", "ca.key", "node.key", "client.key", "stream.key"]
            .iter()
            .all(|name| is_private(&hefei.join(name)))
    );

    let config = fs::read(hefei.join("munimentd.toml")).unwrap();
    let again = bureaus.run(0, &block("finish").replace("$INTERNAL", "127.0.0.1:1")).expect_code(1);
    assert!(again.stderr.contains("already set up"), "{}", again.stderr);
    assert_eq!(fs::read(hefei.join("munimentd.toml")).unwrap(), config);

    let before = fs::read(hefei.join("client.key")).unwrap();
    bureaus.run(0, block("issue")).expect_code(0);
    assert_ne!(fs::read(hefei.join("client.key")).unwrap(), before);
    bureaus.write(0, "hefei", "renewed");
    let context =
        "muniment --config hefei/contexts.toml context set gateway --founding founding --trust trust.json \
        --certificate hefei/clients/gateway.pem --key hefei/clients/gateway.key --state state
        munimentd config check --config hefei/munimentd.toml";
    bureaus.run(0, context).expect_code(0);
    bureaus.write(0, "gateway", "another-service");
}

#[test]
fn mistakes_are_refused_and_leave_the_files_as_they_were() {
    let bureaus = Bureaus::new();
    let refused = |bureau, script: &str, why: &str| {
        let ended = bureaus.run(bureau, script).expect_code(1);
        assert!(ended.stderr.contains(why), "{}", ended.stderr);
    };
    refused(0, &block("new").replace("gbt2260:340100", "Anhui"), "region");
    assert_eq!(fs::read_dir(bureaus.root.path()).unwrap().count(), 0);
    (0..3).for_each(|bureau| drop(bureaus.run(bureau, block("new")).expect_code(0)));
    refused(0, block("new"), "never overwritten");

    bureaus.run(0, block("founding")).expect_code(0);
    let at = |name: &str| bureaus.root.path().join(name);
    let founding = fs::read_to_string(at("founding")).unwrap();
    fs::write(at("founding"), founding.replace(&format!("127.0.0.1:{}", bureaus.ports[3]), "127.0.0.1:9"))
        .unwrap();
    refused(1, block("finish"), "does not list this bureau");
    // Another bureau cannot know, until the ledger IDs are compared. It then takes the right file.
    bureaus.run(2, block("finish")).expect_code(0);
    fs::write(at("founding"), &founding).unwrap();
    bureaus.run(2, block("finish")).expect_code(0);
    assert_eq!(fs::read_to_string(at("wuhu/founding")).unwrap(), founding);

    fs::copy(at("wuhu/ca.key"), at("hefei/ca.key")).unwrap();
    refused(0, block("issue"), "not the key of this bureau's CA");
}
