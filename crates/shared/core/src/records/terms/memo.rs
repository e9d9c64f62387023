//! A cache of the previous record's term keys.

use super::{Field, Term};
use crate::{Hash, Suite, Verdict};

/// The previous record's index terms and their keys, by position. Consecutive records mostly share provider,
/// consumer and data set.
#[derive(Debug)]
pub struct TermMemo {
    suite: Suite,
    known: Vec<KnownTerm>,
}

#[derive(Debug)]
struct KnownTerm {
    field: Field,
    value: Vec<u8>,
    key: Hash,
}

impl TermMemo {
    /// An empty cache.
    #[must_use]
    pub const fn new(suite: Suite) -> Self {
        Self { suite, known: Vec::new() }
    }

    /// Returns the same as [`term_keys`](super::term_keys).
    pub fn keys(&mut self, terms: &[Term<'_>], verdict: Verdict) -> Vec<Hash> {
        let mut keys = Vec::with_capacity(terms.len() + verdict.0.count_ones() as usize);
        let terms = terms.iter().copied().chain(verdict.bits().map(Term::flag));
        keys.extend(terms.enumerate().map(|(position, term)| self.key(position, &term)));
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    fn key(&mut self, position: usize, term: &Term<'_>) -> Hash {
        match self.known.get_mut(position) {
            Some(known) if known.field == term.field && known.value == term.value() => known.key,
            Some(known) => {
                (known.field, known.key) = (term.field, term.key(self.suite));
                known.value.clear();
                known.value.extend_from_slice(term.value());
                known.key
            }
            None => {
                let field = term.field;
                let value = term.value().to_vec();
                let key = term.key(self.suite);
                self.known.push(KnownTerm { field, value, key });
                key
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Flag;
    use crate::terms::term_keys;

    #[test]
    fn a_known_term_gives_its_key_only_to_the_same_field_and_value() {
        let mut memo = TermMemo::new(Suite::Blake3);
        let (provider, consumer) =
            (|value| Term::bytes(Field::Provider, value), |value| Term::bytes(Field::Consumer, value));
        let records = [
            (&[provider(b"a"), consumer(b"b")][..], Verdict::NONE),
            (&[consumer(b"a"), consumer(b"b")], Verdict::NONE.with(Flag::A01)),
            (&[consumer(b"b"), consumer(b"b"), provider(b"c")], Verdict::NONE),
            (&[], Verdict::NONE.with(Flag::X01)),
        ];
        for (terms, verdict) in records.iter().chain(&records) {
            assert_eq!(memo.keys(terms, *verdict), term_keys(Suite::Blake3, terms, *verdict), "{terms:?}");
        }
    }
}
