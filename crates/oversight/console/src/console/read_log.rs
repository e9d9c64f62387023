//! What the log says about a read, so that a bureau can tell who read what.
//!
//! The log must have no citizen's tag, licence number or ID number. So it gets only the fields that are listed here, and
//! a search by anything else shows only that field's name. A person can also type an ID number into the wrong field,
//! so a value with many digits in a row is left out.

use muniment_core::v1::Question;
use muniment_proto::v1::{GetReceiptRequest, ListRecordsRequest, QueryRequest};
use prost::Message as _;
use serde_json::{Map, Value, json};

/// The fields whose values name records, bureaus, parties or data sets.
const NAMES: [&str; 15] = [
    "leaf",
    "leaves",
    "from_leaf",
    "until_leaf",
    "authorisations",
    "kinds",
    "bureau",
    "submitters",
    "provider",
    "providers",
    "consumer",
    "consumers",
    "issuer",
    "data_set",
    "data_sets",
];
/// A telephone number has 11 digits, and an ID number 15 or 18.
const DIGITS_MAX: usize = 10;
const NAME_BYTES_MAX: usize = 128;
const LISTED_MAX: usize = 20;
const LEFT_OUT: &str = "...";

/// What a request asks for, as a JSON object.
pub(super) fn describe(route: &str, request: &[u8]) -> Value {
    let fields = match route {
        "GetReceipt" => {
            GetReceiptRequest::decode(request).ok().map(|request| json!({"leaf": request.leaf_index}))
        }
        "ListRecords" => ListRecordsRequest::decode(request)
            .ok()
            .map(|request| json!({"from_leaf": request.from_leaf, "until_leaf": request.until_leaf})),
        "Query" => {
            let question = QueryRequest::decode(request).ok().and_then(|request| request.question);
            return describe_question(&question.unwrap_or_default());
        }
        _ => serde_json::from_slice(request).ok(),
    };
    Value::Object(names_in(&fields.unwrap_or_default()))
}

fn describe_question(question: &Question) -> Value {
    let mut described = names_in(&json!({
        "providers": question.providers,
        "consumers": question.consumers,
        "data_sets": question.data_sets,
        "authorisations": question.authorisations,
        "kinds": question.kinds,
        "submitters": question.submitters,
    }));

    for (field, count) in [
        ("licences", question.licences.len()),
        ("subject_tags", question.subject_tags.len()),
        ("holder_tags", question.holder_tags.len()),
        ("exchanges", question.exchanges.len()),
        ("certificates", question.certificates.len()),
    ] {
        if count > 0 {
            described.insert(field.to_owned(), LEFT_OUT.into());
        }
    }
    Value::Object(described)
}

fn names_in(fields: &Value) -> Map<String, Value> {
    let described = |field: &str| {
        let value = match fields.get(field)? {
            Value::Null => return None,
            Value::Array(names) if names.is_empty() => return None,
            Value::Array(names) => {
                let rest = (names.len() > LISTED_MAX).then(|| LEFT_OUT.into());
                names.iter().take(LISTED_MAX).map(harmless).chain(rest).collect()
            }
            name => harmless(name),
        };
        Some((field.to_owned(), value))
    };
    NAMES.into_iter().filter_map(described).collect()
}

fn harmless(name: &Value) -> Value {
    let text = name.to_string();
    let has_long_number =
        text.split(|character: char| !character.is_numeric()).any(|run| run.len() > DIGITS_MAX);
    let is_name =
        name.is_number() || name.is_string() && text.contains(':') && !text.starts_with("\"licence:");

    if is_name && text.len() <= NAME_BYTES_MAX && !has_long_number { name.clone() } else { LEFT_OUT.into() }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn query(question: Question) -> Value {
        describe("Query", &QueryRequest { question: Some(question), ..Default::default() }.encode_to_vec())
    }

    #[test]
    fn a_read_names_records_and_data_sets_but_no_licence_or_tag() {
        let receipt = GetReceiptRequest { leaf_index: 55, ..Default::default() };
        assert_eq!(describe("GetReceipt", &receipt.encode_to_vec()), json!({"leaf": 55}));

        let licence = json!({"issuer": "org:market", "number": "F-101", "text": "Li", "leaf": null});
        assert_eq!(describe("licence", licence.to_string().as_bytes()), json!({"issuer": "org:market"}));

        let question = Question {
            data_sets: vec!["dataset:births".to_owned(), "F-101".to_owned(), "licence:food/1".to_owned()],
            licences: vec!["licence:food/1".to_owned()],
            subject_tags: vec![vec![7; 32]],
            ..Question::default()
        };
        assert_eq!(
            query(question),
            json!({"data_sets": ["dataset:births", "...", "..."], "licences": "...", "subject_tags": "..."})
        );
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn an_id_number_is_left_out_in_any_field(
            field in prop::sample::select(NAMES.to_vec()), digits in "[1-9][0-9]{16}", before in "(org:)?[a-z]{0,3}",
        ) {
            let number: u64 = digits.parse().unwrap();
            let name = format!("{before}{digits}X");

            for value in [json!(number), json!([1, number]), json!(name), json!([name]), json!({"a:b": name})] {
                let described = describe("grants", json!({field: value}).to_string().as_bytes()).to_string();
                prop_assert!(described.contains(LEFT_OUT) && !described.contains(&digits), "{}", described);
            }
        }
    }
}
