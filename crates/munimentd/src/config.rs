//! What the node is told: flag before environment before file before default, key by key.
//!
//! Every key stands once, in [`KEYS`]: its name, its form, its default, what it means. Flags, environment
//! variables, the check of a file, the printed default file and the reference page all follow from that
//! table.

mod copy;
mod keys;
mod layers;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use muniment_core::contact::{ADDRESS_SHAPE, is_address};
use muniment_core::limits::BATCH_BYTES_MAX;
use muniment_core::{BureauNumber, NodeId};
use muniment_peer::Advertised;
use muniment_peer::tls::{AcceptOptions, ListFiles, ListSetting};
use muniment_raft::{Limits, RateLimits, Timings};
use muniment_service::ServiceLimits;

use crate::serve::descriptors;
pub(crate) use copy::{LinkConfig, ReplicaConfig};
#[cfg(test)]
pub(crate) use keys::KEYS;
pub(crate) use keys::{Form, Key};
pub(crate) use layers::{Layers, default_file};

/// Least milliseconds for a call or a handshake: two ways there and back between distant bureaus.
const PATIENCE_MIN_MS: u64 = 500;
/// Least bytes that a member keeps free: it still votes, and writes down what it stopped at, when other
/// programs took the rest.
const RESERVE_BYTES_MIN: u64 = 16 * 1024 * 1024;
/// With a longer one, a leader that is gone would not be missed before its followers report a lost majority.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(4);

/// The node's configuration, checked.
#[derive(Clone, Debug)]
pub(crate) struct Config {
    pub(crate) data: PathBuf,
    pub(crate) founding: PathBuf,
    pub(crate) node: NodeId,
    /// Directory of the node's signing keys.
    pub(crate) keys: PathBuf,
    pub(crate) client: Listener,
    /// Bounds of the clients' port.
    pub(crate) accept: AcceptOptions,
    /// Bounds of what is called there.
    pub(crate) service: ServiceLimits,
    pub(crate) peer: Listener,
    /// Plain, for probes and metrics.
    pub(crate) internal: SocketAddr,
    /// Where peers are reached instead of at the founding file's addresses.
    pub(crate) peer_addresses: BTreeMap<NodeId, String>,
    /// Where this node is reached instead of at the addresses with which it joined.
    pub(crate) advertised: Advertised,
    pub(crate) crls: ListFiles,
    pub(crate) timings: Timings,
    pub(crate) limits: Limits,
    pub(crate) keep_expired: bool,
    pub(crate) log: LogFormat,
}

/// One TLS port.
#[derive(Clone, Debug)]
pub(crate) struct Listener {
    pub(crate) listen: SocketAddr,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

/// How the node writes its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

impl Config {
    /// Reads what the layers say.
    ///
    /// # Errors
    /// Names key, value and where the value comes from.
    pub(crate) fn read(layers: &Layers) -> anyhow::Result<Self> {
        let wide = layers.require("network")? == "wan";
        let config = Self {
            data: layers.require("data")?.into(),
            founding: layers.require("founding")?.into(),
            node: NodeId(layers.parse("node")?),
            keys: layers.require("keys")?.into(),
            client: listener(layers, "client")?,
            accept: accept(layers)?,
            service: service(layers)?,
            peer: listener(layers, "peer")?,
            internal: layers.parse("internal.listen")?,
            peer_addresses: addresses(layers)?,
            advertised: Advertised {
                peer: address(layers, "peer.advertise")?,
                client: address(layers, "client.advertise")?,
            },
            crls: crls(layers)?,
            timings: timings(layers, wide)?,
            limits: limits(layers)?,
            keep_expired: layers.parse("disk.keep_expired")?,
            log: log_format(layers)?,
        };
        config.insist_on_peers()?;
        let ports = config.ports();
        for (at, (name, address)) in ports.iter().enumerate() {
            for (other, taken) in &ports[..at] {
                anyhow::ensure!(
                    !collide(*address, *taken),
                    "{name}.listen and {other}.listen both use port {}; give each its own port",
                    address.port()
                );
            }
        }
        Ok(config)
    }
}

impl Config {
    /// The ports by what they are for.
    pub(crate) const fn ports(&self) -> [(&'static str, SocketAddr); 3] {
        [("client", self.client.listen), ("peer", self.peer.listen), ("internal", self.internal)]
    }

    /// Insists that the others can find this member, and that it looks for each of them in another place.
    fn insist_on_peers(&self) -> anyhow::Result<()> {
        let own = self.peer.listen;
        anyhow::ensure!(
            own.port() != 0,
            "peer.listen = {own}: port 0 changes at each start; set a fixed port so that the other members \
             can connect"
        );
        let is_own = |address: &str| {
            address.parse::<SocketAddr>().is_ok_and(|address| {
                let is_here =
                    address.ip() == own.ip() || own.ip().is_unspecified() && address.ip().is_loopback();
                is_here && address.port() == own.port()
            })
        };
        let mut nodes = BTreeMap::new();
        for (node, address) in self.peer_addresses.iter().filter(|(node, _)| **node != self.node) {
            anyhow::ensure!(
                !is_own(address),
                "peer.addresses: {address} of node {node} is this member's own port, peer.listen"
            );
            if let Some(other) = nodes.insert(address, node) {
                anyhow::bail!("peer.addresses: nodes {other} and {node} have the same address, {address}");
            }
        }
        Ok(())
    }

    /// Insists that this machine has the addresses of all ports, lets this user open them, and allows as many
    /// connections. The member may run, and use its `own` ones.
    ///
    /// # Errors
    /// Names the key, and what the machine answers.
    pub(crate) fn insist_on_machine(&self, own: &[SocketAddr]) -> anyhow::Result<()> {
        for (name, address) in self.ports() {
            let is_own = || own.iter().any(|own| collide(*own, address));
            match TcpListener::bind(address) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse && is_own() => {}
                done => drop(done.with_context(|| format!("cannot listen on {name}.listen = {address}"))?),
            }
        }
        descriptors::raise();
        descriptors::insist_on(&self.accept)
    }
}

/// Whether two listeners can't both have their address. Port 0 is any free one.
fn collide(one: SocketAddr, other: SocketAddr) -> bool {
    let is_same_host = one.ip() == other.ip() || one.ip().is_unspecified() || other.ip().is_unspecified();
    one.port() == other.port() && one.port() != 0 && is_same_host
}

fn listener(layers: &Layers, name: &str) -> anyhow::Result<Listener> {
    Ok(Listener {
        listen: layers.parse(&format!("{name}.listen"))?,
        certificate: layers.require(&format!("{name}.certificate"))?.into(),
        key: layers.require(&format!("{name}.key"))?.into(),
    })
}

fn log_format(layers: &Layers) -> anyhow::Result<LogFormat> {
    Ok(if layers.require("log.format")? == "json" { LogFormat::Json } else { LogFormat::Text })
}

/// An address that can be dialled, or an empty one.
fn address(layers: &Layers, key: &str) -> anyhow::Result<String> {
    let address = layers.require(key)?;
    let is_unspecified = address.parse().is_ok_and(|address: SocketAddr| address.ip().is_unspecified());
    anyhow::ensure!(
        address.is_empty() || is_address(address) && !is_unspecified,
        "{key} = {address}: {ADDRESS_SHAPE}, to which others can connect"
    );
    Ok(address.to_owned())
}

fn timings(layers: &Layers, wide: bool) -> anyhow::Result<Timings> {
    let base = if wide { Timings::wan() } else { Timings::lan() };
    let millis = |key| at_least_one(layers, key).map(Duration::from_millis);
    let election_min = match layers.parse("election_timeout_ms")? {
        0 => base.election_min,
        given => Duration::from_millis(given),
    };
    anyhow::ensure!(
        (base.election_min..=ELECTION_TIMEOUT_MAX).contains(&election_min),
        "election_timeout_ms = {}: with this `network` it must be between {} and {}, or 0 for the minimum",
        election_min.as_millis(),
        base.election_min.as_millis(),
        ELECTION_TIMEOUT_MAX.as_millis()
    );
    Ok(Timings {
        election_min,
        election_max: election_min * 5 / 4,
        submit: patience(layers, "submit_timeout_ms")?,
        seal_interval: millis("seal_interval_ms")?,
        seal_interval_min: millis("seal_interval_min_ms")?,
        ..base
    })
}

fn limits(layers: &Layers) -> anyhow::Result<Limits> {
    let default = Limits::default();
    let log_segment_bytes: u64 = layers.parse("disk.log_segment_bytes")?;
    // The largest entry goes into one, with what begins it.
    let (least, most) = (2 * BATCH_BYTES_MAX as u64, u64::from(u32::MAX));
    anyhow::ensure!(
        (least..=most).contains(&log_segment_bytes),
        "disk.log_segment_bytes = {log_segment_bytes}: must be between {least} and {most}"
    );
    let disk_reserve_bytes: u64 = layers.parse("disk.reserve_bytes")?;
    anyhow::ensure!(
        disk_reserve_bytes >= RESERVE_BYTES_MIN,
        "disk.reserve_bytes = {disk_reserve_bytes}: must be at least {RESERVE_BYTES_MIN}, so that a member \
         can stop cleanly on a full disk"
    );
    let log_keep_bytes: u64 = layers.parse("disk.log_keep_bytes")?;
    // The log goes only where both a dump of the state and a derived point stand for what it said.
    let between = log_keep_bytes.max(log_segment_bytes);
    Ok(Limits {
        disk_reserve_bytes,
        log_segment_bytes,
        log_keep_bytes,
        short_log_bytes: layers.parse("disk.short_log_bytes")?,
        spill_bytes: spill_bytes(layers)?,
        world_dump_bytes: default.world_dump_bytes.min(between),
        derived_bytes: default.derived_bytes.min(between),
        bureau_rates: RateLimits {
            records_per_second: at_least_one(layers, "rate.records_per_second")?,
            bytes_per_second: at_least_one(layers, "rate.bytes_per_second")?,
            ..RateLimits::default()
        },
        ..default
    })
}

fn spill_bytes(layers: &Layers) -> anyhow::Result<u64> {
    const LEAST: u64 = 4_096;
    let bytes = layers.parse("state.spill_bytes")?;
    anyhow::ensure!(bytes >= LEAST, "state.spill_bytes = {bytes}: must be at least {LEAST}");
    Ok(bytes)
}

fn accept(layers: &Layers) -> anyhow::Result<AcceptOptions> {
    Ok(AcceptOptions {
        handshake_timeout: patience(layers, "client.handshake_timeout_ms")?,
        handshakes_max: at_least_one(layers, "client.handshakes_max")?,
        connections_max: at_least_one(layers, "client.connections_max")?,
        connections_per_bureau_max: at_least_one(layers, "client.connections_per_bureau_max")?,
        anonymous_connections_max: layers.parse("client.anonymous_connections_max")?,
        ..AcceptOptions::default()
    })
}

fn service(layers: &Layers) -> anyhow::Result<ServiceLimits> {
    Ok(ServiceLimits {
        rates: limits(layers)?.bureau_rates,
        watches_per_bureau_max: at_least_one(layers, "client.watches_per_bureau_max")?,
        submit_streams_per_bureau_max: at_least_one(layers, "client.submit_streams_per_bureau_max")?,
        reads_per_second: at_least_one(layers, "client.reads_per_second")?,
        ready_without_member: Some(Duration::from_millis(layers.parse("member.absence_max_ms")?))
            .filter(|limit| !limit.is_zero()),
        ..ServiceLimits::default()
    })
}

/// How long something may take that goes over the network.
fn patience(layers: &Layers, key: &str) -> anyhow::Result<Duration> {
    let millis = layers.parse(key)?;
    anyhow::ensure!(millis >= PATIENCE_MIN_MS, "{key} = {millis}: must be at least {PATIENCE_MIN_MS}");
    Ok(Duration::from_millis(millis))
}

fn at_least_one<T: TryFrom<u64>>(layers: &Layers, key: &str) -> anyhow::Result<T> {
    let value = layers.parse::<u64>(key)?;
    anyhow::ensure!(value > 0, "{key} = 0{}: must be at least 1", layers.whence(key));
    T::try_from(value).ok().with_context(|| format!("{key} = {value} is too large"))
}

fn addresses(layers: &Layers) -> anyhow::Result<BTreeMap<NodeId, String>> {
    let mut addresses = BTreeMap::new();
    for (node, address) in pairs(layers, "peer.addresses")? {
        let node = node.parse().with_context(|| format!("peer.addresses: {node:?} is not a node ID"))?;
        let whence = layers.whence("peer.addresses");
        anyhow::ensure!(
            is_address(address),
            "peer.addresses: {address:?} of node {node}{whence}: {ADDRESS_SHAPE}"
        );
        addresses.insert(NodeId(node), address.to_owned());
    }
    Ok(addresses)
}

/// The files of revocation lists. A running node follows the configuration file, unless something overrides
/// it.
///
/// # Errors
/// If a bureau's number is none.
pub(crate) fn crls(layers: &Layers) -> anyhow::Result<ListFiles> {
    let read = |file: &Path| {
        let files = Layers::load(Some(file), std::iter::empty(), &[]).and_then(|layers| crls(&layers));
        files.map_err(|error| crate::describe(&error))
    };
    // A pipe cannot be read again.
    let file = layers.deciding_file("crls").filter(|file| file.is_file());
    let setting = file.map(|file| ListSetting { file: file.to_owned(), read });
    let mut files = ListFiles { setting, ..ListFiles::default() };
    for item in list(layers.require("crls")?) {
        let Some((bureau, file)) = item.split_once('=') else {
            files.directories.push(item.into());
            continue;
        };
        let bureau = bureau.parse().with_context(|| format!("crls: {bureau:?} is not a bureau number"))?;
        files.by_bureau.entry(BureauNumber(bureau)).or_default().push(file.into());
    }
    Ok(files)
}

/// `name=value` pairs.
fn pairs<'a>(layers: &'a Layers, key: &str) -> anyhow::Result<Vec<(&'a str, &'a str)>> {
    let pair = |text: &'a str| {
        text.split_once('=')
            .with_context(|| format!("{key}: {text:?} is not <number>=<value>{}", layers.whence(key)))
    };
    list(layers.require(key)?).map(pair).collect()
}

fn list(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty())
}

#[cfg(test)]
mod tests {

    use super::*;

    fn read(key: &str, value: &str) -> anyhow::Result<Config> {
        let required = ["data", "founding", "keys", "client.certificate", "client.key", "peer.certificate"];
        let required = required.map(|key| format!("{key}=some/path")).into_iter();
        let rest = ["node=1".to_owned(), "peer.key=some/path".to_owned(), format!("{key}={value}")];
        Config::read(&Layers::load(None, std::iter::empty(), &required.chain(rest).collect::<Vec<_>>())?)
    }

    #[test]
    fn two_listeners_on_one_port_are_refused_before_the_second_fails_to_open() {
        read("client.listen", "127.0.0.1:7444").expect_err("the peer port's, on all addresses");
        let told = read("peer.listen", "0.0.0.0:7443").expect_err("the client port's").to_string();
        assert!(told.starts_with("peer.listen and client.listen both use port 7443"), "{told}");
        read("client.listen", "127.0.0.1:0").expect("any free port");
    }

    #[test]
    fn an_address_that_nobody_can_dial_is_refused() {
        for address in ["", "host name:1", "host", "127.0.0.1:99999", "https://127.0.0.1:7444"] {
            let told = read("peer.addresses", &format!("2={address}")).expect_err("it is none").to_string();
            assert!(told.contains("node 2") && told.contains("host:port"), "{told}");
        }
        read("peer.addresses", "2=[2001:db8::1]:7444,3=node.hefei.example:7444").expect("they hold");
        read("peer.addresses", "2=10.0.0.2:7444,3=10.0.0.3:7444")
            .expect("other machines have such a port, too");
        let told = read("peer.addresses", "2=127.0.0.1:7444").expect_err("its own").to_string();
        assert!(told.contains("of node 2 is this member's own port"), "{told}");
        let told = read("peer.addresses", "2=a:1,3=a:1").expect_err("one for two").to_string();
        assert!(told.contains("nodes 2 and 3 have the same address, a:1"), "{told}");
        let told = read("peer.listen", "0.0.0.0:0").expect_err("nobody finds it").to_string();
        assert!(told.contains("port 0 changes at each start"), "{told}");
    }

    #[test]
    fn the_election_time_out_is_that_of_the_network_or_a_longer_one() {
        let election = |timings: Timings| (timings.election_min, timings.election_max);
        let of = |key, value| election(read(key, value).expect("it holds").timings);
        assert_eq!(of("network", "lan"), election(Timings::lan()));
        assert_eq!(of("network", "wan"), election(Timings::wan()));
        assert_eq!(of("election_timeout_ms", "4000"), (Duration::from_secs(4), Duration::from_secs(5)));
        for value in ["399", "4001"] {
            let told = read("election_timeout_ms", value).expect_err("out of bounds").to_string();
            assert!(told.contains("between 400 and 4000"), "{told}");
        }
    }

    #[test]
    fn the_log_that_a_leader_keeps_for_an_absent_member_can_be_set() {
        assert_eq!(read("disk.short_log_bytes", "7").expect("it holds").limits.short_log_bytes, 7);
        let default = read("node", "1").expect("defaults hold").limits.short_log_bytes;
        assert_eq!(default, Limits::default().short_log_bytes, "the library's own");
    }

    #[test]
    fn expired_reports_are_kept_only_on_request() {
        assert!(!read("node", "1").expect("the defaults are valid").keep_expired);
        assert!(read("disk.keep_expired", "true").expect("it is valid").keep_expired);

        let error = read("disk.keep_expired", "yes").expect_err("it is no boolean").to_string();
        assert!(error.contains("true or false"), "{error}");
    }

    #[test]
    fn bounds_of_the_clients_port_are_read_and_none_of_them_may_close_it() {
        let config = read("client.connections_max", "7").expect("it holds");
        let accept =
            AcceptOptions { connections_max: 7, anonymous_connections_max: 0, ..config.accept.clone() };
        assert_eq!(config.accept, accept);
        let defaults = AcceptOptions { anonymous_connections_max: 0, ..AcceptOptions::default() };
        let of_defaults = read("node", "1").expect("defaults hold");
        assert_eq!(of_defaults.accept, defaults, "the library's own");
        assert_eq!(of_defaults.service, ServiceLimits::default(), "the library's own");
        let of = |key: &str| read(&format!("client.{key}"), "7").expect("it holds").service;
        assert_eq!(of("watches_per_bureau_max").watches_per_bureau_max, 7);
        assert_eq!(of("submit_streams_per_bureau_max").submit_streams_per_bureau_max, 7);
        assert_eq!(of("reads_per_second").reads_per_second, 7);
        let bounds = [
            "handshakes_max",
            "connections_max",
            "connections_per_bureau_max",
            "watches_per_bureau_max",
            "submit_streams_per_bureau_max",
            "reads_per_second",
        ];
        for key in bounds.map(|bound| format!("client.{bound}")) {
            let told = format!("{:#}", read(&key, "0").expect_err("it would let nobody in"));
            assert!(told.contains(&key) && told.contains("at least 1"), "{told}");
        }
    }
}
