//! Finds the uses of a person's licences by their numbers.
//!
//! Only the bureau's own issues say who holds a licence. Another bureau can report a use of it, but cannot choose
//! whose list shows that: its tags are made with other keys, and are ignored.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::Kind;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_reader::Result;
use muniment_reader::licence_records::decided_licence;
use muniment_reader::reads::of_kinds;

use super::{Records, Search, body};
use crate::citizen::licence_terms::LicenceTerms;
use crate::citizen::start_ms;
use crate::licences::LicenceKey;

/// The kinds that say who held a licence when, and who used it.
const KINDS: [Kind; 4] = [Kind::LicenceIssued, Kind::LicenceChanged, Kind::LicenceUsed, Kind::Disclosed];

impl Search<'_, '_> {
    /// The uses of the person's licences while the person held them. `tagged` are the bureau's records that name
    /// the person.
    pub(super) async fn licence_uses(&mut self, tagged: &Records, tags: &[Vec<u8>]) -> Result<Records> {
        let mut issues = tagged.clone();
        issues.retain(|_, found| matches!(body(found), Some(Body::LicenceIssued(_))));
        let held: BTreeSet<_> = issues.values().filter_map(|issue| self.decided_key(issue)).collect();
        if held.is_empty() {
            return Ok(Records::new());
        }

        let mut records = self.own_records_of(&held).await?;
        records.extend(self.all_records_of(&held).await?);
        for found in self.confidential_terms_of(&held).await? {
            let found = self.corrected(found);
            let has_tag = matches!(body(&found), Some(Body::LicenceIssued(issued)) if tags.contains(&issued.holder_tag));

            let is_the_persons = has_tag && found.stub.submitter == self.bureau;
            let list = if is_the_persons { &mut issues } else { &mut records };
            list.insert(found.leaf, found);
        }
        records.extend(issues.clone());

        let terms = self.terms_in(&records);
        records.retain(|_, found| {
            let Some(Body::LicenceUsed(used)) = body(found) else { return false };
            let key = LicenceKey::of_use(&self.evaluator.context.owners.today, used);
            let Some(terms) = terms.get(&key) else { return false };

            let is_found_by_tag = found.stub.submitter == self.bureau && !used.holder_tag.is_empty();
            let was_held = terms.issues_at(start_ms(found)).iter().any(|issue| issues.contains_key(issue));
            was_held && !is_found_by_tag
        });
        Ok(records)
    }

    /// The bureau's own records with these licences' numbers, also the disclosed ones.
    async fn own_records_of(&mut self, held: &BTreeSet<LicenceKey>) -> Result<Records> {
        let numbers: Vec<_> = held.iter().map(|key| key.number.clone()).collect();

        let found = self.by(&numbers, |licences| Question { licences, ..of_kinds(&KINDS) }).await?;
        self.with_disclosed(found).await
    }

    /// Every bureau's open records of these licences. Only the owner of the issuer's name may ask for them.
    async fn all_records_of(&mut self, held: &BTreeSet<LicenceKey>) -> Result<Records> {
        let mut by_issuer: BTreeMap<&String, Vec<String>> = BTreeMap::new();
        for LicenceKey { issuer, number } in held {
            if self.evaluator.context.owners.is_owner(self.bureau, issuer) {
                by_issuer.entry(issuer).or_default().push(number.clone());
            } else {
                self.unowned_issuers.insert(issuer.clone());
            }
        }

        if !by_issuer.is_empty() {
            self.evaluator.add_corrections_of_others(self.bureau).await?;
        }

        let mut found = Records::new();
        for (issuer, numbers) in by_issuer {
            for numbers in numbers.chunks(VALUES_MAX) {
                let providers = self.evaluator.context.owners.today.names_of(issuer).to_vec();
                let question = Question { providers, licences: numbers.to_vec(), ..of_kinds(&KINDS) };
                found.extend(self.ask(question).await?);
            }
        }
        Ok(found)
    }

    /// The confidential issues and changes of these licences. They are never shown, but without them a former holder
    /// would see the next one's uses.
    async fn confidential_terms_of(&self, held: &BTreeSet<LicenceKey>) -> Result<Vec<LedgerRecord>> {
        let mut records = Vec::new();
        let mut add = |found: &LedgerRecord| {
            if self.decided_key(found).is_some_and(|key| held.contains(&key)) {
                records.push(found.clone());
            }
            Ok(())
        };

        self.evaluator.source.confidential(&[Kind::LicenceIssued, Kind::LicenceChanged], &mut add).await?;
        Ok(records)
    }

    fn terms_in(&self, records: &Records) -> BTreeMap<LicenceKey, LicenceTerms> {
        let mut terms: BTreeMap<LicenceKey, LicenceTerms> = BTreeMap::new();

        for (leaf, corrected) in records {
            let stated = &self.stated[leaf];
            // The ledger checks no correction, so another bureau could rewrite an old issue to cut a holder's time.
            let counted = if stated.stub.submitter == self.bureau { corrected } else { stated };

            if let Some(key) = self.decided_key(counted) {
                terms.entry(key).or_default().add(stated, counted);
            }
        }
        terms
    }

    fn decided_key(&self, decision: &LedgerRecord) -> Option<LicenceKey> {
        Some(LicenceKey::new(&self.evaluator.context.owners.today, decided_licence(decision)?))
    }
}
