//! The lists that this process has fetched from other nodes, and how they rank against those in its files.
//!
//! The files alone decide which scopes are checked, and under which key. A fetched list can only renew one of
//! those. So a node that relays genuine lists cannot make this process require a list, or change which
//! certificates are covered. A bureau without files gets a [`DenyList`](super::DenyList) instead.

use std::iter::once;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use muniment_proto::peer::v1::{ListVersion, SignedList};
use rustls_pki_types::CertificateRevocationListDer;
use sha2::{Digest as _, Sha256};
use x509_parser::certificate::X509Certificate;
use x509_parser::num_bigint::BigUint;
use x509_parser::time::ASN1Time;

use super::{RevocationList, RevocationLists, Scope, ScopeLists, has_signed, issuers, parse, usable};

/// The largest list that nodes pass on.
pub(super) const LIST_BYTES_MAX: usize = 1024 * 1024;
/// The most fetched lists that are kept of one scope. There are several only if dates and numbers disagree.
const FETCHED_MAX: usize = 4;

/// A list from another node, signed by the same key as the list of its scope in the files.
pub(in crate::tls) struct VerifiedList {
    scope: Scope,
    list: Arc<RevocationList>,
}

/// One scope of a CA's lists, as nodes compare them.
pub(in crate::tls) struct HeldScope<'a> {
    /// Names the scope between nodes.
    pub(in crate::tls) id: Bytes,
    scope: &'a Scope,
    lists: &'a ScopeLists,
}

impl RevocationLists {
    /// The scopes that are checked. `ca` is the bureau's.
    pub(in crate::tls) fn scopes(&self, ca: &X509Certificate<'_>) -> Vec<HeldScope<'_>> {
        self.0.iter().map(|(scope, lists)| HeldScope { id: scope_id(ca, scope), scope, lists }).collect()
    }

    /// Whether a list is valid now, and newer than all of its scope.
    pub(in crate::tls) fn is_renewed_by(&self, VerifiedList { scope, list }: &VerifiedList) -> bool {
        list.is_current() && self.0.get(scope).is_some_and(|lists| list.is_newer_than(lists.newest()))
    }

    /// Adds a fetched list, and drops those that it supersedes.
    pub(in crate::tls) fn with_fetched(&self, VerifiedList { scope, list }: &VerifiedList) -> Self {
        let mut all = self.0.clone();
        if let Some(lists) = all.get_mut(scope) {
            let kept = lists.fetched.iter().filter(|earlier| !list.supersedes(earlier));
            let fetched: Vec<_> = kept.chain([list]).cloned().collect();

            lists.set_fetched(&fetched[fetched.len().saturating_sub(FETCHED_MAX)..]);
        }
        Self(all)
    }
}

impl HeldScope<'_> {
    /// The version of the newest list.
    pub(in crate::tls) fn version(&self) -> ListVersion {
        let newest = self.lists.newest();

        // A date in the future would hide the corrected list that follows it.
        let issued_s = if newest.was_ahead { 0 } else { newest.issued };
        ListVersion { scope: self.id.clone(), issued_s, number: newest.age.1.to_bytes_be().into() }
    }

    /// The list in use, if a node with this version would accept it. `known` are the certificates of the
    /// intermediate CAs below `ca` that this process has seen.
    pub(in crate::tls) fn newer_than(
        &self,
        version: &ListVersion,
        ca: &X509Certificate<'_>,
        known: impl FnOnce() -> Vec<Vec<u8>>,
    ) -> Option<SignedList> {
        let list = self.lists.in_use();
        let number = BigUint::from_bytes_be(&version.number);
        let is_newer = (list.issued, &list.age.1) > (version.issued_s, &number);
        if !is_newer || !list.is_current() || list.der.len() > LIST_BYTES_MAX {
            return None;
        }

        self.proven(list, ca, known)
    }

    /// The lists to keep across a restart, oldest first. They include the installed ones, so that no revocation ends
    /// if an older file is put back. `known` is as for [`Self::newer_than`].
    pub(in crate::tls) fn kept(
        &self,
        ca: &X509Certificate<'_>,
        known: impl Fn() -> Vec<Vec<u8>>,
    ) -> Vec<SignedList> {
        // A date in the future would hide the corrected list that follows it.
        let mut lists: Vec<_> =
            self.lists.all().filter(|list| !list.was_ahead && list.der.len() <= LIST_BYTES_MAX).collect();
        lists.sort_by_key(|list| &list.age);

        lists.into_iter().filter_map(|list| self.proven(list, ca, &known)).collect()
    }

    /// A list with the certificates that lead from `ca` to its issuer, if they are known.
    fn proven(
        &self,
        list: &RevocationList,
        ca: &X509Certificate<'_>,
        known: impl FnOnce() -> Vec<Vec<u8>>,
    ) -> Option<SignedList> {
        let (issuer, _) = self.scope;
        let lacks_issuers = list.issuers.is_empty() && issuer != ca.subject().as_raw();
        if !lacks_issuers {
            return Some(self.signed(list));
        }

        let issuers = issuers::above(issuer, &known());
        (!issuers.is_empty()).then(|| SignedList { issuers, ..self.signed(list) })
    }

    /// Checks that a list has this scope, and that the key of the list in the files signed it. That key must
    /// be `ca`'s, or that of an intermediate CA below it. Another intermediate CA could copy the name and the
    /// key ID, but its list would make every certificate of the scope invalid.
    pub(in crate::tls) fn verify(
        &self,
        signed: &SignedList,
        ca: &X509Certificate<'_>,
    ) -> Result<VerifiedList, String> {
        if signed.list.len() > LIST_BYTES_MAX {
            return Err(format!("it is larger than {LIST_BYTES_MAX} bytes"));
        }

        let der = CertificateRevocationListDer::from(&signed.list[..]);
        let parsed = parse(&der)?;
        let (scope, list) = usable(&der, &parsed, Path::new(""))?;
        if scope != *self.scope {
            return Err("it is from another issuer, or for other certificates".to_owned());
        }

        let installed = CertificateRevocationListDer::from(&self.lists.list.der[..]);
        let has_signed_both = |signer: &X509Certificate<'_>| {
            has_signed(signer, &parsed) && parse(&installed).is_ok_and(|list| has_signed(signer, &list))
        };
        let proven = issuers::proven(ca, &signed.issuers);
        if !once(ca).chain(proven.iter().map(|(_, issuer)| issuer)).any(has_signed_both) {
            return Err("the CA of the installed list did not sign it".to_owned());
        }

        let issuers = proven.iter().map(|(der, _)| Bytes::copy_from_slice(der)).collect();
        Ok(VerifiedList { scope, list: Arc::new(RevocationList { issuers, ..list }) })
    }

    fn signed(&self, list: &RevocationList) -> SignedList {
        SignedList { scope: self.id.clone(), list: list.der.clone(), issuers: list.issuers.clone() }
    }
}

impl VerifiedList {
    /// Its CRL number and issuer, for the log.
    pub(in crate::tls) fn name(&self) -> String {
        format!("list {} of {}", self.list.age.1, self.list.issuer)
    }
}

impl ScopeLists {
    /// The list that chains are verified against: the newest that has not expired or, if all have, the
    /// newest. So a short-lived fetched list does not cut a bureau off while the list in the files is valid.
    pub(super) fn in_use(&self) -> &RevocationList {
        let valid = self.candidates().filter(|list| !list.has_expired());
        valid.reduce(newer).unwrap_or_else(|| self.newest())
    }

    /// The other lists whose revocations apply: all that are not clearly older than the one in use.
    pub(super) fn also_applied(&self) -> impl Iterator<Item = &RevocationList> {
        let in_use = self.in_use();
        self.all().filter(move |list| !std::ptr::eq(*list, in_use) && !in_use.is_clearly_newer_than(list))
    }

    /// Keeps those of `fetched` that the list in the files does not supersede.
    pub(super) fn set_fetched(&mut self, fetched: &[Arc<RevocationList>]) {
        self.fetched = fetched.iter().filter(|list| !self.list.supersedes(list)).cloned().collect();
    }

    fn newest(&self) -> &RevocationList {
        self.candidates().fold(&self.list, newer)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &RevocationList> {
        self.candidates().chain(self.others.iter().map(Arc::as_ref))
    }

    fn candidates(&self) -> impl Iterator<Item = &RevocationList> {
        once(&self.list).chain(&self.fetched).map(Arc::as_ref)
    }
}

impl RevocationList {
    /// Whether it is neither expired nor dated in the future.
    fn is_current(&self) -> bool {
        self.issued <= ASN1Time::now().timestamp() && !self.has_expired()
    }

    /// Whether `other` is no longer needed, for its revocations or for its validity.
    fn supersedes(&self, other: &Self) -> bool {
        self.is_as_new_as(other) && (!self.has_expired() || other.has_expired())
    }

    /// Whether it is older than `other` by neither date nor number.
    pub(super) fn is_as_new_as(&self, other: &Self) -> bool {
        self.age == other.age || self.is_clearly_newer_than(other)
    }
}

fn newer<'a>(first: &'a RevocationList, second: &'a RevocationList) -> &'a RevocationList {
    if second.is_newer_than(first) { second } else { first }
}

/// It depends on the CA's name and key, not on its certificate, which a replacement may renew.
pub(super) fn scope_id(ca: &X509Certificate<'_>, (issuer, [key, subset]): &Scope) -> Bytes {
    let mut hash = Sha256::new();
    for part in [ca.subject().as_raw(), ca.public_key().raw, issuer, key, subset] {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    Bytes::copy_from_slice(&hash.finalize())
}
