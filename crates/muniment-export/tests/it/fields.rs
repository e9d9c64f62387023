//! The column `other_json`.

use std::collections::BTreeSet;

use clap::ValueEnum as _;
use muniment_core::Kind;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, ObjectionRaised, Record};
use muniment_export::{Included, Sensitive, other_fields};
use muniment_synthetic::specimen::{Specimens, example};
use proptest::prelude::*;
use proptest::sample::Index;
use prost::Message as _;
use serde_json::{Value, json};

fn other(record: &Record, included: &[Sensitive]) -> Value {
    let text = other_fields(&record.encode_to_vec(), &included.iter().copied().collect()).unwrap();
    text.map_or(Value::Null, |text| serde_json::from_str(&text).unwrap())
}

fn names(json: &Value) -> BTreeSet<String> {
    let members = json.as_object().into_iter().flatten();
    members
        .flat_map(|(name, value)| if value.is_object() { names(value) } else { [name.clone()].into() })
        .collect()
}

#[test]
fn every_kind_gives_json_and_omits_just_the_sensitive_fields() {
    let mut omitted = BTreeSet::new();
    for record in Specimens::new(1).take(200) {
        omitted.extend(&names(&other(&record, Sensitive::value_variants())) - &names(&other(&record, &[])));
    }

    let expected = [
        "case_tag",
        "certificate",
        "holder_tag",
        "reason",
        "subject_set",
        "subject_tags",
        "terminal",
        "value",
    ];
    assert_eq!(Vec::from_iter(omitted), expected);
}

proptest! {
    #![proptest_config(super::seeded(64))]

    #[test]
    fn text_stays_text_and_leaf_0_is_kept(ground in "[\"\\\\{},:a中\n]{1,20}", reference: u64) {
        let target = Some(Leaf { index: 0 });
        let objection = ObjectionRaised { target, ground: ground.clone(), ..Default::default() };
        let body = Some(Body::ObjectionRaised(objection));
        let record = Record { references: vec![0, reference], body, ..Record::default() };

        let expected = json!({"references": [0, reference], "body": {"target": 0, "ground": ground}});
        prop_assert_eq!(other(&record, &[]), expected);
    }

    #[test]
    fn changed_bytes_give_json_or_an_error(position: Index, byte: u8) {
        let mut bytes = example(Kind::CataloguePublished).encode_to_vec();
        *position.get_mut(&mut bytes) = byte;

        if let Ok(Some(text)) = other_fields(&bytes, &Included::new()) {
            prop_assert!(serde_json::from_str::<Value>(&text).is_ok(), "{}", text);
        }
    }
}
