//! Members and replicas fetch newer revocation lists, so that a bureau installs each only once.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use muniment_demo::Process;
use muniment_peer::tls::Credentials;
use muniment_proto::submission::Level;
use muniment_proto::v1::GetStatisticsRequest;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;

use crate::authority::{CertificateSpec, Issued};
use crate::ledger::{CODES, Ledger, fsck, program, until};

const EXPIRY: &str = "muniment_revocation_lists_expiry_timestamp_seconds";
/// The start of 2090, 2095 and 2100, in seconds since 1970.
const YEAR_2090: f64 = 3_786_912_000.0;
const YEAR_2095: f64 = 3_944_678_400.0;
const YEAR_2100: f64 = 4_102_444_800.0;
const EXPIRED: &str = "has expired";

impl Ledger {
    /// Gives a member the directory `crls`, and returns it.
    fn enable_lists(&self, member: usize) -> PathBuf {
        let dir = self.bureau_dir(member).join("crls");
        fs::create_dir(&dir).expect("it is new");

        let config = self.bureau_dir(member).join("munimentd.toml");
        let rest = fs::read_to_string(&config).expect("it is there");
        fs::write(config, format!("crls = {dir:?}\n{rest}")).expect("written");
        dir
    }

    /// Writes the lists of all bureaus into a directory.
    fn install_all(&self, dir: &Path, number: u64, until: i32) {
        (0..3)
            .for_each(|bureau| install(dir, bureau, &self.revocation_list_until(until, bureau, number, &[])));
    }

    async fn wait_expiry(&self, member: usize, expected: f64) {
        until(async || (self.metric(member, EXPIRY).await == expected).then_some(())).await;
    }

    /// Whether a member's client port serves this certificate.
    async fn serves(&self, member: usize, issued: &Issued) -> bool {
        let credentials = Credentials::load(&issued.certificate, &issued.key).expect("a pair");
        let dialler = self.dialler_to(&credentials, member, self.endpoint(member));
        let Ok(channel) = dialler.channel().await else { return false };

        LedgerServiceClient::new(channel).get_statistics(GetStatisticsRequest::default()).await.is_ok()
    }

    /// A command with a member's configuration.
    fn configured(&self, member: usize, arguments: &[&str]) -> Command {
        let mut command = program();
        command.args(arguments).arg("--config").arg(self.bureau_dir(member).join("munimentd.toml"));
        command
    }
}

fn install(dir: &Path, bureau: usize, list: &str) {
    fs::write(dir.join(".new"), list).expect("written");
    fs::rename(dir.join(".new"), dir.join(format!("{}.crl", CODES[bureau]))).expect("the same directory");
}

/// Runs a command that must succeed, and returns what it printed.
fn printed(mut command: Command) -> String {
    let output = command.stdout(Stdio::piped()).stderr(Stdio::piped()).output().expect("munimentd runs");
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{printed}");
    printed
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_that_is_installed_at_one_member_reaches_the_others_and_survives_a_restart() {
    let mut ledger = Ledger::create();
    let dirs = [0, 1, 2].map(|member| ledger.enable_lists(member));
    for dir in &dirs {
        install(dir, 2, &ledger.revocation_list_until(2090, 2, 1, &[]));
    }
    let [stolen, honest] = [501, 502].map(|serial| {
        let spec = CertificateSpec { serial, ..CertificateSpec::named(&ledger.uri(2, "client")) };
        ledger.issue(2, &format!("serial {serial}"), &spec)
    });
    ledger.start_all();
    ledger.submit(&ledger.client(0), 1, Level::Cosigned).await;
    until(async || ledger.serves(0, &stolen).await.then_some(())).await;

    // Only Bozhou gets Wuhu's new list. It also gets a first list of its own, whose expiry binds no other.
    install(&dirs[1], 2, &ledger.revocation_list_until(2095, 2, 2, &[501]));
    install(&dirs[1], 1, &ledger.revocation_list_until(2080, 1, 1, &[]));
    for member in [0, 2] {
        ledger.wait_expiry(member, YEAR_2095).await;
        until(async || ledger.serves(member, &honest).await.then_some(())).await;
        assert!(!ledger.serves(member, &stolen).await);

        assert_eq!(ledger.response_now(member).await.restart_hindrances, [""; 0]);
        assert_eq!(ledger.metric(member, "muniment_revocation_lists_refused").await, 0.0);
    }

    // Hefei restarts alone, so it can fetch nothing.
    let stored = ledger.data_dir(0).join("REVOCATIONS");
    until(async || stored.exists().then_some(())).await;
    printed(ledger.configured(0, &["backup", "create", &ledger.dir.path().join("backup").to_string_lossy()]));
    ledger.stop(&[0, 1, 2]).await;
    assert!(fsck(&ledger.data_dir(0)) > 0);
    ledger.start(0);
    assert_eq!(ledger.metric(0, EXPIRY).await, YEAR_2095);

    ledger.kill(0);
    fs::write(&stored, "damaged").expect("written");
    ledger.start(0);
    assert_eq!(ledger.metric(0, EXPIRY).await, YEAR_2090);

    // Wuhu's member passes on a list that it has only fetched.
    ledger.start(2);
    ledger.wait_expiry(0, YEAR_2095).await;
}

/// This is the state of a member that has lost its disk, long after its files were installed.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_lists_have_all_expired_fetches_new_ones_and_takes_part() {
    let mut ledger = Ledger::create();
    ledger.install_all(&ledger.enable_lists(0), 1, 2025);
    ledger.install_all(&ledger.enable_lists(1), 2, 2100);
    assert!(printed(ledger.configured(0, &["config", "check"])).contains(EXPIRED));

    ledger.start_all();
    ledger.wait_expiry(0, YEAR_2100).await;
    ledger.submit(&ledger.client(0), 1, Level::Cosigned).await;
    assert_eq!(ledger.metric(2, EXPIRY).await, 0.0, "a member without files requires no list");

    ledger.stop(&[0]).await;
    assert_eq!(printed(ledger.configured(0, &["config", "check"])), "the configuration is valid\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_whose_lists_have_expired_fetches_its_member_s() {
    let mut ledger = Ledger::create();
    ledger.install_all(&ledger.enable_lists(0), 2, 2100);
    ledger.start_all();
    ledger.submit(&ledger.client(0), 1, Level::Cosigned).await;

    let lists = ledger.dir.path().join("replica-crls");
    fs::create_dir(&lists).expect("it is new");
    ledger.install_all(&lists, 1, 2025);
    let name = format!("{}-replica", ledger.uri(0, "node"));
    let issued = ledger.issue(0, "replica", &CertificateSpec::named(&name));
    let config = ledger.dir.path().join("replica.toml");
    let settings = [
        "node = 1".to_owned(),
        format!("founding = {:?}", ledger.dir.path().join("founding")),
        format!("data = {:?}", ledger.dir.path().join("replica")),
        format!("crls = {lists:?}"),
        format!("client.certificate = {:?}", issued.certificate),
        format!("client.key = {:?}", issued.key),
        "client.listen = '127.0.0.1:0'".to_owned(),
        "internal.listen = '127.0.0.1:0'".to_owned(),
    ];
    fs::write(&config, settings.join("\n")).expect("written");
    let command = |arguments: &[&str]| {
        let mut command = program();
        command.args(arguments).arg("--config").arg(&config);
        command
    };
    let has_expired = || printed(command(&["config", "check", "--replica"])).contains(EXPIRED);
    assert!(has_expired());

    let _replica = Process::spawn(&mut command(&["replica"])).expect("munimentd runs");
    until(async || (!has_expired()).then_some(())).await;
}
