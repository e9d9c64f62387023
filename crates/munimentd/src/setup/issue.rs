//! `munimentd setup issue`.

use std::fs;
use std::net::IpAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use muniment_core::founding::Founder;
use muniment_core::{ActsFor, Suite};
use muniment_io::shell::quote;
use muniment_peer::tls::{Role, SpiffeId, certificates};
use x509_parser::extensions::GeneralName;
use x509_parser::time::ASN1Time;

use super::authority::{Issued, Subject};
use super::copy_config::{BACKUP, REPLICA};
use super::scope::{self, ScopeChoice};
use super::{
    CONFIG, DAYS, authority_name, bound_keys, files_in, host, open_authority, own_founder, read_small,
    requests, revoke, settings, write,
};

/// The directory of the further services' certificates.
pub(super) const CLIENTS: &str = "clients";

/// The holder of the certificates to issue.
#[derive(Clone, Copy)]
pub(super) enum Bearer<'a> {
    /// The member, the first service, the administrator, and all others that have a certificate, unless that is
    /// revoked.
    Bureau,
    /// The holders of these certificate files in the directory.
    Named(&'a [PathBuf]),
    /// Another service, by its name. It keeps the role and the scope that are not chosen.
    Service(&'a str, Option<Role>, &'a ScopeChoice),
    /// The replicas, by their address.
    Replica(&'a str),
    Backup,
}

/// A certificate to issue.
#[derive(PartialEq)]
pub(super) struct Wanted {
    /// Its path in the directory, without the extension.
    pub(super) file: String,
    role: Role,
    pub(super) name: String,
    acts_for: Option<ActsFor>,
    hosts: Vec<String>,
}

impl Wanted {
    fn new(file: &str, role: Role, name: &str, hosts: &[&str]) -> Self {
        let hosts = hosts.iter().map(|host| (*host).to_owned()).collect();
        Self { file: file.to_owned(), role, name: name.to_owned(), acts_for: None, hosts }
    }

    pub(super) fn service(name: &str, role: Role, hosts: &[&str]) -> Self {
        Self::new(&format!("{CLIENTS}/{name}"), role, name, hosts)
    }

    pub(super) fn acting_for(self, acts_for: Option<ActsFor>) -> Self {
        Self { acts_for, ..self }
    }

    pub(super) fn replica(own: &Founder, address: &str) -> Self {
        let id = SpiffeId::replica(&own.contact.trust_domain, &own.code);
        Self::new(&format!("{REPLICA}/{REPLICA}"), id.role, &id.name, &[host(address)])
    }

    pub(super) fn backup(own: &Founder) -> Self {
        let id = SpiffeId::backup(&own.contact.trust_domain, &own.code);
        Self::new(&format!("{BACKUP}/{BACKUP}"), id.role, &id.name, &[])
    }

    /// Whether the directory has it, with this role, this scope and these hosts, and unexpired.
    fn is_usable(&self, dir: &Path) -> anyhow::Result<bool> {
        let Some(found) = Self::like(dir, self.file.clone())? else { return Ok(false) };
        let has_rights = found.role == self.role && found.acts_for == self.acts_for;
        let has_hosts = self.hosts.iter().all(|host| found.hosts.contains(host));
        Ok(has_rights && has_hosts && validity(&dir.join(format!("{}.pem", self.file)))?.end > now())
    }

    /// The names of a certificate in the directory. `None` if there is none.
    fn like(dir: &Path, file: String) -> anyhow::Result<Option<Self>> {
        let path = dir.join(format!("{file}.pem"));
        let read = || {
            let chain = certificates(&path).map_err(|reason| anyhow!(reason))?;
            let SpiffeId { role, name, acts_for, .. } = SpiffeId::of_certificate(&chain[0])?;
            let (_, certificate) = x509_parser::parse_x509_certificate(&chain[0])?;
            let names = certificate
                .subject_alternative_name()?
                .map_or(&[][..], |extension| &extension.value.general_names);
            anyhow::Ok(Self {
                file,
                role,
                name,
                acts_for,
                hosts: names.iter().filter_map(host_name).collect(),
            })
        };
        let unreadable = || format!("cannot renew {}; remove it, and issue it again", path.display());
        path.exists().then(read).transpose().with_context(unreadable)
    }

    /// Issues or requests it with a new key, and returns what to tell the operator.
    fn issue(&self, dir: &Path, own: &Founder, days: u16) -> anyhow::Result<String> {
        let file = &self.file;
        let name = &format!("{}/{}", self.role, self.name);
        let id = &self.id(own).to_string();
        let hosts = &self.hosts.iter().map(String::as_str).collect::<Vec<_>>();
        if has_own_ca(dir, own) {
            return requests::create(dir, file, &Subject { name, id, hosts });
        }

        let previous = keep(dir, file, open_authority(dir, own)?.issue(name, id, hosts, Some(days))?)?;
        let certificate = dir.join(format!("{file}.pem"));
        let scope = self.acts_for.as_ref().map(|scope| format!(" for {scope}")).unwrap_or_default();
        Ok(format!("issued {}, valid for {days} days, as {name}{scope}{previous}", certificate.display()))
    }

    fn id(&self, own: &Founder) -> SpiffeId {
        SpiffeId {
            trust_domain: own.contact.trust_domain.clone(),
            role: self.role,
            name: self.name.clone(),
            acts_for: self.acts_for.clone(),
        }
    }
}

/// Whether the bureau's CA is not one that `setup` created, and its key is elsewhere.
pub(crate) fn has_own_ca(dir: &Path, own: &Founder) -> bool {
    let name = format!("CN={}", authority_name(&own.code));
    let ca = x509_parser::parse_x509_certificate(&own.contact.ca_certificate);
    !dir.join("ca.key").exists() && ca.is_ok_and(|(_, ca)| ca.subject().to_string() != name)
}

/// Stores a certificate with its key, and a copy by which to revoke it. Returns a remark on the previous one.
pub(super) fn keep(dir: &Path, file: &str, issued: Issued) -> anyhow::Result<String> {
    let copy = |text: &[u8]| {
        dir.join(format!("issued/{file}-{}.pem", &Suite::Sha256.hash(&[text]).to_string()[..16]))
    };
    let certificate = dir.join(format!("{file}.pem"));

    // One that was installed by hand has no copy yet, and stays valid too.
    let previous_text = read_small(&certificate).ok().and_then(|text| String::from_utf8(text).ok());
    let previous = previous_text.as_ref().map(|text| copy(text.as_bytes()));
    if let Some((previous, text)) = previous.as_ref().filter(|copy| !copy.exists()).zip(previous_text) {
        write(previous, &text)?;
    }

    let own = own_founder(dir)?;
    let is_revoked = revoke::is_revoked(dir, &own, file);

    let successor = copy(issued.certificate.as_bytes());
    write(&successor, &issued.certificate)?;
    let warning = bound_keys::renewal_warning(dir, file, &successor).unwrap_or_default();

    write(&dir.join(format!("{file}.key")), issued.key)?;
    write(&certificate, issued.certificate)?;

    let wider = scope::wider_copies(dir, &own, file)?;
    if !wider.is_empty() && dir.join("ca.key").exists() {
        let list = revoke::run(dir, &wider, DAYS)?;
        return Ok(format!("\n  revoked the earlier ones with a wider scope{warning}\n{list}"));
    }
    if !wider.is_empty() {
        let remedy = scope::how_to_revoke(dir, &wider);
        return Ok(format!("\n  EARLIER ONES WITH A WIDER SCOPE STAY VALID; {remedy}{warning}"));
    }

    let remark =
        |copy: PathBuf| format!("\n  the previous one stays valid; to revoke it, use {}", copy.display());
    Ok(previous.filter(|_| !is_revoked).map(remark).unwrap_or_default() + &warning)
}

pub(crate) fn now() -> i64 {
    ASN1Time::now().timestamp()
}

/// When a file's first certificate is valid, in seconds since 1970.
pub(crate) fn validity(file: &Path) -> anyhow::Result<Range<i64>> {
    let chain = certificates(file).map_err(|reason| anyhow!("{}: {reason}", file.display()))?;
    let (_, certificate) = x509_parser::parse_x509_certificate(&chain[0])?;
    Ok(certificate.validity().not_before.timestamp()..certificate.validity().not_after.timestamp())
}

/// Whether less than a third of a validity is left.
pub(crate) fn is_due(validity: &Range<i64>) -> bool {
    validity.end - now() < (validity.end - validity.start) / 3
}

fn host_name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let address = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            address.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from)).ok().map(|ip| ip.to_string())
        }
        _ => None,
    }
}

/// All certificates that the directory has or must have, without their extensions.
pub(crate) fn files(dir: &Path) -> anyhow::Result<Vec<String>> {
    Ok(of_bureau(dir, &own_founder(dir)?)?.into_iter().map(|wanted| wanted.file).collect())
}

fn of_bureau(dir: &Path, Founder { code, contact, .. }: &Founder) -> anyhow::Result<Vec<Wanted>> {
    let member = settings(&dir.join(CONFIG))?;
    let advertised = |key| member.as_ref()?.require(key).ok().filter(|address| !address.is_empty());
    let hosts = [
        host(advertised("client.advertise").unwrap_or(&contact.client_address)),
        host(advertised("peer.advertise").unwrap_or(&contact.peer_address)),
    ];
    let first = [
        Wanted::new("node", Role::Node, code, &hosts),
        Wanted::new("client", Role::Client, "service", &[]),
        Wanted::new("admin", Role::Admin, "operator", &[]),
    ];
    Ok(first.into_iter().chain(others(dir)?).collect())
}

/// The certificates in the directory that are issued only on request.
fn others(dir: &Path) -> anyhow::Result<Vec<Wanted>> {
    let entries = fs::read_dir(dir.join(CLIENTS)).into_iter().flatten().flatten();
    let names =
        entries.filter_map(|entry| Some(entry.file_name().to_str()?.strip_suffix(".pem")?.to_owned()));
    let mut files: Vec<String> = names.map(|name| format!("{CLIENTS}/{name}")).collect();
    files.sort_unstable();
    files.extend([REPLICA, BACKUP].map(|name| format!("{name}/{name}")));
    files.into_iter().filter_map(|file| Wanted::like(dir, file).transpose()).collect()
}

/// Issues certificates with new keys, and returns what to tell the operator. If the bureau's own CA has
/// answered requests, it only takes those certificates.
pub(super) fn issue(dir: &Path, bearer: Bearer<'_>, days: u16) -> anyhow::Result<String> {
    let own = own_founder(dir)?;
    let taken = requests::take_signed(dir, &own)?;
    if !taken.is_empty() {
        return Ok(taken.join("\n"));
    }

    let wanted = match bearer {
        Bearer::Service(name, role, scope) => vec![of_service(dir, &own, name, role, scope)?],
        Bearer::Replica(address) => vec![Wanted::replica(&own, address)],
        Bearer::Backup => vec![Wanted::backup(&own)],
        Bearer::Named(files) => {
            files.iter().map(|file| of_file(dir, &own, file)).collect::<Result<_, _>>()?
        }
        Bearer::Bureau => of_bureau(dir, &own)?,
    };

    let mut lines = Vec::new();
    for wanted in wanted {
        let is_skipped = matches!(bearer, Bearer::Bureau) && revoke::is_revoked(dir, &own, &wanted.file);
        lines.push(if is_skipped {
            not_renewed(dir, &wanted.file)
        } else {
            wanted.issue(dir, &own, days)?
        });
    }
    Ok(lines.join("\n"))
}

fn of_service(
    dir: &Path,
    own: &Founder,
    name: &str,
    role: Option<Role>,
    scope: &ScopeChoice,
) -> anyhow::Result<Wanted> {
    let known = match Wanted::like(dir, format!("{CLIENTS}/{name}")) {
        // An unreadable certificate is replaced by a new one.
        Err(_) if role.is_some() => None,
        known => known?,
    };

    let role = role.or(known.as_ref().map(|known| known.role)).context(
        "a new certificate needs --role; choose the narrowest in docs/operate/certificates.md that does its job. The \
         role client can also grant and revoke",
    )?;
    let acts_for = scope.resolve(role, known.as_ref().map(|known| known.id(own)))?;

    let hosts = known.map(|known| known.hosts).unwrap_or_default();
    Ok(Wanted { acts_for, hosts, ..Wanted::service(name, role, &[]) })
}

fn of_file(dir: &Path, own: &Founder, file: &Path) -> anyhow::Result<Wanted> {
    let named = fs::canonicalize(file).with_context(|| format!("cannot read {}", file.display()))?;
    let is_named = |wanted: &Wanted| {
        fs::canonicalize(dir.join(format!("{}.pem", wanted.file))).is_ok_and(|found| found == named)
    };

    of_bureau(dir, own)?.into_iter().find(is_named).with_context(|| {
        let example = dir.join("client.pem");
        format!(
            "{} is none of the certificates in use; name one such as {}",
            file.display(),
            example.display()
        )
    })
}

/// What to do about a revoked certificate that is still in the directory.
pub(crate) fn after_revocation(dir: &Path, file: &str) -> String {
    let certificate = dir.join(format!("{file}.pem"));
    let replace = format!(
        "replace it with `munimentd setup issue {} {}`",
        quote(dir.display()),
        quote(certificate.display())
    );

    let is_optional = file.starts_with(&format!("{CLIENTS}/"));
    if is_optional { format!("{replace}, or delete it if the service is gone") } else { replace }
}

fn not_renewed(dir: &Path, file: &str) -> String {
    format!("{file}.pem is revoked, and was not renewed: {}", after_revocation(dir, file))
}

/// The copies in `issued/` of a service's certificates that are sought, and neither expired nor revoked.
pub(super) fn valid_copies(
    dir: &Path,
    own: &Founder,
    name: &str,
    is_sought: impl Fn(&SpiffeId) -> bool,
) -> anyhow::Result<Vec<PathBuf>> {
    let below = format!("issued/{CLIENTS}");
    let mut valid = Vec::new();

    for copy in files_in(&dir.join(&below))? {
        let Some(stem) = copy.strip_suffix(".pem").filter(|stem| stem.starts_with(name)) else { continue };
        let file = format!("{below}/{stem}");
        let path = dir.join(&below).join(&copy);

        let is_wanted = Wanted::like(dir, file.clone())?
            .is_some_and(|found| found.name == name && is_sought(&found.id(own)));
        if is_wanted && validity(&path)?.end > now() && !revoke::is_revoked(dir, own, &file) {
            valid.push(path);
        }
    }
    Ok(valid)
}

/// Issues those of the directory's certificates and of `extras` that are missing or due, and not revoked.
/// Fails if the bureau's own CA has yet to sign one that a deployment cannot do without.
/// Adds what to tell the operator to `lines`.
pub(super) fn renew_due(dir: &Path, extras: &[Wanted], lines: &mut Vec<String>) -> anyhow::Result<()> {
    let own = own_founder(dir)?;
    let mut all = of_bureau(dir, &own)?;
    let is_needed = |wanted: &Wanted| wanted.file == "node" || extras.contains(wanted);
    all.retain(|wanted| extras.iter().all(|extra| extra.file != wanted.file));

    let mut is_complete = true;
    for wanted in all.iter().chain(extras) {
        if revoke::is_revoked(dir, &own, &wanted.file) {
            lines.push(not_renewed(dir, &wanted.file));
        } else if !wanted.is_usable(dir)? || is_due(&validity(&dir.join(format!("{}.pem", wanted.file)))?) {
            lines.push(wanted.issue(dir, &own, DAYS)?);
            is_complete &= !is_needed(wanted) || wanted.is_usable(dir)?;
        }
    }

    ensure!(
        is_complete,
        "the deployment lacks certificates:\n{}\nthen repeat this command",
        lines.join("\n")
    );
    Ok(())
}
