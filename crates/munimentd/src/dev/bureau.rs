//! The bureaus of a development ledger, and their files.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::Context as _;
use muniment_core::founding::FOUNDERS_MAX;
use muniment_core::identifier::credit_code_check;
use muniment_core::{NodeId, RulesVersion, Suite};
use socket2::{Domain, Socket, Type};

use super::{contexts, joining};
use muniment_peer::tls::SpiffeId;

use crate::config::{Config, Form, Layers};
use crate::founding::{BureauArguments, FoundingArguments, KeysArguments, assemble, make_keys};
use crate::secrets;
use crate::setup::authority::Authority;
use crate::setup::member_config;

/// The prefix of a development ledger's origin. A random suffix makes each origin unique, as it must be.
const ORIGIN: &str = "dev.anhui.example/ledger/";
/// The lowest port for members. Ports are chosen from here up to 32,767.
const LOWEST_PORT: u16 = 10_240;
const PORTS: u16 = 32_768 - LOWEST_PORT;

#[derive(Clone, Copy, Debug)]
pub(super) struct City {
    pub(super) name: &'static str,
    /// The name used for files and keys.
    pub(super) code: &'static str,
    /// The GB/T 2260 region code.
    region: &'static str,
}

/// The bureaus by number, from 1: Anhui's 16 cities, and the province's own.
pub(super) const BUREAUS: [City; 17] = [
    City { name: "Hefei", code: "hefei", region: "340100" },
    City { name: "Bozhou", code: "bozhou", region: "341600" },
    City { name: "Wuhu", code: "wuhu", region: "340200" },
    City { name: "Anqing", code: "anqing", region: "340800" },
    City { name: "Bengbu", code: "bengbu", region: "340300" },
    City { name: "Chuzhou", code: "chuzhou", region: "341100" },
    City { name: "Fuyang", code: "fuyang", region: "341200" },
    City { name: "Huainan", code: "huainan", region: "340400" },
    City { name: "Ma'anshan", code: "maanshan", region: "340500" },
    City { name: "Huaibei", code: "huaibei", region: "340600" },
    City { name: "Tongling", code: "tongling", region: "340700" },
    City { name: "Huangshan", code: "huangshan", region: "341000" },
    City { name: "Suzhou", code: "suzhou", region: "341300" },
    City { name: "Lu'an", code: "luan", region: "341500" },
    City { name: "Chizhou", code: "chizhou", region: "341700" },
    City { name: "Xuancheng", code: "xuancheng", region: "341800" },
    City { name: "Anhui", code: "anhui", region: "340000" },
];

impl City {
    /// A synthetic credit code with a valid check character.
    fn official_code(self) -> String {
        let organisation = format!("11{}MB0000DEW", self.region);
        let first_17 = organisation.as_bytes().try_into().expect("2, 6 and 9 characters");
        let check = credit_code_check(first_17).expect("all of the alphabet");
        format!("uscc:{organisation}{check}")
    }
}

#[derive(Clone, Debug)]
pub(super) struct Bureau {
    pub(super) city: City,
    pub(super) dir: PathBuf,
}

impl Bureau {
    pub(super) fn new(root: &Path, city: City) -> Self {
        Self { city, dir: root.join(city.code) }
    }

    pub(super) fn config_file(&self) -> PathBuf {
        self.dir.join("munimentd.toml")
    }

    /// The member's configuration. The file has the paths from when the ledger was created. They are rebased
    /// onto this ledger's directory, so that a copy never runs on the files of its original.
    pub(super) fn config(&self) -> anyhow::Result<Config> {
        let load = |flags: &[String]| Layers::load(Some(&self.config_file()), std::iter::empty(), flags);
        let stored = load(&[])?;

        let data = Path::new(stored.require("data")?);
        let is_as_created = data.ends_with(Path::new(self.city.code).join("data"));
        let (Some(old_root), Some(new_root)) =
            (data.ancestors().nth(2).filter(|_| is_as_created), self.dir.parent())
        else {
            return Config::read(&stored);
        };

        let paths = stored.values().filter(|(key, _)| key.form == Form::Path);
        let moved = paths.filter_map(|(key, value)| {
            let below = Path::new(&value?.0).strip_prefix(old_root).ok()?;
            Some(format!("{}={}", key.name, new_root.join(below).display()))
        });
        Config::read(&load(&moved.collect::<Vec<_>>())?)
    }

    pub(super) fn trust_domain(&self) -> String {
        format!("{}.dev.anhui.example", self.city.code)
    }
}

/// Creates every bureau's CA, certificates and keys, the founding file, and each member's configuration. A
/// bureau beyond the most founders gets an invitation file instead, which they have yet to approve.
pub(super) fn create_ledger_files(root: &Path, bureaus: &[Bureau], suite: Suite) -> anyhow::Result<()> {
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
            code: bureau.city.code.to_owned(),
            region: format!("gbt2260:{}", bureau.city.region),
            official_code: Some(bureau.city.official_code()),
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

        let is_founder = founders.len() < FOUNDERS_MAX;
        founders.extend(is_founder.then(|| keys.join("founder.toml")));
        let roster = if is_founder { founding.clone() } else { joining::invitation_file(bureau) };
        let listen = [client, peer, internal].map(|port| format!("127.0.0.1:{port}"));
        write(&bureau.config_file(), member_config::text(&bureau.dir, &roster, NodeId(node), listen)?)?;
    }

    let arguments =
        FoundingArguments { origin, suite, out: founding, rules: RulesVersion::NEWEST.0, founders };
    assemble(&arguments)?;

    let mut roster = crate::founding::read(&arguments.out)?;
    if let Some(last) = bureaus.get(FOUNDERS_MAX) {
        joining::write_invitation(last, &mut roster)?;
    }
    contexts::write(root, &roster)
}

fn certify(bureau: &Bureau) -> anyhow::Result<()> {
    let Bureau { city, dir } = bureau;
    let (authority, certificate) = Authority::create(&format!("{} (for trying things)", city.name))?;
    write(&dir.join("ca.pem"), certificate)?;
    write(&dir.join("ca.key"), authority.key_pem())?;

    let node = format!("node/{}", city.code);
    let replica = format!("node/{}", SpiffeId::replica(&bureau.trust_domain(), city.code).name);
    let others = [
        ("client", "client/exchange-gateway"),
        ("admin", "admin/operator"),
        ("clerk", "clerk/console"),
        ("reader", "reader/watcher"),
        ("reporter", "reporter/gateway"),
        ("checker", "checker/gateway"),
        ("stamper", "stamper/timestamp"),
    ];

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

/// Finds free ports below the ephemeral range (from 32,768 on Linux), so that no outgoing connection takes
/// one before its member starts.
fn free_ports(count: usize) -> anyhow::Result<Vec<u16>> {
    let mut random = [0; 2];
    getrandom::fill(&mut random).context("cannot get random bytes")?;
    let first = u16::from_be_bytes(random) % PORTS;
    let candidates = (0..PORTS).map(|step| LOWEST_PORT + (first + step) % PORTS);
    let ports: Vec<u16> = candidates.filter(|port| reserve(*port).is_ok()).take(count).collect();
    anyhow::ensure!(ports.len() == count, "cannot find {count} free ports from {LOWEST_PORT} up");
    Ok(ports)
}

/// Leaves a closed connection on an unused port. For a minute, only a server can then bind it, with
/// `SO_REUSEADDR`. This function binds without that, so it takes no port of a member that is about to start.
fn reserve(port: u16) -> io::Result<()> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&address.into())?;
    socket.set_reuse_address(true)?;
    socket.listen(1)?;
    // The side that closes first keeps the port.
    let _client = TcpStream::connect(address)?;
    socket.accept().map(drop)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_chosen_port_is_not_chosen_again_before_its_member_starts() {
        for port in free_ports(3).unwrap() {
            assert_eq!(reserve(port).unwrap_err().kind(), io::ErrorKind::AddrInUse);
            TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("the member can start");
        }
    }

    #[test]
    fn the_port_of_a_server_that_has_just_stopped_is_not_chosen() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let _client = TcpStream::connect(address).unwrap();
        drop((listener.accept().unwrap(), listener));
        assert_eq!(reserve(address.port()).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        TcpListener::bind(address).expect("the server can start again");
    }
}
