//! Explains to an operator what is wrong with a PEM file (RFC 7468). Parsers report only what is missing.

use crate::encoding::lines::to_base64;

/// The PEM form of a certificate.
#[must_use]
pub fn certificate(der: &[u8]) -> String {
    let lines: String = der.chunks(48).map(|line| to_base64(line) + "\n").collect();
    format!("-----BEGIN CERTIFICATE-----\n{lines}-----END CERTIFICATE-----\n")
}

/// The expected content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// Certificates.
    Certificate,
    /// One private key, without a password.
    PrivateKey,
    /// Certificate revocation lists.
    RevocationList,
}

impl Wanted {
    /// Whether a section with this label has the expected content.
    fn is(self, label: &str) -> bool {
        match self {
            Self::Certificate => label == "CERTIFICATE",
            Self::PrivateKey => matches!(label, "PRIVATE KEY" | "RSA PRIVATE KEY" | "EC PRIVATE KEY"),
            Self::RevocationList => label == "X509 CRL",
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Certificate => "certificate (BEGIN CERTIFICATE)",
            Self::PrivateKey => "private key (BEGIN PRIVATE KEY)",
            Self::RevocationList => "revocation list (BEGIN X509 CRL)",
        }
    }
}

/// Explains why a parser refused a file, and what to do.
#[must_use]
pub fn fault(file: &[u8], wanted: Wanted) -> String {
    let name = wanted.name();
    if file.iter().all(u8::is_ascii_whitespace) {
        return format!("the file is empty; expected a {name}");
    }

    let text = String::from_utf8_lossy(file);
    let mut labels = Vec::new();
    let mut open = None;
    for line in text.lines().map(str::trim) {
        if let Some(label) = label(line, "-----BEGIN ") {
            if open.is_some() {
                break;
            }
            labels.push(label);
            open = Some(label);
        } else if let Some(label) = label(line, "-----END ")
            && open == Some(label)
        {
            open = None;
        }
    }

    let is_encrypted = labels.contains(&"ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED");
    if wanted == Wanted::PrivateKey && is_encrypted {
        return "the private key is encrypted, which is not supported: decrypt it (`openssl pkey -in FILE -out \
             NEW`) to a file that only its owner can read"
            .to_owned();
    }

    if let Some(open) = open {
        return format!(
            "the file is truncated or still being written: its {open} section has no END line; provide the \
             complete file"
        );
    }
    if labels.is_empty() {
        return format!(
            "the file is not PEM; expected a {name}. If it is DER or PKCS #12, convert it with OpenSSL"
        );
    }

    if labels.iter().any(|label| wanted.is(label)) {
        return format!("cannot parse the {name} in the file: it is damaged or of an unsupported type");
    }
    format!("the file has no {name}, only {}", labels.join(", "))
}

fn label<'a>(line: &'a str, begin: &str) -> Option<&'a str> {
    // The marker can be in mid-line if two files were concatenated without a newline.
    line[line.find(begin)? + begin.len()..].strip_suffix("-----")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_names_what_was_found_and_what_was_expected() {
        let section = |label: &str| format!("-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n");
        let whole = section("CERTIFICATE");
        let old_encrypted =
            "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAA\n-----END RSA PRIVATE KEY-----";
        let (certificate, key) = (Wanted::Certificate, Wanted::PrivateKey);
        let cases = [
            ("\n", certificate, "is empty"),
            ("0\u{82}\u{1}", certificate, "If it is DER"),
            (&whole[..40], certificate, "CERTIFICATE section has no END line"),
            (&format!("{}{whole}", &whole[..30]), certificate, "section has no END line"),
            (
                &section("PRIVATE KEY"),
                certificate,
                "has no certificate (BEGIN CERTIFICATE), only PRIVATE KEY",
            ),
            (&whole, certificate, "cannot parse"),
            (&whole, key, "has no private key (BEGIN PRIVATE KEY), only CERTIFICATE"),
            (&section("ENCRYPTED PRIVATE KEY"), key, "is encrypted"),
            (old_encrypted, key, "is encrypted"),
            (&section("PRIVATE KEY")[..30], key, "PRIVATE KEY section has no END line"),
            (&section("OPENSSH PRIVATE KEY"), key, "only OPENSSH PRIVATE KEY"),
        ];
        for (file, wanted, expected) in cases {
            let message = fault(file.as_bytes(), wanted);
            assert!(message.contains(expected), "{file:?}: {message}");
        }
    }
}
