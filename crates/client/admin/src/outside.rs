//! An outside request: the binding that a bureau without a member asks a majority to adopt.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::keys::SigningKey;
use muniment_core::mailed::cleaned;
use muniment_core::v1::CertificateBound;
use muniment_core::{BureauNumber, Hash, LedgerId, Suite, UnixMillis, possession};
use muniment_io::UsageError;
use prost::Message as _;
use serde::{Deserialize, Serialize};

use crate::{Certificate, Error, Result};
use muniment_core::roster::Roster;
use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, KeyPair, KeyUsagePurpose, SanType,
};
use std::time::Duration;
use x509_parser::time::ASN1Time;

const FORMAT: &str = "muniment/v1/outside-request";
/// Room for a certificate of 8 KiB, the most that a binding may have.
const FILE_BYTES_MAX: usize = 16 * 1024;
/// How long before its creation a certificate is valid, for members whose clocks are behind.
const BACKDATED: Duration = Duration::from_hours(1);

/// A binding that follows wholly from an outside certificate, an admission key and its proof of possession.
#[derive(Debug, PartialEq)]
pub struct Request(CertificateBound);

/// The file's JSON. The ledger ID is in hexadecimal, and the other bytes are in base64.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    format: String,
    ledger_id: String,
    certificate: String,
    admission_key: String,
    possession: String,
}

impl Request {
    /// The request for a certificate in DER and an admission key.
    pub fn new(der: &[u8], key: &SigningKey, ledger: &LedgerId) -> Result<Self> {
        let mut request = Self::of_parts(der, &key.public_key().to_bytes(), &[]).map_err(Error::Failed)?;
        let fingerprint = Suite::Sha256.hash(&[der]);
        request.0.possession = possession::prove(key, ledger, request.bureau(), &fingerprint.0).to_vec();
        Ok(request)
    }

    /// The request that a binding adopts, if it says nothing else.
    #[must_use]
    pub fn of_binding(bound: &CertificateBound) -> Option<Self> {
        let request = Self::of_parts(&bound.certificate, &bound.admission_key, &bound.possession).ok()?;
        (request.0 == *bound).then_some(request)
    }

    fn of_parts(der: &[u8], admission_key: &[u8], possession: &[u8]) -> Result<Self, String> {
        let certificate = Certificate::parse(der)?;
        let bureau = certificate.outside;
        let bureau =
            bureau.ok_or("its certificate's URI is not spiffe://<domain>/outside/<bureau number>")?;
        Ok(Self(CertificateBound {
            fingerprint: certificate.fingerprint.0.to_vec(),
            admission_key: admission_key.to_vec(),
            valid: Some(certificate.valid),
            bureau: bureau.0,
            certificate: der.to_vec(),
            possession: possession.to_vec(),
            ..CertificateBound::default()
        }))
    }

    /// Reads a request's file, and checks its proof of possession.
    pub fn read(file: &Path, ledger: &LedgerId) -> Result<Self, UsageError> {
        let bytes = muniment_io::read_small(file, FILE_BYTES_MAX)
            .map_err(|error| UsageError(format!("read {}: {error}", file.display())))?;
        Self::decode(&bytes, ledger).map_err(|reason| {
            let remedy = "ask for the file that `muniment outside request` writes from this ledger's roster";
            UsageError(format!(
                "{} is not an outside request for this ledger: {reason}; {remedy}",
                file.display()
            ))
        })
    }

    fn decode(bytes: &[u8], ledger: &LedgerId) -> Result<Self, String> {
        // serde quotes unknown field names, which may have control characters.
        let unreadable = |error: serde_json::Error| error.to_string().escape_debug().to_string();
        let file: File = serde_json::from_slice(&cleaned(bytes)).map_err(unreadable)?;
        if file.format != FORMAT {
            return Err(format!("its format is not {FORMAT}"));
        }
        if LedgerId::from_hex(&file.ledger_id) != Some(*ledger) {
            return Err(format!("its ledger_id is not {ledger}"));
        }

        let certificate = STANDARD.decode(&file.certificate).map_err(|_| "its certificate is not base64")?;
        let key = array("admission_key", &file.admission_key)?;
        let proof = array("possession", &file.possession)?;

        let request = Self::of_parts(&certificate, &key, &proof)?;
        possession::check(&key, ledger, request.bureau(), &Suite::Sha256.hash(&[&certificate]).0, &proof)
            .map_err(|_| "its admission key has not signed this certificate for this ledger")?;
        Ok(request)
    }

    /// The text of its file.
    #[must_use]
    pub fn encode(&self, ledger: &LedgerId) -> String {
        let file = File {
            format: FORMAT.to_owned(),
            ledger_id: ledger.to_string(),
            certificate: STANDARD.encode(&self.0.certificate),
            admission_key: STANDARD.encode(&self.0.admission_key),
            possession: STANDARD.encode(&self.0.possession),
        };
        serde_json::to_string_pretty(&file).expect("strings are valid JSON") + "\n"
    }

    /// What approvers confirm with the requester. The certificate's own fingerprint would not do: the
    /// proposer could keep the certificate, put in its own admission key, and sign in the requester's name.
    #[must_use]
    pub fn fingerprint(&self) -> Hash {
        Suite::Sha256.hash(&[FORMAT.as_bytes(), &[0], &self.0.encode_to_vec()])
    }

    /// The requester.
    #[must_use]
    pub const fn bureau(&self) -> BureauNumber {
        BureauNumber(self.0.bureau)
    }

    /// When its certificate expires.
    #[must_use]
    pub fn valid_until(&self) -> UnixMillis {
        UnixMillis(self.0.valid.unwrap_or_default().to_ms)
    }

    /// The body of the proposal that admits it.
    #[must_use]
    pub fn into_binding(self) -> CertificateBound {
        self.0
    }
}

/// Members refuse the outside certificates of a bureau that could once bind certificates alone.
pub fn check_never_member(roster: &Roster, bureau: BureauNumber) -> Result<(), UsageError> {
    match roster.lists().iter().find_map(|list| list.by_number(bureau)) {
        None => Ok(()),
        Some(member) => Err(UsageError(format!(
            "bureau {bureau} has or had the member {}, so it cannot use an outside certificate: use the number \
             of a bureau that was registered without a member",
            member.code
        ))),
    }
}

/// A new certificate in DER, and its key in PEM. That is of type P-256, which every TLS library can use.
pub fn self_signed(bureau: BureauNumber, days: u32) -> Result<(Vec<u8>, String)> {
    let failed = |error: rcgen::Error| Error::failed("cannot create the certificate", &error);
    let now = ASN1Time::now().to_datetime();

    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, format!("Muniment bureau {bureau}"));
    // Clients take a node of their certificate's domain for their own member. RFC 6761 reserves this one.
    params.subject_alt_names =
        vec![SanType::URI(format!("spiffe://outside.invalid/outside/{bureau}").try_into().map_err(failed)?)];
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    params.not_before = now - BACKDATED;
    params.not_after = now + Duration::from_hours(24) * days;

    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
        .map_err(|error| Error::failed("cannot generate a key", &error))?;
    Ok((params.self_signed(&key).map_err(failed)?.der().to_vec(), key.serialize_pem()))
}

fn array<const N: usize>(field: &str, text: &str) -> Result<[u8; N], String> {
    let bytes = STANDARD.decode(text).ok().and_then(|bytes| bytes.try_into().ok());
    bytes.ok_or_else(|| format!("its {field} is not {N} bytes in base64"))
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const LEDGER: LedgerId = LedgerId([7; 32]);
    static CERTIFICATE: LazyLock<Vec<u8>> = LazyLock::new(|| self_signed(BureauNumber(4), 1).unwrap().0);

    fn request(seed: u8) -> Request {
        Request::new(&CERTIFICATE, &SigningKey::from_seed(&[seed; 32]), &LEDGER).unwrap()
    }

    #[test]
    fn a_request_survives_mail() {
        let mailed = format!("\u{feff}\r\n{}", request(1).encode(&LEDGER).replace('\n', " \r\n"));
        assert_eq!(Request::decode(mailed.as_bytes(), &LEDGER), Ok(request(1)));
    }

    #[test]
    fn the_fingerprint_covers_everything_that_a_binding_says() {
        assert_ne!(request(1).fingerprint(), request(2).fingerprint(), "another admission key");
        let bound = request(1).into_binding();
        assert_eq!(Request::of_binding(&bound), Some(request(1)));
        for changed in [
            CertificateBound { valid: Some(muniment_core::v1::Period::default()), ..bound.clone() },
            CertificateBound { bureau: 5, ..bound.clone() },
            CertificateBound { fingerprint: vec![0; 32], ..bound.clone() },
            CertificateBound { certificate: Vec::new(), ..bound.clone() },
            CertificateBound { system: "system:other".to_owned(), ..bound },
        ] {
            assert_eq!(Request::of_binding(&changed), None);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_changed_file_is_refused_or_is_the_same_request(at: prop::sample::Index, byte: u8, is_cut: bool) {
            let mut bytes = request(1).encode(&LEDGER).into_bytes();
            let at = at.index(bytes.len());
            bytes[at] = byte;
            bytes.truncate(if is_cut { at } else { usize::MAX });
            match Request::decode(&bytes, &LEDGER) {
                Ok(found) => prop_assert_eq!(found, request(1)),
                Err(reason) => prop_assert!(!reason.contains(char::is_control), "{:?}", reason),
            }
        }
    }
}
