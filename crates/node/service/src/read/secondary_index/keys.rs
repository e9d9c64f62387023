//! The 32-bit keys of the term index.
//!
//! Looking a key up takes longer the more leaves have it. So a search must use no key that a withheld record's body
//! gave it. Each term therefore has a key in each [`Scope`] of its record, such as "data set D, in what Hefei
//! submitted". Keys also differ by [`KindGroup`], for roles that may read only some kinds.
//!
//! A collision only adds a candidate. But checking candidates takes time, so a caller who could make a name of its
//! own collide with another's term would learn where that term occurs. Keys therefore depend on a secret.

use muniment_core::limits::{IDENTIFIER_BYTES_MAX, TERMS_MAX};
use muniment_core::terms::{Field, Term};
use muniment_core::{Hash, Kind, Stub, Suite};
use muniment_state_machine::Scope;

use crate::rights::KindGroup;

const SECRET_BYTES: usize = 16;

/// Something that a leaf can be found by.
#[derive(Clone, Copy)]
pub(super) enum Feature<'a> {
    /// An index term, a flag or a kind.
    Term(Term<'a>),
    Submitter(u32),
    Confidential,
    /// The leaf cites an authorisation before its grant, and so may be withheld from the parties. In that
    /// authorisation's scope, it has this in place of its terms.
    EarlyCitation,
}

/// The secret hash of a feature.
#[derive(Clone, Copy)]
pub(super) struct Hashed(u64);

impl Hashed {
    /// Stands for the one value of [`Scope::Ledger`].
    pub(super) const LEDGER: Self = Self(0);

    const fn unscoped_key(self) -> u32 {
        (self.0 >> 32) as u32
    }

    /// The key of a term among the records that have one value of a scope. Term and value may change places.
    pub(super) const fn key_within(self, value: Self, group: KindGroup) -> u32 {
        // The finaliser of SplitMix64, so that no pair's row follows from the rows of other pairs.
        let mut mixed = self.0.wrapping_add(value.0).wrapping_add(group as u64);
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed >> 32) as u32
    }
}

/// The scope whose values are the terms of a field.
pub(super) const fn scope_of(field: Field) -> Option<Scope> {
    match field {
        Field::Provider => Some(Scope::Providers),
        Field::Consumer => Some(Scope::Consumers),
        Field::Authorisation => Some(Scope::Authorisations),
        _ => None,
    }
}

/// Whether a field's terms have keys in a scope. If not, a search checks them on the scope's records.
pub(super) fn has_keys(field: Field, scope: Scope) -> bool {
    match (field, scope) {
        // No question asks a record's body for these.
        (Field::Stream | Field::Confidential | Field::Kind | Field::Flag, _) => false,
        // A grantor or grantee can name itself to search by the others.
        (_, Scope::Authorisations) => matches!(field, Field::DataSet | Field::Licence),
        _ => scope_of(field) != Some(scope),
    }
}

/// Whether records of a group can have a field that questions ask for. Searches skip the other groups.
pub(super) const fn occurs_in(field: Field, group: KindGroup) -> bool {
    use KindGroup::{Grants, Others, Reports};

    match field {
        Field::Exchange => matches!(group, Reports),
        Field::Licence | Field::SubjectTag | Field::HolderTag => matches!(group, Reports | Others),
        Field::Authorisation | Field::Provider | Field::Consumer | Field::DataSet => {
            matches!(group, Reports | Grants | Others)
        }
        _ => true,
    }
}

/// The keys of one database.
#[derive(Clone, Copy)]
pub(super) struct Keys {
    pub(super) secret: [u8; SECRET_BYTES],
}

impl Keys {
    pub(super) fn hash(&self, feature: Feature<'_>) -> Hashed {
        // No field has the number 0, and those inputs differ in length.
        match feature {
            Feature::Term(term) => self.hash_value(term.field.number(), term.value()),
            Feature::Submitter(bureau) => self.hash_value(0, &bureau.to_be_bytes()),
            Feature::Confidential => self.hash_value(0, &[]),
            Feature::EarlyCitation => self.hash_value(0, &[0]),
        }
    }

    /// The key of a feature that the stub shows to everybody. Questions ask for many flags or kinds at once, so
    /// the flags share the first row, and the kinds the last.
    pub(super) fn public_key(&self, feature: Feature<'_>) -> u32 {
        match feature {
            Feature::Term(term) if term.field == Field::Flag => term.value()[0].into(),
            Feature::Term(term) if term.field == Field::Kind => u32::MAX - u32::from(term.value()[0]),
            _ => self.hash(feature).unscoped_key(),
        }
    }

    /// All keys of a leaf, some of them twice. `terms` are those of its record.
    pub(super) fn of_leaf<'a>(
        &self,
        leaf: u64,
        stub: &Stub,
        kind: Kind,
        terms: impl Iterator<Item = Term<'a>>,
    ) -> Vec<u32> {
        let submitter = self.hash(Feature::Submitter(stub.submitter.0));
        let of_stub = stub.verdict.bits().map(Term::flag).chain([Term::kind(kind)]).map(Feature::Term);
        let of_stub = of_stub.chain(stub.confidential.then_some(Feature::Confidential));

        let mut keys = Vec::with_capacity(Scope::ALL.len() * TERMS_MAX);
        keys.push(submitter.unscoped_key());
        keys.extend(of_stub.map(|feature| self.public_key(feature)));

        let mut hashed = Vec::with_capacity(TERMS_MAX);
        let searchable = terms.filter(|term| has_keys(term.field, Scope::Ledger));
        hashed.extend(searchable.map(|term| (term, self.hash(Feature::Term(term)))));

        let group = KindGroup::of(kind);
        let within = |scope: Scope, value: Hashed| {
            let keyed = hashed.iter().filter(move |(term, _)| has_keys(term.field, scope));
            keyed.map(move |(_, hash)| hash.key_within(value, group))
        };
        keys.extend(within(Scope::Ledger, Hashed::LEDGER));
        keys.extend(within(Scope::Submitters, submitter));

        let is_not_granted_yet = |cited: &Term<'_>| cited.value() >= leaf.to_be_bytes().as_slice();
        for (term, value) in &hashed {
            match scope_of(term.field) {
                Some(Scope::Authorisations) if is_not_granted_yet(term) => {
                    keys.push(self.hash(Feature::EarlyCitation).key_within(*value, group));
                }
                Some(scope) => keys.extend(within(scope, *value)),
                None => {}
            }
        }
        keys
    }

    fn hash_value(&self, field: u8, value: &[u8]) -> Hashed {
        let value = &value[..value.len().min(IDENTIFIER_BYTES_MAX)];
        let Hash(hash) = Suite::Blake3.hash(&[&self.secret, &[field], value]);
        Hashed(u64::from_be_bytes(hash.as_chunks().0[0]))
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::terms::terms_of;
    use muniment_synthetic::specimen::Specimens;

    use super::*;

    #[test]
    fn a_collision_cannot_be_computed_without_the_secret() {
        let hidden = Feature::Term(Term::bytes(Field::DataSet, b"dataset:hiv"));
        // The two have the same CRC-32C.
        let crafted = Feature::Submitter(714_619_099);

        let [one, other] = [1, 2].map(|byte| Keys { secret: [byte; 16] });
        let hidden_key = |keys: Keys| keys.hash(hidden).key_within(Hashed::LEDGER, KindGroup::Reports);
        assert_ne!(hidden_key(one), one.public_key(crafted));
        assert_ne!(hidden_key(one), hidden_key(other));
    }

    #[test]
    fn all_flags_share_a_row_and_so_do_all_kinds() {
        let keys = Keys { secret: [1; 16] };
        let row = |term| keys.public_key(Feature::Term(term)) >> 22;

        assert!((0..64).all(|bit| row(Term::flag(bit)) == 0));
        assert!(Kind::TABLE.iter().all(|known| row(Term::kind(known.kind)) == 1_023));
    }

    #[test]
    fn no_kind_has_a_term_that_searches_skip() {
        for record in Specimens::new(1).take(1_000) {
            let kind = muniment_core::record::kind(&record).unwrap();
            for term in terms_of(&record, kind) {
                assert!(occurs_in(term.field, KindGroup::of(kind)), "{kind:?} has {:?}", term.field);
            }
        }
    }
}
