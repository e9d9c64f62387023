//! Gives each CA of a [`Trust`] its revocation lists: at startup, when it is added, and when files change.
//!
//! A process may start from a roster that is older than its lists: a backup and a member with an empty disk
//! have only the founding file. So a list is unused until its CA is known, and a CA without a list has its
//! certificates refused. Only a file that is wrong under every roster prevents a start.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;
use muniment_core::BureauNumber;
use rustls_pki_types::UnixTime;
use webpki::ExpirationPolicy;
use x509_parser::certificate::X509Certificate;
use x509_parser::parse_x509_certificate;
use x509_parser::time::ASN1Time;

use super::{Bureau, PresentedChain, Trust};
use crate::tls::identity::SpiffeId;
use crate::tls::list_files::{ListFiles, Listed, Owner};
use crate::tls::revocation::{
    Findings, ListValidity, RevocationError, RevocationErrors, RevocationLists, Signers, check_waiting,
};

/// The locations of the lists, and the result of the last reload.
pub(super) struct ListState {
    files: ArcSwap<ListFiles>,
    remarks: ArcSwap<BTreeSet<String>>,
    was_refused: AtomicBool,
    /// Whether the CAs have changed since the last reload.
    is_stale: AtomicBool,
}

impl ListState {
    pub(super) fn new(files: ListFiles) -> Self {
        let (remarks, was_refused, is_stale) = Default::default();
        Self { files: ArcSwap::from_pointee(files), remarks, was_refused, is_stale }
    }

    pub(super) fn mark_stale(&self) {
        self.is_stale.store(true, Ordering::Relaxed);
    }

    /// Lists the files that the setting names now or, if it is invalid, those that it named last.
    fn list(&self) -> Listed {
        let setting = self.files.load().setting.clone();
        let fault = setting.and_then(|setting| match (setting.read)(&setting.file) {
            Ok(files) => {
                self.files.store(Arc::new(ListFiles { setting: Some(setting), ..files }));
                None
            }
            Err(reason) => {
                Some(RevocationError { file: setting.file, reason: format!("cannot read `crls`: {reason}") })
            }
        });

        let mut listed = self.files.load().list();
        listed.faults.extend(fault);
        listed
    }
}

impl Trust {
    pub(super) fn load_first_lists(&self) -> Result<(), RevocationError> {
        let (listed, all) = (self.lists.files.load().list(), self.bureaus.load());
        let mut findings = unassigned(&listed, &all);
        all.iter().for_each(|bureau| findings.extend(bureau.require_lists(&listed, &all)));
        let Findings { faults, gaps, remarks } = findings;
        self.lists.remarks.store(Arc::new(gaps.iter().chain(&remarks).map(ToString::to_string).collect()));
        faults.into_iter().next().map_or(Ok(()), Err)
    }

    pub(super) fn load_lists_of_new(&self, bureau: &Bureau, all: &[Arc<Bureau>]) {
        let Findings { faults, gaps, .. } = bureau.require_lists(&self.lists.list(), all);
        for error in faults.into_iter().chain(gaps) {
            tracing::error!(%error, bureau = bureau.about.code, "a new CA lacks valid revocation lists");
        }
    }

    /// Reads the setting and the files again, cuts every open connection whose certificate is no longer
    /// valid, and returns how many. Takes about 0.2 ms per connection, so call it where blocking is allowed.
    ///
    /// # Errors
    /// [`RevocationErrors`] names each unused list, and certificates that no list in the files covers. The
    /// previous lists stay in use for those. All other lists take effect, and have cut connections.
    pub fn reload_revocations(&self) -> Result<usize, RevocationErrors> {
        let _guard = self.reloading.lock();
        self.lists.is_stale.store(false, Ordering::Relaxed);

        let listed = self.lists.list();
        let all = self.bureaus.load();
        let mut findings = unassigned(&listed, &all);
        all.iter().for_each(|bureau| findings.extend(self.reload_lists(bureau, &listed, &all)));

        let Findings { mut faults, gaps, remarks } = findings;
        faults.extend(gaps);
        faults.dedup();
        self.lists.was_refused.store(!faults.is_empty(), Ordering::Relaxed);

        let remarks = Arc::new(remarks.iter().map(ToString::to_string).collect::<BTreeSet<_>>());
        let before = self.lists.remarks.swap(Arc::clone(&remarks));
        remarks.difference(&before).for_each(|remark| tracing::warn!("{remark}"));

        let cut = self.cut_invalid();
        if faults.is_empty() { Ok(cut) } else { Err(RevocationErrors(faults)) }
    }

    /// A mistake in the files must neither lock a bureau out nor end its revocation checks. So its first
    /// lists apply only once they are complete, and its last ones stay if the files disappear.
    fn reload_lists(&self, bureau: &Bureau, listed: &Listed, all: &[Arc<Bureau>]) -> Findings {
        let files = bureau.files(listed);
        let before = bureau.list_file.load_full();
        let code = &bureau.about.code;
        let Some(first) = files.first() else {
            let gone = |file: Arc<PathBuf>| RevocationError {
                file: PathBuf::clone(&file),
                reason: format!(
                    "`crls` no longer has a file for bureau {code}; its lists apply until a restart"
                ),
            };
            return Findings { faults: before.map(gone).into_iter().collect(), ..Findings::default() };
        };

        let (lists, mut findings) = bureau.load_lists(&files, all);
        if findings.is_complete() {
            findings.faults.extend(self.uncovered(bureau, &lists.in_files(), first));
        }

        if before.is_some() || findings.is_complete() {
            bureau.use_lists(lists, first);
        } else {
            let reason = format!("this process checks no list of bureau {code} until that is fixed");
            findings.gaps.push(RevocationError { file: first.clone(), reason });
        }

        findings
    }

    /// Finds a certificate that `lists` do not cover, and that would be refused if they were the only lists.
    /// It checks the open connections and the last certificate seen from each issuer.
    fn uncovered(&self, bureau: &Bureau, lists: &RevocationLists, file: &Path) -> Option<RevocationError> {
        let now = UnixTime::now();
        let open = self.open.bearers();
        let newest = bureau.newest.lock().clone();

        let is_newest = |shown: &Arc<PresentedChain>| newest.values().any(|leaf| **leaf == *shown.chain[0]);
        let last = bureau.last.lock();
        let last: Vec<_> = last.values().filter(|shown| is_newest(shown)).cloned().collect();
        let open = open.iter().map(|bearer| (&bearer.chain, bearer.purpose));

        for (chain, purpose) in open.chain(last.iter().map(|last| (&last.chain, last.purpose))) {
            let Some(Ok(id)) = chain.first().map(|leaf| SpiffeId::of_certificate(leaf)) else { continue };
            let verify = |lists: &RevocationLists| {
                let lists = (lists, ExpirationPolicy::Enforce);
                self.verify_under(bureau, lists, chain, purpose, now)
            };

            if id.trust_domain != bureau.about.trust_domain || verify(&bureau.revocations.load()).is_err() {
                continue;
            }

            if let Err(error) = verify(lists)
                && error != webpki::Error::CertRevoked
            {
                let reason = format!(
                    "they do not cover the certificate of {id} ({error}). The lists in use do; after a \
                     restart the certificate would be refused, unless it is replaced first"
                );
                return Some(RevocationError { file: file.to_owned(), reason });
            }
        }

        None
    }

    /// Whether [`Trust::reload_revocations`] last failed. A restart would fail or accept other certificates.
    #[must_use]
    pub fn refused_revocations(&self) -> bool {
        self.lists.was_refused.load(Ordering::Relaxed)
    }

    /// Describes the lists that are not used and, before the first reload, the CAs that have none.
    #[must_use]
    pub fn revocation_remarks(&self) -> Vec<String> {
        self.lists.remarks.load().iter().cloned().collect()
    }

    /// The validity periods of each bureau's revocation lists. Once one expires, no new connection with that
    /// bureau succeeds.
    #[must_use]
    pub fn revocation_validities(&self) -> Vec<(BureauNumber, ListValidity)> {
        let validities = |bureau: &Arc<Bureau>| {
            let of_bureau = |validity| (bureau.about.bureau, validity);
            bureau.revocations.load().validities().map(of_bureau).collect::<Vec<_>>()
        };
        self.bureaus.load().iter().flat_map(validities).collect()
    }

    /// The validity period of the revocation list that expires first, preferring those in the last quarter of
    /// their period. Otherwise an hourly list could always hide one that has been neglected for weeks.
    #[must_use]
    pub fn oldest_revocation_list(&self) -> Option<ListValidity> {
        let now = ASN1Time::now().timestamp();
        let is_fresh = |validity: &ListValidity| {
            validity.end.saturating_sub(now) >= validity.end.saturating_sub(validity.issued) / 4
        };
        let validities = self.revocation_validities().into_iter().map(|(_, validity)| validity);
        validities.min_by_key(|validity| (is_fresh(validity), validity.end))
    }

    pub(in crate::tls) fn revocation_files(&self) -> Vec<PathBuf> {
        let files = self.lists.files.load();
        let Listed { files: found, misnamed, .. } = files.list();
        let named = files.setting.iter().map(|setting| &setting.file).chain(&files.directories).cloned();
        named.chain(found.into_iter().map(|(_, file)| file)).chain(misnamed).collect()
    }

    /// Whether the CAs have changed since the last reload.
    pub(in crate::tls) fn has_stale_revocations(&self) -> bool {
        self.lists.is_stale.load(Ordering::Relaxed)
    }
}

/// Checks the files that no CA in use reads.
fn unassigned(listed: &Listed, all: &[Arc<Bureau>]) -> Findings {
    let mut findings = Findings { faults: listed.faults.clone(), ..Findings::default() };
    let misnamed = |file: &PathBuf| RevocationError {
        file: file.clone(),
        reason: "the file is ignored; name it CODE.crl, with its bureau's code".to_owned(),
    };
    findings.remarks.extend(listed.misnamed.iter().map(misnamed));

    let known = authorities(all, |bureau| !bureau.about.is_former);
    for (owner, file) in &listed.files {
        let about = |reason| RevocationError { file: file.clone(), reason };
        let of_owner: Vec<_> = all.iter().filter(|bureau| bureau.is(owner)).collect();

        if of_owner.is_empty() {
            match check_waiting(file, &known) {
                Ok(None) => findings.remarks.push(about(format!(
                    "the file is for {owner}, which is not among the members known here; it applies once that \
                     bureau is"
                ))),
                Ok(Some(code)) => findings.faults.push(about(format!(
                    "`crls` has the file for {owner}, which this ledger does not have; it is that of bureau {code}"
                ))),
                Err(reason) => findings.faults.push(about(reason)),
            }
        } else if of_owner.iter().all(|bureau| bureau.about.is_former) {
            findings.remarks.push(about(format!("{owner} has left the ledger; remove its file from `crls`")));
        }
    }

    findings
}

/// The CA certificates that are wanted, with the codes of their bureaus.
fn authorities(all: &[Arc<Bureau>], is_wanted: impl Fn(&Bureau) -> bool) -> Vec<(&str, X509Certificate<'_>)> {
    all.iter().filter(|bureau| is_wanted(bureau)).map(|bureau| (&*bureau.about.code, bureau.ca())).collect()
}

impl Bureau {
    fn is(&self, owner: &Owner) -> bool {
        match owner {
            Owner::Number(number) => *number == self.about.bureau,
            Owner::Code(code) => *code == self.about.code,
        }
    }

    pub(super) fn ca(&self) -> X509Certificate<'_> {
        parse_x509_certificate(&self.about.ca_certificate).expect("it was parsed when it was opened").1
    }

    /// The bureau's files of lists. Empty for a CA that has left.
    fn files(&self, listed: &Listed) -> Vec<PathBuf> {
        let own = listed.files.iter().filter(|(owner, _)| self.is(owner) && !self.about.is_former);
        own.map(|(_, file)| file.clone()).collect()
    }

    /// Loads the lists of a new CA. If its bureau has files, its certificates need a list, whatever those
    /// files contain.
    fn require_lists(&self, listed: &Listed, all: &[Arc<Self>]) -> Findings {
        let files = self.files(listed);
        let Some(first) = files.first() else { return Findings::default() };
        let (lists, findings) = self.load_lists(&files, all);
        self.use_lists(lists, first);
        findings
    }

    fn load_lists(&self, files: &[PathBuf], all: &[Arc<Self>]) -> (RevocationLists, Findings) {
        let issuers = self.issuers.lock().clone();
        let issuers: Vec<_> =
            issuers.iter().filter_map(|der| Some(parse_x509_certificate(der).ok()?.1)).collect();
        let is_own = |other: &Self| other.about.bureau == self.about.bureau;
        let of_bureau: Vec<_> = all.iter().filter(|other| is_own(other)).map(|other| other.ca()).collect();
        let of_others = authorities(all, |other| !is_own(other));
        let signers =
            Signers { ca: &self.ca(), issuers: &issuers, of_bureau: &of_bureau, of_others: &of_others };
        RevocationLists::load(files, &signers, &self.revocations.load())
    }

    fn use_lists(&self, lists: RevocationLists, file: &Path) {
        self.revocations.store(Arc::new(lists));
        self.list_file.store(Some(Arc::new(file.to_owned())));
    }
}

impl Findings {
    const fn is_complete(&self) -> bool {
        self.faults.is_empty() && self.gaps.is_empty()
    }

    fn extend(&mut self, other: Self) {
        self.faults.extend(other.faults);
        self.gaps.extend(other.gaps);
        self.remarks.extend(other.remarks);
    }
}
