//! The lists of a bureau that this process has no file for, fetched from other nodes.
//!
//! They only deny the certificates that they name. Unlike installed lists they are never required, need not cover a
//! chain, and do not expire. So whoever relays one cannot cut a bureau off, and no operator has to agree to it.
//!
//! Only the CA in the roster can sign them. An intermediate CA could otherwise displace the list that revokes it.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use muniment_proto::peer::v1::{ListVersion, SignedList};
use rustls_pki_types::CertificateRevocationListDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::num_bigint::BigUint;

use super::fetched::{LIST_BYTES_MAX, scope_id};
use super::{RevocationList, RevocationLists, Scope, has_signed, parse, usable};

/// The most lists that are kept of one CA. There are several if it divides its certificates among them, or if their
/// dates and numbers disagree.
const LISTS_MAX: usize = 16;

/// The lists of a bureau's CA that no other one supersedes, oldest first.
#[derive(Default)]
pub(in crate::tls) struct DenyList(Vec<(Scope, Arc<RevocationList>)>);

impl DenyList {
    /// Names these lists between nodes. It is the scope without an issuer, which no list has.
    pub(in crate::tls) fn scope(ca: &X509Certificate<'_>) -> Bytes {
        scope_id(ca, &Default::default())
    }

    /// Adds a list that `ca` has signed. `None` if it adds nothing.
    pub(in crate::tls) fn with(
        &self,
        signed: &SignedList,
        ca: &X509Certificate<'_>,
    ) -> Result<Option<Self>, String> {
        if signed.list.len() > LIST_BYTES_MAX {
            return Err(format!("it is larger than {LIST_BYTES_MAX} bytes"));
        }

        let der = CertificateRevocationListDer::from(&signed.list[..]);
        let parsed = parse(&der)?;
        if !has_signed(ca, &parsed) {
            return Err("the bureau's CA did not sign it".to_owned());
        }
        let (scope, list) = usable(&der, &parsed, Path::new(""))?;

        // A date in the future would hide the corrected list that follows it.
        let is_known = self.0.iter().any(|(of, held)| *of == scope && held.is_as_new_as(&list));
        if is_known || list.was_ahead {
            return Ok(None);
        }

        let mut lists = self.0.clone();
        lists.retain(|(of, held)| *of != scope || !list.is_as_new_as(held));
        lists.push((scope, Arc::new(list)));

        lists.sort_by(|(_, one), (_, other)| one.age.cmp(&other.age));
        lists.drain(..lists.len().saturating_sub(LISTS_MAX));
        Ok(Some(Self(lists)))
    }

    /// Whether one of the lists revokes a certificate of a chain below `ca`.
    pub(in crate::tls) fn denies(&self, ca: &X509Certificate<'_>, certificate: &X509Certificate<'_>) -> bool {
        let is_of_ca = certificate.issuer().as_raw() == ca.subject().as_raw();
        let names_it =
            |list: &RevocationList| matches!(list.list.find_serial(certificate.raw_serial()), Ok(Some(_)));

        is_of_ca && self.0.iter().any(|(_, list)| names_it(list))
    }

    /// What asks another node for a further list: [`Self::scope`], and the version of each list that is held.
    pub(in crate::tls) fn versions(&self, ca: &X509Certificate<'_>) -> Vec<ListVersion> {
        let held = self.0.iter().map(|(scope, list)| ListVersion {
            scope: held_id(ca, scope),
            issued_s: list.issued,
            number: list.age.1.to_bytes_be().into(),
        });

        held.chain([ListVersion { scope: Self::scope(ca), ..ListVersion::default() }]).collect()
    }

    /// The lists as they are stored.
    pub(in crate::tls) fn signed(&self, ca: &X509Certificate<'_>) -> Vec<SignedList> {
        self.0.iter().map(|(_, list)| signed(list, ca)).collect()
    }

    /// The newest list of `ca`, here or among the `installed` ones, that a node with these versions lacks.
    pub(in crate::tls) fn lacking_in(
        &self,
        versions: &[&ListVersion],
        ca: &X509Certificate<'_>,
        installed: &RevocationLists,
    ) -> Option<SignedList> {
        let of_ca = installed.0.iter().filter(|((issuer, _), _)| issuer == ca.subject().as_raw());
        let installed = of_ca.flat_map(|(scope, lists)| lists.all().map(move |list| (scope, list)));
        let all = installed.chain(self.0.iter().map(|(scope, list)| (scope, &**list)));

        let is_lacking = |(scope, list): &(&Scope, &RevocationList)| {
            let id = held_id(ca, scope);
            let is_as_new = |version: &ListVersion| {
                version.issued_s >= list.issued && BigUint::from_bytes_be(&version.number) >= list.age.1
            };
            !versions.iter().any(|version| version.scope == id && is_as_new(version))
        };

        let lacking = all.filter(is_lacking).map(|(_, list)| list);
        let acceptable = lacking.filter(|list| !list.was_ahead && list.der.len() <= LIST_BYTES_MAX);
        acceptable.max_by_key(|list| &list.age).map(|list| signed(list, ca))
    }
}

/// Names the scope of a held list. Its issuer is a NUL byte, so that it asks for no renewal of an installed list.
fn held_id(ca: &X509Certificate<'_>, (_, parts): &Scope) -> Bytes {
    scope_id(ca, &(vec![0], parts.clone()))
}

fn signed(list: &RevocationList, ca: &X509Certificate<'_>) -> SignedList {
    SignedList { scope: DenyList::scope(ca), list: list.der.clone(), issuers: Vec::new() }
}
