//! Tokens from `openssl ts`, whole and damaged.

mod draft;
mod independent;
mod openssl;
mod shapes;

use std::fs;
use std::process::Command;
use std::time::Duration;

use chrono::{TimeDelta, Utc};
use muniment_core::BureauNumber;
use muniment_core::verify::Outcome;
use muniment_io::now;
use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestRunner};
use tempfile::TempDir;

use super::*;

const NOTE: &[u8] = b"a note\n";
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/support/evidence/authority.sh");

struct Authority(TempDir);

impl Authority {
    /// `arguments` are the script's, after the directory.
    fn new(arguments: &str) -> Self {
        let authority = Self(tempfile::tempdir().unwrap());
        fs::write(authority.0.path().join("note"), NOTE).unwrap();
        authority.run(&format!("sh '{SCRIPT}' . {arguments}"));
        authority
    }

    fn run(&self, script: &str) -> Vec<u8> {
        let output = Command::new("sh").args(["-ec", script]).current_dir(&self.0).output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }

    fn reply(&self, query_options: &str) -> Vec<u8> {
        self.run(&format!(
            "openssl ts -query -data note {query_options} -out query
             openssl ts -reply -config tsa.cnf -queryfile query"
        ))
    }

    fn trusted(&self) -> Authorities {
        Authorities::read(&self.0.path().join("ca.pem")).unwrap()
    }
}

fn verify(reply: &[u8], authorities: &Authorities) -> Result<Stamp, Fault> {
    Token::parse(reply)?.verify(NOTE, authorities)
}

#[track_caller]
fn assert_fault<T: std::fmt::Debug>(result: Result<T, Fault>, outcome: Outcome, text: &str) {
    let fault = result.unwrap_err();
    assert!(fault.outcome == outcome && fault.reason.contains(text), "{fault:?}");
}

#[test]
fn tokens_verify_after_their_certificate_has_expired() {
    let mut stamped = Vec::new();
    for key in ["rsa", "p256"] {
        // A slow machine gets more time to stamp while the certificate is valid.
        let attempt = |seconds| {
            let end = Utc::now() + TimeDelta::seconds(seconds);
            let authority = Authority::new(&format!("{key} {}", end.format("%Y%m%d%H%M%SZ")));
            let before = now();
            let replies = ["-sha256 -cert", "-sm3 -cert"].map(|options| authority.reply(options));
            (Utc::now().timestamp() < end.timestamp()).then(|| (authority, replies, before..=now(), end))
        };
        stamped.push([3, 10, 30, 90].into_iter().find_map(attempt).unwrap());
    }
    let mut times = Vec::new();
    for (authority, replies, period, end) in stamped {
        while Utc::now() < end + TimeDelta::seconds(1) {
            std::thread::sleep(Duration::from_millis(50));
        }
        for reply in replies {
            let stamp = verify(&reply, &authority.trusted()).unwrap();
            assert!(period.contains(&stamp.time), "{stamp:?} in {period:?}");
            assert_eq!((&*stamp.authority, &*stamp.ca), ("CN=测试时间戳机构 <Test>", "CN=Test root"));
            assert_eq!((stamp.accuracy_ms, &*stamp.policy), (Some(1_500), "1.2.3.4.1"));
            assert_eq!(stamp.valid_until.0 / 1_000, end.timestamp().unsigned_abs());
            times.push(stamp.time.0);
            assert_eq!(verify(Token::parse(&reply).unwrap().bytes(), &authority.trusted()), Ok(stamp));
        }
        let late = authority.reply("-sha256 -cert");
        assert_fault(
            verify(&late, &authority.trusted()),
            Outcome::Undecidable,
            "not valid at the token's time",
        );
    }
    assert!(times.iter().any(|ms| ms % 1_000 != 0), "milliseconds are kept: {times:?}");
}

#[test]
fn other_curves_digests_and_certificate_ids_verify() {
    for (key, digest, id) in
        [("p384", "sha384", "sha1"), ("p256", "sha384", "sm3"), ("rsa", "sha512", "sha512")]
    {
        let authority = Authority::new(key);
        authority.run(&format!(
            "printf 'signer_digest = {digest}\\ness_cert_id_alg = {id}\\nclock_precision_digits = 0\\n' >>tsa.cnf"
        ));
        let stamp = verify(&authority.reply("-sha256 -cert -no_nonce"), &authority.trusted());
        assert_eq!(stamp.unwrap().time.0 % 1_000, 0, "{key}");
    }
}

#[test]
fn each_fault_has_its_outcome_and_remedy() {
    let (authority, other) = (Authority::new("p256"), Authority::new("p256"));
    let (trusted, reply) = (authority.trusted(), authority.reply("-sha256 -cert"));
    let refusal = authority.reply("-sha512 -cert");
    assert_fault(Token::parse(&reply).unwrap().check(b"a note"), Outcome::Tampered, "other bytes");
    assert_fault(verify(&reply, &other.trusted()), Outcome::Undecidable, "does not chain to --tsa-ca");
    assert_fault(verify(&authority.reply("-sha256"), &trusted), Outcome::Undecidable, "-cert");
    assert_fault(verify(&authority.reply("-sha1 -cert"), &trusted), Outcome::Undecidable, "SHA-256 or SM3");
    assert_fault(verify(&refusal, &trusted), Outcome::Malformed, "refused the request with status 2");
    assert_fault(verify(b"<html>", &trusted), Outcome::Malformed, "not an RFC 3161 time stamp");
    assert_fault(verify(&[&reply[..], b"\n"].concat(), &trusted), Outcome::Malformed, "outer sequence");
    assert_eq!(check_opaque(&reply, NOTE), Ok(()));
    assert_fault(check_opaque(&reply, b"another note"), Outcome::Tampered, "other bytes");
    assert_fault(check_opaque(&refusal, NOTE), Outcome::Malformed, "refused");

    assert_fault(verify(&reply, &Authority::new("rsa").trusted()), Outcome::Undecidable, "does not chain");
    for policy in ["2.999.1", "2.25.329800735698586629295641978511506172918"] {
        authority.run(&format!("echo 'default_policy = {policy}' >>tsa.cnf"));
        assert_eq!(verify(&authority.reply("-cert"), &trusted).unwrap().policy, policy);
    }

    authority.run("sed -i '/^certs/d' tsa.cnf");
    let without_issuer = authority.reply("-sha256 -cert");
    assert_fault(
        verify(&without_issuer, &trusted),
        Outcome::Undecidable,
        "issuing CA \"CN=Test intermediate\"",
    );
    authority.run("cat intermediate.pem >>ca.pem");
    assert_eq!(verify(&without_issuer, &authority.trusted()).unwrap().ca, "CN=Test intermediate");
}

#[test]
fn an_opaque_token_has_the_digest_in_some_encoding_and_is_no_page_or_echo() {
    use base64::engine::{Engine as _, general_purpose::STANDARD};
    let digest = Algorithm::Sm3.hash(NOTE);
    for offset in 0..3 {
        let token = [&vec![7; offset][..], &digest, &[0xff; 200]].concat();
        let lines: Vec<_> = STANDARD.encode(&token).into_bytes().chunks(20).map(<[u8]>::to_vec).collect();
        let json = format!("{{\"token\":\"{}\"}}", STANDARD.encode(&token).replace('/', "\\/"));
        for encoded in [lines.join(&b"\r\n"[..]), json.into(), hex(&token).to_uppercase().into(), token] {
            assert_eq!(check_opaque(&encoded, NOTE), Ok(()));
            assert_fault(
                check_opaque(&encoded, b"other"),
                Outcome::Undecidable,
                "not contain the note's digest",
            );
        }
    }
    let page = format!("\n<!DOCTYPE html><p>Log in to stamp {}{}", hex(&digest), " ".repeat(200));
    assert_fault(check_opaque(page.as_bytes(), NOTE), Outcome::Undecidable, "a web page");
    assert_fault(check_opaque(&digest, NOTE), Outcome::Undecidable, "too short");
    assert_fault(check_opaque(b"", NOTE), Outcome::Undecidable, "empty");
}

#[test]
fn no_single_members_clock_makes_a_stamp_a_contradiction() {
    let reply = Authority::new("p256").reply("-sha256");
    let token = Token::parse(&reply).unwrap();
    let check = |later_minutes: &[u64]| {
        let times = later_minutes.iter().map(|it| (BureauNumber(1), token.info.time.0 / 1_000 + it * 60));
        token.check_is_after(&CosignedAt { times: times.collect(), existed_no_later_than_s: 0 })
    };
    assert_eq!((check(&[9]), check(&[9_999, 0]), check(&[0, 9_999, 0])), (Ok(()), Ok(()), Ok(())));
    for minutes in [&[11][..], &[11, 11], &[11, 0, 11]] {
        assert_fault(check(minutes), Outcome::Undecidable, "contradiction");
    }
}

#[test]
fn a_damaged_token_is_refused_or_proves_the_same() {
    let authority = Authority::new("p256");
    let (trusted, reply) = (authority.trusted(), authority.reply("-sha256 -cert"));
    let stamp = verify(&reply, &trusted).unwrap();
    assert!((0..reply.len()).all(|length| Token::parse(&reply[..length]).is_err()));
    let config = ProptestConfig {
        cases: 1_000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let changes = prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..4);
    let result = TestRunner::new(config).run(&changes, |changes| {
        let mut damaged = reply.clone();
        for (at, byte) in changes {
            damaged[at.index(reply.len())] = byte;
        }
        prop_assert!(verify(&damaged, &trusted).ok().is_none_or(|found| found == stamp));
        Ok(())
    });
    result.unwrap();
}
