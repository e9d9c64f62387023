//! Generated tokens with the optional fields, old certificates and national variants that authorities use.

use super::der::{BOOLEAN, NULL, OCTETS, PRIMITIVE};
use super::draft::{
    Draft, SHA256, algorithm, attribute, certificate_id, imprint, object_id, sequence, value,
};
use super::openssl::{CA, SIGNER};
use super::*;

const SM3: &str = "1.2.156.10197.1.401";
const EC_KEY: &str = "1.2.840.10045.2.1";

#[test]
fn a_minimal_token_verifies_bare_and_in_a_reply_that_is_granted_with_modifications() {
    let authority = Authority::new("p256");
    let token = Draft::new(&authority).sign();
    authority.assert_result("a minimal token", &token, "");

    let utf8_text = value(0x0c, b"Operation Okay");
    let status = sequence(&[&value(INTEGER, &[1]), &sequence(&[&utf8_text])]);
    let stamp = verify(&sequence(&[&status, &token]), &authority.trusted()).unwrap();
    assert_eq!(stamp.accuracy_ms, None);
}

#[test]
fn an_imprint_may_have_a_longer_hash_or_a_bare_oid() {
    let authority = Authority::new("p256");
    let draft = Draft::new(&authority);

    for (identifier, digest) in [
        (algorithm("2.16.840.1.101.3.4.2.2"), Algorithm::Sha384),
        (algorithm("2.16.840.1.101.3.4.2.3"), Algorithm::Sha512),
        (object_id(SHA256), Algorithm::Sha256),
        (object_id(SM3), Algorithm::Sm3),
    ] {
        let stamp = draft.verify_with(|token| token.imprint = imprint(&identifier, digest));
        assert!(stamp.is_ok(), "{digest:?}: {stamp:?}");
    }
}

#[test]
fn the_optional_fields_and_a_serial_number_of_160_bits_are_read() {
    let authority = Authority::new("p256");
    let draft = Draft::new(&authority);

    let one_microsecond = sequence(&[&value(PRIMITIVE[1], &[1])]);
    let ordering = value(BOOLEAN, &[0xff]);
    let nonce = value(INTEGER, &[7; 20]);
    let qc_statements = sequence(&[&object_id("1.3.6.1.5.5.7.1.3"), &value(OCTETS, &sequence(&[]))]);
    let fields = [one_microsecond, ordering, nonce, value(CONSTRUCTED[1], &qc_statements)];
    let stamp = draft.verify_with(|token| token.after_time = fields.concat()).unwrap();
    assert_eq!(stamp.accuracy_ms, Some(1));

    let largest = [&[0][..], &[0xff; 20]].concat();
    let stamp = draft.verify_with(|token| token.serial = value(INTEGER, &largest)).unwrap();
    assert_eq!(stamp.serial, hex(&largest));

    let too_long = draft.verify_with(|token| token.serial = value(INTEGER, &[1; 22]));
    assert_fault(too_long, Outcome::Malformed, "serialNumber");
}

#[test]
fn unsigned_additions_and_the_order_of_certificates_are_ignored() {
    let authority = Authority::new("p256");
    let draft = Draft::new(&authority);
    let attribute_certificate = value(CONSTRUCTED[1], &sequence(&[]));
    let revocation_lists = value(CONSTRUCTED[1], &sequence(&[]));
    let attributes = value(CONSTRUCTED[1], &attribute("1.2.3", NULL));

    draft.verify_with(|token| token.certificates.reverse()).unwrap();
    draft.verify_with(|token| token.certificates.push(attribute_certificate)).unwrap();
    draft.verify_with(|token| token.revocation_lists = revocation_lists).unwrap();
    draft.verify_with(|token| token.unsigned_attributes = attributes).unwrap();
}

#[test]
fn every_reference_to_the_signer_must_name_its_certificate() {
    let authority = Authority::new("p256");
    authority.issue("tsa", &format!("{SIGNER}\nsubjectKeyIdentifier=01:02:03"), "");
    let draft = Draft::new(&authority);

    let with_key_id = |id: &[u8]| draft.verify_with(|token| token.signer_id = value(PRIMITIVE[0], id));
    with_key_id(&[1, 2, 3]).unwrap();
    assert_fault(with_key_id(&[1, 2, 4]), Outcome::Malformed, "sid");

    let with_second_attribute = |certificate: &[u8]| {
        draft.verify_with(|token| token.certificate_ids.push(certificate_id(Algorithm::Sha1, certificate)))
    };
    with_second_attribute(&draft.certificates[0]).unwrap();
    assert_fault(with_second_attribute(&draft.certificates[1]), Outcome::Undecidable, "lacks its signer's");

    let unnamed = draft.verify_with(|token| token.certificate_ids.clear());
    assert_fault(unnamed, Outcome::Malformed, "signingCertificate");
}

#[test]
fn a_signature_algorithm_may_be_named_with_or_without_its_digest() {
    let authority = Authority::new("p256");
    Draft::new(&authority).verify_with(|token| token.signature_oid = EC_KEY).unwrap();

    authority.run("openssl genpkey -algorithm RSA -out tsa.key");
    authority.issue("tsa", SIGNER, "");
    let sha256_with_rsa = "1.2.840.113549.1.1.11";
    Draft::new(&authority).verify_with(|token| token.signature_oid = sha256_with_rsa).unwrap();
}

#[test]
fn the_variants_of_sm2_authorities_verify() {
    let authority = Authority::new("p256");
    authority.run("openssl genpkey -algorithm SM2 -out tsa.key");
    let usages = "keyUsage=digitalSignature,keyEncipherment\nextendedKeyUsage=critical,timeStamping";
    authority.issue("tsa", usages, "");

    let mut draft = Draft::new(&authority);
    draft.digest = Algorithm::Sm3;
    draft.digest_oid = SM3;
    draft.signature_oid = "1.2.156.10197.1.501";
    draft.signing_options = "-sm3 -sigopt distid:1234567812345678";

    let gmt_0010_signed_data = "1.2.156.10197.6.1.4.2.2";
    let sm3_without_key = "1.2.156.10197.1.401.1";
    draft.verify_with(|token| token.content_type = gmt_0010_signed_data).unwrap();
    draft.verify_with(|token| token.digest_oid = sm3_without_key).unwrap();
    draft.verify_with(|token| token.certificate_ids.clear()).unwrap();
    for oid in ["1.2.156.10197.1.301.1", "1.2.156.10197.1.301", EC_KEY] {
        draft.verify_with(|token| token.signature_oid = oid).expect(oid);
    }

    // Without `distid`, OpenSSL 3 signs with an empty user ID.
    draft.verify_with(|token| token.signing_options = "-sm3").unwrap();
    let other_user = draft.verify_with(|token| token.signing_options = "-sm3 -sigopt distid:other");
    assert_fault(other_user, Outcome::Undecidable, "SM2 user ID");
}

#[test]
fn a_self_signed_authority_is_trusted_directly_and_its_bmp_string_name_is_readable() {
    let authority = Authority::new("p256");
    // This mask allows only BMPString.
    authority.run(
        "printf '[req]\\ndistinguished_name = names\\nstring_mask = MASK:0x800\\n' >>tsa.cnf
         openssl req -x509 -config tsa.cnf -extensions signer -key tsa.key -utf8 -subj /CN=时间戳 -out tsa.pem",
    );
    let token = Draft::new(&authority).sign();
    assert_fault(verify(&token, &authority.trusted()), Outcome::Undecidable, "does not chain");

    authority.run("cp tsa.pem ca.pem");
    assert_eq!(verify(&token, &authority.trusted()).unwrap().authority, "CN=时间戳");
}

#[test]
fn sha1_may_sign_an_old_root_but_no_certificate_below_it() {
    let authority = Authority::new("p256");
    authority.run("openssl genpkey -algorithm RSA -out ca.key");
    authority.issue("ca", CA, "-sha1");

    authority.issue("intermediate", CA, "-sha256");
    authority.assert_result("SHA-1 on the root", &authority.token(), "");

    authority.issue("intermediate", CA, "-sha1");
    authority.assert_result("SHA-1 below the root", &authority.token(), "1.2.840.113549.1.1.5");
}

#[test]
fn a_cross_signed_root_verifies_under_itself_and_under_the_older_root() {
    let authority = Authority::new("p256");
    let cross_certificate = authority.run(
        "openssl genpkey -algorithm ED25519 -out older.key
         openssl req -x509 -key older.key -subj '/CN=Older root' -out older.pem
         openssl x509 -req -in ca.csr -CA older.pem -CAkey older.key -extfile tsa.cnf -extensions authority \
         -outform DER",
    );
    let mut draft = Draft::new(&authority);
    draft.certificates.push(cross_certificate);
    let token = draft.sign();
    assert_eq!(verify(&token, &authority.trusted()).unwrap().ca, "CN=Test root");

    authority.run("cp older.pem ca.pem");
    assert_eq!(verify(&token, &authority.trusted()).unwrap().ca, "CN=Older root");
}
