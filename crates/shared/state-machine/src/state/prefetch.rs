//! Loads the stored objects that a batch names, in parallel, before its records are judged one by one.
//!
//! It only fills the cache. A key that it misses, because the state decides which one a record needs, is read
//! when it is needed.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};

use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, RulesVersion, v1};

use super::LedgerState;
use super::base::{Base, GENERATION_BYTES};
use super::counted::{QuotaRows, SmallAccesses};
use super::entities::{Authorisation, CatalogueEntry, Certificate, Licence};
use super::history::{LicenceHistory, RowsUsed};
use super::licence_terms::LicenceTerms;
use super::object::{encode_key, memory_bytes};
use super::read_state::ReadState as _;

/// The encoded keys that an object may have, each with those of the objects that are then needed too. Both lists are
/// tried until a key has an object.
type Wanted = Vec<(Vec<u8>, Vec<Vec<u8>>)>;

impl LedgerState {
    pub(crate) fn prefetch<'a>(&self, records: impl Iterator<Item = &'a v1::Record>) {
        let Some(base) = &self.objects.base else { return };
        self.warm(base, self.wanted(records));
    }

    fn warm(&self, base: &Base, mut wanted: Vec<Wanted>) {
        let is_warm = |key: &[u8]| self.objects.unspilled(key).is_some() || base.is_cached(key);
        wanted.retain(|keys| keys.first().is_some_and(|(key, _)| !is_warm(key)));

        let bytes = AtomicU64::new(0);
        // A fault is permanent, so the record that needs the object gets it again.
        let load = |key: &[u8]| {
            let found = base.get(key).ok().flatten();
            bytes.fetch_add(memory_bytes(key, found.as_deref()), Ordering::Relaxed);
            found.is_some()
        };

        base.snapshot.in_parallel(wanted.len(), &|number| {
            // More would evict what was loaded.
            if bytes.load(Ordering::Relaxed) < GENERATION_BYTES
                && let Some((_, then)) = wanted[number].iter().find(|(key, _)| load(key))
            {
                _ = then.iter().any(|key| load(key));
            }
        });
    }

    fn wanted<'a>(&self, records: impl Iterator<Item = &'a v1::Record>) -> Vec<Wanted> {
        let mut wanted = Vec::new();
        let mut grants = BTreeSet::new();
        let mut data_sets = BTreeSet::new();
        let mut certificates = BTreeSet::new();
        let has_terms = self.head.rules >= RulesVersion::LICENCE_TERMS;

        // Most uses are judged by the newest term alone.
        let uses_need_terms = self.head.rules < RulesVersion::OWNED_ISSUERS;

        let mut add_licence = |issuer: &str, licence: &String, needs_terms: bool| {
            let mut keys = Wanted::new();
            for key in self.names_of_party(issuer).map(|name| (name.to_owned(), licence.clone())) {
                let mut then = Vec::new();
                if needs_terms {
                    then.extend(has_terms.then(|| encode_key::<LicenceTerms>(&key)));
                    then.push(encode_key::<LicenceHistory>(&key));
                }
                keys.push((encode_key::<Licence>(&key), then));
            }
            wanted.push(keys);
        };

        for record in records {
            match &record.body {
                Some(
                    Body::AccessExecuted(v1::AccessExecuted { data_set, .. })
                    | Body::DataDelivered(v1::DataDelivered { data_set, .. }),
                ) => {
                    data_sets.insert(data_set);
                    grants.extend(cited(record));
                }
                Some(Body::LicenceUsed(used)) => {
                    add_licence(&used.issuer, &used.licence, uses_need_terms);
                    grants.extend(cited(record));
                }
                Some(
                    Body::LicenceIssued(v1::LicenceIssued { issuer, licence, .. })
                    | Body::LicenceChanged(v1::LicenceChanged { issuer, licence, .. })
                    | Body::LicenceSuspended(v1::LicenceSuspended { issuer, licence, .. })
                    | Body::LicenceRevoked(v1::LicenceRevoked { issuer, licence, .. }),
                ) => {
                    add_licence(issuer, licence, true);
                }
                _ => {}
            }

            let certificate = record.actor.as_ref().and_then(|actor| actor.certificate[..].try_into().ok());
            certificates.extend(
                certificate.map(|fingerprint: [u8; 32]| (BureauNumber(record.submitter), fingerprint)),
            );
        }

        let alone = |key| Wanted::from([(key, Vec::new())]);
        for grant in &grants {
            let counters = vec![encode_key::<QuotaRows>(grant), encode_key::<RowsUsed>(grant)];
            wanted.push(Wanted::from([(encode_key::<Authorisation>(grant), counters)]));
            wanted.push(alone(encode_key::<SmallAccesses>(grant)));
        }
        wanted.extend(data_sets.into_iter().map(|data_set| alone(encode_key::<CatalogueEntry>(data_set))));
        wanted.extend(certificates.iter().map(|key| alone(encode_key::<Certificate>(key))));
        wanted
    }
}
