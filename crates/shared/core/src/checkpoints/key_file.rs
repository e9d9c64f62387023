//! The text of an Ed25519 signing key's file: PKCS #8 in PEM (RFC 8410).

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// The bytes before the seed in the PKCS #8 form of an Ed25519 key (RFC 8410 7, RFC 5958 version 1).
const PKCS8_PREFIX: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];
const BEGIN: &str = "-----BEGIN PRIVATE KEY-----";
const END: &str = "-----END PRIVATE KEY-----";

/// Encodes a key's seed as the text of a key file.
#[must_use]
pub fn encode(seed: &[u8; 32]) -> String {
    let der = [&PKCS8_PREFIX[..], seed].concat();
    format!("{BEGIN}\n{}\n{END}\n", STANDARD.encode(der))
}

/// The seed in a file that [`encode`] or `openssl genpkey -algorithm ed25519` wrote.
#[must_use]
pub fn decode(text: &str) -> Option<[u8; 32]> {
    let body = text.trim_start_matches('\u{feff}').trim().strip_prefix(BEGIN)?.strip_suffix(END)?;
    let base64: String = body.split_whitespace().collect();
    let der = STANDARD.decode(base64).ok()?;
    der.strip_prefix(&PKCS8_PREFIX)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The private key of RFC 8410 10.3.
    const RFC_8410: &str = "-----BEGIN PRIVATE KEY-----\n\
        MC4CAQAwBQYDK2VwBCIEINTuctv5E1hK1bbY8fdp+K06/nwoy/HU++CXqI9EdVhC\n\
        -----END PRIVATE KEY-----\n";

    #[test]
    fn the_key_of_rfc_8410_is_read() {
        let seed = decode(RFC_8410).expect("the RFC's own key");
        assert_eq!(seed[..4], [0xd4, 0xee, 0x72, 0xdb]);
        assert_eq!(encode(&seed), RFC_8410);
        assert_eq!(decode(&format!("\u{feff}{}", RFC_8410.replace('\n', "\r\n"))), Some(seed));
        assert_eq!(decode(&RFC_8410.replace("MC4C", "MC4D")), None, "another structure");
        assert_eq!(decode(&RFC_8410[..60]), None, "cut off");
    }
}
