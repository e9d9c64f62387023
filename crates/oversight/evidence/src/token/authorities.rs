//! The CAs that a user trusts to certify time-stamp authorities, and the paths to them (RFC 5280, section 6).
//!
//! webpki does not serve here: it refuses a critical `certificatePolicies`, and ignores `keyCertSign`.

use std::path::Path;

use muniment_core::UnixMillis;
use muniment_io::utc;
use rustls_pki_types::CertificateDer;
use x509_parser::extensions::ParsedExtension;

use super::certificate::{Certificate, shown};
use super::signature::SUPPORTED;
use super::{name, oid, policy};
use crate::Fault;

/// The most signatures that the search for a path checks. A token can have many certificates of one name.
const SIGNATURES_MAX: usize = 32;

/// The certificates of `--tsa-ca`.
#[derive(Debug)]
pub struct Authorities(Vec<CertificateDer<'static>>);

impl Authorities {
    /// Reads a PEM file.
    pub fn read(file: &Path) -> Result<Self, Fault> {
        let invalid = |why: String| Fault::malformed(why).in_file(file.display());
        let certificates = muniment_io::pem::certificates(file).map_err(invalid)?;
        match certificates.iter().position(|der| Certificate::parse(der).is_none()) {
            Some(at) => {
                Err(invalid(format!("certificate {} is invalid: get it from the authority again", at + 1)))
            }
            None => Ok(Self(certificates)),
        }
    }

    pub(super) fn certificates(&self) -> Vec<Certificate<'_>> {
        self.0.iter().filter_map(|der| Certificate::parse(der)).collect()
    }
}

/// A depth-first search from a signer to a trusted certificate.
pub(super) struct Search<'a> {
    trusted: &'a [Certificate<'a>],
    others: &'a [Certificate<'a>],
    time: UnixMillis,
    signatures: usize,
    /// Why the first path that reached a trusted CA is invalid.
    invalid: Option<Fault>,
    /// Why the first other path ends.
    dead_end: Option<Fault>,
}

impl<'a> Search<'a> {
    /// Returns the one of `trusted` under which `signer` was valid at `time`.
    pub(super) fn run(
        signer: &'a Certificate<'a>,
        (trusted, others): (&'a [Certificate<'a>], &'a [Certificate<'a>]),
        time: UnixMillis,
    ) -> Result<&'a Certificate<'a>, Fault> {
        if signer.subject == signer.issuer && trusted.iter().any(|ca| ca.der == signer.der) {
            return check_path(&[signer], time).map(|()| signer);
        }

        let mut search = Self { trusted, others, time, signatures: 0, invalid: None, dead_end: None };
        let found = search.extend(&[signer], signer);
        found.ok_or_else(|| search.invalid.or(search.dead_end).unwrap_or_else(|| no_issuer(signer, signer)))
    }

    /// `path` leads from the signer to `last`.
    fn extend(
        &mut self,
        path: &[&'a Certificate<'a>],
        last: &'a Certificate<'a>,
    ) -> Option<&'a Certificate<'a>> {
        let trusted = self.trusted.iter().map(|ca| (ca, true));
        for (issuer, is_trusted) in trusted.chain(self.others.iter().map(|other| (other, false))) {
            let is_new = path.iter().all(|known| known.der != issuer.der);
            if issuer.subject != last.issuer || !is_new || self.signatures == SIGNATURES_MAX {
                continue;
            }

            self.signatures += 1;
            let longer = [path, &[issuer]].concat();
            match last.is_signed_by(issuer) {
                Some(true) if is_trusted => match check_path(&longer, self.time) {
                    Ok(()) => return Some(issuer),
                    Err(fault) => self.invalid = self.invalid.take().or(Some(fault)),
                },
                Some(true) => {
                    if let Some(found) = self.extend(&longer, issuer) {
                        return Some(found);
                    }
                }
                Some(false) => {}
                None => self.dead_end = self.dead_end.take().or(Some(unsupported(last))),
            }
        }
        self.dead_end.get_or_insert_with(|| no_issuer(path[0], last));
        None
    }
}

/// Checks a path from the signer to a trusted certificate, whose signatures are valid.
fn check_path(path: &[&Certificate<'_>], time: UnixMillis) -> Result<(), Fault> {
    for (at, certificate) in path.iter().enumerate() {
        let is_trusted = at + 1 == path.len();
        if !certificate.is_valid_at(time) {
            return Err(certificate.refused(&format!("was not valid at the token's time, {}", utc(time))));
        }
        certificate.check_extensions()?;

        let Some((signer, between)) = path[..at].split_first() else { continue };
        // A CA's certificate for its own next key does not count.
        let between = between.iter().filter(|ca| ca.subject != ca.issuer);
        certificate.check_may_issue(between.clone().count(), is_trusted)?;

        for extension in certificate.extensions() {
            let ParsedExtension::NameConstraints(constraints) = extension else { continue };
            for below in between.clone().chain([signer]) {
                let mut names = below.names().into_iter().chain(below.addresses(below.der == signer.der));
                if !names.all(|name| name::is_allowed(&name, constraints)) {
                    return Err(below.refused("has a name that its CA's name constraints do not allow"));
                }
            }
        }
    }

    if !policy::is_satisfied(&path[..path.len() - 1]) {
        return Err(path[0].refused("lacks a policy that its CA requires"));
    }
    Ok(())
}

fn no_issuer(signer: &Certificate<'_>, last: &Certificate<'_>) -> Fault {
    let (signer, issuer) = (shown(signer.x509.subject()), shown(last.x509.issuer()));
    let why = if last.subject == last.issuer {
        format!("that file lacks its root, \"{issuer}\". Use that authority's CA")
    } else {
        format!(
            "neither that file nor the token has the certificate of the issuing CA \"{issuer}\". Get it from the \
             authority, and add it to the file"
        )
    };
    Fault::undecidable(format_args!("the token's signer, {signer}, does not chain to --tsa-ca: {why}"))
}

fn unsupported(certificate: &Certificate<'_>) -> Fault {
    let algorithm = oid::dotted(certificate.algorithm.oid);
    certificate.refused(&format!("has a signature ({algorithm}) that this build cannot verify: {SUPPORTED}"))
}
