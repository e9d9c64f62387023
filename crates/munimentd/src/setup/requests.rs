//! Certificate requests, for a bureau whose own CA signs. `requests/` has each request with its key, and the
//! operator adds the certificate.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, anyhow, bail, ensure};
use muniment_core::founding::Founder;
use muniment_core::pem;
use muniment_peer::tls::{Purpose, certificates};
use rcgen::KeyPair;
use x509_parser::certification_request::X509CertificationRequest;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::prelude::FromDer as _;

use super::authority::{Issued, Subject};
use super::{files_in, issue, read_small, write};
use crate::own_ca;

pub(crate) const DIR: &str = "requests";

/// Writes a request for the certificate `file`, unless one waits. Returns what to tell the operator.
/// Fails if the one that waits is for another role or scope.
pub(super) fn create(dir: &Path, file: &str, subject: &Subject<'_>) -> anyhow::Result<String> {
    let at = |extension: &str| dir.join(DIR).join(format!("{}.{extension}", file.replace('/', ".")));
    if at("csr").exists() {
        let waiting =
            requested_id(&at("csr")).with_context(|| format!("cannot read {}", at("csr").display()))?;
        ensure!(
            waiting == subject.id,
            "{} asks for {waiting}, not {}; have it signed or delete it, and repeat this command",
            at("csr").display(),
            subject.id
        );
    } else {
        let Issued { certificate: request, key } = subject.request()?;
        write(&at("key"), key)?;
        write(&at("csr"), request)?;
    }

    Ok(format!(
        "have your CA sign {}, and save the certificate as {}",
        at("csr").display(),
        at("pem").display()
    ))
}

/// The SPIFFE ID in a request.
fn requested_id(file: &Path) -> anyhow::Result<String> {
    let (_, block) = x509_parser::pem::parse_x509_pem(&read_small(file)?).map_err(|why| anyhow!("{why}"))?;
    let (_, request) = X509CertificationRequest::from_der(&block.contents)?;

    for extension in request.requested_extensions().into_iter().flatten() {
        let ParsedExtension::SubjectAlternativeName(names) = extension else { continue };
        for name in &names.general_names {
            if let GeneralName::URI(uri) = name {
                return Ok((*uri).to_owned());
            }
        }
    }
    bail!("it has no URI")
}

/// Puts the certificates that have arrived in their places, each with its key.
pub(super) fn take_signed(dir: &Path, own: &Founder) -> anyhow::Result<Vec<String>> {
    let requests = dir.join(DIR);
    let mut lines = Vec::new();

    for name in files_in(&requests)?.iter().filter_map(|name| name.strip_suffix(".csr")) {
        let [request, signed, key] =
            ["csr", "pem", "key"].map(|extension| requests.join(format!("{name}.{extension}")));
        if signed.exists() {
            let issued = checked(own, [&request, &signed, &key]).with_context(|| {
                format!("{} does not answer {}; have it signed again", signed.display(), request.display())
            })?;

            let file = name.replace('.', "/");
            lines.push(format!(
                "installed {}{}",
                dir.join(format!("{file}.pem")).display(),
                issue::keep(dir, &file, issued)?
            ));
            [request, signed, key].iter().try_for_each(fs::remove_file)?;
        }
    }

    Ok(lines)
}

fn checked(own: &Founder, [request, signed, key]: [&Path; 3]) -> anyhow::Result<Issued> {
    let chain = certificates(signed).map_err(|why| anyhow!(why))?;
    let key = String::from_utf8(read_small(key)?)?;
    let (_, leaf) = x509_parser::parse_x509_certificate(&chain[0])?;
    let is_same = *leaf.public_key().subject_public_key.data == *KeyPair::from_pem(&key)?.public_key_raw();
    ensure!(is_same, "its first certificate is for another key");

    let id = requested_id(request)?;
    let (_, request) =
        x509_parser::pem::parse_x509_pem(&read_small(request)?).map_err(|why| anyhow!("{why}"))?;
    let (_, request) = X509CertificationRequest::from_der(&request.contents)?;

    let mut purposes = vec![Purpose::Client];
    for extension in request.requested_extensions().into_iter().flatten() {
        match extension {
            ParsedExtension::ExtendedKeyUsage(usage) => {
                purposes.extend(usage.server_auth.then_some(Purpose::Server))
            }
            ParsedExtension::SubjectAlternativeName(names) => {
                let found =
                    leaf.subject_alternative_name()?.map_or(&[][..], |issued| &issued.value.general_names);
                for name in &names.general_names {
                    ensure!(found.contains(name), "it lacks the requested name {name}");
                }
            }
            _ => {}
        }
    }

    own_ca::check_certificate(signed, own, &id, &purposes)?;
    Ok(Issued { certificate: chain.iter().map(|der| pem::certificate(der)).collect(), key })
}
