//! `munimentd setup issue`.

use std::fs;
use std::net::IpAddr;
use std::path::Path;

use anyhow::{Context as _, anyhow};
use muniment_core::Suite;
use muniment_core::founding::Founder;
use muniment_peer::tls::{Role, SpiffeId, certificates};
use x509_parser::extensions::GeneralName;

use super::authority::Authority;
use super::copy_config::{BACKUP, REPLICA};
use super::{CONFIG, host, open_authority, own_founder, read_small, settings, write};

/// The directory of the further services' certificates.
const CLIENTS: &str = "clients";

/// The holder of the certificates to issue.
#[derive(Clone, Copy)]
pub(super) enum Bearer<'a> {
    /// The member, the first service, the administrator, and all others that have a certificate.
    Bureau,
    /// Another service, by its name. Without a role it keeps the one that it has.
    Service(&'a str, Option<Role>),
    /// The replicas, by their address.
    Replica(&'a str),
    Backup,
}

/// A certificate to issue.
struct Wanted {
    /// Its path in the directory, without the extension.
    file: String,
    role: Role,
    name: String,
    hosts: Vec<String>,
}

impl Wanted {
    fn new(file: &str, role: Role, name: &str, hosts: &[&str]) -> Self {
        let hosts = hosts.iter().map(|host| (*host).to_owned()).collect();
        Self { file: file.to_owned(), role, name: name.to_owned(), hosts }
    }

    /// The names of a certificate in the directory. `None` if there is none.
    fn like(dir: &Path, file: String) -> anyhow::Result<Option<Self>> {
        let path = dir.join(format!("{file}.pem"));
        let read = || {
            let chain = certificates(&path).map_err(|reason| anyhow!(reason))?;
            let SpiffeId { role, name, .. } = SpiffeId::of_certificate(&chain[0])?;
            let (_, certificate) = x509_parser::parse_x509_certificate(&chain[0])?;
            let names = certificate.subject_alternative_name()?.map_or(&[][..], |it| &it.value.general_names);
            anyhow::Ok(Self { file, role, name, hosts: names.iter().filter_map(host_name).collect() })
        };
        let unreadable = || format!("cannot renew {}; remove it, and issue it again", path.display());
        path.exists().then(read).transpose().with_context(unreadable)
    }

    /// Issues it with a new key, and returns what to tell the operator.
    fn issue(
        &self,
        dir: &Path,
        (authority, domain): (&Authority, &str),
        days: u16,
    ) -> anyhow::Result<String> {
        let (file, path) = (&self.file, format!("{}/{}", self.role, self.name));
        let hosts: Vec<&str> = self.hosts.iter().map(String::as_str).collect();
        let issued = authority.issue(&path, &format!("spiffe://{domain}/{path}"), &hosts, Some(days))?;
        let copy = |text: &[u8]| {
            dir.join(format!("issued/{file}-{}.pem", &Suite::Sha256.hash(&[text]).to_string()[..16]))
        };
        let certificate = dir.join(format!("{file}.pem"));
        let previous = read_small(&certificate).ok().map(|text| copy(&text)).filter(|copy| copy.exists());
        write(&copy(issued.certificate.as_bytes()), &issued.certificate)?;
        write(&dir.join(format!("{file}.key")), issued.key)?;
        write(&certificate, issued.certificate)?;
        let previous = previous
            .map(|copy| format!("\n  the previous one stays valid; to revoke it, use {}", copy.display()));
        Ok(format!(
            "issued {}, valid for {days} days, as {path}{}",
            certificate.display(),
            previous.unwrap_or_default()
        ))
    }
}

fn host_name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let address = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            address.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from)).ok().map(|it| it.to_string())
        }
        _ => None,
    }
}

/// The certificates in the directory that are issued only on request.
fn others(dir: &Path) -> anyhow::Result<Vec<Wanted>> {
    let entries = fs::read_dir(dir.join(CLIENTS)).into_iter().flatten().flatten();
    let names = entries.filter_map(|it| Some(it.file_name().to_str()?.strip_suffix(".pem")?.to_owned()));
    let mut files: Vec<String> = names.map(|name| format!("{CLIENTS}/{name}")).collect();
    files.sort_unstable();
    files.extend([REPLICA, BACKUP].map(|name| format!("{name}/{name}")));
    files.into_iter().filter_map(|file| Wanted::like(dir, file).transpose()).collect()
}

/// Issues certificates with new keys, and returns what to tell the operator.
pub(super) fn issue(dir: &Path, bearer: Bearer<'_>, days: u16) -> anyhow::Result<String> {
    let own = own_founder(dir)?;
    let (authority, Founder { code, contact, .. }) = (open_authority(dir, &own)?, own);
    let (member, domain) = (settings(&dir.join(CONFIG))?, contact.trust_domain.as_str());
    let advertised = |key| member.as_ref()?.require(key).ok().filter(|address| !address.is_empty());
    let of_copy = |name: &str, id: SpiffeId, hosts: &[&str]| {
        vec![Wanted::new(&format!("{name}/{name}"), id.role, &id.name, hosts)]
    };
    let wanted = match bearer {
        Bearer::Service(name, role) => {
            let file = format!("{CLIENTS}/{name}");
            let role = match role {
                Some(role) => role,
                None => Wanted::like(dir, file.clone())?.map_or(Role::Client, |it| it.role),
            };
            vec![Wanted::new(&file, role, name, &[])]
        }
        Bearer::Replica(address) => of_copy(REPLICA, SpiffeId::replica(domain, &code), &[host(address)]),
        Bearer::Backup => of_copy(BACKUP, SpiffeId::backup(domain, &code), &[]),
        Bearer::Bureau => {
            let hosts = [
                host(advertised("client.advertise").unwrap_or(&contact.client_address)),
                host(advertised("peer.advertise").unwrap_or(&contact.peer_address)),
            ];
            let first = [
                Wanted::new("node", Role::Node, &code, &hosts),
                Wanted::new("client", Role::Client, "service", &[]),
                Wanted::new("admin", Role::Admin, "operator", &[]),
            ];
            first.into_iter().chain(others(dir)?).collect()
        }
    };
    let lines: anyhow::Result<Vec<String>> =
        wanted.iter().map(|it| it.issue(dir, (&authority, domain), days)).collect();
    Ok(lines?.join("\n"))
}
