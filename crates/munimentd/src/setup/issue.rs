//! `munimentd setup issue`.

use std::path::Path;

use muniment_core::Suite;
use muniment_core::founding::Founder;
use muniment_peer::tls::SpiffeId;

use super::{CONFIG, copy_config, host, open_authority, own_founder, read_small, settings, write};

/// The holder of the certificates to issue.
#[derive(Clone, Copy)]
pub(super) enum Bearer<'a> {
    /// The member, the first service and the administrator.
    Bureau,
    /// Another service, by its name.
    Service(&'a str),
    /// The replicas, by their address.
    Replica(&'a str),
    Backup,
}

/// Issues certificates with new keys, and returns what to tell the operator.
pub(super) fn issue(dir: &Path, bearer: Bearer<'_>, days: u16) -> anyhow::Result<String> {
    let own = own_founder(dir)?;
    let (authority, Founder { code, contact, .. }) = (open_authority(dir, &own)?, own);
    let member = settings(&dir.join(CONFIG))?;
    let advertised = |key| member.as_ref()?.require(key).ok().filter(|address| !address.is_empty());
    let hosts = [
        host(advertised("client.advertise").unwrap_or(&contact.client_address)),
        host(advertised("peer.advertise").unwrap_or(&contact.peer_address)),
    ];
    let path = |SpiffeId { role, name, .. }| format!("{role}/{name}");
    let wanted: Vec<(String, String, Vec<&str>)> = match bearer {
        Bearer::Service(name) => vec![(format!("clients/{name}"), format!("client/{name}"), Vec::new())],
        Bearer::Replica(address) => {
            let id = SpiffeId::replica(&contact.trust_domain, &code);
            vec![(format!("{0}/{0}", copy_config::REPLICA), path(id), vec![host(address)])]
        }
        Bearer::Backup => {
            let id = SpiffeId::backup(&contact.trust_domain, &code);
            vec![(format!("{0}/{0}", copy_config::BACKUP), path(id), Vec::new())]
        }
        Bearer::Bureau => vec![
            ("node".to_owned(), format!("node/{code}"), hosts.into()),
            ("client".to_owned(), "client/service".to_owned(), Vec::new()),
            ("admin".to_owned(), "admin/operator".to_owned(), Vec::new()),
        ],
    };
    let mut lines = Vec::new();
    for (file, path, hosts) in wanted {
        let issued = authority.issue(
            &path,
            &format!("spiffe://{}/{path}", contact.trust_domain),
            &hosts,
            Some(days),
        )?;
        let copy = |text: &[u8]| {
            dir.join(format!("issued/{file}-{}.pem", &Suite::Sha256.hash(&[text]).to_string()[..16]))
        };
        let certificate = dir.join(format!("{file}.pem"));
        let previous = read_small(&certificate).ok().map(|text| copy(&text)).filter(|copy| copy.exists());
        write(&copy(issued.certificate.as_bytes()), &issued.certificate)?;
        write(&dir.join(format!("{file}.key")), issued.key)?;
        write(&certificate, issued.certificate)?;
        lines.push(format!("issued {}, valid for {days} days", certificate.display()));
        lines.extend(
            previous
                .map(|copy| format!("  the previous one stays valid; to revoke it, use {}", copy.display())),
        );
    }
    Ok(lines.join("\n"))
}
