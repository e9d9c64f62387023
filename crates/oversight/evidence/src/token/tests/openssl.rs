//! Nothing verifies here that `openssl ts -verify` refuses.

use super::*;

pub(super) const SIGNER: &str = "keyUsage=critical,digitalSignature\nextendedKeyUsage=critical,timeStamping";
pub(super) const CA: &str = "basicConstraints=critical,CA:true\nkeyUsage=critical,keyCertSign";

impl Authority {
    /// Issues `NAME.pem` again, for the key that `NAME.key` has now.
    pub(super) fn issue(&self, name: &str, extensions: &str, options: &str) {
        let (subject, issuer) = match name {
            "ca" => ("/CN=Test root", "-key ca.key"),
            "intermediate" => ("/CN=Test intermediate", "-CA ca.pem -CAkey ca.key"),
            _ => ("/O=Stamps/CN=Signer.2026", "-CA intermediate.pem -CAkey intermediate.key"),
        };
        let sections = "[own]\nO=stamps\n[other]\nO=Other";
        fs::write(self.0.path().join("extensions"), format!("{extensions}\n{sections}\n")).unwrap();
        self.run(&format!(
            "openssl req -new -key {name}.key -subj '{subject}' |
             openssl x509 -req {issuer} -extfile extensions {options} -out {name}.pem"
        ));
    }

    /// `openssl ts` does not sign with an unfit certificate, so `openssl cms` signs a real token's content.
    fn signed_by_cms(&self, content: &[u8]) -> Vec<u8> {
        fs::write(self.0.path().join("info"), content).unwrap();
        self.run(
            "openssl cms -sign -cades -binary -nodetach -econtent_type id-smime-ct-TSTInfo -in info -md sha256 \
             -signer tsa.pem -inkey tsa.key -certfile intermediate.pem -outform DER",
        )
    }

    fn openssl_accepts(&self, token: &[u8]) -> bool {
        fs::write(self.0.path().join("token"), token).unwrap();
        let arguments = "ts -verify -data note -token_in -in token -CAfile ca.pem".split(' ');
        Command::new("openssl").args(arguments).current_dir(&self.0).output().unwrap().status.success()
    }

    /// `refusal` is a part of the reason, or empty if the token must verify.
    #[track_caller]
    pub(super) fn assert_result(&self, case: &str, token: &[u8], refusal: &str) {
        match verify(token, &self.trusted()) {
            Ok(_) => assert!(refusal.is_empty() && self.openssl_accepts(token), "{case} verifies"),
            Err(fault) => assert!(
                !refusal.is_empty() && fault.reason.contains(refusal) && fault.reason.len() < 400,
                "{case}: {fault}"
            ),
        }
    }

    pub(super) fn token(&self) -> Vec<u8> {
        Token::parse(&self.reply("-sha256 -cert")).unwrap().bytes().to_vec()
    }
}

#[test]
fn each_key_verifies_with_each_digest_or_is_named_as_unsupported() {
    let authority = Authority::new("p256");
    let curve = |name| format!("EC -pkeyopt ec_paramgen_curve:{name}");
    let rsa = |bits| format!("RSA -pkeyopt rsa_keygen_bits:{bits}");
    let supported = [rsa(2048), curve("P-256"), curve("P-384"), curve("P-521")].map(|key| (key, true));
    let others = [
        rsa(1024),
        rsa(2048) + " -pkeyopt rsa_keygen_pubexp:0x400000001",
        curve("secp256k1"),
        curve("brainpoolP256r1"),
    ]
    .map(|key| (key, false));
    for (key, is_supported) in supported.into_iter().chain(others) {
        authority.run(&format!("openssl genpkey -algorithm {key} -out tsa.key"));
        authority.issue("tsa", SIGNER, "");
        for digest in ["sha256", "sha384", "sha512", "sha1", "sha224"] {
            authority.run(&format!("echo 'signer_digest = {digest}' >>tsa.cnf"));
            let refusal =
                if is_supported && !["sha1", "sha224"].contains(&digest) { "" } else { "it supports" };
            authority.assert_result(&format!("{key}, {digest}"), &authority.token(), refusal);
        }
    }
}

#[test]
fn each_signature_on_a_certificate_verifies_or_is_named_as_unsupported() {
    let authority = Authority::new("p256");
    let pss = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen";
    for (key, signatures) in [
        (
            "EC -pkeyopt ec_paramgen_curve:P-384",
            vec![("-sha512".to_owned(), ""), ("-sha1".to_owned(), "10045.4.1")],
        ),
        ("ED25519", vec![(String::new(), "")]),
        ("RSA", vec![(format!("-sha384 {pss}:digest"), ""), (format!("{pss}:max"), "it supports")]),
    ] {
        authority.run(&format!("openssl genpkey -algorithm {key} -out intermediate.key"));
        authority.issue("intermediate", CA, "");
        for (options, refusal) in signatures {
            authority.issue("tsa", SIGNER, &options);
            authority.assert_result(&format!("{key} {options}"), &authority.token(), refusal);
        }
    }
}

#[test]
fn only_a_certificate_for_time_stamps_alone_may_stamp() {
    let authority = Authority::new("p256");
    let reply = authority.reply("-sha256");
    let stamping = "extendedKeyUsage=critical,timeStamping";
    for (extensions, refusal) in [
        (stamping.to_owned(), ""),
        (format!("{stamping}\nkeyUsage=nonRepudiation\nbasicConstraints=CA:true"), ""),
        (format!("{SIGNER}\ncertificatePolicies=critical,1.2.3\n1.2.4=DER:0500"), ""),
        (format!("{SIGNER}\n1.2.4=critical,DER:0500"), "the extension 1.2.4"),
        ("keyUsage=digitalSignature".to_owned(), "lacks the usage timeStamping"),
        ("extendedKeyUsage=timeStamping".to_owned(), "is not critical"),
        (format!("{stamping},serverAuth"), "not its only"),
        (format!("{stamping},1.2.3"), "not its only"),
        (format!("{stamping}\nkeyUsage=keyAgreement"), "not only for signatures"),
        (format!("{stamping}\nkeyUsage=digitalSignature,keyCertSign"), "not only for signatures"),
    ] {
        authority.issue("tsa", &extensions, "");
        // The content is made after the certificate, which is valid from now.
        let mut content = Token::parse(&reply).unwrap().content;
        let at =
            content.windows(3).position(|it| it[0] == der::GENERALIZED_TIME && it[2] == b'2' && it[1] < 20);
        let time = (Utc::now() + TimeDelta::minutes(1)).format("%Y%m%d%H%M%S").to_string();
        content[at.unwrap() + 2..][..14].copy_from_slice(time.as_bytes());
        authority.assert_result(&extensions, &authority.signed_by_cms(&content), refusal);
    }
}

#[test]
fn the_token_names_the_authority_that_signed_it() {
    let authority = Authority::new("p256");
    authority.run("printf 'tsa_name = yes\\ness_cert_id_chain = yes\\n' >>tsa.cnf");
    let token = authority.token();
    authority.assert_result("its own name", &token, "");
    let mut content = Token::parse(&token).unwrap().content;
    *content.last_mut().unwrap() = b'!';
    authority.assert_result(
        "another name",
        &authority.signed_by_cms(&content),
        "the authority that the token names",
    );
}

#[test]
fn each_ca_on_the_path_must_be_allowed_to_issue_what_is_below_it() {
    let authority = Authority::new("p256");
    authority.issue(
        "tsa",
        &format!("{SIGNER}\nsubjectAltName=DNS:tsa.example,email:a@tsa.example\ncertificatePolicies=1.2.3"),
        "",
    );
    let policy =
        |own: &str| format!("{CA}\npolicyConstraints=requireExplicitPolicy:0\ncertificatePolicies={own}");
    let names = |constraints: &str| format!("{CA}\nnameConstraints=critical,{constraints}");
    for (name, extensions, refusal) in [
        ("intermediate", "basicConstraints=CA:true,pathlen:0\nextendedKeyUsage=timeStamping".to_owned(), ""),
        (
            "intermediate",
            format!("{CA}\ncertificatePolicies=critical,1.2.3\ninhibitAnyPolicy=critical,0"),
            "",
        ),
        ("intermediate", names("permitted;dirName:own,permitted;DNS:example,permitted;email:.example"), ""),
        ("intermediate", names("permitted;dirName:other"), "name constraints"),
        ("intermediate", names("permitted;DNS:ample"), "name constraints"),
        ("intermediate", names("excluded;email:tsa.example"), "name constraints"),
        ("intermediate", "basicConstraints=CA:true\nkeyUsage=digitalSignature".to_owned(), "keyCertSign"),
        ("intermediate", "basicConstraints=CA:false".to_owned(), "not a CA"),
        ("intermediate", "keyUsage=keyCertSign".to_owned(), "not a CA"),
        ("intermediate", format!("{CA}\nextendedKeyUsage=serverAuth"), "lack timeStamping"),
        ("intermediate", policy("1.2.3"), ""),
        ("intermediate", policy("2.5.29.32.0"), ""),
        ("intermediate", policy("1.2.9\npolicyMappings=1.2.9:1.2.3"), ""),
        ("intermediate", policy("1.2.9"), "lacks a policy"),
        ("intermediate", policy("1.2.3\npolicyMappings=1.2.3:1.2.9"), "lacks a policy"),
        ("intermediate", format!("{CA}\n2.5.29.30=DER:0500"), "2.5.29.30"),
        ("ca", "keyUsage=keyCertSign".to_owned(), ""),
        ("ca", "basicConstraints=CA:true,pathlen:0".to_owned(), "fewer CAs"),
        ("ca", "basicConstraints=CA:true\nkeyUsage=cRLSign".to_owned(), "keyCertSign"),
        ("ca", "basicConstraints=CA:false".to_owned(), "not a CA"),
        ("ca", names("permitted;dirName:own"), "name constraints"),
    ] {
        authority.run(&format!("cp {name}.pem saved"));
        authority.issue(name, &extensions, "");
        authority.assert_result(&format!("{name}: {extensions}"), &authority.token(), refusal);
        authority.run(&format!("mv saved {name}.pem"));
    }
    authority.issue("ca", CA, "-days -1");
    authority.assert_result("an expired root", &authority.token(), "not valid at the token's time");
}

#[test]
fn no_token_with_one_changed_bit_verifies_that_openssl_refuses() {
    let authority = Authority::new("p256");
    // A stored token of such an authority, so that every run checks the same bits. The root is in it too. No
    // path uses that copy, so no signature is checked on it.
    authority.run(&format!("cp \"$(dirname '{SCRIPT}')\"/with-root/* ."));
    let (trusted, token) = (authority.trusted(), authority.run("cat token.tst"));
    let stamp = verify(&token, &trusted).unwrap();
    let mut only_here = Vec::new();
    for bit in 0..token.len() * 8 {
        let mut changed = token.clone();
        changed[bit / 8] ^= 1 << (bit % 8);
        if let Ok(found) = verify(&changed, &trusted) {
            assert_eq!(found, stamp, "bit {bit}");
            only_here.extend((!authority.openssl_accepts(&changed)).then_some((bit / 8, bit % 8)));
        }
    }
    assert_eq!(only_here, [], "bytes and bits of {}", hex(&token));
}
