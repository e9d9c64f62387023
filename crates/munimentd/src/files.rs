//! Loads and checks a member's files before any port is opened or anything is written. The checks are as
//! strict as the other members' will be.

use std::fs;
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{self, Path};
use std::sync::Arc;

use anyhow::Context as _;
use muniment_core::BureauNumber;
use muniment_core::founding::Founder;
use muniment_core::roster::{Roster, Standing};
use muniment_peer::ListStore;
use muniment_peer::tls::{Credentials, ExpectedIdentity, Purpose, SpiffeId, Trust, out_of_date};
use muniment_raft::{Limits, NodeKeys, stored_roster};
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk as _;
use rustls_pki_types::UnixTime;

use crate::config::{Config, Listener};
use crate::{access, founding, secrets};

/// The contents of the files that a configuration names, except the data directory.
pub(crate) struct Files {
    /// The configured file, with the later members that the data directory has stored.
    pub(crate) roster: Roster,
    pub(crate) keys: NodeKeys,
    pub(crate) trust: Arc<Trust>,
    /// The certificate for services.
    pub(crate) client: Arc<Credentials>,
    /// The certificate for other members.
    pub(crate) peer: Arc<Credentials>,
}

impl Files {
    pub(crate) fn read(config: &Config) -> anyhow::Result<Self> {
        let Config { client, peer, .. } = config;
        let single = [&config.founding, &client.certificate, &client.key, &peer.certificate, &peer.key];
        let single = single.into_iter().chain(config.crls.paths());
        let keys = secrets::NAMES.map(|name| (config.keys.join(name), &config.keys));
        access::check_readable(keys.into_iter().chain(single.map(|file| (file.clone(), file))))?;

        let mut roster = founding::read(&config.founding)?;
        roster.drop_open_invitations(Some(config.node));
        // What is wrong with the data directory is reported when that is opened.
        let roster = stored_roster(roster.clone(), &FileDisk, &config.data).unwrap_or(roster);

        let (founding, founder) = (roster.founding(), founding::node_of(&roster, config.node)?);
        if roster.standing(config.node) == Some(Standing::Removed) {
            anyhow::bail!("{}", muniment_raft::removal_notice(&roster, config.node));
        }
        check_peer_addresses(config, &roster)?;

        let keys = secrets::load(&config.keys, &founding.origin, &founder.code, founding.suite)?;
        secrets::check_keys(&keys, founder)?;

        let trust = Trust::with_lists(&roster, &config.crls)?;
        ListStore::open(&config.data).restore(&trust);
        // Check the peer port first, so that the error for a shared certificate lists all required usages.
        let peer = credentials(&config.peer, &trust, founder, &[Purpose::Server, Purpose::Client])?;
        let client = credentials(&config.client, &trust, founder, &[Purpose::Server])?;

        Ok(Self { roster, keys, trust, client, peer })
    }

    /// Warnings about problems that do not prevent a start.
    pub(crate) fn remarks(&self, config: &Config) -> Vec<String> {
        let remark = |founder: &Founder| {
            let what = out_of_date(&founder.contact.ca_certificate)?;
            Some(format!(
                "the CA certificate of bureau {} in the founding file is outside its validity period: \
                 {what}. Members still accept certificates issued under it; third-party clients may refuse \
                 them",
                founder.code
            ))
        };

        let members = self.roster.members().node_ids().filter_map(|node| self.roster.node(node));

        let unreachable = self.roster.node(config.node).into_iter().flat_map(|own| {
            let (advertised, contact) = (&config.advertised, &own.contact);
            let peer =
                address_mismatch("peer", config.peer.listen, [&advertised.peer, &contact.peer_address]);
            let client = address_mismatch(
                "client",
                config.client.listen,
                [&advertised.client, &contact.client_address],
            );
            peer.into_iter().chain(client)
        });

        members
            .filter_map(remark)
            .chain(list_remarks(&self.trust))
            .chain(unreachable)
            .chain(low_space(config))
            .collect()
    }
}

/// What an operator should know about revocation lists that do not prevent a start.
pub(crate) fn list_remarks(trust: &Trust) -> Vec<String> {
    list_remarks_of(trust, None)
}

/// Like [`list_remarks`]. If `only` names a bureau, the other bureaus' lists may have expired.
fn list_remarks_of(trust: &Trust, only: Option<BureauNumber>) -> Vec<String> {
    let now = UnixTime::now().as_secs();
    let terms = trust.revocation_validities().into_iter();
    let terms = terms.filter(|(bureau, _)| only.is_none_or(|only| only == *bureau));
    let expired = terms.filter(|(_, term)| u64::try_from(term.end).is_ok_and(|end| end < now));
    let expired = expired.map(|(bureau, _)| {
        format!(
            "a revocation list of bureau {bureau} has expired, so certificates of its CA are refused until \
             a newer one is fetched; put one in `crls`, or remove the list if that CA is retired"
        )
    });
    trust.revocation_remarks().into_iter().chain(expired).collect()
}

/// Prints [`list_remarks_of`] to standard error, for commands that have no log.
pub(crate) fn warn_of_lists(trust: &Trust, only: Option<BureauNumber>) {
    for remark in list_remarks_of(trust, only) {
        drop(writeln!(io::stderr(), "munimentd: warning: {remark}"));
    }
}

/// A warning if a listener does not match the address at which it is called, which works only with a proxy.
fn address_mismatch(port: &str, listen: SocketAddr, [advertised, first]: [&str; 2]) -> Option<String> {
    let address = if advertised.is_empty() { first } else { advertised };
    let is_same_port = listen.port() == 0 || address.ends_with(&format!(":{}", listen.port()));
    let other_port = (!is_same_port).then(|| {
        format!(
            "{port}.listen = {listen}, but this member is called at {address}; use that port or set \
             {port}.advertise, unless a proxy maps one port to the other"
        )
    });
    family_mismatch(port, listen, address).or(other_port)
}

fn family_mismatch(port: &str, listen: SocketAddr, address: &str) -> Option<String> {
    let reached: SocketAddr = address.parse().ok()?;
    let takes_both = listen.is_ipv6() && listen.ip().is_unspecified();
    (reached.is_ipv6() != listen.is_ipv6() && !takes_both).then(|| {
        let version = |address: SocketAddr| if address.is_ipv6() { "IPv6" } else { "IPv4" };
        format!(
            "{port}.listen = {listen} accepts only {}, but this member is called at the {} address {address}; \
             set {port}.listen = \"[::]:{}\", unless a proxy translates",
            version(listen),
            version(reached),
            listen.port()
        )
    })
}

/// Checks that `peer.addresses` names only members. It must not give a node the roster address of another
/// member that has no override, or swap the addresses of two members.
fn check_peer_addresses(config: &Config, roster: &Roster) -> anyhow::Result<()> {
    for (node, address) in &config.peer_addresses {
        let founder = founding::node_of(roster, *node).context("peer.addresses")?;
        let is_taken = |other: &&Founder| {
            let now = config.peer_addresses.get(&other.node_id);
            other.node_id != *node
                && other.contact.peer_address == *address
                && now.is_none_or(|now| *now == founder.contact.peer_address)
        };

        if let Some(other) = roster.members().node_ids().filter_map(|id| roster.node(id)).find(is_taken) {
            anyhow::bail!(
                "peer.addresses: {address} of node {node} is the address of node {} in the founding file",
                other.node_id
            );
        }
    }

    Ok(())
}

/// Checks that the data disk can hold the reserve and two log segments, and has room for the current segment.
pub(crate) fn check_disk(config: &Config) -> anyhow::Result<()> {
    let Limits { disk_reserve_bytes: reserve, log_segment_bytes: segment, .. } = config.limits;
    let data = path::absolute(&config.data)?;
    // The directory may not exist yet.
    let Some(disk) = data.ancestors().find_map(|dir| rustix::fs::statvfs(dir).ok()) else { return Ok(()) };

    // Exclude the blocks reserved for root.
    let usable = disk.f_blocks.saturating_sub(disk.f_bfree.saturating_sub(disk.f_bavail));
    let (size, needed) = (usable.saturating_mul(disk.f_frsize), reserve.saturating_add(2 * segment));
    anyhow::ensure!(
        size >= needed,
        "{} is on a disk of {size} bytes, but a member needs {needed}: disk.reserve_bytes = {reserve}, plus \
         two log segments of disk.log_segment_bytes = {segment}; use a larger disk, or lower these values",
        data.display()
    );

    let available = disk.f_bavail.saturating_mul(disk.f_frsize);
    let missing = segment.saturating_sub(allocated(&data.join("raft")));
    anyhow::ensure!(
        !data.exists() || available >= missing,
        "{} has {available} bytes free, and the Raft log needs {missing} more before the member can start; \
         free some space",
        data.display()
    );

    Ok(())
}

/// The bytes allocated to the newest Raft log segment, written or not; 0 if there is none.
fn allocated(log: &Path) -> u64 {
    let files = fs::read_dir(log).into_iter().flatten().flatten().map(|file| file.path());
    let newest = files.filter(|file| file.extension().is_some_and(|extension| extension == "log")).max();
    newest.and_then(|file| fs::metadata(file).ok()).map_or(0, |file| file.blocks() * 512)
}

/// A warning if the disk has less free space than the reserve. `None` if the directory does not exist yet.
fn low_space(config: &Config) -> Option<String> {
    let available = FileDisk.available_bytes(&config.data).ok()?;
    let reserve = config.limits.disk_reserve_bytes;
    (available < reserve).then(|| {
        format!(
            "{} has {available} bytes free, below disk.reserve_bytes = {reserve}; the member accepts no \
             records until space is freed",
            config.data.display()
        )
    })
}

fn credentials(
    listener: &Listener,
    trust: &Arc<Trust>,
    founder: &Founder,
    purposes: &'static [Purpose],
) -> anyhow::Result<Arc<Credentials>> {
    let id = SpiffeId::node(&founder.contact.trust_domain, &founder.code);
    let holder = ExpectedIdentity { trust: Arc::clone(trust), id, purposes };
    Ok(Credentials::load_for(&listener.certificate, &listener.key, Some(holder))?)
}
