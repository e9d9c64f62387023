//! A department's importer and bridge.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Stdio;

use muniment_demo::Process;
use serde_json::{Value, json};

use super::{CIVIL, Departments, HEALTH, POLICE};
use crate::ledger::{json, now_ms};
use crate::muniment::Ended;

const ACCESSES: &str = r#"name = "accesses"
format = "json-lines"
kind = "access_executed"
[record]
occurred_at = { field = "time", unit = "ms" }
actor.system = { constant = "system:test" }
check = { field = "check", optional = true }
[body]
side = { constant = "provider" }
exchange = { field = "id", optional = true }
provider = { field = "provider" }
consumer = { field = "consumer" }
data_set = { template = "dataset:{route}" }
purpose = { constant = "care" }
authorisation = { granted_to = "{consumer}", optional = true }
"#;
const LICENCES: &str = r#"name = "registry"
format = "csv"
kind = "licence_issued"
[record]
occurred_at = { field = "issued", offset = "+08:00" }
actor.system = { constant = "system:registry" }
[body]
licence = { template = "licence:{number}" }
issuer = { field = "issuer" }
type = { constant = "trade" }
holder_tag = { template = "cn-id:{holder}" }
digest = { field = "number" }
valid.from = { field = "issued", offset = "+08:00" }
valid.to = { field = "expires", offset = "+08:00" }
status = { constant = "valid" }
"#;
const BRIDGE: &str = r#"state = "bridge"
intake.listen = "127.0.0.1:0"
check.listen = "127.0.0.1:0"
permits = { listen = "127.0.0.1:0", token_file = "token" }
[sources.api]
mapping = "accesses.toml"
terminal = "gateway"
token_file = "token"
check = { mode = "enforce", route = "route", headers = { provider = "X-Provider", consumer = "X-Consumer" } }
"#;
const TOKEN: &str = "0123456789abcdef";

impl Departments {
    /// Each department has granted a data set to Bozhou's party.
    fn with_grants() -> Self {
        let city = Self::start();
        city.write("accesses.toml", ACCESSES);

        for (context, data_set) in [("health", "births"), ("police", "residents")] {
            city.json(context, &format!("catalogue publish {data_set} --title {data_set}"));
            city.json(context, &format!("authorisation grant --to {CIVIL} --data-set {data_set}"));
        }
        city
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.ledger.dir.join(file), text).unwrap();
    }

    fn import(&self, context: &str, file: &str, options: &str) -> Ended {
        self.run(
            context,
            &format!("record import {file} --mapping accesses.toml --complete -o json {options}"),
        )
    }

    fn flags_of_accesses(&self) -> Value {
        let accesses = self.json("hefei", "record list --kind access_executed");
        accesses.as_array().unwrap().iter().map(|access| access["flags"].clone()).collect()
    }
}

/// A log with a row for each provider. Without a prefix, the rows have no IDs.
fn log(providers: &[&str], id_prefix: Option<&str>) -> String {
    let began_ms = now_ms();
    let row = |(provider, number): (&&str, u64)| {
        let route = if *provider == HEALTH { "births" } else { "residents" };
        let mut row =
            json!({"time": began_ms + number, "provider": provider, "consumer": CIVIL, "route": route});
        if let Some(prefix) = id_prefix {
            row["id"] = format!("{prefix}-{number}").into();
        }
        format!("{row}\n")
    };
    Vec::from_iter(providers.iter().zip(0..).map(row)).concat()
}

/// The numbers of appended, present, refused and ambiguous rows.
#[track_caller]
fn expect_rows(ended: &Ended, expected: [u64; 4]) {
    assert!(!ended.stdout.is_empty(), "{}", ended.stderr);

    let report = json(ended);
    let counts = ["appended", "duplicates", "refused", "doubtful"].map(|key| &report[key]);
    assert_eq!(json!(counts), json!(expected), "{}", ended.stderr);
}

#[test]
fn departments_write_each_row_of_a_shared_log_once() {
    let city = Departments::with_grants();
    let providers = [POLICE, HEALTH, HEALTH, POLICE, HEALTH];

    for (file, id_prefix) in [("with-ids", Some("a")), ("without-ids", None)] {
        city.write(file, &log(&providers, id_prefix));

        expect_rows(&city.import("health", file, &format!("--rejects {file}.rejects")), [3, 0, 2, 0]);
        let rejects = fs::read_to_string(city.ledger.dir.join(format!("{file}.rejects"))).unwrap();
        assert_eq!([POLICE, HEALTH].map(|name| rejects.matches(name).count()), [2, 0]);

        expect_rows(&city.import("police", file, ""), [2, 0, 3, 0]);
        expect_rows(&city.import("health", file, ""), [0, 3, 2, 0]);
    }

    // The cache of the narrower scope lacks the police's records, and only their key can place rows without IDs.
    city.issue("health", "client", &[HEALTH, POLICE]);
    expect_rows(&city.import("health", "with-ids", ""), [0, 5, 0, 0]);
    expect_rows(&city.import("health", "without-ids", ""), [0, 3, 0, 2]);
    assert_eq!(city.flags_of_accesses(), json!(vec![json!([]); 10]));
}

#[test]
fn a_department_shares_no_import_key_with_the_certificates_beside_its_own() {
    let city = Departments::with_grants();
    let bureaus_key = [7; 32];
    fs::write(city.ledger.dir.join("clients/import.key"), bureaus_key).unwrap();

    let key_of = |context: &str, provider: &str| {
        city.write(context, &log(&[provider], None));
        let imported = city.import(context, context, "");
        expect_rows(&imported, [1, 0, 0, 0]);

        let file = format!("clients/{context}.import.key");
        assert!(imported.stderr.contains(&format!("{file}: back it up")), "{}", imported.stderr);
        fs::read(city.ledger.dir.join(file)).unwrap()
    };
    let healths_key = key_of("health", HEALTH);
    let polices_key = key_of("police", POLICE);

    assert_ne!(healths_key, polices_key);
    assert!(healths_key != bureaus_key && polices_key != bureaus_key);
}

#[test]
fn a_department_continues_the_log_that_its_bureau_began() {
    let city = Departments::with_grants();
    let rows = log(&[HEALTH, POLICE, HEALTH], None);

    city.write("log", &Vec::from_iter(rows.split_inclusive('\n').take(2)).concat());
    expect_rows(&city.import("hefei", "log", ""), [2, 0, 0, 0]);

    city.write("log", &rows);
    let without_key = city.import("health", "log", "").expect_code(2).stderr;
    assert!(without_key.contains("import key"), "{without_key}");

    let dir = &city.ledger.dir;
    fs::copy(dir.join("hefei/import.key"), dir.join("clients/health.import.key")).unwrap();
    expect_rows(&city.import("health", "log", ""), [1, 1, 1, 0]);
    expect_rows(&city.import("hefei", "log", ""), [0, 3, 0, 0]);
}

#[test]
fn departments_import_their_own_licences_of_one_registry() {
    let city = Departments::start();
    city.run("hefei", "tag keys keys --from 2023").expect_code(0);
    city.write("licences.toml", LICENCES);

    let row = |(issuer, number)| format!("F-{number},{issuer},340104199001010017,2024-03-01,2099-03-01\n");
    let rows = Vec::from_iter([POLICE, HEALTH, POLICE, HEALTH, HEALTH].into_iter().zip(1..).map(row));
    city.write("registry.csv", &format!("number,issuer,holder,issued,expires\n{}", rows.concat()));

    let import = |context| {
        city.run(context, "record import registry.csv --mapping licences.toml --tag-keys keys -o json")
    };
    expect_rows(&import("health"), [3, 0, 2, 0]);
    expect_rows(&import("police"), [2, 0, 3, 0]);
    expect_rows(&import("health"), [0, 3, 2, 0]);
}

/// The whole response. `headers` are lines with their endings.
fn post(address: &str, path: &str, headers: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(crate::bureaus::TIMEOUT)).unwrap();

    let common = format!("Host: test\r\nConnection: close\r\nAuthorization: Bearer {TOKEN}\r\n");
    write!(stream, "POST {path} HTTP/1.1\r\n{common}{headers}Content-Length: {}\r\n\r\n{body}", body.len())
        .unwrap();

    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn a_departments_bridge_checks_permits_and_records_for_it_alone() {
    let city = Departments::with_grants();
    city.issue("gateway", "reporter", &[HEALTH]);
    city.write("bridge.toml", BRIDGE);
    city.write("token", TOKEN);

    let mut command = city.ledger.command("gateway");
    command.args(["bridge", "bridge.toml"]).current_dir(&city.ledger.dir).stdout(Stdio::piped());
    let mut bridge = Process::spawn(&mut command).unwrap();
    let listeners = [(); 3].map(|()| bridge.read_line().unwrap().expect("the bridge starts"));
    let address = |name| listeners.iter().find_map(|line| line.strip_prefix(name)).unwrap().trim();

    let rows = log(&[HEALTH, POLICE, HEALTH], Some("a"));
    for _ in 0..2 {
        let response = post(address("intake"), "/v1/rows/api", "", &rows);
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }
    assert_eq!(city.flags_of_accesses(), json!([[], []]));

    let rejects = fs::read_dir(city.ledger.dir.join("bridge/rejects/api")).unwrap().next().unwrap();
    let rejected = fs::read_to_string(rejects.unwrap().path()).unwrap();
    assert!(rejected.contains("residents") && !rejected.contains("births"), "{rejected}");

    for (provider, route, consumer, checked, permitted) in [
        (HEALTH, "births", CIVIL, "200", "200"),
        (HEALTH, "births", "bureau:wuhu", "403", "403"),
        (POLICE, "residents", CIVIL, "503", "403"),
    ] {
        let headers = format!("X-Forwarded-Uri: /\r\nX-Provider: {provider}\r\nX-Consumer: {consumer}\r\n");
        let response = post(address("check"), &format!("/v1/check/api/{route}"), &headers, "");
        assert!(response.starts_with(&format!("HTTP/1.1 {checked}")), "{response}");

        let access = json!({
            "side": "SIDE_PROVIDER", "exchange": format!("{route}-{checked}"), "provider": provider,
            "consumer": consumer, "data_set": format!("dataset:{route}"), "purpose": "care", "rows": 1,
        });
        let record = json!({"actor": {"system": "system:test"}, "access_executed": access});
        let response = post(address("permits"), "/v1/permits", "", &record.to_string());
        assert!(response.starts_with(&format!("HTTP/1.1 {permitted}")), "{response}");
    }
}
