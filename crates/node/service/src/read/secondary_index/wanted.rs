//! Chooses the keys that a search looks up. They depend only on the question and its scope.

use std::collections::BTreeSet;

use muniment_core::question::VALUES_MAX;
use muniment_core::terms::{Field, Term};
use muniment_core::{Flag, Kind, Verdict, v1};
use muniment_state_machine::Scope;

use super::filter::TermFilter;
use super::keys::{Feature, Hashed, Keys, has_keys, occurs_in, scope_of};
use crate::rights::{KindGroup, asked_kinds};

/// The most pairs of a term and a scope's value in one search. It bounds the rows that are read from one span.
/// Lists beyond it are checked on the records.
const PAIRS_MAX: usize = VALUES_MAX * VALUES_MAX;

/// What a search asks the index for.
#[derive(Clone, Copy)]
pub(crate) struct Wanted<'a> {
    pub(crate) question: &'a v1::Question,
    pub(crate) scope: Scope,
    pub(crate) confidential_only: bool,
}

/// One of a question's lists of terms.
struct TermList {
    field: Field,
    terms: Vec<Hashed>,
}

impl<'a> Wanted<'a> {
    pub(crate) const fn of(question: &'a v1::Question, scope: Scope) -> Self {
        Self { question, scope, confidential_only: false }
    }

    pub(super) fn filter(self, keys: &Keys) -> TermFilter {
        let mut lists = self.term_keys(keys);
        let term_lists = lists.len();
        for features in self.stub_lists() {
            lists.push(features.into_iter().map(|feature| keys.public_key(feature)).collect());
        }

        // Most leaves are accesses, so other kinds exclude many spans. Their rows are also shared by many searches,
        // and so are cached.
        if asked_kinds(self.question).all(|kind| kind != Kind::AccessExecuted) {
            lists.rotate_left(term_lists);
        }

        TermFilter::new(lists, self.question.occurred)
    }

    /// Lists of keys that only records within the scope have.
    fn term_keys(self, keys: &Keys) -> Vec<Vec<u32>> {
        let (own, mut others): (Vec<_>, Vec<_>) =
            self.term_lists(keys).partition(|list| scope_of(list.field) == Some(self.scope));
        let submitters = self.question.submitters.iter().map(|bureau| keys.hash(Feature::Submitter(*bureau)));
        let values: Vec<Hashed> = match self.scope {
            Scope::Ledger => vec![Hashed::LEDGER],
            Scope::Submitters => submitters.collect(),
            _ => own.iter().flat_map(|list| list.terms.clone()).collect(),
        };

        // A peer may name a scope that the question lacks. That must not make this node sign an empty answer.
        if values.is_empty() {
            return Self { scope: Scope::Ledger, ..self }.term_keys(keys);
        }

        others.retain(|list| has_keys(list.field, self.scope));
        others.sort_by_key(|list| list.terms.len());

        let mut lists = Vec::new();
        let mut pairs = 0;
        for mut list in others {
            pairs += list.terms.len() * values.len();
            if pairs > PAIRS_MAX {
                break;
            }

            if self.scope == Scope::Authorisations {
                list.terms.push(keys.hash(Feature::EarlyCitation));
            }
            lists.push(self.keys_within(&list, &values));
        }

        // Any list of pairs already implies the scope's own list.
        if lists.is_empty() {
            lists.extend(own.iter().map(|list| self.keys_within(list, &[Hashed::LEDGER])));
        }
        lists
    }

    fn term_lists(self, keys: &Keys) -> impl Iterator<Item = TermList> {
        self.question.term_lists().into_iter().map(|(_, terms)| TermList {
            field: terms[0].field,
            terms: terms.into_iter().map(|term| keys.hash(Feature::Term(term))).collect(),
        })
    }

    /// The key of each term, with each value of a scope, in each group of kinds that can match.
    fn keys_within(self, list: &TermList, values: &[Hashed]) -> Vec<u32> {
        let groups: BTreeSet<_> = asked_kinds(self.question).map(KindGroup::of).collect();
        let mut keys = Vec::new();

        for group in groups.into_iter().filter(|group| occurs_in(list.field, *group)) {
            for term in &list.terms {
                keys.extend(values.iter().map(|value| term.key_within(*value, group)));
            }
        }
        keys
    }

    /// A matching leaf's stub has at least one feature from each list.
    fn stub_lists(self) -> Vec<Vec<Feature<'a>>> {
        let Self { question, confidential_only, .. } = self;
        let mut lists = Vec::new();

        if question.flags_any != 0 {
            // Callers ask for any flag with all 64 bits, of which the rules set only some.
            let flags = Flag::ALL.iter().filter(|flag| Verdict(question.flags_any).has(**flag));
            lists.push(flags.map(|flag| Feature::Term(Term::flag(flag.bit()))).collect());
        }

        let kinds = question.kinds.iter().filter_map(|kind| Kind::from_number(u8::try_from(*kind).ok()?));
        let optional: [Vec<_>; 3] = [
            confidential_only.then_some(Feature::Confidential).into_iter().collect(),
            kinds.map(Term::kind).map(Feature::Term).collect(),
            question.submitters.iter().copied().map(Feature::Submitter).collect(),
        ];
        lists.extend(optional.into_iter().filter(|features| !features.is_empty()));
        lists
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::terms::terms_of;
    use muniment_core::{BureauNumber, Hash, RetentionClass, RulesVersion, Stub, UnixMillis};
    use muniment_synthetic::specimen::Specimens;

    use super::*;

    const KEYS: Keys = Keys { secret: [1; 16] };

    const fn stub_of(kind: Kind) -> Stub {
        Stub {
            kind: kind.number(),
            rules: RulesVersion::NEWEST,
            class: RetentionClass::ThreeYears,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(1),
            accepted_at: UnixMillis(0),
            verdict: Verdict::NONE,
            occurred_at: UnixMillis(0),
            content: Hash([0; 32]),
        }
    }

    fn asking_for(terms: &[Term<'_>]) -> v1::Question {
        let values =
            |field| terms.iter().filter(move |term| term.field == field).map(|term| term.value().to_vec());
        let texts = |field| values(field).map(|value| String::from_utf8(value).unwrap()).collect();
        let leaf = |value: Vec<u8>| u64::from_be_bytes(value.try_into().unwrap());

        v1::Question {
            submitters: vec![1],
            providers: texts(Field::Provider),
            consumers: texts(Field::Consumer),
            data_sets: texts(Field::DataSet),
            licences: texts(Field::Licence),
            exchanges: texts(Field::Exchange),
            authorisations: values(Field::Authorisation).map(leaf).collect(),
            subject_tags: values(Field::SubjectTag).collect(),
            holder_tags: values(Field::HolderTag).collect(),
            certificates: values(Field::Certificate).collect(),
            ..Default::default()
        }
    }

    #[test]
    fn every_kind_is_found_in_every_scope_even_one_that_the_question_lacks() {
        for record in Specimens::new(1).take(1_000) {
            let kind = muniment_core::record::kind(&record).unwrap();
            let terms = terms_of(&record, kind);
            let question = asking_for(&terms);

            // Before and after any grant.
            for leaf in [0, u64::MAX] {
                let stored = KEYS.of_leaf(leaf, &stub_of(kind), kind, terms.iter().copied());
                let is_stored = |list: &Vec<u32>| list.iter().any(|key| stored.contains(key));

                for scope in Scope::ALL {
                    let lists = Wanted::of(&question, scope).term_keys(&KEYS);
                    assert!(lists.iter().all(is_stored), "{kind:?} at {leaf} in {scope:?}");
                }
            }
        }
    }

    #[test]
    fn a_span_without_a_rare_kind_is_not_asked_for_terms() {
        let kind = Kind::LicenceUsed;
        let question = v1::Question {
            kinds: vec![kind.number().into()],
            licences: vec!["licence:1".to_owned()],
            ..Default::default()
        };
        let asked = std::cell::RefCell::new(Vec::new());

        Wanted::of(&question, Scope::Ledger).filter(&KEYS).locate(|key| {
            asked.borrow_mut().push(key);
            super::super::span::Children::NONE
        });
        assert_eq!(asked.into_inner(), [KEYS.public_key(Feature::Term(Term::kind(kind)))]);
    }

    #[test]
    fn only_one_full_list_is_paired_with_a_full_scope() {
        let names = || (0..VALUES_MAX).map(|number| format!("name:{number}")).collect();
        let question =
            v1::Question { providers: names(), licences: names(), exchanges: names(), ..Default::default() };

        assert_eq!(Wanted::of(&question, Scope::Providers).term_keys(&KEYS).len(), 1);
        assert_eq!(Wanted::of(&question, Scope::Ledger).term_keys(&KEYS).len(), 3);
    }
}
