//! The bureaus of a ledger to try things on, and their files.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use muniment_core::identifier::credit_code_check;
use muniment_core::{NodeId, RulesVersion, Suite};

use super::contexts;
use muniment_peer::tls::SpiffeId;

use crate::config::{Config, Form, Layers};
use crate::founding::{BureauArguments, FoundingArguments, KeysArguments, make_keys, put_together};
use crate::secrets;
use crate::setup::authority::Authority;
use crate::setup::member_config;

/// What the origins of these ledgers begin with. Each has one of its own, as any ledger must.
const ORIGIN: &str = "dev.anhui.example/ledger/";
/// Where members' ports begin, and how many there are to choose from: up to 32,767.
const LOWEST_PORT: u16 = 10_240;
const PORTS: u16 = 32_768 - LOWEST_PORT;

/// One city's bureau.
#[derive(Clone, Copy, Debug)]
pub(super) struct About {
    /// Name for people.
    pub(super) name: &'static str,
    /// Name for files and keys.
    pub(super) code: &'static str,
    /// GB/T 2260.
    region: &'static str,
}

/// The bureaus by number, from 1.
pub(super) const BUREAUS: [About; 7] = [
    About { name: "Hefei", code: "hefei", region: "340100" },
    About { name: "Bozhou", code: "bozhou", region: "341600" },
    About { name: "Wuhu", code: "wuhu", region: "340200" },
    About { name: "Anqing", code: "anqing", region: "340800" },
    About { name: "Bengbu", code: "bengbu", region: "340300" },
    About { name: "Chuzhou", code: "chuzhou", region: "341100" },
    About { name: "Fuyang", code: "fuyang", region: "341200" },
];

impl About {
    /// A made-up credit code with the right check character.
    fn official_code(self) -> String {
        let organisation = format!("11{}MB0000DEW", self.region);
        let first_17 = organisation.as_bytes().try_into().expect("2, 6 and 9 characters");
        let check = credit_code_check(first_17).expect("all of the alphabet");
        format!("uscc:{organisation}{check}")
    }
}

/// A bureau with its directory.
#[derive(Clone, Debug)]
pub(super) struct Bureau {
    pub(super) about: About,
    pub(super) dir: PathBuf,
}

impl Bureau {
    pub(super) fn new(root: &Path, about: About) -> Self {
        Self { about, dir: root.join(about.code) }
    }

    pub(super) fn config_file(&self) -> PathBuf {
        self.dir.join("munimentd.toml")
    }

    /// The member's configuration. Its file has the paths by which the ledger was created; they are read as paths in
    /// this ledger's directory, so that a copy never runs on the files of its original.
    pub(super) fn config(&self) -> anyhow::Result<Config> {
        let load = |flags: &[String]| Layers::load(Some(&self.config_file()), std::iter::empty(), flags);
        let stored = load(&[])?;
        let data = Path::new(stored.require("data")?);
        let is_as_created = data.ends_with(Path::new(self.about.code).join("data"));
        let (Some(then), Some(now)) = (data.ancestors().nth(2).filter(|_| is_as_created), self.dir.parent())
        else {
            return Config::read(&stored);
        };
        let paths = stored.values().filter(|(key, _)| key.form == Form::Path);
        let moved = paths.filter_map(|(key, value)| {
            let below = Path::new(&value?.0).strip_prefix(then).ok()?;
            Some(format!("{}={}", key.name, now.join(below).display()))
        });
        Config::read(&load(&moved.collect::<Vec<_>>())?)
    }

    pub(super) fn trust_domain(&self) -> String {
        format!("{}.dev.anhui.example", self.about.code)
    }
}

/// Makes every bureau's CA, certificates and keys, the founding file, and each member's configuration.
///
/// # Errors
/// What the disk answers.
pub(super) fn found(root: &Path, bureaus: &[Bureau], suite: Suite) -> anyhow::Result<()> {
    let mut ports = free_ports(bureaus.len() * 3)?.into_iter();
    let mut port = || ports.next().context("a free port");
    let founding = root.join("founding");
    let mut random = [0; 4];
    getrandom::fill(&mut random).context("cannot get random bytes")?;
    let origin = format!("{ORIGIN}{:08x}", u32::from_be_bytes(random));
    let mut founders = Vec::with_capacity(bureaus.len());
    for (bureau, node) in bureaus.iter().zip(1_u64..) {
        let (client, peer, internal) = (port()?, port()?, port()?);
        fs::create_dir_all(&bureau.dir).with_context(|| format!("cannot create {}", bureau.dir.display()))?;
        let keys = bureau.dir.join("keys");
        certify(bureau)?;
        write(&bureau.dir.join("stream.key"), secrets::random()?)?;
        let about = BureauArguments {
            origin: origin.clone(),
            suite,
            code: bureau.about.code.to_owned(),
            region: format!("gbt2260:{}", bureau.about.region),
            official_code: Some(bureau.about.official_code()),
            trust_domain: bureau.trust_domain(),
            peer_address: format!("127.0.0.1:{peer}"),
            client_address: format!("127.0.0.1:{client}"),
        };
        make_keys(&KeysArguments {
            bureau: about,
            ca: bureau.dir.join("ca.pem"),
            certificate: None,
            out: keys.clone(),
            reuse: false,
        })?;
        founders.push(keys.join("founder.toml"));
        let listen = [client, peer, internal].map(|port| format!("127.0.0.1:{port}"));
        write(&bureau.config_file(), member_config::text(&bureau.dir, &founding, NodeId(node), listen)?)?;
    }
    let arguments =
        FoundingArguments { origin, suite, out: founding, rules: RulesVersion::NEWEST.0, founders };
    put_together(&arguments)?;
    contexts::write(root, crate::founding::read(&arguments.out)?.founding())
}

fn certify(bureau: &Bureau) -> anyhow::Result<()> {
    let Bureau { about, dir } = bureau;
    let (authority, certificate) = Authority::create(&format!("{} (for trying things)", about.name))?;
    write(&dir.join("ca.pem"), certificate)?;
    write(&dir.join("ca.key"), authority.key_pem())?;
    let node = format!("node/{}", about.code);
    let replica = format!("node/{}", SpiffeId::replica(&bureau.trust_domain(), about.code).name);
    let others = [("client", "client/exchange-gateway"), ("admin", "admin/operator")];
    for (name, path) in [("node", &*node), ("replica", &*replica)].into_iter().chain(others) {
        let id = format!("spiffe://{}/{path}", bureau.trust_domain());
        let issued = authority.issue(name, &id, &["localhost", "127.0.0.1"], None)?;
        write(&dir.join(format!("{name}.pem")), issued.certificate)?;
        write(&dir.join(format!("{name}.key")), issued.key)?;
    }
    Ok(())
}

fn write(path: &Path, content: impl AsRef<[u8]>) -> anyhow::Result<()> {
    fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))
}

/// Ports that are free, and stay so until their members are started: they lie below those that systems give to outgoing
/// connections (from 32,768 on Linux), one of which could come in between.
fn free_ports(count: usize) -> anyhow::Result<Vec<u16>> {
    let mut random = [0; 2];
    getrandom::fill(&mut random).context("cannot get random bytes")?;
    let first = u16::from_be_bytes(random) % PORTS;
    let candidates = (0..PORTS).map(|step| LOWEST_PORT + (first + step) % PORTS);
    // All held until all are found.
    let listeners =
        candidates.filter_map(|port| TcpListener::bind(("127.0.0.1", port)).ok().map(|held| (port, held)));
    let listeners: Vec<(u16, TcpListener)> = listeners.take(count).collect();
    anyhow::ensure!(listeners.len() == count, "cannot find {count} free ports from {LOWEST_PORT} up");
    Ok(listeners.into_iter().map(|(port, _)| port).collect())
}
