//! `muniment context set --founding`: the members' addresses and CAs, from the founding file.

use std::fmt::Display;
use std::fs;
use std::path::Path;

use anyhow::Context as _;
use muniment_core::founding::Founding;
use muniment_core::pem;
use muniment_core::trust::TrustFile;

use crate::certificate::Certificate;
use crate::contexts::{Context, ContextAuthority, resolve};
use crate::exit::UsageError;

/// Adds the founders that a context lacks. `file` is the contexts file.
///
/// Endpoints that the context has already are kept and taken for its own member's, which services often reach by an
/// internal address.
pub(super) fn add(context: &mut Context, file: &Path, founding_file: &Path) -> anyhow::Result<()> {
    let founding = read(founding_file, Founding::decode)?;
    let trust_file = resolve(file, &context.trust);
    // The ledger id is the founding file's digest, so the trust file vouches for the CAs.
    if read(&trust_file, TrustFile::from_json)?.ledger_id != founding.ledger_id() {
        let (founding, trust) = (founding_file.display(), trust_file.display());
        let remedy = "use the unmodified founding file of the same ledger";
        return Err(UsageError(format!("{founding} does not match the trust file {trust}: {remedy}")).into());
    }
    let own_domain = Certificate::read(&resolve(file, &context.certificate))?.trust_domain;
    let Some(own) = founding.founders.iter().find(|founder| founder.contact.trust_domain == own_domain)
    else {
        let (founding, remedy) = (founding_file.display(), "use a certificate issued by your bureau");
        return Err(UsageError(format!(
            "no bureau in {founding} has the trust domain {own_domain}: {remedy}"
        ))
        .into());
    };
    context.bureau = Some(own.number.0);
    if context.endpoints.is_empty() {
        context.endpoints.push(own.contact.client_address.clone());
    }
    let dir = Path::new("authorities").join(founding.ledger_id().to_string());
    for founder in &founding.founders {
        let contact = &founder.contact;
        if founder.number != own.number && !context.endpoints.contains(&contact.client_address) {
            context.endpoints.push(contact.client_address.clone());
        }
        let is_its = |known: &ContextAuthority| {
            *known.trust_domain.as_ref().unwrap_or(&own_domain) == contact.trust_domain
        };
        if !context.authorities.iter().any(is_its) {
            let ca = dir.join(format!("{}.pem", contact.trust_domain));
            let path = resolve(file, &ca);
            fs::create_dir_all(resolve(file, &dir))
                .and_then(|()| fs::write(&path, pem::certificate(&contact.ca_certificate)))
                .with_context(|| format!("write {}", path.display()))?;
            context
                .authorities
                .push(ContextAuthority { trust_domain: Some(contact.trust_domain.clone()), ca });
        }
    }
    Ok(())
}

fn read<T, E: Display>(file: &Path, decode: impl Fn(&[u8]) -> Result<T, E>) -> Result<T, UsageError> {
    let bytes = fs::read(file).map_err(|error| UsageError(format!("read {}: {error}", file.display())))?;
    decode(&bytes).map_err(|error| UsageError(format!("{}: {error}", file.display())))
}
