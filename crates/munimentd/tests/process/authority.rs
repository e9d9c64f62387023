//! Issues certificates and revocation lists with the CAs of a ledger's bureaus.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, RevokedCertParams, SanType,
    SerialNumber, date_time_ymd,
};

use crate::ledger::{CODES, Ledger, now};

#[derive(Clone)]
pub(crate) struct CertificateSpec {
    pub(crate) uris: Vec<String>,
    pub(crate) common_name: String,
    /// The year at whose start it expires.
    pub(crate) until: i32,
    /// Its lifetime in seconds from now, which overrides `until`.
    pub(crate) lifetime_s: Option<u64>,
    pub(crate) serial: u64,
}

pub(crate) struct Issued {
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

impl CertificateSpec {
    pub(crate) fn named(uri: &str) -> Self {
        let common_name = "gateway".to_owned();
        Self { uris: vec![uri.to_owned()], common_name, until: 2100, lifetime_s: None, serial: 77 }
    }
}

impl Ledger {
    /// The CA of a bureau: `munimentd dev` leaves its key beside its certificate.
    fn authority(&self, bureau: usize) -> Issuer<'static, KeyPair> {
        let key = fs::read_to_string(self.bureau_dir(bureau).join("ca.key")).expect("the CA's key");
        let (first, rest) = CODES[bureau].split_at(1);
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        let name = format!("{}{rest} (for trying things)", first.to_uppercase());
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Issuer::new(params, KeyPair::from_pem(&key).expect("a key"))
    }

    /// An expired CA certificate, as DER and as a PEM file.
    pub(crate) fn expired_authority(&self) -> (Vec<u8>, PathBuf) {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        (params.not_before, params.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(2021, 2, 3));
        let made = params
            .self_signed(&KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key"))
            .expect("a certificate");
        let file = self.dir.path().join("expired-ca.pem");
        fs::write(&file, made.pem()).expect("written");
        (made.der().to_vec(), file)
    }

    pub(crate) fn uri(&self, bureau: usize, role: &str) -> String {
        let domain = &self.founding.founders[bureau].contact.trust_domain;
        let name = if role == "node" { CODES[bureau] } else { "gateway" };
        format!("spiffe://{domain}/{role}/{name}")
    }

    /// Issues a certificate with a bureau's CA, into files called `name`.
    pub(crate) fn issue(&self, bureau: usize, name: &str, spec: &CertificateSpec) -> Issued {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, spec.common_name.as_str());
        let uris = spec.uris.iter().map(|uri| SanType::URI(uri.as_str().try_into().expect("ASCII")));
        params.subject_alt_names = uris.collect();
        (params.not_before, params.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(spec.until, 1, 1));
        if let Some(seconds) = spec.lifetime_s {
            params.not_after = date_time_ymd(1970, 1, 1) + Duration::from_secs(now().0 / 1000 + seconds);
        }
        params.serial_number = Some(SerialNumber::from(spec.serial));
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
        let certificate = params.signed_by(&key, &self.authority(bureau)).expect("a certificate");
        let file = |kind: &str| self.dir.path().join(format!("{}.{kind}", name.replace(' ', "-")));
        fs::write(file("pem"), certificate.pem()).expect("written");
        fs::write(file("key"), key.serialize_pem()).expect("written");
        Issued { certificate: file("pem"), key: file("key") }
    }

    /// A bureau's revocation list, PEM.
    pub(crate) fn revocation_list(&self, bureau: usize, number: u64, serials: &[u64]) -> String {
        self.revocation_list_until(2100, bureau, number, serials)
    }

    /// A revocation list that expires at the start of the year `until`.
    pub(crate) fn revocation_list_until(
        &self,
        until: i32,
        bureau: usize,
        number: u64,
        serials: &[u64],
    ) -> String {
        let revoked = serials.iter().map(|serial| RevokedCertParams {
            serial_number: SerialNumber::from(*serial),
            revocation_time: date_time_ymd(2024, 1, 1),
            reason_code: None,
            invalidity_date: None,
        });
        let params = CertificateRevocationListParams {
            this_update: date_time_ymd(2024, 1, 1),
            next_update: date_time_ymd(until, 1, 1),
            crl_number: SerialNumber::from(number),
            issuing_distribution_point: None,
            revoked_certs: revoked.collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        params.signed_by(&self.authority(bureau)).expect("a list").pem().expect("PEM")
    }
}
