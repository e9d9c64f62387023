//! A county without a member runs a console and a bridge, and revokes its own certificate.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use serde_json::{Value, json};

use super::printed;
use super::server::{Console, start_server};
use crate::bureaus::{Bureaus, FOUNDERS, SETUP, block, wait_until};
use crate::invariants::list;
use crate::ledger::{json, now_ms};
use crate::muniment::Ended;

const TOKEN: &str = "0123456789abcdef-token";
const SETTINGS: &str = "export MUNIMENT_CONFIG=feixi/console/contexts.toml XDG_STATE_HOME=$PWD/feixi/state";

fn at_county(bureaus: &Bureaus, script: &str) -> Ended {
    bureaus.run("feixi", &format!("{SETTINGS}\n{script}"))
}

fn adopt(bureaus: &Bureaus, script: &str) -> u64 {
    let leaf = printed(bureaus, "hefei", script)["leaf"].as_u64().unwrap();
    printed(bureaus, "bozhou", &format!("proposal approve {leaf}"));
    leaf
}

/// Gives the county a certificate and a context of that name. Returns the leaf that proposed it.
fn admit(bureaus: &Bureaus, context: &str, prefix: &str) -> u64 {
    let request = format!("muniment --context {context} outside request --founding founding --bureau 100");
    let request = json(&at_county(bureaus, &format!("{request} --out {prefix} -o json")).expect_code(0));
    at_county(bureaus, &format!("muniment context set {context} --trusted-member hefei.example"))
        .expect_code(0);

    let fingerprint = request["fingerprint"].as_str().unwrap();
    let leaf =
        adopt(bureaus, &format!("outside admit {prefix}.request --bureau 100 --fingerprint {fingerprint}"));
    let compare = format!("muniment --context {context} checkpoint compare");
    wait_until("every member serves it", || {
        at_county(bureaus, &compare).stdout.matches("holds").count() == 3
    });
    leaf
}

/// Sends a request to one of the bridge's listeners, and returns the response's status.
fn status_of(port: u16, head: &str, body: &str) -> Option<u16> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
    write!(stream, "{head}Host: test\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len())
        .ok()?;

    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    response.get(9..12)?.parse().ok()
}

fn write_bridge_files(bureaus: &Bureaus) {
    let mapping = at_county(bureaus, "muniment mapping show nginx-json").expect_code(0).stdout;
    let mapping = mapping.replace("org:example", "gov:feixi").replace("http:example-", "dataset:");
    fs::write(bureaus.at("api.toml"), mapping.replace("user:{user}", "bureau:{user}")).unwrap();
    fs::write(bureaus.at("api.token"), TOKEN).unwrap();

    let mut settings = include_str!("../../../../../examples/gateway/bridge.toml").to_owned();
    for (usual, port) in ["7450", "7451", "7452"].into_iter().zip(bureaus.ports("feixi")) {
        settings = settings.replace(&format!(":{usual}"), &format!(":{port}"));
    }
    fs::write(bureaus.at("bridge.toml"), settings).unwrap();
}

fn the_bridge_checks_and_records(bureaus: &Bureaus, grant: u64) {
    write_bridge_files(bureaus);
    let undecided = "muniment context set gateway --founding founding --trust trust.json --certificate \
                     outside.pem --key outside.key\nmuniment --context gateway bridge bridge.toml";
    let refused = at_county(bureaus, undecided).expect_code(2);
    assert!(refused.stderr.contains("--trusted-member DOMAIN"), "{}", refused.stderr);

    at_county(bureaus, &format!("DOMAIN=hefei.example\n{}", block(SETUP, "bridge"))).expect_code(0);
    let mut bridge =
        bureaus.shell("feixi", &format!("{SETTINGS}\nexec muniment --context gateway bridge bridge.toml"));
    let _bridge = start_server(bridge.stderr(File::create(bureaus.at("feixi.log")).unwrap()));

    let [intake, check, _] = bureaus.ports("feixi");
    let checked = |user: &str| {
        let headers = format!("X-Forwarded-Uri: /births\r\nX-User: {user}\r\nX-Purpose: care\r\n");
        status_of(check, &format!("GET /v1/check/api/births HTTP/1.1\r\n{headers}"), "")
    };
    wait_until("the grant is allowed", || checked("bozhou").is_some_and(|status| status / 100 == 2));
    assert_eq!(checked("wuhu"), Some(403));

    let row = json!({"id": "abcdef", "started": (now_ms() / 1_000 + 1).to_string(), "address": "10.0.0.1",
        "user": "bozhou", "route": "births", "purpose": "care", "status": "200"});
    let head = format!(
        "POST /v1/rows/api HTTP/1.1\r\nAuthorization: Bearer {TOKEN}\r\nContent-Type: application/json\r\n"
    );
    // A shipper may repeat a row.
    for _ in 0..2 {
        wait_until("the intake takes the row", || status_of(intake, &head, &row.to_string()) == Some(200));
    }

    let accesses = printed(bureaus, "bozhou", "record list --kind access_executed");
    let [access] = list(&accesses) else { panic!("{accesses}") };
    assert_eq!([&access["submitter"], &access["flags"]], [&json!(100), &json!([])], "{access}");
    assert_eq!(access["record"]["access_executed"]["authorisation"]["index"], grant, "{access}");
}

fn it_revokes_only_its_own_certificate(bureaus: &Bureaus, own: u64) {
    let other = admit(bureaus, "spare", "spare");
    let refused = at_county(bureaus, &format!("muniment outside revoke {other}")).expect_code(6);
    assert!(refused.stderr.contains("can revoke only itself"), "{}", refused.stderr);

    let revoked =
        at_county(bureaus, &format!("muniment outside revoke {own} --reason Stolen")).expect_code(0);
    assert!(revoked.stdout.contains("in effect"), "{}", revoked.stdout);
    wait_until("it is refused", || at_county(bureaus, "muniment record list").code == 6);
    at_county(bureaus, "muniment --context spare record list").expect_code(0);

    let revocations = printed(bureaus, "wuhu", "record list --kind certificate_revoked");
    assert_eq!(revocations[0]["record"]["certificate_revoked"]["reason"], "Stolen", "{revocations}");
}

#[test]
fn a_county_without_a_member_runs_a_console_and_a_bridge_and_revokes_its_certificate() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let county = json!({"number": 100, "code": "gov:feixi", "name": "Feixi", "region": "gbt2260:340123"});
    let record = json!({"occurred_at": {"from_ms": now_ms()}, "bureau_registered": county});
    fs::write(bureaus.at("county.json"), record.to_string()).unwrap();
    adopt(&bureaus, "record submit county.json");

    let certificate = admit(&bureaus, "console", "outside");
    at_county(&bureaus, "muniment tag keys feixi/console/keys --from 2026").expect_code(0);
    let console = Console::serve(&bureaus, "feixi", "");

    let entry = json!({"title": "Births", "share_class": "CONDITIONAL", "condition": "", "personal_data": false,
        "items": [{"code": "date", "name": "Date"}]});
    console.write("approver", "publish", &json!({"code": "births", "entry": entry}));
    let applied = printed(
        &bureaus,
        "bozhou",
        "application submit --data-set dataset:births --purpose care --item date",
    );
    let grant = console.write("approver", "approve", &json!({"application": applied["leaf"], "terms": {}}));
    let given: Value = console.call("reader", "grants", &json!({"provider": 100})).ok();
    assert_eq!(list(&given["grants"]).len(), 1, "{given}");

    the_bridge_checks_and_records(&bureaus, grant);
    it_revokes_only_its_own_certificate(&bureaus, certificate);
}
