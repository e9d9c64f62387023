//! A member's own certificate and files: how a wrong one is reported, and how a new one is loaded.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_proto::submission::Level;

use crate::authority::{CertificateSpec, Issued};
use crate::ledger::{Ledger, program, until};

const EXPIRY: &str = "muniment_certificate_expiry_timestamp_seconds{port=\"peer\"}";
const REFUSED: &str = "muniment_certificate_refused{port=\"peer\"}";

impl Ledger {
    /// Replaces a member's certificate and key, as a rotation does.
    fn rotate(&self, member: usize, issued: &Issued) {
        for (from, name) in [(&issued.key, "node.key"), (&issued.certificate, "node.pem")] {
            let target = self.bureau_dir(member).join(name);
            fs::copy(from, target.with_extension("new")).expect("copied");
            fs::rename(target.with_extension("new"), target).expect("the same directory");
        }
    }
}

#[test]
fn a_wrong_certificate_is_reported_with_what_it_must_contain() {
    let ledger = Ledger::create();
    let right = ledger.uri(0, "node");
    let named = |uris: &[&str]| {
        let uris = uris.iter().map(|uri| (*uri).to_owned()).collect();
        CertificateSpec { uris, ..CertificateSpec::named(&right) }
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
        ("expired", 0, CertificateSpec { until: 2021, ..named(&[&right]) }, "expired on"),
        ("another CA", 1, named(&[&right]), "is not valid under its bureau's CA"),
    ];
    for (about, authority, spec, expected) in cases {
        let issued = ledger.issue(authority, about, &spec);
        for subcommand in [&["config", "check"][..], &["serve"]] {
            let config = ledger.bureau_dir(0).join("munimentd.toml");
            let mut command = program();
            command.args(subcommand).arg("--config").arg(config).stderr(Stdio::piped());
            for port in ["peer", "client"] {
                command.arg("--set").arg(format!("{port}.certificate={}", issued.certificate.display()));
                command.arg("--set").arg(format!("{port}.key={}", issued.key.display()));
            }
            let output = command.output().expect("munimentd runs");
            let printed = String::from_utf8_lossy(&output.stderr).into_owned();
            assert!(!output.status.success(), "{about}");
            let must = format!("a certificate that has {right} as its only URI name");
            assert!(printed.contains(expected) && printed.contains(&must), "{about}: {printed}");
            assert!(printed.contains(&issued.certificate.display().to_string()), "{about}: {printed}");
        }
    }
}

#[test]
fn the_check_reports_ports_directories_and_values_that_a_start_would_refuse() {
    let ledger = Ledger::create();
    let good = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let check = ["config", "check", "--config", &good];
    assert_eq!(run_munimentd(&check), ("the configuration is valid\n".to_owned(), true));
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = format!("internal.listen={}", taken.local_addr().expect("it is bound"));
    let (printed, success) = run_munimentd(&[&check[..], &["--set", &port]].concat());
    assert!(
        !success && printed.contains("cannot listen on") && printed.contains(": Address already in use"),
        "{printed}"
    );
    let another = format!("data={}", ledger.data_dir(1).display());
    let (printed, success) = run_munimentd(&[&check[..], &["--set", &another]].concat());
    assert!(!success && printed.contains("node 2 of bureau 2"), "it is another member's: {printed}");
    let (printed, success) = run_munimentd(&[&check[..], &["--set", "data=/tmp/nowhere"]].concat());
    assert!(
        success && printed.contains("/nowhere is not a data directory; create it with `munimentd init`"),
        "{printed}"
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
        let (printed, success) = run_munimentd(&[&check[..], &["--set", setting]].concat());
        assert!(!success && printed.contains(expected), "{setting}: {printed}");
    }
    // This relies on the build directory's disk not being empty.
    let crowded = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let disk = rustix::fs::statvfs(crowded.path()).expect("it is on a disk");
    let used = disk.f_blocks - disk.f_bfree;
    let reserve = (disk.f_bavail + used / 2) * disk.f_frsize;
    let (data, reserve) =
        (format!("data={}", crowded.path().display()), format!("disk.reserve_bytes={reserve}"));
    let (printed, success) = run_munimentd(&[&check[..], &["--set", &data, "--set", &reserve]].concat());
    assert!(success && printed.contains("the member accepts no records until space is freed"), "{printed}");
}

/// Otherwise the check would advise `munimentd init`, which would create another member among the evidence
/// files.
#[test]
fn a_data_directory_within_a_member_s_own_is_refused() {
    let ledger = Ledger::create();
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let inner = format!("data={}/ledger", ledger.data_dir(0).display());
    for subcommand in [&["config", "check"][..], &["init"]] {
        let (printed, success) =
            run_munimentd(&[subcommand, &["--config", &config, "--set", &inner]].concat());
        assert!(
            !success && printed.contains("is inside the directory of node 1 of bureau 1; set `data` to"),
            "{printed}"
        );
    }
}

/// Otherwise a member that was once run as root would pass the check, and then fail at the next election.
#[test]
fn an_inaccessible_file_in_the_data_directory_is_reported_before_the_start() {
    let ledger = Ledger::create();
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    // A dedicated volume has this directory, which belongs to root.
    fs::create_dir(ledger.data_dir(0).join("lost+found")).expect("it is new");
    fs::set_permissions(ledger.data_dir(0).join("lost+found"), fs::Permissions::from_mode(0o0))
        .expect("it is ours");
    let file = ledger.data_dir(0).join("LOCK");
    for (subcommand, mode) in
        [(&["config", "check"][..], 0o0), (&["serve"], 0o0), (&["config", "check"], 0o600)]
    {
        fs::set_permissions(&file, fs::Permissions::from_mode(mode)).expect("it is ours");
        let mut command = program();
        if rustix::process::geteuid().is_root() {
            // Root can open any file unless it drops its capabilities.
            let program = command.get_program().to_owned();
            command = Command::new("setpriv");
            command.args(["--bounding-set=-all", "--inh-caps=-all"]).arg(program);
        }
        let (printed, success) = run(command.args(subcommand).args(["--config", &config]));
        let expected = format!("{} is not accessible to user", file.display());
        assert_eq!((success, printed.contains(&expected)), (mode > 0, mode == 0), "{printed}");
    }
}

/// Root can open every file, so a check as root would pass although the member's user cannot read its key.
#[test]
fn a_check_by_root_reports_what_the_member_s_user_cannot_open_and_the_fix() {
    if !rustix::process::geteuid().is_root() {
        return;
    }
    let ledger = Ledger::create();
    let (root, bureau, data) = (ledger.dir.path().display(), ledger.bureau_dir(0), ledger.data_dir(0));
    let shell = |command: &str| {
        let done = Command::new("sh").args(["-c", command]).status();
        assert!(done.expect("sh runs").success(), "{command}");
    };
    shell(&format!("chmod 700 {root} && chmod 600 {}", bureau.join("node.key").display()));
    shell(&format!("chown --recursive 10001:10001 {}", data.display()));
    // An earlier start by root leaves such files.
    shell(&format!("chown 0:0 {0} && chmod 600 {0}", data.join("LOCK").display()));
    let config = bureau.join("munimentd.toml").display().to_string();
    let mut remedies = Vec::new();
    loop {
        let (printed, success) = run_munimentd(&["config", "check", "--config", &config]);
        let remedy = printed.split('`').nth(1).filter(|_| !success);
        let Some(remedy) = remedy else {
            assert!(success, "{printed}");
            break;
        };
        shell(remedy);
        remedies.push(remedy.to_owned());
    }
    let (bureau, data) = (bureau.display(), data.display());
    let expected = [
        format!("chmod a+x {root}"),
        format!("chown --recursive 10001 {bureau}/keys"),
        format!("chown --recursive 10001 {bureau}/node.key"),
        format!("chown --recursive 10001 {data}"),
    ];
    assert_eq!(remedies, expected);
    // Two directories that the user cannot enter: its own, as `chmod -R 600` leaves it, and another user's
    // above the data directory.
    shell(&format!("chmod 600 {bureau}/keys"));
    let (printed, _) = run_munimentd(&["config", "check", "--config", &config]);
    assert!(printed.contains(&format!("run `chmod --recursive u+rwX {bureau}/keys`")), "{printed}");
    shell(&format!("chmod 700 {bureau}/keys && mkdir -m 700 {root}/closed && mv {data} {root}/closed/data"));
    let moved = format!("data={root}/closed/data");
    let (printed, _) = run_munimentd(&["config", "check", "--config", &config, "--set", &moved]);
    assert!(printed.contains(&format!("run `chmod a+x {root}/closed`")), "{printed}");
    shell(&format!("mv {root}/closed/data {data}"));
    for subcommand in ["serve", "init"] {
        let (printed, success) = run_munimentd(&[subcommand, "--config", &config]);
        assert!(!success && printed.contains(&format!("{data} belongs to user 10001,")), "{printed}");
    }
    // A user who cannot even read the configuration gets the same advice.
    let program = ledger.dir.path().join("munimentd");
    fs::copy(env!("CARGO_BIN_EXE_munimentd"), &program).expect("there is room");
    shell(&format!("chmod 700 {bureau}"));
    let (printed, _) = run(Command::new(program).args(["config", "check", "--config", &config]).uid(10_001));
    assert!(printed.contains(&format!("run `chmod a+x {bureau}`")), "{printed}");
    shell(&format!("chmod 755 {bureau}"));
    // A volume that Kubernetes gives to a group is still owned by root.
    shell(&format!("chown 0:10001 {data} && chmod 2775 {data}"));
    let (printed, success) = run_munimentd(&["serve", "--config", &config]);
    assert!(!success && printed.contains(&format!("{data}/identity belongs to user 10001,")), "{printed}");
    // There is no directory yet, and the member's user will have to open it.
    let home = ledger.dir.path().join("home");
    shell(&format!("install --directory --owner 10001 {}", home.display()));
    let new = format!("data={}/new", home.display());
    let (printed, success) = run_munimentd(&["init", "--config", &config, "--set", &new]);
    assert!(!success && printed.contains(&format!("{} belongs to user 10001,", home.display())), "{printed}");
    fs::create_dir(home.join("new")).expect("root may");
    let (printed, success) = run_munimentd(&["init", "--config", &config, "--set", &new]);
    assert!(success, "root said that it is root's: {printed}");
}

/// Runs `munimentd` with these arguments. Returns its output and whether it succeeded.
fn run_munimentd(arguments: &[&str]) -> (String, bool) {
    run(program().args(arguments))
}

fn run(command: &mut Command) -> (String, bool) {
    let output = command.stdout(Stdio::piped()).stderr(Stdio::piped()).output();
    let output = output.expect("munimentd runs");
    let printed = [output.stdout, output.stderr].concat();
    (String::from_utf8_lossy(&printed).into_owned(), output.status.success())
}

/// A throwaway key on a curve that this TLS configuration does not support.
const P_521: &str = "-----BEGIN PRIVATE KEY-----
MIHuAgEAMBAGByqGSM49AgEGBSuBBAAjBIHWMIHTAgEBBEIBCoxMU4ZxvNcydbKF
2twysm8jdXmb05tG+0+R3d/wxWLxE2thOgG8bOu4lFpuOsKyQNjPbVtuWUgR/GJJ
hvLHNuKhgYkDgYYABAADmGxvn6v0lFUblXzwnFL5gl8c0Cyh8lsF+DfQT8O2rvDt
ZmRorOZULq3wTwauxhcvLfRmGdGb33/II9NYzIVs/wDsKspl+WuoLGyn7O4CJSSa
1NnaMqOIIURdzs3Q3PypOAZ3+HvY02sLqTGO8DbNrcO50AEWifTnf0uQtyT2OWKk
HQ==
-----END PRIVATE KEY-----";

#[test]
fn malformed_certificate_and_key_files_are_reported_with_the_cause() {
    let ledger = Ledger::create();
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
        let (printed, success) = run_munimentd(&["config", "check", "--config", &config]);
        assert!(!success && printed.contains(expected), "{expected}: {printed}");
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

/// The founding file pins a CA permanently, so an expired one must not get into it unnoticed.
#[test]
fn an_expired_ca_is_reported_with_its_expiry_and_the_current_time() {
    let mut ledger = Ledger::create();
    let (der, ca) = ledger.expired_authority();
    let (good, out) = (ledger.bureau_dir(0).join("ca.pem"), ledger.dir.path().join("made"));
    let expired = |printed: &str| {
        printed.contains("it expired on Feb  3")
            && printed.contains("2021")
            && printed.contains("and now it is")
    };
    let keys = |ca: &std::path::Path| {
        let (ca, out) = (ca.display().to_string(), out.display().to_string());
        run_munimentd(&[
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
    let (printed, success) = keys(&ca);
    assert!(!success && expired(&printed), "{printed}");
    let curve = ledger.dir.path().join("p-521.pem");
    fs::write(&curve, P_521_CA).expect("written");
    let (printed, success) = keys(&curve);
    assert!(!success && printed.contains("create a CA with one of ECDSA with P-256"), "{printed}");
    assert!(keys(&good).1, "with one that is in date");

    let founder = out.join("founder.toml");
    let mut table: toml::Table = fs::read_to_string(&founder).expect("made").parse().expect("TOML");
    table.insert("ca_certificate".to_owned(), STANDARD.encode(&der).into());
    fs::write(&founder, table.to_string()).expect("written");
    let (founder, file) = (founder.display().to_string(), out.join("founding").display().to_string());
    let founding = ["founding", "--origin", "example/ledger", "--suite", "blake3", "--out", &file, &founder];
    let assemble = || run_munimentd(&founding);
    let (printed, success) = assemble();
    assert!(!success && expired(&printed) && printed.contains(&founder), "{printed}");
    // An unreachable address is refused too, and so is a region that no record may name.
    for (key, wrong) in [("region", "340100"), ("peer_address", "0.0.0.0:7444")] {
        let mut table = table.clone();
        table.insert(key.to_owned(), wrong.into());
        fs::write(&founder, table.to_string()).expect("written");
        let (printed, success) = assemble();
        assert!(!success && printed.contains(wrong), "{printed}");
    }

    // Once it is in a founding file it cannot be fixed, so members only warn.
    ledger.founding.founders[1].contact.ca_certificate = der;
    fs::write(out.join("founding"), ledger.founding.encode()).expect("written");
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let (founding, data) = (format!("founding={file}"), format!("data={}", out.join("data").display()));
    let (printed, success) =
        run_munimentd(&["config", "check", "--config", &config, "--set", &founding, "--set", &data]);
    assert!(success && expired(&printed) && printed.contains("of bureau bozhou"), "{printed}");
}

/// With such an address the ledger could never be bootstrapped, so the check must fail.
#[test]
fn a_peer_address_of_another_member_is_refused() {
    let ledger = Ledger::create();
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    let [second, third] = [1, 2].map(|member: usize| &ledger.founding.founders[member].contact.peer_address);
    for (addresses, is_valid) in [
        (format!("2={third}"), false),
        (format!("2={third},3={second}"), false),
        (format!("2={third},3=node.wuhu.example:7444"), true),
    ] {
        let (printed, success) = run_munimentd(&[
            "config",
            "check",
            "--config",
            &config,
            "--set",
            &format!("peer.addresses={addresses}"),
        ]);
        assert_eq!(success, is_valid, "{printed}");
        assert_eq!(
            printed.contains("of node 2 is the address of node 3 in the founding file"),
            !is_valid,
            "{printed}"
        );
    }
}

/// Otherwise the problem would show only after a restart, when no connection with the list's bureau succeeds.
#[test]
fn expired_and_foreign_revocation_lists_are_reported() {
    let ledger = Ledger::create();
    let list = ledger.dir.path().join("bozhou.crl");
    let config = ledger.bureau_dir(0).join("munimentd.toml").display().to_string();
    for (until, bureau, is_valid, expected) in [
        (2100, 2, true, "the configuration is valid"),
        (2025, 2, true, "a revocation list of bureau 2 has expired"),
        (2100, 7, false, "bureau 7, which this ledger does not have"),
        (2100, 3, false, "no list from the bureau's CA"),
    ] {
        fs::write(&list, ledger.revocation_list_until(until, 1, 1, &[])).expect("written");
        let lists = format!("crls={bureau}={}", list.display());
        let (printed, success) = run_munimentd(&["config", "check", "--config", &config, "--set", &lists]);
        assert!(success == is_valid && printed.contains(expected), "{printed}");
        assert_eq!(printed.contains("has expired"), until == 2025, "{printed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_an_expired_certificate_rejoins_with_a_valid_one_and_ignores_bad_ones() {
    let mut ledger = Ledger::bootstrap().await;
    let spec = CertificateSpec::named(&ledger.uri(2, "node"));
    // Long enough to start with on a busy machine.
    let short = ledger.issue(2, "short", &CertificateSpec { lifetime_s: Some(12), ..spec.clone() });
    ledger.stop(&[2]).await;
    ledger.rotate(2, &short);
    let list = ledger.dir.path().join("wuhu.crl");
    fs::write(&list, ledger.revocation_list(2, 1, &[])).expect("written");
    ledger.start_with(2, &[&format!("crls=3={}", list.display())]);
    let expiry = ledger.metric(2, EXPIRY).await;
    let silence = async || ledger.metric(0, "muniment_peer_silence_seconds{node_id=\"3\"}").await;
    until(async || (silence().await == 0.0).then_some(())).await;
    until(async || (silence().await > 3.0).then_some(())).await;
    let ready = ledger.get_internal(2, "/readyz?verbose").await.expect("it answers");
    assert!(ready.contains("[-]certificate failed: the client port's certificate has expired"), "{ready}");

    // Try another bureau's certificate and a misnamed one. The current one stays in use, although expired.
    let misnamed = CertificateSpec::named(&ledger.uri(2, "client"));
    let is_refused = async || ledger.metric(2, REFUSED).await == 1.0;
    for bad in [ledger.issue(1, "foreign", &spec), ledger.issue(2, "misnamed", &misnamed)] {
        ledger.rotate(2, &bad);
        tokio::time::sleep(Duration::from_secs(5)).await;
        assert!((ledger.metric(2, EXPIRY).await - expiry).abs() < 0.5, "the bad certificate is not taken");
        assert!(is_refused().await, "and somebody can be told before the next restart");
    }

    ledger.rotate(2, &ledger.issue(2, "good", &spec));
    until(async || (ledger.metric(2, EXPIRY).await > expiry + 1e6).then_some(())).await;
    assert!(!is_refused().await);
    until(async || (silence().await == 0.0).then_some(())).await;
    ledger.submit(&ledger.client(2), 5, Level::Cosigned).await;

    // The check accepts the ports that the running member has open. A changed port may be another program's,
    // and the next start would fail.
    let config = ledger.bureau_dir(2).join("munimentd.toml").display().to_string();
    let check = ["config", "check", "--config", &config];
    assert_eq!(run_munimentd(&check), ("the configuration is valid\n".to_owned(), true));
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = format!("client.listen={}", taken.local_addr().expect("it is bound"));
    let (printed, success) = run_munimentd(&[&check[..], &["--set", &port]].concat());
    assert!(
        !success && printed.contains("cannot listen on") && printed.contains(": Address already in use"),
        "{printed}"
    );

    // Members without this bureau's list still accept the revoked certificate, so its holder must report it.
    fs::write(&list, ledger.revocation_list(2, 2, &[spec.serial])).expect("written");
    let ready = async || ledger.get_internal(2, "/readyz?verbose").await.expect("it answers");
    until(async || ready().await.contains("[+]certificate ok, but it is revoked").then_some(())).await;
}

/// Open connections can keep a member in the cluster although it could not open new ones. Its status must not
/// suggest that it is safe to stop.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_reports_what_would_keep_it_from_rejoining_after_a_restart() {
    let mut ledger = Ledger::bootstrap().await;
    let spec = CertificateSpec::named(&ledger.uri(2, "node"));
    let list = ledger.dir.path().join("wuhu.crl");
    fs::write(&list, ledger.revocation_list(2, 1, &[spec.serial])).expect("written");
    ledger.stop(&[0]).await;
    ledger.start_with(0, &[&format!("crls=3={}", list.display())]);
    until(async || ledger.status_now(2).await.silent_node_ids.is_empty().then_some(())).await;
    let obstacles = async || ledger.response_now(2).await.restart_hindrances;
    assert_eq!(obstacles().await, [""; 0]);

    // The request runs the check immediately, without waiting for the periodic one.
    ledger.rotate(2, &ledger.issue(2, "revoked", &spec));
    let printed = obstacles().await;
    assert!(
        printed.len() == 1 && printed[0].starts_with("node 1 refuses this member's certificate"),
        "{printed:?}"
    );

    ledger.rotate(2, &ledger.issue(1, "foreign", &spec));
    let printed = obstacles().await;
    let file = ledger.bureau_dir(2).join("node.pem").display().to_string();
    assert!(printed.len() == 1 && printed[0].contains(&file), "{printed:?}");

    ledger.rotate(2, &ledger.issue(2, "good", &CertificateSpec { serial: 78, ..spec }));
    assert_eq!(obstacles().await, [""; 0]);

    // Change the configuration, so that a restart would differ from the running member.
    let other = CertificateSpec::named(&ledger.uri(1, "node"));
    ledger.rotate(1, &ledger.issue(1, "listed", &other));
    ledger.response_now(1).await;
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
        let printed = obstacles().await;
        assert!(!printed.is_empty() && printed[0].contains(expected), "{expected}: {printed:?}");
    }
    fs::write(&config, written).expect("written");
    assert_eq!(obstacles().await, [""; 0]);
    // A copy is not enough: the member keeps writing to the original file.
    let log = ledger.data_dir(2).join("raft/0000000000000001.log");
    let aside = log.with_extension("aside");
    fs::rename(&log, &aside).expect("moved");
    for _ in 0..2 {
        let printed = obstacles().await;
        assert!(
            printed.len() == 1 && printed[0].contains("not the Raft log that this member has open"),
            "{printed:?}"
        );
        fs::copy(&aside, &log).expect("copied");
    }
    fs::rename(aside, &log).expect("moved back");
    assert_eq!(obstacles().await, [""; 0]);
}
