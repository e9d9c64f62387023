//! A member's own certificate: what is said of a wrong one, and how a new one is taken up.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_proto::submission::Level;

use crate::authority::{Issued, Wanted};
use crate::ledger::{Ledger, program, until};

const EXPIRY: &str = "muniment_certificate_expiry_timestamp_seconds{port=\"peer\"}";
const REFUSED: &str = "muniment_certificate_refused{port=\"peer\"}";

impl Ledger {
    /// Puts a certificate in the place of a member's, as a rotation does.
    fn rotate(&self, member: usize, issued: &Issued) {
        for (from, name) in [(&issued.key, "node.key"), (&issued.certificate, "node.pem")] {
            let place = self.bureau_dir(member).join(name);
            fs::copy(from, place.with_extension("new")).expect("copied");
            fs::rename(place.with_extension("new"), place).expect("the same directory");
        }
    }
}

#[test]
fn a_certificate_that_the_others_would_refuse_is_told_with_what_must_stand_in_it() {
    let ledger = Ledger::found();
    let right = ledger.uri(0, "node");
    let named = |uris: &[&str]| {
        let uris = uris.iter().map(|uri| (*uri).to_owned()).collect();
        Wanted { uris, ..Wanted::named(&right) }
    };
    let other_name = right.replace("/node/hefei", "/node/node-1");
    let cases = [
        ("no name", 0, named(&[]), "has 0 URI names"),
        ("two names", 0, named(&[&right, &other_name]), "has 2 URI names"),
        (
            "another node",
            0,
            named(&[&other_name]),
            "it identifies spiffe://hefei.dev.anhui.example/node/node-1",
        ),
        ("a service", 0, named(&[&ledger.uri(0, "client")]), "it identifies"),
        ("expired", 0, Wanted { until: 2021, ..named(&[&right]) }, "expired on"),
        ("another CA", 1, named(&[&right]), "is not valid under its bureau's CA"),
    ];
    for (about, authority, wanted, expected) in cases {
        let issued = ledger.issue(authority, about, &wanted);
        for verb in [&["config", "check"][..], &["serve"]] {
            let config = ledger.bureau_dir(0).join("munimentd.toml");
            let mut command = program();
            command.args(verb).arg("--config").arg(config).stderr(Stdio::piped());
            for port in ["peer", "client"] {
                command.arg("--set").arg(format!("{port}.certificate={}", issued.certificate.display()));
                command.arg("--set").arg(format!("{port}.key={}", issued.key.display()));
            }
            let output = command.output().expect("munimentd runs");
            let told = String::from_utf8_lossy(&output.stderr).into_owned();
            assert!(!output.status.success(), "{about}");
            let must = format!("a certificate that has {right} as its only URI name");
            assert!(told.contains(expected) && told.contains(&must), "{about}: {told}");
            assert!(told.contains(&issued.certificate.display().to_string()), "{about}: {told}");
        }
    }
}

#[test]
fn the_check_reports_ports_directories_and_values_that_a_start_would_refuse() {
    let ledger = Ledger::found();
    let good = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let check = ["config", "check", "--config", &good];
    assert_eq!(said(&check), ("the configuration is valid\n".to_owned(), true));
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = format!("internal.listen={}", taken.local_addr().expect("it is bound"));
    let (told, content) = said(&[&check[..], &["--set", &port]].concat());
    assert!(
        !content && told.contains("cannot listen on") && told.contains(": Address already in use"),
        "{told}"
    );
    let another = format!("data={}", ledger.data_dir(1).display());
    let (told, content) = said(&[&check[..], &["--set", &another]].concat());
    assert!(!content && told.contains("node 2 of bureau 2"), "it is another member's: {told}");
    let (told, content) = said(&[&check[..], &["--set", "data=/tmp/nowhere"]].concat());
    assert!(
        content && told.contains("/nowhere is not a data directory; create it with `munimentd init`"),
        "{told}"
    );
    for (setting, expected) in [
        ("client.listen=192.0.2.1:7443", "cannot listen on client.listen = 192.0.2.1:7443"),
        ("disk.log_segment_bytes=5000000000", "between 2097152 and 4294967295"),
        ("disk.log_segment_bytes=65536", "between 2097152 and 4294967295"),
        ("client.connections_max=100000000", "file descriptors"),
        ("rate.bytes_per_second=0", "rate.bytes_per_second = 0 (from flag): must be at least 1"),
        ("client.handshake_timeout_ms=0", "at least 500"),
        ("submit_timeout_ms=0", "at least 500"),
        ("disk.reserve_bytes=0", "must be at least 16777216"),
        ("disk.reserve_bytes=999999999999999999", "use a larger disk, or lower these"),
    ] {
        let (told, content) = said(&[&check[..], &["--set", setting]].concat());
        assert!(!content && told.contains(expected), "{setting}: {told}");
    }
    // The disk on which this program was built is not empty.
    let crowded = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let disk = rustix::fs::statvfs(crowded.path()).expect("it is on a disk");
    let used = disk.f_blocks - disk.f_bfree;
    let reserve = (disk.f_bavail + used / 2) * disk.f_frsize;
    let (data, reserve) =
        (format!("data={}", crowded.path().display()), format!("disk.reserve_bytes={reserve}"));
    let (told, content) = said(&[&check[..], &["--set", &data, "--set", &reserve]].concat());
    assert!(content && told.contains("the member accepts no records until space is freed"), "{told}");
}

/// The check ordered `munimentd init`, and that made another member within the evidence.
#[test]
fn a_data_directory_within_a_member_s_own_is_refused() {
    let ledger = Ledger::found();
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let inner = format!("data={}/ledger", ledger.data_dir(0).display());
    for verb in [&["config", "check"][..], &["init"]] {
        let (told, content) = said(&[verb, &["--config", &config, "--set", &inner]].concat());
        assert!(
            !content && told.contains("is inside the directory of node 1 of bureau 1; set `data` to"),
            "{told}"
        );
    }
}

/// Who had run a member once as root found it dead at the next election, and its configuration in order.
#[test]
fn a_file_of_another_user_in_the_data_directory_is_told_before_the_member_starts() {
    let ledger = Ledger::found();
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    // A volume of its own has this, which is root's.
    fs::create_dir(ledger.data_dir(0).join("lost+found")).expect("it is new");
    fs::set_permissions(ledger.data_dir(0).join("lost+found"), fs::Permissions::from_mode(0o0))
        .expect("it is ours");
    let file = ledger.data_dir(0).join("LOCK");
    for (verb, mode) in [(&["config", "check"][..], 0o0), (&["serve"], 0o0), (&["config", "check"], 0o600)] {
        fs::set_permissions(&file, fs::Permissions::from_mode(mode)).expect("it is ours");
        let mut command = program();
        if rustix::process::geteuid().is_root() {
            // Nothing is closed to root but without its capabilities.
            let program = command.get_program().to_owned();
            command = Command::new("setpriv");
            command.args(["--bounding-set=-all", "--inh-caps=-all"]).arg(program);
        }
        let (told, content) = run(command.args(verb).args(["--config", &config]));
        let expected = format!("{} is not accessible to user", file.display());
        assert_eq!((content, told.contains(&expected)), (mode > 0, mode == 0), "{told}");
    }
}

/// Root may open every file: its check found all in order, and the member, which another user runs, could not read its key.
#[test]
fn root_is_told_what_the_member_s_own_user_may_not_open_and_how_to_mend_it() {
    if !rustix::process::geteuid().is_root() {
        return;
    }
    let ledger = Ledger::found();
    let (root, bureau, data) = (ledger.dir.path().display(), ledger.bureau_dir(0), ledger.data_dir(0));
    let run_by = |command: &str| {
        let done = Command::new("sh").args(["-c", command]).status();
        assert!(done.expect("sh runs").success(), "{command}");
    };
    run_by(&format!("chmod 700 {root} && chmod 600 {}", bureau.join("node.key").display()));
    run_by(&format!("chown --recursive 10001:10001 {}", data.display()));
    // An earlier start by root leaves such files.
    run_by(&format!("chown 0:0 {0} && chmod 600 {0}", data.join("LOCK").display()));
    let config = bureau.join("munimentd.toml").display().to_string();
    let mut mended = Vec::new();
    loop {
        let (told, content) = said(&["config", "check", "--config", &config]);
        let remedy = told.split('`').nth(1).filter(|_| !content);
        let Some(remedy) = remedy else {
            assert!(content, "{told}");
            break;
        };
        run_by(remedy);
        mended.push(remedy.to_owned());
    }
    let (bureau, data) = (bureau.display(), data.display());
    let expected = [
        format!("chmod a+x {root}"),
        format!("chown --recursive 10001 {bureau}/keys"),
        format!("chown --recursive 10001 {bureau}/node.key"),
        format!("chown --recursive 10001 {data}"),
    ];
    assert_eq!(mended, expected);
    // A directory of its own that the user may not enter, as `chmod -R 600` leaves it, and one that somebody else closed above the ledger.
    run_by(&format!("chmod 600 {bureau}/keys"));
    let (told, _) = said(&["config", "check", "--config", &config]);
    assert!(told.contains(&format!("run `chmod --recursive u+rwX {bureau}/keys`")), "{told}");
    run_by(&format!("chmod 700 {bureau}/keys && mkdir -m 700 {root}/closed && mv {data} {root}/closed/data"));
    let moved = format!("data={root}/closed/data");
    let (told, _) = said(&["config", "check", "--config", &config, "--set", &moved]);
    assert!(told.contains(&format!("run `chmod a+x {root}/closed`")), "{told}");
    run_by(&format!("mv {root}/closed/data {data}"));
    for verb in ["serve", "init"] {
        let (told, content) = said(&[verb, "--config", &config]);
        assert!(!content && told.contains(&format!("{data} belongs to user 10001,")), "{told}");
    }
    // The same advice for whoever can't even read the configuration.
    let program = ledger.dir.path().join("munimentd");
    fs::copy(env!("CARGO_BIN_EXE_munimentd"), &program).expect("there is room");
    run_by(&format!("chmod 700 {bureau}"));
    let (told, _) = run(Command::new(program).args(["config", "check", "--config", &config]).uid(10_001));
    assert!(told.contains(&format!("run `chmod a+x {bureau}`")), "{told}");
    run_by(&format!("chmod 755 {bureau}"));
    // A volume that Kubernetes gives to a group stays root's.
    run_by(&format!("chown 0:10001 {data} && chmod 2775 {data}"));
    let (told, content) = said(&["serve", "--config", &config]);
    assert!(!content && told.contains(&format!("{data}/identity belongs to user 10001,")), "{told}");
    // There is no directory yet, and the member's user will have to open it.
    let home = ledger.dir.path().join("home");
    run_by(&format!("install --directory --owner 10001 {}", home.display()));
    let new = format!("data={}/new", home.display());
    let (told, content) = said(&["init", "--config", &config, "--set", &new]);
    assert!(!content && told.contains(&format!("{} belongs to user 10001,", home.display())), "{told}");
    fs::create_dir(home.join("new")).expect("root may");
    let (told, content) = said(&["init", "--config", &config, "--set", &new]);
    assert!(content, "root said that it is root's: {told}");
}

/// What `munimentd` says with these arguments, and whether it was content.
fn said(arguments: &[&str]) -> (String, bool) {
    run(program().args(arguments))
}

fn run(command: &mut Command) -> (String, bool) {
    let output = command.stdout(Stdio::piped()).stderr(Stdio::piped()).output();
    let output = output.expect("munimentd runs");
    let told = [output.stdout, output.stderr].concat();
    (String::from_utf8_lossy(&told).into_owned(), output.status.success())
}

/// A key on a curve that TLS does not take here. It is nobody's.
const P_521: &str = "-----BEGIN PRIVATE KEY-----
MIHuAgEAMBAGByqGSM49AgEGBSuBBAAjBIHWMIHTAgEBBEIBCoxMU4ZxvNcydbKF
2twysm8jdXmb05tG+0+R3d/wxWLxE2thOgG8bOu4lFpuOsKyQNjPbVtuWUgR/GJJ
hvLHNuKhgYkDgYYABAADmGxvn6v0lFUblXzwnFL5gl8c0Cyh8lsF+DfQT8O2rvDt
ZmRorOZULq3wTwauxhcvLfRmGdGb33/II9NYzIVs/wDsKspl+WuoLGyn7O4CJSSa
1NnaMqOIIURdzs3Q3PypOAZ3+HvY02sLqTGO8DbNrcO50AEWifTnf0uQtyT2OWKk
HQ==
-----END PRIVATE KEY-----";

#[test]
fn files_in_disorder_are_told_by_what_stands_in_them_and_what_must() {
    let ledger = Ledger::found();
    let dir = ledger.bureau_dir(0);
    let read = |name: &str| fs::read_to_string(dir.join(name)).expect("it is there");
    let (node, key, ca) = (read("node.pem"), read("node.key"), read("ca.pem"));
    let encrypted = key.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
    let cases = [
        (format!("{ca}{node}"), key.clone(), "certificate number 2 in the file; put that certificate first"),
        (node[..200].to_owned(), key.clone(), "its CERTIFICATE section has no END line"),
        (key.clone(), key.clone(), "has no certificate (BEGIN CERTIFICATE), only PRIVATE KEY"),
        (node.clone(), encrypted, "the private key is encrypted"),
        (node.clone(), key[..100].to_owned(), "its PRIVATE KEY section has no END line"),
        (node.clone(), node.clone(), "has no private key (BEGIN PRIVATE KEY), only CERTIFICATE"),
        (node.clone(), ca, "has no private key"),
        (
            node.clone(),
            P_521.to_owned(),
            "create a key and certificate with one of ECDSA with P-256 or P-384",
        ),
    ];
    let config = dir.join("munimentd.toml").display().to_string();
    for (certificate, key, expected) in cases {
        fs::write(dir.join("node.pem"), certificate).expect("written");
        fs::write(dir.join("node.key"), key).expect("written");
        let (told, content) = said(&["config", "check", "--config", &config]);
        assert!(!content && told.contains(expected), "{expected}: {told}");
    }
}

/// A CA with such a key, until 2126.
const P_521_CA: &str = "-----BEGIN CERTIFICATE-----
MIICDjCCAXCgAwIBAgIUOavJR5poXcLs3nTdVpkgq2cchy4wCgYIKoZIzj0EAwIw
EDEOMAwGA1UEAwwFUC01MjEwIBcNMjYxMjIxMDkwOTMwWhgPMjEyNjExMjcwOTA5
MzBaMBAxDjAMBgNVBAMMBVAtNTIxMIGbMBAGByqGSM49AgEGBSuBBAAjA4GGAAQB
eCNmEKdaSKnPTiChuJ1RBm8Kc+aWxQkLgR4ZMdTPZepq30Fc/mpDLMGQMqVlu28U
q1nn0AlHXYedeAJVyHibKegBE2XM2d8FfglAhNEk+JC35B49WEcUOt17NNKIMnT0
Cj+QL9TxW06m9iWsSh1Ykj3wxF33VPlE+Eh07Qoe7B6RzCmjYzBhMB0GA1UdDgQW
BBTLnskCelSg2ua9cfhAJCNus2eu3jAfBgNVHSMEGDAWgBTLnskCelSg2ua9cfhA
JCNus2eu3jAPBgNVHRMBAf8EBTADAQH/MA4GA1UdDwEB/wQEAwIBBjAKBggqhkjO
PQQDAgOBiwAwgYcCQRwRRrZ4Hx5wLChJRO65FGJK1naKXpoT3TlDESfE/zXkQK5q
ASNdJAWQOlqmHOUFO7y7SfFxYdLkeddG2xbG2GXfAkIBXVKZhFcHyTPG89e6CvKs
uOUdRxBPNoBsW/q87XvKS/wQDjvi64UBCWds/XUmRB8RKOsYf3r8gNE8sUBGJnmK
w88=
-----END CERTIFICATE-----";

/// The founding file keeps a CA for ever, and one that had expired got into it without a word.
#[test]
fn a_ca_that_has_expired_is_told_with_both_times() {
    let mut ledger = Ledger::found();
    let (der, ca) = ledger.expired_authority();
    let (good, out) = (ledger.bureau_dir(0).join("ca.pem"), ledger.dir.path().join("made"));
    let expired = |told: &str| {
        told.contains("it expired on Feb  3") && told.contains("2021") && told.contains("and now it is")
    };
    let keys = |ca: &std::path::Path| {
        let (ca, out) = (ca.display().to_string(), out.display().to_string());
        said(&[
            "keys",
            "--origin",
            "example/ledger",
            "--suite",
            "blake3",
            "--code",
            "hefei",
            "--region",
            "gbt2260:340100",
            "--trust-domain",
            "hefei.example",
            "--peer-address",
            "a:1",
            "--client-address",
            "a:2",
            "--ca",
            &ca,
            "--out",
            &out,
        ])
    };
    let (told, content) = keys(&ca);
    assert!(!content && expired(&told), "{told}");
    let curve = ledger.dir.path().join("p-521.pem");
    fs::write(&curve, P_521_CA).expect("written");
    let (told, content) = keys(&curve);
    assert!(!content && told.contains("create a CA with one of ECDSA with P-256"), "{told}");
    assert!(keys(&good).1, "with one that is in date");

    let founder = out.join("founder.toml");
    let mut table: toml::Table = fs::read_to_string(&founder).expect("made").parse().expect("TOML");
    table.insert("ca_certificate".to_owned(), STANDARD.encode(&der).into());
    fs::write(&founder, table.to_string()).expect("written");
    let (founder, file) = (founder.display().to_string(), out.join("founding").display().to_string());
    let put_together =
        || said(&["founding", "--origin", "example/ledger", "--suite", "blake3", "--out", &file, &founder]);
    let (told, content) = put_together();
    assert!(!content && expired(&told) && told.contains(&founder), "{told}");
    // Nor can what nobody could connect to, and what no record may name.
    for (key, wrong) in [("region", "340100"), ("peer_address", "0.0.0.0:7444")] {
        let mut table = table.clone();
        table.insert(key.to_owned(), wrong.into());
        fs::write(&founder, table.to_string()).expect("written");
        let (told, content) = put_together();
        assert!(!content && told.contains(wrong), "{told}");
    }

    // In a founding file it can't be mended any more, and members go on.
    ledger.founding.founders[1].contact.ca_certificate = der;
    fs::write(out.join("founding"), ledger.founding.encode()).expect("written");
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let (founding, data) = (format!("founding={file}"), format!("data={}", out.join("data").display()));
    let (told, content) = said(&["config", "check", "--config", &config, "--set", &founding, "--set", &data]);
    assert!(content && expired(&told) && told.contains("of bureau bozhou"), "{told}");
}

/// The ledger never began, though the configuration held.
#[test]
fn another_member_s_address_is_told() {
    let ledger = Ledger::found();
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let [second, third] = [1, 2].map(|member: usize| &ledger.founding.founders[member].contact.peer_address);
    for (addresses, holds) in [
        (format!("2={third}"), false),
        (format!("2={third},3={second}"), false),
        (format!("2={third},3=node.wuhu.example:7444"), true),
    ] {
        let (told, content) =
            said(&["config", "check", "--config", &config, "--set", &format!("peer.addresses={addresses}")]);
        assert_eq!(content, holds, "{told}");
        assert_eq!(
            told.contains("of node 2 is the address of node 3 in the founding file"),
            !holds,
            "{told}"
        );
    }
}

/// All was well until the next restart: after it no connection with the list's bureau came about.
#[test]
fn revocation_lists_that_have_ended_or_are_another_bureau_s_are_told() {
    let ledger = Ledger::found();
    let list = ledger.dir.path().join("bozhou.crl");
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    for (until, bureau, holds, expected) in [
        (2100, 2, true, "the configuration is valid"),
        (2025, 2, true, "a revocation list of bureau 2 has expired"),
        (2100, 7, false, "bureau 7, which this ledger does not have"),
        (2100, 3, false, "no list from the bureau's CA"),
    ] {
        fs::write(&list, ledger.revocation_list_until(until, 1, 1, &[])).expect("written");
        let lists = format!("crls={bureau}={}", list.display());
        let (told, content) = said(&["config", "check", "--config", &config, "--set", &lists]);
        assert!(content == holds && told.contains(expected), "{told}");
        assert_eq!(told.contains("has expired"), until == 2025, "{told}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_certificate_expired_is_back_with_a_new_one_and_never_takes_a_worse() {
    let mut ledger = Ledger::begin().await;
    let wanted = Wanted::named(&ledger.uri(2, "node"));
    // Long enough to start with on a busy machine.
    let short = ledger.issue(2, "short", &Wanted { lives_s: Some(12), ..wanted.clone() });
    ledger.stop(&[2]).await;
    ledger.rotate(2, &short);
    let list = ledger.dir.path().join("wuhu.crl");
    fs::write(&list, ledger.revocation_list(2, 1, &[])).expect("written");
    ledger.start_with(2, &[&format!("crls=3={}", list.display())]);
    let expiry = ledger.metric(2, EXPIRY).await;
    let silence = async || ledger.metric(0, "muniment_peer_silence_seconds{node_id=\"3\"}").await;
    until(async || (silence().await == 0.0).then_some(())).await;
    until(async || (silence().await > 3.0).then_some(())).await;
    let ready = ledger.ask(2, "/readyz?verbose").await.expect("it answers");
    assert!(ready.contains("[-]certificate failed: the client port's certificate has expired"), "{ready}");

    // Another bureau's, and one with another name: what is in use stays, though it has expired.
    let misnamed = Wanted::named(&ledger.uri(2, "client"));
    let is_refused = async || ledger.metric(2, REFUSED).await == 1.0;
    for bad in [ledger.issue(1, "foreign", &wanted), ledger.issue(2, "misnamed", &misnamed)] {
        ledger.rotate(2, &bad);
        tokio::time::sleep(Duration::from_secs(5)).await;
        assert!((ledger.metric(2, EXPIRY).await - expiry).abs() < 0.5, "the bad certificate is not taken");
        assert!(is_refused().await, "and somebody can be told before the next restart");
    }

    ledger.rotate(2, &ledger.issue(2, "good", &wanted));
    until(async || (ledger.metric(2, EXPIRY).await > expiry + 1e6).then_some(())).await;
    assert!(!is_refused().await);
    until(async || (silence().await == 0.0).then_some(())).await;
    ledger.submit(&ledger.client(2), 5, Level::Cosigned).await;

    // It runs on its own ports. One that was changed may be another program's, and the next start would fail.
    let config = ledger.bureau_dir(2).join("munimentd.toml").display().to_string();
    let check = ["config", "check", "--config", &config];
    assert_eq!(said(&check), ("the configuration is valid\n".to_owned(), true));
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = format!("client.listen={}", taken.local_addr().expect("it is bound"));
    let (told, content) = said(&[&check[..], &["--set", &port]].concat());
    assert!(
        !content && told.contains("cannot listen on") && told.contains(": Address already in use"),
        "{told}"
    );

    // Whoever has no list of that bureau goes on with it, and nobody was told.
    fs::write(&list, ledger.revocation_list(2, 2, &[wanted.serial])).expect("written");
    let ready = async || ledger.ask(2, "/readyz?verbose").await.expect("it answers");
    until(async || ready().await.contains("[+]certificate ok, but it is revoked").then_some(())).await;
}

/// An administrator was told that a member may be stopped, and it did not come back: only open connections had kept it among the others.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_would_not_come_back_from_a_restart_says_so() {
    let mut ledger = Ledger::begin().await;
    let wanted = Wanted::named(&ledger.uri(2, "node"));
    let list = ledger.dir.path().join("wuhu.crl");
    fs::write(&list, ledger.revocation_list(2, 1, &[wanted.serial])).expect("written");
    ledger.stop(&[0]).await;
    ledger.start_with(0, &[&format!("crls=3={}", list.display())]);
    until(async || ledger.status_now(2).await.silent_node_ids.is_empty().then_some(())).await;
    let hindrances = async || ledger.answer_now(2).await.restart_hindrances;
    assert_eq!(hindrances().await, [""; 0]);

    // Asked at once: it does not wait until it looks by itself.
    ledger.rotate(2, &ledger.issue(2, "revoked", &wanted));
    let told = hindrances().await;
    assert!(told.len() == 1 && told[0].starts_with("node 1 refuses this member's certificate"), "{told:?}");

    ledger.rotate(2, &ledger.issue(1, "foreign", &wanted));
    let told = hindrances().await;
    let file = ledger.bureau_dir(2).join("node.pem").display().to_string();
    assert!(told.len() == 1 && told[0].contains(&file), "{told:?}");

    ledger.rotate(2, &ledger.issue(2, "good", &Wanted { serial: 78, ..wanted }));
    assert_eq!(hindrances().await, [""; 0]);

    // What the member runs on is no longer what it would start with.
    let other = Wanted::named(&ledger.uri(1, "node"));
    ledger.rotate(1, &ledger.issue(1, "listed", &other));
    ledger.answer_now(1).await;
    fs::write(&list, ledger.revocation_list(1, 1, &[other.serial])).expect("written");
    let config = ledger.bureau_dir(2).join("munimentd.toml");
    let written = fs::read_to_string(&config).expect("it is there");
    let (before, peer) = written.split_once("[peer]\n").expect("there is one");
    let (_, port) = peer.split_once("listen = \"127.0.0.1:").expect("there is one");
    let other_port = peer.replace(port.split_once('"').expect("it ends").0, "1");
    for (changed, expected) in [
        (format!("crls = {{ 1 = \"/nowhere.crl\" }}\n{written}"), "/nowhere.crl"),
        (format!("crls = {{ 2 = {:?} }}\n{written}", list), "would refuse the certificate of node 2"),
        (written.replace("/data\"", "/date\""), "is not the directory that this member is running on"),
        (format!("{before}[peer]\n{other_port}"), "the other members dial 127.0.0.1:"),
        (
            format!("{before}[peer]\naddresses = {{ 1 = \"127.0.0.1:1\", 2 = \"127.0.0.1:2\" }}\n{peer}"),
            "cannot open a new connection to node 1",
        ),
    ] {
        fs::write(&config, changed).expect("written");
        let told = hindrances().await;
        assert!(!told.is_empty() && told[0].contains(expected), "{expected}: {told:?}");
    }
    fs::write(&config, written).expect("written");
    assert_eq!(hindrances().await, [""; 0]);
    // A copy does not do: the member goes on writing to the other one.
    let log = ledger.data_dir(2).join("raft/0000000000000001.log");
    let aside = log.with_extension("aside");
    fs::rename(&log, &aside).expect("moved");
    for _ in 0..2 {
        let told = hindrances().await;
        assert!(
            told.len() == 1 && told[0].contains("not the Raft log that this member has open"),
            "{told:?}"
        );
        fs::copy(&aside, &log).expect("copied");
    }
    fs::rename(aside, &log).expect("moved back");
    assert_eq!(hindrances().await, [""; 0]);
}
