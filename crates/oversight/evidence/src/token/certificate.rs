//! A certificate, and what it must have to stamp or to issue others.

use muniment_core::{UnixMillis, hex};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::prelude::{FromDer as _, X509Name, X509Version};

use super::der::{BITS, Fields, Identifier, SEQUENCE};
use super::name::{self, Name};
use super::signature::{Scheme, is_supported_key};
use crate::{Fault, printable};

/// The most characters of a name that are kept.
const NAME_LENGTH_MAX: usize = 200;
/// The key usages `digitalSignature` and `nonRepudiation`.
const SIGNING: u16 = 0b11;

#[derive(Debug)]
pub(super) struct Certificate<'a> {
    pub(super) der: &'a [u8],
    pub(super) x509: X509Certificate<'a>,
    pub(super) subject: Name,
    pub(super) issuer: Name,
    /// What its issuer signed.
    signed: &'a [u8],
    pub(super) algorithm: Identifier<'a>,
    signature: &'a [u8],
}

impl<'a> Certificate<'a> {
    pub(super) fn parse(der: &'a [u8]) -> Option<Self> {
        let (_, x509) = X509Certificate::from_der(der).ok()?;
        let mut fields = Fields(der).only(SEQUENCE, "").ok()?.fields();
        let signed = fields.optional(SEQUENCE)?.whole;
        let algorithm = fields.any()?.identifier()?;
        let signature = fields.only(BITS, "").ok()?.content.strip_prefix(&[0])?;
        let subject = Name::parse(x509.subject().as_raw())?;
        let issuer = Name::parse(x509.issuer().as_raw())?;
        let is_consistent = x509.signature_algorithm == x509.tbs_certificate.signature;
        is_consistent.then_some(Self { der, x509, subject, issuer, signed, algorithm, signature })
    }

    /// Whether this key signed it; `None` if the algorithm is not supported.
    pub(super) fn is_signed_by(&self, issuer: &Self) -> Option<bool> {
        let key = issuer.x509.public_key().raw;
        let is_valid = Scheme::named(self.algorithm)?.verify(key, self.signed, self.signature);
        // A key of another type has not signed it.
        is_valid.or_else(|| is_supported_key(key).then_some(false))
    }

    pub(super) fn is_valid_at(&self, time: UnixMillis) -> bool {
        let validity = self.x509.validity();
        let second = i64::try_from(time.0 / 1_000).unwrap_or(i64::MAX);
        (validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&second)
    }

    pub(super) fn valid_until(&self) -> UnixMillis {
        UnixMillis(u64::try_from(self.x509.validity().not_after.timestamp()).unwrap_or(0) * 1_000)
    }

    pub(super) fn extensions(&self) -> impl Iterator<Item = &ParsedExtension<'a>> + Clone {
        self.x509.extensions().iter().map(|extension| extension.parsed_extension())
    }

    /// The OIDs of its policies.
    pub(super) fn policies(&self) -> impl Iterator<Item = &[u8]> {
        let lists = self.extensions().filter_map(|extension| match extension {
            ParsedExtension::CertificatePolicies(policies) => Some(policies),
            _ => None,
        });
        lists.flatten().map(|policy| policy.policy_id.as_bytes())
    }

    /// Its subject and its alternative names.
    pub(super) fn names(&self) -> Vec<GeneralName<'_>> {
        let alternatives = self.x509.subject_alternative_name().ok().flatten();
        let alternatives = alternatives.iter().flat_map(|extension| &extension.value.general_names).cloned();
        [GeneralName::DirectoryName(self.x509.subject().clone())].into_iter().chain(alternatives).collect()
    }

    /// The addresses in its subject, to which name constraints apply too. A common name counts as a host only
    /// for a signer that names no other.
    pub(super) fn addresses(&self, is_signer: bool) -> impl Iterator<Item = GeneralName<'_>> {
        let is_host = |name: &GeneralName<'_>| matches!(name, GeneralName::DNSName(_));
        let hosts_count = is_signer && !self.names().iter().any(is_host);
        self.subject.addresses().filter(move |name| hosts_count || !is_host(name))
    }

    /// Whether it is the certificate with this issuer and this serial number.
    pub(super) fn has_serial(&self, issuer: &[u8], serial: &[u8]) -> bool {
        self.x509.raw_serial() == serial && Name::parse(issuer).as_ref() == Some(&self.issuer)
    }

    /// Whether one of its names is this encoded `GeneralName`.
    pub(super) fn has_name(&self, der: &[u8]) -> bool {
        let Ok(([], wanted)) = GeneralName::from_der(der) else { return false };
        self.names().iter().any(|name| match (name, &wanted) {
            (GeneralName::DirectoryName(one), GeneralName::DirectoryName(other)) => {
                Name::parse(one.as_raw()).is_some_and(|one| Some(one) == Name::parse(other.as_raw()))
            }
            (one, other) => one == other,
        })
    }

    /// Checks RFC 3161 section 2.3, and RFC 5280 section 4.2.1.12: the key is for time stamps alone.
    pub(super) fn check_may_stamp(&self, is_sm2: bool) -> Result<(), Fault> {
        let extended =
            self.x509.extended_key_usage().ok().flatten().filter(|usage| usage.value.time_stamping);
        let Some(extended) = extended else {
            return Err(Fault::tampered("the signer's certificate lacks the usage timeStamping"));
        };

        let usages = self.x509.extensions().iter().filter_map(|extension| {
            let is_extended = matches!(extension.parsed_extension(), ParsedExtension::ExtendedKeyUsage(_));
            Fields(extension.value).optional(SEQUENCE).filter(|_| is_extended)?.fields().all()
        });

        // The RFCs allow further key usages. OpenSSL does not, but SM2 authorities have them.
        let only_signs = |flags: u16| flags & SIGNING != 0 && (is_sm2 || flags & !SIGNING == 0);
        let why = if usages.flatten().count() != 1 {
            "timeStamping is not its only extended key usage"
        } else if !extended.critical {
            "its usage timeStamping is not critical"
        } else if !self
            .x509
            .key_usage()
            .is_ok_and(|usage| usage.is_none_or(|bits| only_signs(bits.value.flags)))
        {
            "its key is not only for signatures"
        } else {
            return Ok(());
        };
        Err(self.refused(&format!("may not stamp, because {why} (RFC 3161, section 2.3)")))
    }

    /// Checks RFC 5280 section 6.1.4 for a CA with `below` further CAs between it and the signer.
    pub(super) fn check_may_issue(&self, below: usize, is_trusted: bool) -> Result<(), Fault> {
        let (Ok(basic), Ok(usage), Ok(extended)) =
            (self.x509.basic_constraints(), self.x509.key_usage(), self.x509.extended_key_usage())
        else {
            return Err(self.refused("has an invalid extension"));
        };

        // Old roots have no basic constraints.
        let is_old_root = is_trusted && (self.x509.version() == X509Version::V1 || usage.is_some());
        let why = if !basic.as_ref().map_or(is_old_root, |constraints| constraints.value.ca) {
            "it is not a CA"
        } else if usage.is_some_and(|bits| !bits.value.key_cert_sign()) {
            "it lacks the usage keyCertSign"
        } else if basic
            .and_then(|constraints| constraints.value.path_len_constraint)
            .is_some_and(|most| below > most as usize)
        {
            "it allows fewer CAs below it"
        } else if !is_trusted
            && extended.is_some_and(|usages| !usages.value.time_stamping && !usages.value.any)
        {
            "its extended key usages lack timeStamping"
        } else {
            return Ok(());
        };
        Err(self.refused(&format!("may not certify the authority, because {why}")))
    }

    /// Refuses what could restrict the certificate in a way that is not checked.
    pub(super) fn check_extensions(&self) -> Result<(), Fault> {
        use ParsedExtension as Known;
        if self.x509.extensions_map().is_err() {
            return Err(self.refused("has an extension twice"));
        }

        for extension in self.x509.extensions() {
            let is_understood = match extension.parsed_extension() {
                Known::BasicConstraints(_)
                | Known::CertificatePolicies(_)
                | Known::CRLDistributionPoints(_)
                | Known::ExtendedKeyUsage(_)
                | Known::InhibitAnyPolicy(_)
                | Known::KeyUsage(_)
                | Known::NameConstraints(_)
                | Known::PolicyConstraints(_)
                | Known::PolicyMappings(_)
                | Known::SubjectAlternativeName(_) => true,
                Known::ParseError { .. } => !extension.critical && !is_checked(extension.oid.as_bytes()),
                _ => !extension.critical,
            };
            if !is_understood {
                let oid = super::oid::dotted(extension.oid.as_bytes());
                return Err(self.refused(&format!("has the extension {oid}, which this build cannot check")));
            }
        }
        Ok(())
    }

    /// A fault of the authority's certificates. It shows no change to the token, so it is not tampering.
    pub(super) fn refused(&self, why: &str) -> Fault {
        Fault::undecidable(format_args!("the certificate \"{}\" {why}", shown(self.x509.subject())))
    }
}

/// Whether an OID is that of an extension that restricts a path, in the arc 2.5.29.
const fn is_checked(oid: &[u8]) -> bool {
    matches!(oid, [0x55, 0x1d, 15 | 17 | 19 | 30 | 33 | 36 | 37 | 54])
}

/// A name, safe to print.
pub(super) fn shown(name: &X509Name<'_>) -> String {
    let mut shown = name.to_string();
    // x509-parser prints a BMPString in hexadecimal, and Chinese CAs use them.
    for value in name.iter_attributes().map(|attribute| attribute.attr_value()) {
        let is_bmp = value.tag().0 == u32::from(name::BMP_STRING) && !value.data.is_empty();
        if let Some(text) = name::text(name::BMP_STRING, value.data).filter(|_| is_bmp) {
            shown = shown.replacen(&hex(value.data).to_uppercase(), &text, 1);
        }
    }
    printable(&shown).chars().take(NAME_LENGTH_MAX).collect()
}
