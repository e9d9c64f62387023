//! The CAs that a context accepts.

use std::path::Path;

use muniment_io::pem;

use super::{Bureau, members};
use crate::Result;
use crate::founders::save_authority;
use muniment_client::contexts::{Context, ContextAuthority, resolve};

/// Drops the CAs of bureaus that have left, and replaces those that a bureau has given up. With `adds`, also
/// adds those of the members that the context lacks.
pub(super) fn update(bureau: &Bureau<'_>, context: &mut Context, adds: bool) -> Result<()> {
    let Bureau { job, roster, own } = bureau;
    let file = job.file;
    let domain = |known: &ContextAuthority| {
        known.trust_domain.clone().unwrap_or_else(|| own.contact.trust_domain.clone())
    };

    let authorities = &mut context.authorities;
    authorities.retain(|known| members(roster).any(|node| node.contact.trust_domain == domain(known)));

    for contact in members(roster).map(|node| &node.contact) {
        match authorities.iter_mut().find(|known| domain(known) == contact.trust_domain) {
            Some(known) if has_only_key_of(&resolve(file, &known.ca), &contact.ca_certificate) => {}
            Some(known) => *known = save_authority(file, roster, contact)?,
            None if adds => authorities.push(save_authority(file, roster, contact)?),
            None => {}
        }
    }
    Ok(())
}

/// Whether all certificates of a PEM file have the CA's key. A renewed certificate does.
fn has_only_key_of(file: &Path, ca: &[u8]) -> bool {
    let key = |der: &[u8]| Some(x509_parser::parse_x509_certificate(der).ok()?.1.public_key().raw.to_vec());
    let wanted = key(ca);
    pem::certificates(file).is_ok_and(|found| found.iter().all(|der| key(der) == wanted))
}
