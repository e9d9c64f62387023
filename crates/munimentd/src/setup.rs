//! `munimentd setup`: everything that a bureau needs, in one directory.

pub(crate) mod authority;
mod bound_keys;
pub(crate) mod contexts;
mod copy_config;
pub(crate) mod deploy;
pub(crate) mod inventory;
pub(crate) mod issue;
pub(crate) mod member_config;
mod predecessor;
pub(crate) mod requests;
pub(crate) mod restic;
pub(crate) mod revoke;
pub(crate) mod scope;

use std::fs::{self, File};
use std::io::Write as _;
use std::net::SocketAddr;
use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use muniment_core::contact::{ADDRESS_SHAPE, is_address};
use muniment_core::founding::Founder;
use muniment_core::roster::Standing;
use muniment_core::{LedgerId, pem};
use muniment_peer::tls::Role;
use serde::Serialize;

use crate::config::{Config, Layers};
use crate::founding::{self, BureauArguments, FOUNDER_FILE, JOIN_REQUEST, KeysArguments, TRUST_FILE};
use crate::init::{self, InitArguments};
use crate::output::Outcome;
use crate::secrets;
use authority::Authority;
use issue::{Bearer, issue};
use predecessor::Predecessor;
use scope::ScopeChoice;

/// How long certificates are valid by default.
const DAYS: u16 = 365;
pub(crate) const CONFIG: &str = "munimentd.toml";
pub(crate) const TAG_KEYS: &str = "tag-keys";
/// The largest file that is read or copied, in bytes. A member reads no larger revocation list.
const FILE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// The steps.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create a directory with a CA, certificates, signing keys, and the files to send for founding or
    /// joining.
    #[command(after_help = r"Example:
  munimentd setup new hefei --origin anhui.example/ledger/2026 --suite sha256 \
    --code hefei --region gbt2260:340100 --trust-domain hefei.example \
    --peer-address hefei.example:7444 --client-address hefei.example:7443")]
    New {
        /// The directory to create.
        dir: PathBuf,
        #[command(flatten)]
        bureau: BureauArguments,
        /// The directory of the member that this one replaces. Its import, stream and tag keys, its
        /// revocation lists and its deployment are kept, and its CA if ca.key is there.
        #[arg(long, value_name = "OLD")]
        from: Option<PathBuf>,
        /// With --from, create a new CA even if the old one's key is there. Use this if that key was stolen.
        #[arg(long, requires = "from")]
        new_ca: bool,
        /// The root certificate of the bureau's own CA (PEM). Then `setup` writes requests into requests/,
        /// and takes the certificates that you put beside them.
        #[arg(long, value_name = "FILE", conflicts_with = "new_ca")]
        ca: Option<PathBuf>,
    },
    /// Add the founding or invitation file, and create the configuration, the contexts and the data
    /// directory.
    ///
    /// Until the member has run, repeat it to use a corrected founding file. An existing configuration is
    /// then replaced.
    #[command(after_help = "Example:\n  munimentd setup finish hefei --founding founding")]
    Finish(FinishArguments),
    /// Write the deployment into DIR/deploy: a Kustomize overlay with its Secrets, or systemd units.
    ///
    /// Each extra gets a certificate that is limited to its job, and keeps a scope that `setup issue` gave it.
    /// The options are remembered in DIR/deploy.toml. Run it again to renew the certificates that are due,
    /// after an upgrade, and after you edit munimentd.toml or bridge/.
    #[command(after_help = r"Example:
  munimentd setup deploy hefei --to systemd --watcher --backups /mnt/vault")]
    Deploy(Box<deploy::Arguments>),
    /// Back up the directory's keys and settings with restic, to the repository that `setup deploy` was
    /// given.
    ///
    /// The first run creates that repository, and the one for the ledger's nightly backups. For S3, it needs
    /// KEYS_AWS_ACCESS_KEY_ID and KEYS_AWS_SECRET_ACCESS_KEY in the environment: credentials that the nightly job
    /// never gets.
    Save(restic::SaveArguments),
    /// Renew the certificates in the directory, each with a new key. A revoked one is skipped unless you name it.
    ///
    /// A running member loads its new certificate by itself. Every certificate is also kept in issued/,
    /// because you need it to revoke it.
    Issue {
        /// The directory that `setup new` created.
        dir: PathBuf,
        /// Renew only these certificates of the directory, such as DIR/client.pem.
        #[arg(conflicts_with_all = ["client", "replica", "backup"])]
        certificates: Vec<PathBuf>,
        /// Instead, issue or renew the certificate of another service, as clients/NAME.pem.
        #[arg(long, value_name = "NAME", value_parser = service_name)]
        client: Option<String>,
        /// With --client, what the certificate may do. A new one needs this; a renewed one keeps its role.
        #[arg(long, requires = "client", value_parser = roles())]
        role: Option<Role>,
        #[command(flatten)]
        scope: ScopeChoice,
        /// Instead, issue or renew the read replicas' certificate for this address, in replica/, with their
        /// configuration.
        #[arg(long, value_name = "HOST:PORT", conflicts_with = "client", value_parser = address)]
        replica: Option<String>,
        /// Instead, issue or renew the certificate for backups, in backup/, with their configuration. It can
        /// fetch the whole ledger, and cannot write.
        #[arg(long, conflicts_with_all = ["client", "replica"])]
        backup: bool,
        /// How long the certificates are valid.
        #[arg(long, default_value_t = DAYS, value_parser = clap::value_parser!(u16).range(1..))]
        days: u16,
    },
    /// Revoke certificates, and write the bureau's revocation list, CODE.crl.
    ///
    /// The member and the replicas in DIR use the list at once, and the other members fetch it. Without a
    /// certificate, this renews the list.
    Revoke {
        /// The directory that `setup new` created.
        dir: PathBuf,
        /// The certificates to revoke; issued/ has a copy of each.
        certificates: Vec<PathBuf>,
        /// How long the list is valid. After that, members that have installed it refuse all of the
        /// bureau's certificates.
        #[arg(long, default_value_t = DAYS, value_parser = clap::value_parser!(u16).range(1..))]
        days: u16,
    },
}

/// Arguments of `munimentd setup finish`.
#[derive(Debug, Args)]
pub(crate) struct FinishArguments {
    /// The directory that `setup new` created.
    dir: PathBuf,
    /// The founding file that `munimentd founding` wrote, or the invitation file from
    /// `muniment member invite`.
    #[arg(long, visible_alias = "invitation", value_name = "FILE")]
    founding: PathBuf,
    /// Bootstrap the ledger from this member, if it is to run in DIR and never be deployed. Only the first
    /// bureau of the founding file can use this.
    #[arg(long)]
    first: bool,
    /// Address for /livez, /readyz and /metrics.
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:7445")]
    internal_listen: SocketAddr,
    /// Raft timing, the same on all members: lan (the default) for round trips up to 10 ms, wan for up to 100
    /// ms.
    #[arg(long, value_parser = ["lan", "wan"])]
    network: Option<String>,
}

/// Runs a step, and returns what to tell the operator.
pub(crate) fn run(command: &Command) -> anyhow::Result<Outcome> {
    let message = match command {
        Command::New { dir, bureau, from, new_ca, ca } => {
            let open = |old| Predecessor::open(old, bureau, *new_ca || ca.is_some());
            return new(dir, bureau, from.as_deref().map(open).transpose()?.as_ref(), ca.as_deref());
        }
        Command::Deploy(arguments) => deploy::run(arguments)?,
        Command::Save(arguments) => restic::save(arguments)?,
        Command::Finish(arguments) => return finish(arguments),
        Command::Revoke { dir, certificates, days } => revoke::run(dir, certificates, *days)?,
        Command::Issue { dir, replica: Some(address), days, .. } => {
            let next = copy_config::for_replica(dir, address)?;
            format!("{}\n{next}", issue(dir, Bearer::Replica(address), *days)?)
        }
        Command::Issue { dir, backup: true, days, .. } => {
            let next = copy_config::for_backup(dir)?;
            format!("{}\n{next}", issue(dir, Bearer::Backup, *days)?)
        }
        Command::Issue { dir, client: Some(name), role, scope, days, .. } => {
            issue(dir, Bearer::Service(name, *role, scope), *days)?
        }
        Command::Issue { dir, certificates, days, .. } => {
            let bearer = if certificates.is_empty() { Bearer::Bureau } else { Bearer::Named(certificates) };
            issue(dir, bearer, *days)?
        }
    };

    Ok(Outcome::with_message(message, ()))
}

fn new(
    dir: &Path,
    bureau: &BureauArguments,
    old: Option<&Predecessor>,
    own_ca: Option<&Path>,
) -> anyhow::Result<Outcome> {
    let is_used = fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some());
    ensure!(!is_used, "{} is not empty, and keys are never overwritten; name a new directory", dir.display());

    // Build it next to the target and then rename it, so that a mistyped argument leaves nothing behind.
    let target = path::absolute(dir)?;
    let parent = target.parent().context("name a directory below the root")?;
    let draft = fs::create_dir_all(parent)
        .and_then(|()| tempfile::Builder::new().permissions(owner_only()).tempdir_in(parent))
        .with_context(|| format!("cannot create a directory in {}", parent.display()))?;
    let at = |name: &str| draft.path().join(name);

    if let Some(file) = own_ca {
        write(&at("ca.pem"), pem::certificate(&crate::own_ca::root(file)?.0))?;
    } else {
        let (certificate, key) = match old.and_then(Predecessor::authority) {
            Some(kept) => kept,
            None => Authority::create(&authority_name(&bureau.code)).map(|(ca, pem)| (pem, ca.key_pem()))?,
        };
        write(&at("ca.pem"), certificate)?;
        write(&at("ca.key"), key)?;
    }

    let keys = KeysArguments {
        bureau: bureau.clone(),
        ca: at("ca.pem"),
        certificate: None,
        out: at("keys"),
        reuse: false,
    };
    let keys = founding::make_keys(&keys)?;
    write(&at("stream.key"), secrets::random()?)?;
    issue(draft.path(), Bearer::Bureau, DAYS)?;
    let kept = old.map(|old| old.copy_into(draft.path(), dir)).transpose()?.unwrap_or_default();

    fs::rename(draft.path(), &target)
        .and_then(|()| File::open(parent)?.sync_all())
        .with_context(|| format!("cannot create {}", dir.display()))?;

    let [founder_file, request] = [FOUNDER_FILE, JOIN_REQUEST].map(|name| dir.join("keys").join(name));
    let fingerprint = &keys.fingerprint;
    let mut next = format!(
        "to found a ledger, send {} to the bureau that assembles the founding file\n\
         to join one, send {} to a member; its fingerprint is {fingerprint}\n\
         neither file has secrets{kept}",
        founder_file.display(),
        request.display()
    );
    if own_ca.is_some() {
        let requests = dir.join(requests::DIR).display().to_string();
        next.push_str(&format!(
            "\nhave your CA sign each NAME.csr in {requests}, and save the result there as NAME.pem"
        ));
    }

    let Outcome { text: remark, json } = keys.outcome(&dir.join("keys"));
    Ok(Outcome::with_message(format!("{remark}\n{next}").trim_start().to_owned(), json))
}

#[derive(Serialize)]
struct FinishOutput {
    ledger_id: String,
    config: String,
}

fn finish(arguments: &FinishArguments) -> anyhow::Result<Outcome> {
    let dir = path::absolute(&arguments.dir)?;
    let own = own_founder(&dir)?;
    let roster = founding::read(&arguments.founding)?;

    requests::take_signed(&dir, &own)?;
    let unsigned = dir.join(requests::DIR).join("node.csr");
    ensure!(
        dir.join("node.pem").exists() || !unsigned.exists(),
        "have your CA sign {}, and save the certificate beside it as node.pem",
        unsigned.display()
    );

    let is_own = |listed: &&Founder| {
        **listed == Founder { number: listed.number, node_id: listed.node_id, ..own.clone() }
    };
    // Take the last match, because a replacement may have the keys of the node that it replaces.
    let Some(own) = roster.nodes().filter(is_own).last() else {
        bail!(
            "{} does not list this bureau with the keys, CA and addresses in {}; have it created again from the \
             files there",
            arguments.founding.display(),
            dir.join("keys").display()
        );
    };

    let founding = roster.founding();
    let is_founding = roster.nodes().count() == founding.founders.len() && roster.epoch() == 0;
    let text = if is_founding { founding.encode() } else { roster.encode() };
    let trust = roster.trust_file().to_json();
    let is_kept = |name: &str, text: &[u8]| fs::read(dir.join(name)).is_ok_and(|found| found == text);
    ensure!(
        !is_kept(TRUST_FILE, trust.as_bytes()) || !is_kept("founding", &text),
        "{} is already set up for this ledger. If its data directory is gone, run `munimentd init`",
        dir.display()
    );

    let is_other_member = |node: &&Founder| {
        node.number != own.number && roster.standing(node.node_id) == Some(Standing::Member)
    };
    let mut members: Vec<Founder> = roster.nodes().filter(is_other_member).chain([own]).cloned().collect();
    members.sort_by_key(|member| member.number);

    // `init` refuses a data directory that another ledger has used, so it runs before any file is replaced.
    let listen = [
        listen_on(&own.contact.client_address),
        listen_on(&own.contact.peer_address),
        arguments.internal_listen.to_string(),
    ];
    let network = arguments.network.as_ref().map(|network| setting("network", network));
    let lists = Some(dir.join(revoke::DIR)).filter(|lists| lists.is_dir());
    let lists = lists.map(|lists| setting("crls", &lists.display().to_string()));
    let config = member_config::text(&dir, &dir.join("founding"), own.node_id, listen)?;
    let config: String = network.into_iter().chain(lists).chain([config]).collect();

    let mut draft = tempfile::NamedTempFile::new_in(&dir)?;
    draft.write_all(config.as_bytes())?;
    let given = [format!("founding={}", arguments.founding.display())];
    let layers = Layers::load(Some(draft.path()), std::iter::empty(), &given)?;
    init::run(
        &Config::read(&layers)?,
        &InitArguments { first: arguments.first, if_needed: !arguments.first, ..InitArguments::default() },
    )?;

    let ca = |code: &str| format!("authorities/{code}.pem");
    for founder in &members {
        write(&dir.join(ca(&founder.code)), pem::certificate(&founder.contact.ca_certificate))?;
    }
    write(&dir.join(CONFIG), config)?;
    write(
        &dir.join(contexts::FILE),
        contexts::text(&members, std::slice::from_ref(own), |_| String::new(), ca),
    )?;

    // Written last, so that an interrupted step can be repeated.
    write(&dir.join("founding"), text)?;
    write(&dir.join(TRUST_FILE), trust)?;

    let ledger_id = founding.ledger_id();
    let config = dir.join(CONFIG);
    let fields = FinishOutput { ledger_id: ledger_id.to_string(), config: config.display().to_string() };
    Ok(Outcome::with_message(after_finish(arguments, ledger_id, &config), fields))
}

fn after_finish(arguments: &FinishArguments, ledger_id: LedgerId, config: &Path) -> String {
    let config = config.display();
    let network = match arguments.network {
        Some(_) => String::new(),
        None => format!(
            "\nThe member has the timing for a LAN, with round trips up to 10 ms. If members are further apart, as \
             in different cities, every bureau puts `network = \"wan\"` at the top of its configuration, here {config}."
        ),
    };

    format!(
        "ledger ID {ledger_id}{network}\nCompare the ID with the other bureaus over a separate channel. Then run:\n  \
         munimentd setup deploy {} --to systemd    # or --to kubernetes",
        arguments.dir.display()
    )
}

/// A line for the top of a configuration file.
fn setting(key: &str, value: &str) -> String {
    format!("{key} = {}\n", toml::Value::from(value))
}

/// Loads a configuration file, if it exists, without variables or flags.
pub(crate) fn settings(file: &Path) -> anyhow::Result<Option<Layers>> {
    file.exists().then(|| Layers::load(Some(file), std::iter::empty(), &[])).transpose()
}

fn open_authority(dir: &Path, own: &Founder) -> anyhow::Result<Authority> {
    let file = dir.join("ca.key");
    let open = |key: Vec<u8>| {
        Authority::open(&authority_name(&own.code), &String::from_utf8(key)?, &own.contact.ca_certificate)
    };
    read_small(&file).and_then(open).with_context(|| format!("cannot sign with {}", file.display()))
}

/// Reads a small file: a key, a certificate, a roster or revocation lists.
fn read_small(file: &Path) -> anyhow::Result<Vec<u8>> {
    Ok(muniment_io::read_small(file, FILE_BYTES_MAX)?)
}

pub(crate) fn own_founder(dir: &Path) -> anyhow::Result<Founder> {
    founding::read_founder(&dir.join("keys").join(FOUNDER_FILE), 1)
        .with_context(|| format!("{} was not created by `munimentd setup new`", dir.display()))
}

fn authority_name(code: &str) -> String {
    format!("Muniment CA of {code}")
}

fn address(text: &str) -> Result<String, &'static str> {
    is_address(text).then(|| text.to_owned()).ok_or(ADDRESS_SHAPE)
}

fn roles() -> impl TypedValueParser<Value = Role> {
    let roles = Role::callers().filter(|role| *role != Role::Admin).map(Role::segment);
    PossibleValuesParser::new(roles).try_map(|name| Role::of_segment(&name).ok_or("unknown role"))
}

fn service_name(name: &str) -> Result<String, String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_valid = (1..=56).contains(&name.len()) && name.bytes().all(is_allowed);
    is_valid
        .then(|| name.to_owned())
        .ok_or_else(|| "use 1 to 56 letters, digits, hyphens and underscores".to_owned())
}

/// The host of `host:port`, without the brackets of an IPv6 address.
fn host(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

/// Where to listen in order to be reached at an address: on loopback if that is one, else on every interface.
fn listen_on(address: &str) -> String {
    let port = address.rsplit(':').next().unwrap_or_default();
    match address.parse::<SocketAddr>() {
        Ok(address) if address.ip().is_loopback() => address.to_string(),
        Ok(SocketAddr::V6(_)) => format!("[::]:{port}"),
        _ if host(address) == "localhost" => format!("127.0.0.1:{port}"),
        _ => format!("0.0.0.0:{port}"),
    }
}

/// The relative paths of the files below a directory, sorted. None if it does not exist.
pub(crate) fn files_in(dir: &Path) -> anyhow::Result<Vec<String>> {
    files_in_except(dir, &[])
}

/// As [`files_in`], without some paths. That of a directory ends with a slash.
fn files_in_except(dir: &Path, unwanted: &[&str]) -> anyhow::Result<Vec<String>> {
    let mut files = Vec::new();
    let mut unread = Vec::from_iter(dir.exists().then(String::new));

    while let Some(below) = unread.pop() {
        let about = || format!("cannot read {}", dir.join(&below).display());
        for entry in fs::read_dir(dir.join(&below)).with_context(about)? {
            let entry = entry.with_context(about)?;
            let is_dir = entry.path().is_dir();
            let name =
                format!("{below}{}{}", entry.file_name().to_string_lossy(), if is_dir { "/" } else { "" });
            if !unwanted.contains(&&*name) {
                if is_dir { &mut unread } else { &mut files }.push(name);
            }
        }
    }

    files.sort_unstable();
    Ok(files)
}

/// Writes a random password, unless the file exists.
fn create_secret(file: &Path) -> anyhow::Result<()> {
    if file.exists() { Ok(()) } else { write(file, format!("{}\n", muniment_core::Hash(secrets::random()?))) }
}

fn owner_only() -> fs::Permissions {
    std::os::unix::fs::PermissionsExt::from_mode(0o700)
}

/// Replaces a file atomically and durably. Only its owner can read it.
pub(crate) fn write(file: &Path, content: impl AsRef<[u8]>) -> anyhow::Result<()> {
    let replace = || {
        let dir = file.parent().unwrap_or(Path::new("."));
        fs::create_dir_all(dir)?;
        let mut draft = tempfile::NamedTempFile::new_in(dir)?;
        draft.write_all(content.as_ref())?;
        draft.as_file().sync_all()?;
        draft.persist(file)?;
        File::open(dir)?.sync_all()
    };
    replace().with_context(|| format!("cannot write {}", file.display()))
}
