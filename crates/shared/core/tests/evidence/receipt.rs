//! Receipts: verified as they are, refused with any byte changed.

use std::ops::Range;

use muniment_core::founding::Founding;
use muniment_core::keys::SigningKey;
use muniment_core::leaf::Content;
use muniment_core::members::MemberList;
use muniment_core::receipt::Receipt;
use muniment_core::signatures::HeldSignatures;
use muniment_core::trust::{LastCheckpoint, TrustFile};
use muniment_core::v1::record::Body;
use muniment_core::verify::{Existed, Outcome, ReceiptVerifier, Step, Verification, verify};
use muniment_core::{Blind, BureauNumber, Hash, LeafIndex, Stub, Suite, TreeSize, UnixMillis, v1};

use crate::fixture::{ORIGIN, TIME_S, bureaus};
use crate::ledger::{Ledger, access, envelope};
use crate::tampering::{CHANGES, TEXT_CHANGES};

/// Asserts step and outcome of a failed verification.
#[track_caller]
fn check_refused(receipt: &Receipt, trust: &TrustFile, step: Step, outcome: Outcome) {
    let verification = verify(&receipt.encode(), trust);
    let failure = verification.failure.expect("refused");
    assert_eq!((failure.step, failure.outcome), (step, outcome), "{}", failure.reason);
    assert_eq!(verification.outcome, outcome);
    assert!(verification.proven.is_none());
}

#[track_caller]
fn verified(bytes: &[u8], trust: &TrustFile) -> Verification {
    let verification = verify(bytes, trust);
    assert_eq!(verification.failure, None);
    assert_eq!(verification.outcome.exit_code(), 0);
    verification
}

#[test]
fn every_leaf_has_a_receipt_at_every_size_that_its_epoch_sealed() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let trust = ledger.trust();
        for size in 1..=ledger.size().0 {
            for index in 0..usize::try_from(size).expect("small") {
                let receipt = ledger.receipt(index, TreeSize(size));
                let bytes = receipt.encode();
                assert_eq!(Receipt::decode(&bytes), Ok(receipt), "one text a receipt");
                let proven = verified(&bytes, &trust).proven.expect("verified");
                assert_eq!(proven.existed.accepted_at, proven.stub.accepted_at);
                assert_eq!(proven.existed.no_later_than_s, TIME_S + 1, "{suite}: the second signer's time");
                assert_eq!(proven.submitter.is_none(), proven.stub.kind >= 200);
            }
        }
    }
}

#[test]
fn a_receipt_without_the_body_still_verifies_and_says_so() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let mut receipt = ledger.receipt(4, ledger.size());
        withhold(&ledger, &mut receipt);
        let proven = verified(&receipt.encode(), &ledger.trust()).proven.expect("verified");
        assert!(proven.body_withheld && proven.record.is_none());
        let Content::Withheld { record_digest, terms_digest } = receipt.leaf.content else {
            panic!("withheld")
        };
        for (record_digest, terms_digest) in [(Hash([1; 32]), terms_digest), (record_digest, Hash([1; 32]))] {
            receipt.leaf.content = Content::Withheld { record_digest, terms_digest };
            check_refused(&receipt, &ledger.trust(), Step::Content, Outcome::Tampered);
        }
    }
}

/// Replaces the receipt's record with its digests.
pub(crate) fn withhold(ledger: &Ledger, receipt: &mut Receipt) {
    let checked = receipt.leaf.check(ledger.suite, &ledger.founding.ledger_id()).expect("an honest leaf");
    receipt.leaf.withhold(&checked);
}

/// Asserts that a changed text which verifies differs only in signatures that are not cosignatures of
/// members, and in handovers to epochs that the trust file has.
#[track_caller]
pub(crate) fn check_harmless(
    what: &str,
    text: &[u8],
    changed: &[u8],
    trust: &TrustFile,
    epochs: &[MemberList],
) {
    let cosigned = |bytes: &[u8]| {
        let mut receipt = Receipt::decode(bytes).expect("it verified");
        receipt.handovers.retain(|handover| trust.epoch(handover.checkpoint.body.members_epoch).is_none());
        let handover_checkpoints = receipt.handovers.iter_mut().map(|handover| &mut handover.checkpoint);
        for checkpoint in handover_checkpoints.chain([&mut receipt.checkpoint]) {
            checkpoint.lines.retain(|line| epochs.iter().any(|list| list.by_cosigning_line(line).is_some()));
        }
        receipt
    };
    assert_eq!(cosigned(changed), cosigned(text), "{what}");
}

/// Asserts that no single-byte change of a text verifies with a different meaning.
fn single_byte_changes(
    what: &str,
    text: &[u8],
    (trust, epochs): (&TrustFile, &[MemberList]),
    values: impl Fn(u8) -> Vec<u8>,
) {
    let mut changed = text.to_vec();
    // A verifier that has cached the unchanged text must not be fooled either.
    let caching = ReceiptVerifier::new(trust.clone(), HeldSignatures::default());
    assert_eq!(caching.verify(text).outcome, Outcome::Verified);
    let mut refused = 0_u32;
    for at in 0..text.len() {
        let old = text[at];
        for new in values(old).into_iter().filter(|new| *new != old) {
            changed[at] = new;
            let verification = verify(&changed, trust);
            assert_eq!(caching.verify(&changed), verification, "{what}: byte {at}");
            if verification.outcome == Outcome::Verified {
                let what = format!("{what}: byte {at} from {old:#04x} to {new:#04x}");
                check_harmless(&what, text, &changed, trust, epochs);
            } else {
                refused += 1;
            }
        }
        changed[at] = old;
    }
    assert!(refused > 1_000, "{what}: {refused} refused");
}

/// Values that stay inside base64, digits and line structure, where a change is most likely to be overlooked.
fn subtle_values(old: u8) -> Vec<u8> {
    let next = match old {
        b'Z' => b'A',
        b'z' => b'a',
        b'9' => b'0',
        _ => old.wrapping_add(1),
    };
    vec![next, old ^ 0x20, old ^ 0x01, old ^ 0x80, b'\n', b' ', b'=', b'0']
}

#[test]
fn no_single_byte_change_of_a_receipt_verifies() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let receipt = ledger.receipt(4, TreeSize(7)).encode();
        single_byte_changes(suite.name(), &receipt, (&ledger.trust(), &ledger.epochs), subtle_values);
    }
}

#[test]
fn no_single_byte_change_of_a_receipt_with_a_handover_verifies() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let receipt = ledger.receipt(9, ledger.size()).encode();
        let two = |old| subtle_values(old)[..2].to_vec();
        single_byte_changes(suite.name(), &receipt, (&ledger.trust(), &ledger.epochs), two);
        // The same is true with a trust file that already has the epoch.
        let trust = TrustFile { epochs: ledger.epochs.clone(), ..ledger.trust() };
        let one = |old| subtle_values(old)[..1].to_vec();
        single_byte_changes(suite.name(), &receipt, (&trust, &ledger.epochs), one);
    }
}

#[test]
fn no_single_byte_change_of_the_message_inside_verifies() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let text = ledger.receipt(4, TreeSize(7)).to_string();
        let lines: Vec<&str> = text.split('\n').collect();
        let extra = crate::base64::decode(lines[1].strip_prefix("extra ").expect("the second line"));
        for at in 0..extra.len() {
            for bit in 0..8 {
                let mut changed = extra.clone();
                changed[at] ^= 1 << bit;
                let line = format!("extra {}", crate::base64::encode(&changed));
                let changed = [&lines[..1], &[line.as_str()], &lines[2..]].concat().join("\n");
                let code = verify(changed.as_bytes(), &ledger.trust()).outcome.exit_code();
                assert_ne!(code, 0, "{suite}: byte {at} of the message, bit {bit}");
            }
        }
    }
}

#[test]
fn no_other_text_of_a_receipt_is_accepted() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let trust = ledger.trust();
        let text = String::from_utf8(ledger.receipt(9, ledger.size()).encode()).expect("text");
        let refused = |what: &str, changed: String| {
            assert_ne!(changed, text, "{suite}: {what} changes something");
            let code = verify(changed.as_bytes(), &trust).outcome.exit_code();
            assert!([2, 3, 5].contains(&code), "{suite}: {what}: exit {code}");
        };
        for change in TEXT_CHANGES {
            let changed = (change.apply)(&text);
            let failure = verify(changed.as_bytes(), &trust).failure.expect(change.name);
            assert_eq!((failure.step, failure.outcome), (Step::Format, change.outcome), "{}", change.name);
            refused(change.name, changed);
        }
        refused("a JSON view", format!("{{\"receipt\": {text:?}}}"));
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        for at in 0..lines.len() {
            // A log key's signature is for C2SP tools. Without it, q bureaus have still signed.
            if !lines[at].starts_with(&format!("\u{2014} {ORIGIN} ")) {
                let without: String = [&lines[..at], &lines[at + 1..]].concat().concat();
                refused(&format!("line {} left out", at + 1), without);
            }
            let twice: String = [&lines[..=at], &lines[at..]].concat().concat();
            refused(&format!("line {} twice", at + 1), twice);
            if at > 0 && lines[at] != lines[at - 1] {
                let mut swapped = lines.clone();
                swapped.swap(at - 1, at);
                refused(&format!("lines {at} and {} swapped", at + 1), swapped.concat());
            }
        }
        // If the last base64 character has unused bits, changing them gives another text for the same bytes.
        for (at, line) in lines.iter().enumerate().filter(|(_, line)| line.trim_end().ends_with('=')) {
            let trimmed = line.trim_end();
            let last = trimmed.trim_end_matches('=').chars().last().expect("not padding alone");
            let slack = char::from(u8::try_from(last).expect("ASCII") + 1);
            let padding = &trimmed[trimmed.trim_end_matches('=').len()..];
            let body = trimmed.trim_end_matches('=');
            let changed = format!("{}{slack}{padding}\n", &body[..body.len() - 1]);
            let mut changed_lines: Vec<&str> = lines.clone();
            changed_lines[at] = &changed;
            refused(&format!("slack bits in line {}", at + 1), changed_lines.concat());
        }
    }
}

#[test]
fn each_change_fails_at_its_step() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        for change in CHANGES {
            let mut receipt = ledger.receipt(9, ledger.size());
            (change.apply)(&ledger, &mut receipt);
            check_refused(&receipt, &ledger.trust(), change.step, change.outcome);
        }
    }
}

#[test]
fn a_receipt_fails_with_another_trust_file() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let receipt = ledger.receipt(9, ledger.size());
        let good = ledger.trust();
        check_refused(
            &receipt,
            &TrustFile { origin: "other.example/ledger".to_owned(), ..good.clone() },
            Step::Ledger,
            Outcome::Undecidable,
        );
        let other = Founding {
            founders: bureaus(suite, 3).iter().map(|b| b.founder(suite)).collect(),
            ..ledger.founding.clone()
        };
        check_refused(&receipt, &TrustFile::of_founding(&other), Step::Record, Outcome::Undecidable);
        // This trust file requires all four signatures, but the handover has three.
        let lists = TrustFile { epochs: vec![MemberList { q: 4, ..good.epochs[0].clone() }], ..good.clone() };
        check_refused(&receipt, &lists, Step::Handover, Outcome::Tampered);
        // A trust file that knows other members for the epoch that the receipt's handover leads to.
        let mut others = ledger.epochs.clone();
        others[1].q = 3;
        let others = TrustFile { epochs: others, ..good.clone() };
        check_refused(&receipt, &others, Step::Members, Outcome::Tampered);
        // A trust file that begins after the leaf cannot identify its signer.
        let late = TrustFile { epochs: vec![ledger.epochs[1].clone()], ..good };
        let mut early_leaf = ledger.receipt(0, ledger.size());
        early_leaf.handovers.clear();
        check_refused(&early_leaf, &late, Step::Admission, Outcome::Undecidable);
    }
}

/// Without its record, only the keys show which ledger a receipt is from.
#[test]
fn a_withheld_receipt_of_another_ledger_with_the_same_origin_is_not_called_tampered() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let mut receipt = ledger.receipt(4, TreeSize(5));
        withhold(&ledger, &mut receipt);
        let trust = |founders: Range<usize>| {
            let founders = bureaus(suite, 8)[founders].iter().map(|bureau| bureau.founder(suite)).collect();
            TrustFile::of_founding(&Founding { founders, ..ledger.founding.clone() })
        };
        check_refused(&receipt, &trust(4..8), Step::Members, Outcome::Undecidable);
        // One of its signers is also a member in this trust file.
        check_refused(&receipt, &trust(1..5), Step::Members, Outcome::Tampered);
    }
}

#[test]
fn a_removed_bureaus_key_counts_no_more_from_the_handovers_size_on() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let (old, size) = (&ledger.epochs[0], ledger.size());
        let body = crate::fixture::body(suite, old, size.0, ledger.tree().root());
        let mut receipt = ledger.receipt(9, size);
        receipt.checkpoint = crate::fixture::cosigned(body, &ledger.bureaus[1..]);
        receipt.handovers.clear();
        let trust = TrustFile { epochs: ledger.epochs.clone(), ..ledger.trust() };
        check_refused(&receipt, &trust, Step::Members, Outcome::Tampered);
    }
}

#[test]
fn another_bureaus_node_can_not_sign_for_a_submitter() {
    for suite in Suite::ALL {
        let mut ledger = Ledger::new(suite);
        // Bureau 2's node admits a record that names bureau 1 as submitter.
        let record = crate::ledger::access(&ledger, 2, 1);
        ledger.admit(2, vec![record]);
        let honest = ledger.receipt(0, TreeSize(1));
        let mut forged = Ledger::new(suite);
        forged.bureaus.swap(0, 1);
        let record = crate::ledger::access(&forged, 2, 1);
        forged.admit(2, vec![record]);
        forged.bureaus.swap(0, 1);
        verified(&honest.encode(), &ledger.trust());
        check_refused(&forged.receipt(0, TreeSize(1)), &ledger.trust(), Step::Admission, Outcome::Tampered);
    }
}

/// A ledger in which a bureau binds a key of bureau 1's service, and the service signs an access itself.
pub(crate) fn with_client(
    suite: Suite,
    submitter: u32,
    change: impl Fn(&mut v1::CertificateBound),
) -> (Ledger, SigningKey) {
    let (mut ledger, client) = (Ledger::new(suite), SigningKey::from_seed(&[0x77; 32]));
    let mut bound = v1::CertificateBound {
        fingerprint: vec![3; 32],
        admission_key: client.public_key().to_bytes().to_vec(),
        bureau: 1,
        valid: Some(v1::Period { from_ms: ledger.accepted_at().0 - 1_000, to_ms: 0 }),
        ..v1::CertificateBound::default()
    };
    change(&mut bound);
    let bound = envelope(&ledger, submitter, Body::CertificateBound(bound));
    ledger.admit(submitter, vec![bound]);
    let (record, now) = (access(&ledger, 1, 1), ledger.accepted_at());
    ledger.admit_by(&client, now, 1, vec![record]);
    ledger.leaves[1].bound_by = Some(0);
    (ledger, client)
}

#[test]
fn a_clients_own_signature_counts_by_the_record_that_bound_its_key() {
    for suite in Suite::ALL {
        let (ledger, _) = with_client(suite, 1, |_| ());
        let (trust, receipt) = (ledger.trust(), ledger.receipt(1, TreeSize(2)));
        let text = receipt.encode();
        assert_eq!(Receipt::decode(&text).as_ref(), Ok(&receipt), "one text a receipt");
        let proven = verified(&text, &trust).proven.expect("verified");
        assert_eq!((proven.submitter.as_deref(), proven.key_bound_at), (Some("hefei"), Some(LeafIndex(0))));
        single_byte_changes(suite.name(), &text, (&trust, &ledger.epochs), |old| {
            subtle_values(old)[..2].to_vec()
        });
        // A missing binding is not tampering: the service may be honest.
        let mut without = receipt.clone();
        without.binding = None;
        check_refused(&without, &trust, Step::Admission, Outcome::Undecidable);
        let mut needless = ledger.receipt(0, TreeSize(2));
        needless.binding.clone_from(&receipt.binding);
        check_refused(&needless, &trust, Step::Admission, Outcome::Tampered);
    }
}

#[test]
fn a_record_that_binds_another_key_bureau_or_time_does_not_count() {
    let refused = |submitter, change: &dyn Fn(&mut v1::CertificateBound)| {
        let (ledger, _) = with_client(Suite::Blake3, submitter, change);
        check_refused(&ledger.receipt(1, TreeSize(2)), &ledger.trust(), Step::Admission, Outcome::Tampered);
    };
    refused(2, &|_| ());
    refused(1, &|bound| bound.admission_key = vec![9; 32]);
    refused(1, &|bound| bound.bureau = 2);
    refused(1, &|bound| bound.valid = Some(v1::Period { from_ms: 1, to_ms: 2 }));
    // A bound client key may not bind further keys.
    let (mut ledger, client) = with_client(Suite::Blake3, 1, |_| ());
    let second = SigningKey::from_seed(&[0x78; 32]);
    let bound = v1::CertificateBound {
        fingerprint: vec![4; 32],
        admission_key: second.public_key().to_bytes().to_vec(),
        bureau: 1,
        valid: Some(v1::Period { from_ms: 1, to_ms: 0 }),
        ..v1::CertificateBound::default()
    };
    let now = ledger.accepted_at();
    let (bound, record) = (envelope(&ledger, 1, Body::CertificateBound(bound)), access(&ledger, 1, 2));
    ledger.admit_by(&client, now, 1, vec![bound]);
    ledger.admit_by(&second, now, 1, vec![record]);
    ledger.leaves[3].bound_by = Some(2);
    check_refused(&ledger.receipt(3, TreeSize(4)), &ledger.trust(), Step::Admission, Outcome::Tampered);
    // A binding does not cover records that precede it.
    ledger.leaves[1].bound_by = Some(2);
    check_refused(&ledger.receipt(1, TreeSize(4)), &ledger.trust(), Step::Admission, Outcome::Tampered);
}

/// Clocks differ, so such a receipt is valid. The end of the cosigned second counts.
#[test]
fn contradictory_times_are_reported_and_the_receipt_still_verifies() {
    for (accepted_at, contradicts) in [(1_000, false), (1_999, false), (2_000, true)] {
        let existed = Existed { accepted_at: UnixMillis(accepted_at), no_later_than_s: 1 };
        assert_eq!(existed.contradicts_itself(), contradicts, "accepted at {accepted_at} ms");
    }
    let mut ledger = Ledger::new(Suite::Blake3);
    ledger.clock_ms = 60_000;
    let record = access(&ledger, 1, 1);
    ledger.admit(1, vec![record]);
    let proven =
        verified(&ledger.receipt(0, TreeSize(1)).encode(), &ledger.trust()).proven.expect("verified");
    assert!(proven.existed.contradicts_itself(), "accepted a minute after it was cosigned");
}

#[test]
fn an_admission_is_valid_for_two_minutes() {
    for (off_ms, outcome) in [(0, None), (120_000, None), (120_001, Some(Outcome::Tampered))] {
        for sign in [1, -1] {
            let mut ledger = Ledger::new(Suite::Blake3);
            let record = access(&ledger, 1, 1);
            let signed_at = UnixMillis(ledger.accepted_at().0.strict_add_signed(off_ms * sign));
            let key = ledger.bureaus[0].admission.clone();
            ledger.admit_by(&key, signed_at, 1, vec![record]);
            let failure = verify(&ledger.receipt(0, TreeSize(1)).encode(), &ledger.trust()).failure;
            let found = failure.map(|failure| (failure.step, failure.outcome));
            assert_eq!(found, outcome.map(|outcome| (Step::Admission, outcome)), "{off_ms} ms off");
        }
    }
}

/// Receipts are kept for years, so a trust file that was renewed when members changed must accept older ones.
#[test]
fn a_receipt_verifies_with_every_trust_file_of_its_time_and_later() {
    for suite in Suite::ALL {
        let mut ledger = Ledger::sample(suite);
        let third = ledger.handovers.len() + 1;
        ledger.remove_member(3);
        assert_eq!(ledger.handovers.len(), third);
        let receipts: Vec<Receipt> =
            (1..=ledger.size().0).map(|size| ledger.receipt(0, TreeSize(size))).collect();
        for known in 1..=ledger.epochs.len() {
            let trust = TrustFile { epochs: ledger.epochs[..known].to_vec(), ..ledger.trust() };
            for receipt in &receipts {
                verified(&receipt.encode(), &trust);
            }
            // Without its handovers a receipt needs a trust file that has its epoch.
            for receipt in &receipts {
                let mut short = receipt.clone();
                short.handovers.clear();
                let outcome = verify(&short.encode(), &trust).outcome;
                let has_epoch = receipt.checkpoint.body.members_epoch < known as u64;
                assert_eq!(outcome == Outcome::Verified, has_epoch, "{suite}: {outcome:?}");
            }
        }
    }
}

#[test]
fn a_handover_is_valid_at_every_size_of_its_epoch() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let mut receipt = ledger.receipt(9, ledger.size());
        for size in 8..=10 {
            receipt.handovers[0] = ledger.handover_at(TreeSize(size));
            verified(&receipt.encode(), &ledger.trust());
        }
    }
}

/// An ended epoch's keys can be stolen later, so they must not be able to sign a larger tree than it did.
#[test]
fn an_ended_epoch_cannot_sign_beyond_its_last_checkpoint() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let last = ledger.checkpoint(TreeSize(6)).body;
        let pin = |size, root| TrustFile {
            epochs: ledger.epochs.clone(),
            last_checkpoints: [(0, LastCheckpoint { size, root })].into(),
            ..ledger.trust()
        };
        let trust = pin(last.size, last.root);
        assert_eq!(TrustFile::from_json(trust.to_json().as_bytes()).expect("own JSON"), trust);
        let rests_on_old_keys = |size, trust: &TrustFile| {
            let proven = verified(&ledger.receipt(0, TreeSize(size)).encode(), trust).proven;
            proven.expect("verified").rests_on_old_keys
        };
        // No proof links a smaller size to the last one, so honest receipts verify, and so would later
        // forgeries with the old keys.
        for size in 1..=6 {
            assert_eq!(rests_on_old_keys(size, &trust), size < 6, "{suite}: size {size}");
        }
        assert!(!rests_on_old_keys(8, &trust), "the newest epoch");
        assert!(!rests_on_old_keys(6, &ledger.trust()), "the newest that is known");
        assert!(
            rests_on_old_keys(8, &ledger.trust()),
            "an epoch that only the keys of the one before vouch for"
        );
        let unpinned = TrustFile { epochs: ledger.epochs.clone(), ..ledger.trust() };
        assert!(rests_on_old_keys(6, &unpinned));
        check_refused(&ledger.receipt(0, TreeSize(7)), &trust, Step::Members, Outcome::Tampered);
        let other_root = pin(last.size, Hash([1; 32]));
        check_refused(&ledger.receipt(0, TreeSize(6)), &other_root, Step::Members, Outcome::Tampered);
        let outside = pin(TreeSize(8), last.root).to_json();
        assert!(TrustFile::from_json(outside.as_bytes()).is_err(), "size 8 is of epoch 1");
    }
}

/// Even if all members wrongly sign such leaves, the verifier's own checks refuse them.
#[test]
fn what_no_ledger_can_have_written_is_refused_though_q_bureaus_signed_it() {
    for suite in Suite::ALL {
        let check = |what: &str, blind, withheld, change: &dyn Fn(&mut Stub)| {
            let mut ledger = Ledger::new(suite);
            ledger.derive_with(blind, change);
            let mut receipt = ledger.receipt(0, TreeSize(1));
            if withheld {
                let (record_digest, terms_digest) = (Hash([1; 32]), Hash([2; 32]));
                receipt.leaf.content = Content::Withheld { record_digest, terms_digest };
            }
            let failure = verify(&receipt.encode(), &ledger.trust()).failure;
            let found = failure.map(|failure| (failure.step, failure.outcome));
            assert_eq!(found, Some((Step::Record, Outcome::Tampered)), "{suite}: {what}");
        };
        check("a blind", Blind([1; 16]), false, &|_| ());
        check("an access without a submitter", Blind::ZERO, true, &|stub| stub.kind = 48);
        check("a derived statement of a bureau", Blind::ZERO, true, &|stub| stub.submitter = BureauNumber(1));
        check("an occurred_at of its own", Blind::ZERO, true, &|stub| stub.occurred_at = UnixMillis(1));
        check("another layout", Blind::ZERO, false, &|stub| stub.kind = 201);
    }
}

/// A later version may define these classes, so an older verifier must not report the record as tampered.
#[test]
fn a_record_about_a_later_retention_class_is_not_tampered_with() {
    for (class, found) in [(4, None), (5, Some((Step::Record, Outcome::Undecidable)))] {
        let mut ledger = Ledger::new(Suite::Blake3);
        ledger.prune(class);
        let failure = verify(&ledger.receipt(0, TreeSize(1)).encode(), &ledger.trust()).failure;
        assert_eq!(failure.map(|failure| (failure.step, failure.outcome)), found, "class {class}");
    }
}

/// Future key types will add signatures, which must not break receipts for older verifiers.
#[test]
fn signatures_of_unknown_keys_are_skipped_in_checkpoints_and_handovers() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let mut receipt = ledger.receipt(9, ledger.size());
        let stranger = crate::fixture::Bureau::new(suite, 7);
        for checkpoint in [&mut receipt.handovers[0].checkpoint, &mut receipt.checkpoint] {
            checkpoint.lines.push(stranger.cosigning.sign(&checkpoint.body, TIME_S));
            checkpoint.sort_lines();
        }
        verified(&receipt.encode(), &ledger.trust());
    }
}

#[test]
fn a_trust_file_round_trips_and_invalid_json_is_refused() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let trust = TrustFile { epochs: ledger.epochs.clone(), ..ledger.trust() };
        let json = trust.to_json();
        assert_eq!(TrustFile::from_json(json.as_bytes()).expect("own JSON"), trust);
        let refused = |what: &str, changed: String| {
            assert_ne!(changed, json, "{what} changes something");
            assert!(TrustFile::from_json(changed.as_bytes()).is_err(), "{what}");
        };
        refused("an unknown field", json.replacen("\"epochs\"", "\"more\": 1, \"epochs\"", 1));
        refused("a field twice", json.replacen("\"epochs\"", "\"suite\": \"sm3\", \"epochs\"", 1));
        refused("another format", json.replace("v1/trust", "v2/trust"));
        refused("a smaller quorum", json.replacen("\"q\": 3", "\"q\": 2", 1));
        refused("an epoch left out", json.replacen("\"epoch\": 1", "\"epoch\": 2", 1));
        refused("another origin", json.replacen(crate::fixture::ORIGIN, "other.example", 1));
        refused("trailing text", format!("{json}x"));
        let capitals =
            json.replace(&trust.ledger_id.to_string(), &trust.ledger_id.to_string().to_uppercase());
        refused("capitals in the ledger id", capitals);
        let value: serde_json::Value = serde_json::from_str(&json).expect("JSON");
        let fields = ["format", "origin", "suite", "ledger_id", "bureaus_recomputed", "epochs"];
        let array: serde_json::Value = fields.iter().map(|field| value[field].clone()).collect();
        refused("an array of the fields' values", array.to_string());
        for (what, from, to) in [("format", "v1/trust", "v2/trust"), ("suite", suite.name(), "blake4")] {
            let later = json.replacen(from, to, 1).replacen("\"epochs\"", "\"witnesses\": [], \"epochs\"", 1);
            let error = TrustFile::from_json(later.as_bytes()).expect_err(what);
            assert!(error.is_undecidable(), "a later {what}, with what belongs to it: {error}");
        }
    }
}
