//! Subject tags against `tests/vectors/tags.json`, which was computed without this code.

use muniment_core::tag::{Person, PersonError, TagKey, TagKeys, Year};
use muniment_core::{BureauNumber, Suite, UnixMillis, hex, spelling};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

fn vectors(name: &str) -> Vec<Value> {
    let all: Value =
        serde_json::from_str(include_str!("../../../../../tests/vectors/tags.json")).expect("JSON");
    all[name].as_array().expect("a list").clone()
}

fn text<'a>(vector: &'a Value, name: &str) -> &'a str {
    vector[name].as_str().expect("text")
}

#[test]
fn identifiers_of_persons_match_the_vectors() {
    for vector in vectors("identifiers") {
        let (name, found) = match Person::parse(text(&vector, "input")) {
            Ok(person) => ("identifier", json!(person.expose())),
            Err(PersonError::NoScheme) => ("error", json!("no_scheme")),
            Err(PersonError::Scheme) => ("error", json!("scheme")),
            Err(PersonError::NoValue) => ("error", json!("no_value")),
            Err(PersonError::Character { .. }) => ("error", json!("character")),
            Err(PersonError::TooLong { .. }) => ("error", json!("too_long")),
        };
        assert_eq!(found, vector[name], "{vector}");
    }
}

#[test]
fn years_and_tags_match_the_vectors() {
    for vector in vectors("years") {
        let year = Year::of(UnixMillis(vector["ms"].as_u64().expect("a time")));
        assert_eq!(json!(year.map(Year::get)), vector["year"], "{vector}");
    }
    assert_eq!(Year::of(UnixMillis(u64::MAX)), None);
    for vector in vectors("tags") {
        let (suite, origin) =
            (Suite::from_name(text(&vector, "suite")).expect("a suite"), text(&vector, "origin"));
        let key = TagKey::from_file(text(&vector, "key").as_bytes()).expect("a key");
        let person = Person::parse(text(&vector, "input")).expect("a person");
        assert_eq!(hex(&key.tag(suite, origin, &person)), vector["tag"]);
        assert_eq!(hex(&key.check(suite, origin)), vector["check"]);
        assert_eq!(format!("{person:?} {key:?}"), "Person(..) TagKey(..)");
    }
}

#[test]
fn a_person_is_trimmed_as_names_are() {
    for character in (0..=0xffff).filter_map(char::from_u32).filter(|it| !it.is_ascii_graphic()) {
        let padded = format!("id:1{character}");
        assert_eq!(Person::parse(&padded).is_ok(), spelling::text(&padded) == "id:1", "{character:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_parsed_person_parses_to_itself(typed in "\\s?[a-z]{1,3}\\s?:\\s?[ -~]{0,4}\\PC?") {
        if let Ok(person) = Person::parse(&typed) {
            prop_assert_eq!(Person::parse(person.expose()), Ok(person));
        }
    }

    #[test]
    fn an_index_of_tag_keys_has_one_form(at in 0..200_usize, removed in 0..3_usize, inserted in "[ -~\n]{0,2}") {
        let mut keys = TagKeys::new("a.example/1", Suite::Sm3, BureauNumber(12));
        let years = [2024, 2025, 2026].map(|year| Year::new(year).expect("a year"));
        for year in years {
            keys.add(year, TagKey::new([1; 32]));
        }
        keys.destroy(years[0]);
        let mut index = keys.index();
        prop_assert!(TagKeys::from_index(index.as_bytes()).is_ok());
        index.replace_range(at..at + removed, &inserted);
        if let Ok(read) = TagKeys::from_index(index.as_bytes()) {
            prop_assert_eq!(read.index(), index);
        }
    }
}
