//! Tokens that Bouncy Castle made, and those of real authorities.

use std::io::Write as _;
use std::path::Path;

use super::*;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
/// The real tokens that do not verify, each with a part of the reason.
const REFUSED: [(&str, &str); 7] = [
    ("apple-1", "it supports"),
    ("bestsign-1", "it supports"),
    ("d-trust-2", "is not critical"),
    ("fnmt-2", "it supports"),
    ("icp-brasil-2", "not only for signatures"),
    ("lvrtc-2", "1.2.840.113549.1.1.5"),
    ("microsoft-2", "is not critical"),
];

#[test]
fn tokens_of_another_signer_verify_and_fail_when_changed() {
    let root = Path::new(ROOT);
    let note =
        fs::read(root.join("tests/compat/releases/cbd94cdc/receipts/sm3/package/stamps/7.note")).unwrap();
    let file = |profile: &str, end: &str| root.join(format!("tests/evidence/bouncy-castle/{profile}.{end}"));
    for profile in ["sm2", "rsa-pss", "ber", "ed25519"] {
        let (reply, trusted) =
            (fs::read(file(profile, "tsr")).unwrap(), Authorities::read(&file(profile, "pem")).unwrap());
        let token = Token::parse(&reply).unwrap();
        assert_eq!(utc(token.verify(&note, &trusted).unwrap().time), "2026-12-29T08:13:12.000Z", "{profile}");
        assert_fault(token.verify(NOTE, &trusted), Outcome::Tampered, "other bytes");

        let end_of =
            |part: &[u8]| reply.windows(part.len()).position(|it| it == part).unwrap() + part.len() - 1;
        let signer = token.signer().unwrap();
        let issuer = token.certificates.iter().find(|it| it.der != signer.der).unwrap();
        for (at, outcome, text) in [
            (end_of(b"20261229081312"), Outcome::Tampered, "not what the authority signed"),
            (
                end_of(token.signer.signature),
                if profile == "sm2" { Outcome::Undecidable } else { Outcome::Tampered },
                "signature is invalid",
            ),
            (end_of(issuer.der), Outcome::Undecidable, "does not chain"),
        ] {
            let mut changed = reply.clone();
            changed[at] ^= 1;
            assert_fault(Token::parse(&changed).unwrap().verify(&note, &trusted), outcome, text);
        }
    }
}

#[test]
fn real_authorities_tokens_verify_under_their_cas() {
    let Ok(files) = fs::read_dir(Path::new(ROOT).join("../shared/data/time-stamps")) else {
        return writeln!(std::io::stderr(), "SKIPPED: THERE IS NO ../shared/data/time-stamps").unwrap();
    };
    let files =
        files.map(|it| it.unwrap().path()).filter(|it| it.extension().is_some_and(|end| end == "tst"));
    let (mut verified, mut wrong) = (0, Vec::new());
    for file in files {
        let (name, bytes) = (file.file_stem().unwrap().to_str().unwrap(), fs::read(&file).unwrap());
        let trusted = Authorities::read(&file.with_extension("pem")).unwrap();
        // What they stamp is not public. Where the CA is not either, the file has the signer's own
        // certificate.
        let result = Token::parse(&bytes).and_then(|token| match token.signer()?.der {
            signer if trusted.certificates().iter().any(|it| it.der == signer) => Ok(()),
            _ => token.stamp(&trusted).map(drop),
        });
        match (result, REFUSED.iter().find(|(refused, _)| *refused == name)) {
            (Ok(()), None) => verified += 1,
            (Err(fault), Some((_, why))) if fault.reason.contains(why) => {}
            (result, _) => wrong.push(format!("{name}: {result:?}")),
        }
    }
    assert!(wrong.is_empty() && verified > 0, "{wrong:#?}");
}
