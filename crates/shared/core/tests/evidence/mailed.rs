//! What mail, editors and other signers add to a receipt is removed, and nothing else.

use std::sync::LazyLock;

use muniment_core::founding::Founding;
use muniment_core::mailed::{cleaned, without_foreign_signatures};
use muniment_core::verify::verify;
use muniment_core::{Suite, TreeSize};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::ledger::Ledger;

static LEDGER: LazyLock<Ledger> = LazyLock::new(|| Ledger::sample(Suite::Sha256));

/// A receipt with a handover.
fn receipt() -> String {
    LEDGER.receipt(9, TreeSize(10)).to_string()
}

#[test]
fn a_damaged_signature_of_a_known_key_is_kept_and_the_verifier_stays_strict() {
    let damaged = receipt().replace("/hefei ", "/hefei !");
    assert_eq!(without_foreign_signatures(damaged.as_bytes(), &LEDGER.trust()), Some(damaged.into_bytes()));
    for changed in [receipt().replace('\n', "\r\n"), receipt() + "\u{2014} 见证 AAAAAAAA\n"] {
        assert!(verify(changed.as_bytes(), &LEDGER.trust()).proven.is_none());
    }
}

#[test]
fn windows_line_ends_in_a_founding_file_are_reported() {
    let text = String::from_utf8(LEDGER.founding.encode()).expect("text").replace('\n', "\r\n");
    let message = Founding::decode(text.as_bytes()).expect_err("it is not canonical").to_string();
    assert_eq!(message.matches("Windows line ends").count(), 1, "{message}");
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn what_is_added_around_lines_is_removed(start in "\u{feff}?(\r?\n){0,2}", end in "[ \t]{0,2}\r?\n", last in "[ \r\n]{0,4}") {
        let mailed = format!("{start}{}{last}", receipt().trim_end().replace('\n', &end));
        prop_assert_eq!(cleaned(mailed.as_bytes()), receipt().into_bytes());
    }

    #[test]
    fn lines_of_unknown_keys_are_dropped_wherever_they_are(
        added in prop::collection::vec(("[a-z见证é]{1,8}|anhui\\.example/ledger/2026/hefei", 0_usize..4), 0..5),
    ) {
        let text = receipt();
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        for (name, from_end) in added {
            lines.insert(lines.len() - from_end, format!("\u{2014} {name} AAAAAAAA"));
        }
        let signed = lines.join("\n") + "\n";
        prop_assert_eq!(without_foreign_signatures(signed.as_bytes(), &LEDGER.trust()), Some(text.into_bytes()));
    }
}
