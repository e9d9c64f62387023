//! Tokens that Bouncy Castle made.

use std::path::Path;

use super::*;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");

#[test]
fn tokens_of_another_signer_verify_and_fail_when_changed() {
    let root = Path::new(ROOT);
    let note =
        fs::read(root.join("tests/compat/releases/cbd94cdc/receipts/sm3/package/stamps/7.note")).unwrap();
    let file =
        |profile: &str, end: &str| root.join(format!("tests/support/evidence/bouncy-castle/{profile}.{end}"));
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
