//! Loads the stored objects that a batch names, in parallel, before its records are judged one by one.
//!
//! It only fills the cache. A key that it misses, because the state decides which one a record needs, is read
//! when it is needed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, v1};

use super::LedgerState;
use super::base::{Base, GENERATION_BYTES};
use super::counted::{CountedSide, ExchangeRows, FirstReport, QuotaRows};
use super::entities::{Authorisation, CatalogueEntry, Certificate, Licence};
use super::exchanges::SideReport;
use super::history::{LicenceHistory, RowsUsed};
use super::licence_terms::LicenceTerms;
use super::object::{Entity as _, Object, encode_key, memory_bytes};
use super::read_state::ReadState as _;

/// An encoded key, and others that are needed only if it has an object. Those are tried until one has an object too.
type Wanted = (Vec<u8>, Vec<Vec<u8>>);

impl LedgerState {
    pub(crate) fn prefetch<'a>(
        &self,
        records: impl Iterator<Item = (&'a v1::Record, Option<SideReport>)> + Clone,
    ) {
        let Some(base) = &self.objects.base else { return };
        self.warm(base, self.wanted(records.clone().map(|(record, _)| record)));
        if self.head.rules >= RulesVersion::FOLLOW_UP {
            self.warm(base, self.earlier_reports(base, records));
        }
    }

    fn warm(&self, base: &Base, mut wanted: Vec<Wanted>) {
        let is_warm = |key: &[u8]| base.is_cached(key) || self.objects.unspilled(key).is_some();
        wanted.retain(|(key, _)| !is_warm(key));

        let bytes = AtomicU64::new(0);
        // A fault is permanent, so the record that needs the object gets it again.
        let load = |key: &[u8]| {
            let found = base.get(key).ok().flatten();
            bytes.fetch_add(memory_bytes(key, found.as_deref()), Ordering::Relaxed);
            found.is_some()
        };

        base.snapshot.in_parallel(wanted.len(), &|number| {
            let (key, then) = &wanted[number];
            // More would evict what was loaded.
            if bytes.load(Ordering::Relaxed) < GENERATION_BYTES && load(key) {
                _ = then.iter().any(|key| load(key));
            }
        });
    }

    /// What may be kept of the exchanges that cite no grant, or one with a quota.
    fn earlier_reports<'a>(
        &self,
        base: &Base,
        records: impl Iterator<Item = (&'a v1::Record, Option<SideReport>)>,
    ) -> Vec<Wanted> {
        let mut keys = Vec::new();
        let mut has_quota = BTreeMap::new();
        for (record, side) in records {
            let (exchange, is_consumer) = match &record.body {
                Some(Body::AccessExecuted(access)) => (&access.exchange, access.side() == v1::Side::Consumer),
                Some(Body::DataDelivered(delivery)) => (&delivery.exchange, false),
                _ => continue,
            };

            let submitter = BureauNumber(record.submitter);
            if let Some(grant) = cited(record) {
                if !*has_quota.entry(grant).or_insert_with(|| self.has_quota(base, grant)) {
                    continue;
                }
                let counted = CountedSide::new(self.suite, grant, is_consumer, exchange);
                keys.push(encode_key::<ExchangeRows>(&(submitter, counted)));
            }
            keys.extend(side.map(|side| encode_key::<FirstReport>(&(submitter, side.content))));
        }

        has_quota.retain(|_, has_quota| *has_quota);
        keys.extend(has_quota.keys().map(encode_key::<QuotaRows>));
        keys.into_iter().map(|key| (key, Vec::new())).collect()
    }

    /// Does not use [`Self::get`], which would hold every grant of the batch in memory.
    fn has_quota(&self, base: &Base, grant: LeafIndex) -> bool {
        let key = encode_key::<Authorisation>(&grant);
        let has_quota =
            |object: &Object| Authorisation::of(object).is_some_and(|grant| grant.quota_start().is_some());
        match self.objects.unspilled(&key) {
            Some(object) => has_quota(object),
            None => base.is_cached(&key) && matches!(base.get(&key), Ok(Some(object)) if has_quota(&object)),
        }
    }

    fn wanted<'a>(&self, records: impl Iterator<Item = &'a v1::Record>) -> Vec<Wanted> {
        let mut wanted = Vec::new();
        let mut grants = BTreeSet::new();
        let mut data_sets = BTreeSet::new();
        let mut certificates = BTreeSet::new();
        let has_terms = self.head.rules >= RulesVersion::LICENCE_TERMS;

        let mut add_licence = |issuer: &str, licence: &String| {
            for key in self.names_of_party(issuer).map(|name| (name.to_owned(), licence.clone())) {
                let terms = has_terms.then(|| encode_key::<LicenceTerms>(&key));
                let then = terms.into_iter().chain([encode_key::<LicenceHistory>(&key)]).collect();
                wanted.push((encode_key::<Licence>(&key), then));
            }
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
                    add_licence(&used.issuer, &used.licence);
                    grants.extend(cited(record));
                }
                Some(
                    Body::LicenceIssued(v1::LicenceIssued { issuer, licence, .. })
                    | Body::LicenceChanged(v1::LicenceChanged { issuer, licence, .. })
                    | Body::LicenceSuspended(v1::LicenceSuspended { issuer, licence, .. })
                    | Body::LicenceRevoked(v1::LicenceRevoked { issuer, licence, .. }),
                ) => {
                    add_licence(issuer, licence);
                }
                _ => {}
            }

            let certificate = record.actor.as_ref().and_then(|actor| actor.certificate[..].try_into().ok());
            certificates.extend(
                certificate.map(|fingerprint: [u8; 32]| (BureauNumber(record.submitter), fingerprint)),
            );
        }

        let grant =
            |leaf: &LeafIndex| (encode_key::<Authorisation>(leaf), vec![encode_key::<RowsUsed>(leaf)]);
        wanted.extend(grants.iter().map(grant));
        wanted.extend(
            data_sets.into_iter().map(|data_set| (encode_key::<CatalogueEntry>(data_set), Vec::new())),
        );
        wanted.extend(certificates.iter().map(|key| (encode_key::<Certificate>(key), Vec::new())));
        wanted
    }
}
