//! Short texts that must have one meaning: a certificate's scope, a floor's proposal, and the values in a sheet's cells.

use std::collections::BTreeSet;

use muniment_core::acts_for::{ActsFor, URI_SEGMENT};
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, UnixMillis, cells, retention};

use crate::Target;
use crate::fixtures::{choose, chosen};

/// Each returns whether its parser accepts a text.
const CHECKS: [fn(&str) -> bool; 4] = [check_scope, check_floor, check_number, check_list];
const SCOPE: usize = 0;
const FLOOR: usize = 1;
const NUMBER: usize = 2;
const LIST: usize = 3;

/// The first byte chooses a parser, and its text follows.
pub struct Texts;

impl Target for Texts {
    fn new() -> Self {
        Self
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        vec![
            chosen(SCOPE, b"spiffe://hefei.example/client/health/acts-for/org_3Ahealth-_2A/org_3Acdc"),
            chosen(SCOPE, b"spiffe://hefei.example/reader/acts-for/acts-for/org_3A_E5_90_88_E8_82_A5"),
            chosen(FLOOR, b"muniment/v1/retention\nbefore 1700000000000\nafter leaf 0\n"),
            chosen(NUMBER, b"12,000.00"),
            chosen(NUMBER, b"18 446 744 073 709 551 615"),
            chosen(LIST, "care; 税务、 a  b\n".as_bytes()),
        ]
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        vec![
            chosen(SCOPE, b"spiffe://hefei.example/client/health/acts-for/org_3ahealth"),
            chosen(FLOOR, b"muniment/v1/retention\nbefore 01\nafter leaf 0\n"),
            chosen(NUMBER, b"12.000"),
            chosen(LIST, b" ;, "),
        ]
    }

    fn words(&self) -> Vec<String> {
        [URI_SEGMENT, "_2A", "_2F", "_3A", "_5F", ".00", "，", "\u{3000}"].map(str::to_owned).into()
    }

    fn check(&self, input: &[u8]) -> bool {
        let (check, text) = choose(&CHECKS, input);
        str::from_utf8(text).is_ok_and(check)
    }
}

/// A scope has exactly the entries that its ID spells. Without one, the whole ID remains to be checked.
fn check_scope(uri: &str) -> bool {
    let Ok((id, scope)) = ActsFor::split_uri(uri) else { return false };
    let Some(scope) = scope else {
        assert_eq!(id, uri);
        return false;
    };

    let segments = uri.strip_prefix(&format!("{id}/{URI_SEGMENT}/")).expect("the scope follows the name");
    let encoded = scope.encode();
    assert_eq!(distinct_segments(segments), distinct_segments(&encoded));

    assert_eq!(ActsFor::decode(&encoded).as_ref(), Ok(&scope));
    assert!(scope.includes(&scope));
    true
}

fn distinct_segments(path: &str) -> BTreeSet<&str> {
    path.split('/').collect()
}

/// Votes are counted by a proposal's bytes, so a floor has one spelling.
fn check_floor(text: &str) -> bool {
    let mut body = retention::proposal(UnixMillis(0), LeafIndex(0));
    let Body::PolicyAdopted(policy) = &mut body else { unreachable!("a floor is a policy") };
    policy.document = text.into();

    let Some(floor) = retention::proposed(&body) else { return false };
    assert!(retention::is_proposal(&body));
    assert_eq!(retention::proposal(floor.before, floor.after), body);
    true
}

/// A number is the digits before its point, and has no fraction.
fn check_number(text: &str) -> bool {
    let Some(number) = cells::whole_number(text) else { return false };
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));

    assert_eq!(whole.replace([',', ' '], "").parse(), Ok(number));
    assert!(["", "0", "00"].contains(&fraction), "{text:?}");
    true
}

/// A list that is written to a sheet reads back as the same values.
fn check_list(text: &str) -> bool {
    let values = Vec::from_iter(cells::list(text).map(cells::one_line));
    let written = values.join("; ");

    assert_eq!(Vec::from_iter(cells::list(&written)), values);
    !values.is_empty()
}
