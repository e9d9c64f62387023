//! A bureau's certificate authority.

use std::time::Duration;

use anyhow::Context as _;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, RevokedCertParams, SanType,
};
use x509_parser::time::ASN1Time;

/// How long before its creation a certificate is valid, for peers whose clocks are behind.
const BACKDATED: Duration = Duration::from_secs(3_600);

/// A CA with its key.
pub(crate) struct Authority(Issuer<'static, KeyPair>);

/// A certificate and its key, in PEM.
pub(crate) struct Issued {
    pub(crate) certificate: String,
    pub(crate) key: String,
}

/// What a certificate states. One without host names is for a client only.
pub(crate) struct Subject<'a> {
    pub(crate) name: &'a str,
    /// A SPIFFE ID.
    pub(crate) id: &'a str,
    pub(crate) hosts: &'a [&'a str],
}

impl Subject<'_> {
    fn params(&self) -> anyhow::Result<CertificateParams> {
        let hosts: Vec<String> = self.hosts.iter().map(|&host| host.to_owned()).collect();
        let serves = (!hosts.is_empty()).then_some(ExtendedKeyUsagePurpose::ServerAuth);
        let mut params = CertificateParams::new(hosts).context("invalid host name")?;
        params.distinguished_name = common_name(self.name);
        params.subject_alt_names.push(SanType::URI(self.id.try_into().context("invalid SPIFFE ID")?));
        params.extended_key_usages =
            serves.into_iter().chain([ExtendedKeyUsagePurpose::ClientAuth]).collect();
        // X509-SVID 4.3 requires it.
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        Ok(params)
    }

    /// A new key, and a request in place of its certificate.
    pub(crate) fn request(&self) -> anyhow::Result<Issued> {
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).context("cannot generate a key")?;
        let request = self.params()?.serialize_request(&key).and_then(|request| request.pem());
        Ok(Issued { certificate: request.context("cannot write a request")?, key: key.serialize_pem() })
    }
}

impl Authority {
    /// A new CA and its certificate. It does not expire, because changing it needs a new node.
    pub(crate) fn create(name: &str) -> anyhow::Result<(Self, String)> {
        let params = authority_params(name);
        let key =
            KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).context("cannot generate a CA key")?;
        let certificate = params.self_signed(&key).context("cannot create a CA certificate")?.pem();
        Ok((Self(Issuer::new(params, key)), certificate))
    }

    /// Opens the CA that [`Self::create`] made with this name, given its key and its certificate in DER.
    /// Fails if the key is invalid, or another CA's.
    pub(crate) fn open(name: &str, key_pem: &str, certificate: &[u8]) -> anyhow::Result<Self> {
        let key = KeyPair::from_pem(key_pem).context("not a private key in PEM")?;
        let (_, certificate) = x509_parser::parse_x509_certificate(certificate)?;
        anyhow::ensure!(
            *certificate.public_key().subject_public_key.data == *key.public_key_raw(),
            "it is not the key of this bureau's CA"
        );
        anyhow::ensure!(
            certificate.subject().to_string() == format!("CN={name}"),
            "its certificate is that of {}, not the {name} that `munimentd setup` creates",
            certificate.subject()
        );
        Ok(Self(Issuer::new(authority_params(name), key)))
    }

    pub(crate) fn key_pem(&self) -> String {
        self.0.key().serialize_pem()
    }

    /// Issues a certificate with a new key, for a SPIFFE ID and any host names. One without host names is for
    /// a client only. Without `days` it does not expire.
    pub(crate) fn issue(
        &self,
        name: &str,
        id: &str,
        hosts: &[&str],
        days: Option<u16>,
    ) -> anyhow::Result<Issued> {
        let mut params = Subject { name, id, hosts }.params()?;
        params.use_authority_key_identifier_extension = true;
        if let Some(days) = days {
            let now = ASN1Time::now().to_datetime();
            params.not_before = now - BACKDATED;
            params.not_after = now + Duration::from_secs(u64::from(days) * 86_400);
        }

        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).context("cannot generate a key")?;
        let certificate = params.signed_by(&key, &self.0).context("cannot issue a certificate")?;
        Ok(Issued { certificate: certificate.pem(), key: key.serialize_pem() })
    }

    /// Issues a revocation list, in PEM.
    pub(crate) fn revoke(
        &self,
        revoked: Vec<RevokedCertParams>,
        number: u64,
        days: u16,
    ) -> anyhow::Result<String> {
        // Not backdated: members order lists by their dates.
        let now = ASN1Time::now().to_datetime();
        let params = CertificateRevocationListParams {
            this_update: now,
            next_update: now + Duration::from_secs(u64::from(days) * 86_400),
            crl_number: number.into(),
            issuing_distribution_point: None,
            revoked_certs: revoked,
            key_identifier_method: KeyIdMethod::Sha256,
        };

        params.signed_by(&self.0).and_then(|list| list.pem()).context("cannot issue a revocation list")
    }
}

fn authority_params(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = common_name(name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn common_name(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}
