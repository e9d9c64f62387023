//! Canonical messages, the limits of records, and the names in them.

use std::fmt::Debug;
use std::path::Path;

use muniment_core::identifier::Identifier;
use muniment_core::parties::Entry;
use muniment_core::schema::Schema;
use muniment_core::tag::Person;
use muniment_core::v1::{AnswerHead, AnswerPage, Question, ReceiptExtra, Record};
use muniment_core::{RulesVersion, Suite, Verdict, canonical, personal_data, record, spelling, terms};

use crate::Target;
use crate::fixtures::{bytes, choose, chosen, list, literals, unhex, vectors};
use crate::frames::{expand, unfold};

const CHECKS: [fn(&Records, &[u8]) -> bool; 6] = [
    Records::check_record,
    |_, bytes| str::from_utf8(bytes).is_ok_and(check_name),
    |_, bytes| decode::<Question>(bytes).is_some_and(|question| check_question(&question)),
    |_, bytes| decode::<ReceiptExtra>(bytes).is_some(),
    |_, bytes| decode::<AnswerHead>(bytes).is_some(),
    |_, bytes| decode::<AnswerPage>(bytes).is_some(),
];

/// The first byte chooses a message type, or a name.
pub struct Records {
    /// A record of each kind, whose memory is reused for decoding.
    earlier: Vec<Record>,
}

impl Target for Records {
    fn new() -> Self {
        let earlier = record_vectors("records").into_iter().map(|bytes| canonical::decode(&bytes));
        Self { earlier: earlier.collect::<Result<_, _>>().expect("the vectors are canonical") }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let records = record_vectors("records").into_iter().flat_map(|it| [unfold(&it), it]);
        let question = Question { submitters: vec![1, 2], ..Question::default() };
        let others = [chosen(2, &canonical::encode(&question)), vec![3], vec![4], vec![5]];
        records.map(|record| chosen(0, &record)).chain(names(true)).chain(others).collect()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        // Some vectors are refused only for their ledger, and some are too large for a useful seed.
        let is_seed = |bytes: &Vec<u8>| bytes.len() < 4096 && record::decode(bytes, None).is_err();
        let records = record_vectors("refused").into_iter().filter(is_seed);
        records.map(|record| chosen(0, &unfold(&record))).chain(names(false)).collect()
    }

    fn words(&self) -> Vec<String> {
        let personal = ["13812345678", "0086", "11010519491231002X", "%31", "１", "\u{a0}", "e\u{301}"];
        [literals(Path::new("crates/shared/core/src/records")), personal.map(str::to_owned).into()].concat()
    }

    fn check(&self, input: &[u8]) -> bool {
        let (check, input) = choose(&CHECKS, input);
        check(self, &expand(input))
    }
}

impl Records {
    fn check_record(&self, bytes: &[u8]) -> bool {
        let canonical = decode::<Record>(bytes);
        let mut reused = self.earlier[bytes.len() % self.earlier.len()].clone();
        let again = canonical::decode_into(&mut reused, bytes).ok().map(|()| reused);
        assert_eq!(again, canonical, "an earlier record must leave nothing behind");
        let checked = record::decode(bytes, None).ok();
        let Some(record) = canonical else {
            assert_eq!(checked, None);
            return false;
        };
        // Verifiers compute these for records that have passed no limits.
        if let Some(kind) = record::kind(&record) {
            drop(terms::term_keys(Suite::Blake3, &terms::terms_of(&record, kind), Verdict::NONE));
        }
        drop(record::check_rules(&record, RulesVersion(1)));
        let encoded = record::encode(&record).ok();
        assert_eq!(encoded.as_deref(), checked.as_ref().map(|_| bytes), "clients and members must agree");
        checked.is_some()
    }
}

/// Compares the one-pass decoder with the definition of the canonical form: bytes that round-trip in prost.
fn decode<M: Schema + PartialEq + Debug>(bytes: &[u8]) -> Option<M> {
    let expected = M::decode(bytes).ok().filter(|message| message.encode_to_vec() == bytes);
    assert_eq!(canonical::decode(bytes).ok(), expected);
    expected
}

fn check_question(question: &Question) -> bool {
    std::hint::black_box((question.term_lists(), question.is_by_days(), question.needs_records()));
    question.check().is_ok()
}

fn check_name(name: &str) -> bool {
    std::hint::black_box((personal_data::find(name), personal_data::find_in_code(name)));
    std::hint::black_box((Person::parse(name).is_ok(), Entry(name).check().is_ok()));
    let text = spelling::text(name);
    assert_eq!(spelling::text(&text), text);
    if let Ok(identifier) = spelling::identifier(name) {
        assert_eq!(spelling::identifier(&identifier).as_ref(), Ok(&identifier));
        assert!(spelling::spellings(name).is_ok_and(|all| all.contains(&identifier)));
    }
    Identifier::parse(name).is_ok()
}

fn record_vectors(group: &str) -> Vec<Vec<u8>> {
    list(&vectors("record")[group]).iter().map(|case| unhex(&case["record"])).collect()
}

fn names(are_valid: bool) -> Vec<Vec<u8>> {
    let vectors = vectors("record");
    let cases = list(&vectors["identifiers"]).iter().filter(|case| case["valid"] == are_valid);
    cases.map(|case| chosen(1, &bytes(&case["identifier"]))).collect()
}
