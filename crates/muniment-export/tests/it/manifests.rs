//! A manifest is read as it was written, or refused.

use muniment_export::{Derived, Manifest as _, Part};
use proptest::prelude::*;
use proptest::sample::Index;
use serde_json::json;

const PART: &str = include_str!("stored/export/_manifest/000000000000.json");

#[test]
fn an_editor_may_change_line_ends_and_add_a_byte_order_mark() {
    let saved = format!("\u{feff}{}\r\n", PART.replace('\n', "\r\n"));
    assert_eq!(Part::decode(saved.as_bytes()).unwrap().encode().unwrap(), PART.as_bytes());
}

#[test]
fn a_derived_file_stays_within_its_tables() {
    let paths = [("bureaus/a", true), ("/etc/a", false), ("bureaus/../../a", false), ("records/a", false)];

    for (path, is_allowed) in paths {
        let mut content = json!(Derived::default());
        content["files"][path] = json!({"bytes": 0, "sha256": ""});

        let bytes = serde_json::from_value::<Derived>(content).unwrap().encode().unwrap();
        assert_eq!(Derived::decode(&bytes).is_ok(), is_allowed, "{path}");
    }
}

proptest! {
    #![proptest_config(super::seeded(1_000))]

    #[test]
    fn no_changed_byte_gives_another_manifest(position: Index, byte in 0..128_u8) {
        let mut bytes = PART.as_bytes().to_vec();
        *position.get_mut(&mut bytes) = byte;

        if let Ok(part) = Part::decode(&bytes) {
            prop_assert_eq!(part.encode().unwrap(), PART.as_bytes());
        }
    }
}
