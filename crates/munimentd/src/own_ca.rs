//! Checks a bureau's own CA before its certificate is pinned, after which only a new node can change it.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, anyhow, bail, ensure};
use muniment_core::founding::{Founder, Founding};
use muniment_core::{RulesVersion, Suite};
use muniment_peer::tls::{KINDS_OF_KEYS, Purpose, Trust, certificates, has_usable_key, out_of_date};
use rustls_pki_types::{CertificateDer, UnixTime};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

/// The days of validity that a CA must have left. OpenSSL's default is only 30.
const DAYS_MIN: i64 = 360;

/// The root CA of a file that may have a whole chain, and what to tell the user about that choice. Fails if
/// the file has no root or several, or members could not use it.
pub(crate) fn root(file: &Path) -> anyhow::Result<(CertificateDer<'static>, Option<String>)> {
    let name = file.display();
    let mut all = certificates(file).map_err(|reason| anyhow!("CA certificate {name}: {reason}"))?;
    all.dedup();
    let parsed: Result<Vec<_>, _> =
        all.iter().map(|der| parse_x509_certificate(der).map(|(_, certificate)| certificate)).collect();
    let parsed = parsed.map_err(|error| anyhow!("CA certificate {name}: cannot parse it: {error}"))?;

    let is_top = |(position, one): &(usize, &X509Certificate<'_>)| {
        let mut others = parsed.iter().enumerate().filter(|(other, _)| other != position);
        !others.any(|(_, other)| other.subject().as_raw() == one.issuer().as_raw())
    };
    let tops: Vec<_> = parsed.iter().enumerate().filter(is_top).collect();
    let [(position, top)] = tops[..] else {
        bail!("the certificates in {name} are not one chain; give a file with only your bureau's root CA");
    };

    // Other members would reject every certificate issued under a non-CA certificate.
    ensure!(top.is_ca(), "{name} is not a CA certificate: its basic constraints must have CA:TRUE");
    check_usable(&all[position]).with_context(|| format!("CA certificate {name}"))?;

    let remark = format!(
        "{name} has {} certificates; kept the root, {}. Put the intermediate CAs after the leaf in each \
         certificate file",
        all.len(),
        top.subject()
    );
    Ok((all[position].clone(), (all.len() > 1).then_some(remark)))
}

/// Checks that a CA certificate is valid for long enough, and of a kind that members can use.
pub(crate) fn check_usable(der: &[u8]) -> anyhow::Result<()> {
    ensure!(has_usable_key(der), "its key type is not supported; create a CA with one of {KINDS_OF_KEYS}");
    let (_, certificate) = parse_x509_certificate(der)?;

    let constraints = certificate.name_constraints()?.map(|extension| extension.value);
    let subtrees =
        constraints.iter().flat_map(|names| names.permitted_subtrees.iter().chain(&names.excluded_subtrees));
    ensure!(
        !subtrees.flatten().any(|subtree| matches!(subtree.base, GeneralName::URI(_))),
        "it has name constraints on URIs, which members cannot check; use a CA without them"
    );

    let days = certificate.validity().time_to_expiration().map(|left| left.whole_days());
    let ends_soon = days.filter(|days| *days < DAYS_MIN).map(|days| format!("it expires in {days} days"));
    let Some(what) = out_of_date(der).or(ends_soon) else { return Ok(()) };
    bail!(
        "{what}; changing a CA certificate needs a new node and a majority, so create one that is valid for many \
         years"
    )
}

/// Checks that members would accept a certificate for a bureau's node.
pub(crate) fn check_member_certificate(file: &Path, own: &Founder) -> anyhow::Result<()> {
    let wanted = format!("spiffe://{}/node/{}", own.contact.trust_domain, own.code);
    check_certificate(file, own, &wanted, &[Purpose::Server, Purpose::Client])
}

/// Checks that members would accept a bureau's certificate as the SPIFFE ID `wanted`.
pub(crate) fn check_certificate(
    file: &Path,
    own: &Founder,
    wanted: &str,
    purposes: &[Purpose],
) -> anyhow::Result<()> {
    // Trust depends on the CA alone.
    let origin = "unfounded".to_owned();
    let founders = vec![own.clone()];
    let alone = Founding { origin, suite: Suite::Sha256, rules: RulesVersion::NEWEST, founders };
    let trust = Trust::new(&alone.into(), &BTreeMap::new())?;

    let chain = certificates(file).map_err(|reason| anyhow!("{}: {reason}", file.display()))?;
    for purpose in purposes {
        let found =
            trust.verify(&chain, *purpose, UnixTime::now()).with_context(|| file.display().to_string())?;
        let found = found.spiffe_id().to_string();
        ensure!(
            found == wanted,
            "{} identifies {found}; this certificate must have {wanted}",
            file.display()
        );
    }

    Ok(())
}
