//! Certificate authorities that issue whatever a test needs.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use muniment_peer::tls::Credentials;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, RevokedCertParams, SanType,
    SerialNumber, date_time_ymd,
};
use x509_parser::extensions::ParsedExtension;
use x509_parser::parse_x509_crl;

/// The next serial number, shared by all CAs.
static SERIAL: AtomicU64 = AtomicU64::new(1);

/// The time this many whole seconds from now, as a duration since 1970.
pub(crate) fn in_seconds(seconds: u64) -> Duration {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
    Duration::from_secs(now.as_secs() + seconds)
}

/// A bureau's CA, or one that claims to be.
pub(crate) struct Authority {
    issuer: Issuer<'static, KeyPair>,
    pub(crate) certificate: Vec<u8>,
}

/// The specification of a test certificate. [`Wanted::named`] gives a valid one.
#[derive(Clone)]
pub(crate) struct Wanted {
    pub(crate) uris: Vec<String>,
    pub(crate) dns: Vec<String>,
    pub(crate) common_name: String,
    pub(crate) years: (i32, i32),
    pub(crate) usages: Vec<ExtendedKeyUsagePurpose>,
    pub(crate) is_ca: bool,
    /// Whether it names its issuer's key.
    pub(crate) names_issuer_key: bool,
    /// Seconds from now after which it expires, instead of by `years`.
    pub(crate) lives_s: Option<u64>,
}

/// A certificate and its key in files, as a node has them.
#[derive(Clone)]
pub(crate) struct Issued {
    pub(crate) serial: u64,
    /// PEM, leaf first.
    pub(crate) chain: String,
    pub(crate) key: String,
}

impl Wanted {
    pub(crate) fn named(uri: &str) -> Self {
        Self {
            uris: vec![uri.to_owned()],
            dns: Vec::new(),
            common_name: "node".to_owned(),
            years: (2020, 2100),
            usages: vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
            is_ca: false,
            names_issuer_key: false,
            lives_s: None,
        }
    }

    fn params(&self, serial: u64) -> CertificateParams {
        let mut params = CertificateParams::new(self.dns.clone()).expect("DNS names");
        let uris = self.uris.iter().map(|uri| SanType::URI(uri.as_str().try_into().expect("ASCII")));
        params.subject_alt_names.extend(uris);
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, self.common_name.as_str());
        params.not_before = date_time_ymd(self.years.0, 1, 1);
        params.not_after = date_time_ymd(self.years.1, 1, 1);
        if let Some(seconds) = self.lives_s {
            params.not_after = date_time_ymd(1970, 1, 1) + in_seconds(seconds);
        }
        params.serial_number = Some(SerialNumber::from(serial));
        params.extended_key_usages.clone_from(&self.usages);
        params.use_authority_key_identifier_extension = self.names_issuer_key;
        if self.is_ca {
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        }
        params
    }
}

impl Authority {
    /// A self-signed CA of a name; two of one name have different keys.
    pub(crate) fn new(name: &str) -> Self {
        let wanted = Wanted { uris: Vec::new(), common_name: name.to_owned(), ..Wanted::named("") };
        let params = Wanted { usages: Vec::new(), is_ca: true, ..wanted }.params(0);
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
        let certificate = params.self_signed(&key).expect("a certificate").der().to_vec();
        Self { issuer: Issuer::new(params, key), certificate }
    }

    /// The same CA of this name, with a new certificate for its key.
    pub(crate) fn renewed(&self, name: &str) -> Self {
        let wanted = Wanted { uris: Vec::new(), common_name: name.to_owned(), ..Wanted::named("") };
        let params = Wanted { usages: Vec::new(), is_ca: true, years: (2021, 2101), ..wanted }.params(1);
        let key = KeyPair::from_pem(&self.issuer.key().serialize_pem()).expect("a key");
        let certificate = params.self_signed(&key).expect("a certificate").der().to_vec();
        Self { issuer: Issuer::new(params, key), certificate }
    }

    pub(crate) fn issue(&self, wanted: &Wanted) -> Issued {
        let serial = SERIAL.fetch_add(1, Ordering::SeqCst);
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
        let leaf = wanted.params(serial).signed_by(&key, &self.issuer).expect("a certificate");
        Issued { serial, chain: leaf.pem(), key: key.serialize_pem() }
    }

    /// Issues a certificate through an intermediate issuer that this CA certifies, which need not be a CA.
    pub(crate) fn issue_through(&self, intermediate: &Wanted, wanted: &Wanted) -> Issued {
        let (intermediate_ca, certificate) = self.certify(intermediate);
        let mut issued = intermediate_ca.issue(wanted);
        issued.chain.push_str(&certificate);
        issued
    }

    /// An issuer with a new key that this CA certified, and its certificate, PEM.
    pub(crate) fn certify(&self, intermediate: &Wanted) -> (Self, String) {
        let serial = SERIAL.fetch_add(1, Ordering::SeqCst);
        let params = intermediate.params(serial);
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
        let certificate = params.signed_by(&key, &self.issuer).expect("a certificate").pem();
        (Self { issuer: Issuer::new(params, key), certificate: Vec::new() }, certificate)
    }

    /// The ID of its key, as its lists state it.
    pub(crate) fn key_id(&self) -> Vec<u8> {
        let list = self.revocation_list(1, 2100, &[]);
        let (_, list) = parse_x509_crl(list.der()).expect("a list");
        let id = list.extensions().iter().find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::AuthorityKeyIdentifier(authority) => authority.key_identifier.as_ref(),
            _ => None,
        });
        id.expect("it names its key").0.to_vec()
    }

    /// A revocation list in PEM, valid until the start of the year `until`.
    pub(crate) fn revoke(&self, number: u64, until: i32, serials: &[u64]) -> String {
        self.revocation_list(number, until, serials).pem().expect("PEM")
    }

    pub(crate) fn revocation_list(
        &self,
        number: u64,
        until: i32,
        serials: &[u64],
    ) -> rcgen::CertificateRevocationList {
        self.revocation_list_with(number, serials, |list| list.next_update = date_time_ymd(until, 1, 1))
    }

    /// A revocation list with changed parameters, such as its dates.
    pub(crate) fn revocation_list_with(
        &self,
        number: u64,
        serials: &[u64],
        change: impl FnOnce(&mut CertificateRevocationListParams),
    ) -> rcgen::CertificateRevocationList {
        let revoked = serials.iter().map(|serial| RevokedCertParams {
            serial_number: SerialNumber::from(*serial),
            revocation_time: date_time_ymd(2024, 1, 1),
            reason_code: None,
            invalidity_date: None,
        });
        let mut params = CertificateRevocationListParams {
            this_update: date_time_ymd(2024, 1, 1),
            next_update: date_time_ymd(2100, 1, 1),
            crl_number: SerialNumber::from(number),
            issuing_distribution_point: None,
            revoked_certs: revoked.collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        change(&mut params);
        params.signed_by(&self.issuer).expect("a list")
    }
}

impl Issued {
    /// Writes both files, the same pair each time for one `name`.
    pub(crate) fn write(&self, dir: &Path, name: &str) -> (PathBuf, PathBuf) {
        let (certificate, key) = (dir.join(format!("{name}.crt")), dir.join(format!("{name}.key")));
        std::fs::write(&certificate, &self.chain).expect("write the chain");
        std::fs::write(&key, &self.key).expect("write the key");
        (certificate, key)
    }

    pub(crate) fn credentials(&self, dir: &Path) -> std::sync::Arc<Credentials> {
        let (certificate, key) = self.write(dir, &format!("serial-{}", self.serial));
        Credentials::load(&certificate, &key).expect("credentials")
    }
}
