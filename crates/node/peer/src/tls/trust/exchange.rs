//! Offers the revocation lists of a [`Trust`] to other nodes, and accepts newer ones from them.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::BureauNumber;
use muniment_proto::peer::v1::{ListVersion, SignedList};
use prost::Message as _;
use x509_parser::time::ASN1Time;

use super::{Bureau, Trust};
use crate::tls::revocation::{DenyList, HeldScope, VerifiedList};

/// The most bytes of lists in one response. The caller gets the others with its next request.
const RESPONSE_BYTES_MAX: usize = 3 * 1024 * 1024;
/// The longest CRL number (RFC 5280 5.2.3).
const NUMBER_BYTES_MAX: usize = 20;

impl Trust {
    /// The version of the newest list of each scope that this process checks, and then of each bureau without a
    /// file.
    #[must_use]
    pub fn list_versions(&self) -> Vec<ListVersion> {
        let mut versions = Vec::new();
        for bureau in self.bureaus.load().iter() {
            let lists = bureau.revocations.load();
            versions.extend(lists.scopes(&bureau.ca()).iter().map(HeldScope::version));
        }

        for bureau in self.bureaus.load().iter().filter(|bureau| bureau.wants_deny_list()) {
            versions.extend(bureau.deny_list.load().versions(&bureau.ca()));
        }
        versions
    }

    /// The valid lists that are newer than another node's [`Trust::list_versions`].
    #[must_use]
    pub fn newer_lists(&self, versions: &[ListVersion]) -> Vec<SignedList> {
        let all: Vec<_> =
            versions.iter().filter(|version| version.number.len() <= NUMBER_BYTES_MAX).collect();
        let mut versions: BTreeMap<_, _> = all.iter().map(|version| (&version.scope[..], *version)).collect();

        let mut newer = Vec::new();
        for bureau in self.bureaus.load().iter() {
            let lists = bureau.revocations.load();
            let issuers = || bureau.issuers.lock().iter().cloned().collect();
            for scope in lists.scopes(&bureau.ca()) {
                let version = versions.remove(&scope.id[..]);
                newer.extend(version.and_then(|version| scope.newer_than(version, &bureau.ca(), issuers)));
            }

            let is_asked_for = versions.remove(&DenyList::scope(&bureau.ca())[..]).is_some();
            if is_asked_for && !bureau.about.is_former {
                newer.extend(bureau.deny_list.load().lacking_in(&all, &bureau.ca(), &lists));
            }
        }

        // Smallest first, so that large lists which the caller refuses cannot keep out the others.
        newer.sort_by_key(SignedList::encoded_len);
        let mut bytes = 0;
        newer.retain(|list| {
            bytes += list.encoded_len();
            bytes <= RESPONSE_BYTES_MAX
        });
        newer
    }

    /// Uses those of another node's lists that are authentic, valid and newer, and cuts the connections whose
    /// certificates they revoke. Call it where blocking is allowed.
    ///
    /// Returns a description of each list that is not authentic. One that is merely not newer is skipped,
    /// because an honest node can send it if this process has just read a file, or if their clocks differ.
    pub fn accept_lists(&self, lists: &[SignedList]) -> Vec<String> {
        // One list for each scope, which bounds the work that a response can cause.
        let by_scope: BTreeMap<_, _> = lists.iter().map(|list| (&list.scope[..], list)).collect();
        let (verified, mut refusals) = self.verify_lists(&by_scope);

        let _guard = self.reloading.lock();
        let mut is_renewed = false;
        for (bureau, list) in verified {
            if bureau.revocations.load().is_renewed_by(&list) {
                bureau.add_fetched(&list);
                is_renewed = true;
                tracing::info!(
                    bureau = bureau.about.code,
                    list = list.name(),
                    "fetched a newer revocation list"
                );
            }
        }

        for bureau in self.bureaus.load().iter().filter(|bureau| bureau.wants_deny_list()) {
            let Some(list) = by_scope.get(&DenyList::scope(&bureau.ca())[..]) else { continue };
            let code = &bureau.about.code;

            match bureau.accept_deny_list(list) {
                Ok(false) => {}
                Ok(true) => {
                    is_renewed = true;
                    tracing::info!(bureau = code, "fetched a newer revocation list");
                }
                Err(reason) => refusals.push(format!("a list for bureau {code}: {reason}")),
            }
        }

        if is_renewed {
            self.cut_invalid();
        }

        refusals
    }

    /// Whether a bureau's certificates may be refused only because one of its lists has expired.
    pub(crate) fn has_expired_list(&self, bureau: BureauNumber) -> bool {
        let now = ASN1Time::now().timestamp();
        self.revocation_validities().iter().any(|(owner, validity)| *owner == bureau && validity.end <= now)
    }

    /// The lists to keep across a restart, both installed and fetched.
    pub(crate) fn kept_lists(&self) -> Vec<SignedList> {
        let mut kept = Vec::new();
        for bureau in self.bureaus.load().iter() {
            let ca = bureau.ca();
            let issuers = || bureau.issuers.lock().iter().cloned().collect();

            for scope in bureau.revocations.load().scopes(&ca) {
                kept.extend(scope.kept(&ca, issuers));
            }
            kept.extend(bureau.deny_list.load().signed(&ca));
        }
        kept
    }

    /// Adds the [`Trust::kept_lists`] of an earlier run, if they are authentic. Their dates are not
    /// checked: a list that has expired since then still revokes.
    pub(crate) fn restore_lists(&self, lists: &[SignedList]) {
        let _guard = self.reloading.lock();
        self.bureaus.load().iter().for_each(|bureau| bureau.restore(lists));
    }

    /// Verifies the list for each scope's ID, and describes those that fail.
    fn verify_lists(
        &self,
        by_scope: &BTreeMap<&[u8], &SignedList>,
    ) -> (Vec<(Arc<Bureau>, VerifiedList)>, Vec<String>) {
        let mut verified = Vec::new();
        let mut refusals = Vec::new();

        for bureau in self.bureaus.load_full().iter() {
            let lists = bureau.revocations.load_full();
            for scope in lists.scopes(&bureau.ca()) {
                if let Some(list) = by_scope.get(&scope.id[..]) {
                    match scope.verify(list, &bureau.ca()) {
                        Ok(list) => verified.push((Arc::clone(bureau), list)),
                        Err(reason) => {
                            refusals.push(format!("a list for bureau {}: {reason}", bureau.about.code))
                        }
                    }
                }
            }
        }

        (verified, refusals)
    }
}

impl Bureau {
    /// Adds those of the fetched lists that are its own and authentic. The caller must hold `Trust::reloading`.
    pub(super) fn restore(&self, fetched: &[SignedList]) {
        let ca = self.ca();
        let lists = self.revocations.load_full();

        for scope in lists.scopes(&ca) {
            let own = fetched.iter().filter(|list| list.scope == scope.id);
            own.filter_map(|list| scope.verify(list, &ca).ok()).for_each(|list| self.add_fetched(&list));
        }

        if self.has_no_file() {
            // This includes the lists of a file that was removed. Those of other CAs are refused.
            fetched.iter().for_each(|list| drop(self.accept_deny_list(list)));
        }
    }

    pub(super) fn has_no_file(&self) -> bool {
        self.list_file.load().is_none()
    }

    fn wants_deny_list(&self) -> bool {
        self.has_no_file() && !self.about.is_former
    }

    /// Returns whether the list is newer. The caller must hold `Trust::reloading`.
    fn accept_deny_list(&self, signed: &SignedList) -> Result<bool, String> {
        let Some(lists) = self.deny_list.load().with(signed, &self.ca())? else { return Ok(false) };

        self.deny_list.store(Arc::new(lists));
        Ok(true)
    }

    /// The caller must hold `Trust::reloading`.
    fn add_fetched(&self, list: &VerifiedList) {
        self.revocations.store(Arc::new(self.revocations.load().with_fetched(list)));
    }
}
