//! The authorisations that a bureau's rows may cite, collected from their records in leaf order.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_log_parser::Grant;

use crate::Owners;

/// The most grants and changes that are kept of one other bureau, and their bytes. Any bureau can record
/// grants that this one may read, and could otherwise exhaust its memory.
const FOREIGN_MAX: [usize; 2] = [100_000, 64 * 1024 * 1024];

/// An authorisation whose grant the bureau can read, with the changes that it can read.
#[derive(Debug)]
pub(super) struct Listed {
    pub(super) submitter: BureauNumber,
    /// The bureau that controls it.
    pub(super) owner: BureauNumber,
    pub(super) grantor: String,
    pub(super) grantee: String,
    pub(super) grant: Grant,
    /// Whether the bureau may read its state, once a member was asked.
    pub(super) is_readable: Option<bool>,
}

/// The authorisations that were read so far. Start a new list when the owners of names or the roles change.
#[derive(Debug, Default)]
pub struct GrantList {
    pub(super) grants: BTreeMap<LeafIndex, Listed>,
    /// As [`muniment_log_parser::Import::ownerless_grants`].
    pub(super) ownerless: BTreeMap<(String, String), LeafIndex>,
    /// The last record that was added.
    pub(super) last: Option<(LeafIndex, UnixMillis)>,
    /// Whether a member withheld the content of a change, such as a revocation, from this bureau.
    pub(super) lacks_changes: bool,
    /// Whether the list must be read again: an amendment has made the bureau a processor, so it may now be
    /// allowed to read changes that were withheld.
    pub(super) is_outdated: bool,
    /// The records and bytes of each other bureau.
    sizes: BTreeMap<BureauNumber, [usize; 2]>,
    /// The bureaus whose grants exceed `FOREIGN_MAX`. All their grants are dropped, because a partial list
    /// could lack a revocation.
    pub(super) unlisted: BTreeSet<BureauNumber>,
}

impl GrantList {
    /// Adds a record for `bureau`, unless it was added before.
    pub(super) fn add(&mut self, found: LedgerRecord, owners: &Owners, bureau: BureauNumber) {
        let leaf = found.leaf;
        let stub = found.stub;
        if self.last.is_some_and(|(last, _)| leaf <= last) {
            return;
        }
        self.last = Some((leaf, stub.accepted_at));

        let (Some(body), Content::Open { record, .. }) =
            (found.record.and_then(|record| record.body), found.content)
        else {
            self.lacks_changes |= stub.kind != Kind::AuthorisationGranted.number();
            return;
        };

        let changed = match &body {
            Body::AuthorisationGranted(terms) => {
                // Any bureau can grant in a name without an owner, so only the bureau's own such grants
                // count.
                let is_own = stub.submitter == bureau;
                let owner = owners.owner(&terms.grantor).or(is_own.then_some(bureau));
                for party in [&terms.grantee, &terms.processor] {
                    if owner.is_none()
                        && owners.owner(party) == Some(bureau)
                        && self.ownerless.len() < FOREIGN_MAX[0]
                    {
                        let names = owners.names_of(party).iter();
                        self.ownerless
                            .extend(names.map(|name| ((terms.grantor.clone(), name.clone()), leaf)));
                    }
                }

                let Some(owner) = owner.filter(|owner| is_own || !self.unlisted.contains(owner)) else {
                    return;
                };
                let (grantor, grantee) = (terms.grantor.clone(), terms.grantee.clone());
                let grant = Grant::new(leaf, terms, stub.accepted_at);
                let submitter = stub.submitter;
                self.grants
                    .insert(leaf, Listed { submitter, owner, grantor, grantee, grant, is_readable: None });
                Some(leaf.0)
            }
            Body::AuthorisationAmended(change) => change.authorisation.map(|leaf| leaf.index),
            Body::AuthorisationSuspended(change) => change.authorisation.map(|leaf| leaf.index),
            Body::AuthorisationResumed(change) => change.authorisation.map(|leaf| leaf.index),
            Body::AuthorisationRevoked(change) => change.authorisation.map(|leaf| leaf.index),
            _ => None,
        };

        let Some(listed) = changed.and_then(|leaf| self.grants.get_mut(&LeafIndex(leaf))) else { return };
        listed.grant.change(&body, stub.accepted_at);

        let owner = listed.owner;
        if owner == bureau {
            return;
        }
        if let Body::AuthorisationAmended(change) = &body {
            let processor = change.terms.as_ref().and_then(|terms| owners.owner(&terms.processor));
            self.is_outdated |= self.lacks_changes && processor == Some(bureau);
        }

        let [records, bytes] = self.sizes.entry(owner).or_default();
        (*records, *bytes) = (*records + 1, *bytes + record.len());
        if (*records > FOREIGN_MAX[0] || *bytes > FOREIGN_MAX[1]) && self.unlisted.insert(owner) {
            self.grants.retain(|_, listed| listed.owner != owner || listed.submitter == bureau);
        }
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::{Blind, Hash, RetentionClass, RulesVersion, Stub, Verdict, v1};
    use muniment_proto::v1::BureauParties;

    use super::*;

    fn granted(leaf: u64, bureau: u32, bytes: usize) -> LedgerRecord {
        let terms = v1::AuthorisationGranted { grantor: format!("org:{bureau}"), ..Default::default() };
        let stub = Stub {
            kind: Kind::AuthorisationGranted.number(),
            rules: RulesVersion::NEWEST,
            class: RetentionClass::Permanent,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(bureau),
            accepted_at: UnixMillis(leaf),
            verdict: Verdict::NONE,
            occurred_at: UnixMillis(leaf),
            content: Hash([0; 32]),
        };
        LedgerRecord {
            leaf: LeafIndex(leaf),
            stub,
            content: Content::Open { blind: Blind::ZERO, record: vec![0; bytes] },
            record: Some(v1::Record { body: Some(Body::AuthorisationGranted(terms)), ..Default::default() }),
            record_digest: Hash([0; 32]),
            included_in: None,
        }
    }

    #[test]
    fn a_bureau_with_too_many_grants_loses_only_its_own() {
        let named =
            |bureau| BureauParties { bureau, own_names: vec![format!("org:{bureau}")], ..Default::default() };
        let (owners, own, mut list) =
            (Owners::new(&[1, 2, 3, 4].map(named)), BureauNumber(1), GrantList::default());
        // Bureau 2 exceeds the count and bureau 3 the bytes. Bureau 5's name has no owner.
        let records = [(1, 100_001, 0), (2, 100_002, 0), (3, 66, 1 << 20), (4, 100_000, 0), (5, 1, 0)];
        let records = records
            .into_iter()
            .flat_map(|(bureau, count, bytes)| std::iter::repeat_n((bureau, bytes), count));
        (0..)
            .zip(records)
            .for_each(|(leaf, (bureau, bytes))| list.add(granted(leaf, bureau, bytes), &owners, own));
        list.add(granted(7, 4, 0), &owners, own);
        assert_eq!(list.unlisted, [2, 3].map(BureauNumber).into());
        let count = |bureau| list.grants.values().filter(|listed| listed.submitter.0 == bureau).count();
        assert_eq!([1, 2, 3, 4, 5].map(count), [100_001, 0, 0, 100_000, 0]);
    }
}
