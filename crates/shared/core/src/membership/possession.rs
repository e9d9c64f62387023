//! Proof that a bureau has the private key that it binds.
//!
//! Without this proof, a bureau could bind another bureau's public key first and lock it out. The signature
//! covers the ledger, the bureau and the certificate, so it cannot be reused elsewhere.

use crate::keys::{KeyError, PublicKey, SIGNATURE_LENGTH, SigningKey};
use crate::{BureauNumber, LedgerId};

/// The domain label of the signed message, ending with a NUL byte.
const LABEL: &[u8] = b"muniment/v1/possession\0";

/// Signs the owner's consent to bind the key to `bureau`, with the certificate of this SHA-256 fingerprint.
#[must_use]
pub fn prove(
    key: &SigningKey,
    ledger: &LedgerId,
    bureau: BureauNumber,
    fingerprint: &[u8; 32],
) -> [u8; SIGNATURE_LENGTH] {
    key.sign(&message(ledger, bureau, fingerprint))
}

/// Verifies a proof of possession.
///
/// # Errors
/// [`KeyError`] if the key is weak or the signature is invalid.
pub fn check(
    public_key: &[u8; 32],
    ledger: &LedgerId,
    bureau: BureauNumber,
    fingerprint: &[u8; 32],
    signature: &[u8; SIGNATURE_LENGTH],
) -> Result<(), KeyError> {
    PublicKey::from_bytes(public_key)?.verify(&message(ledger, bureau, fingerprint), signature)
}

fn message(ledger: &LedgerId, bureau: BureauNumber, fingerprint: &[u8; 32]) -> Vec<u8> {
    [LABEL, &ledger.0, &bureau.0.to_be_bytes(), fingerprint].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_is_valid_only_for_its_ledger_bureau_and_certificate() {
        let key = SigningKey::from_seed(&[1; 32]);
        let (ledger, bureau, fingerprint) = (LedgerId([2; 32]), BureauNumber(3), [4; 32]);
        let proof = prove(&key, &ledger, bureau, &fingerprint);
        let is_valid = |key: &SigningKey, ledger: LedgerId, bureau: u32, fingerprint: [u8; 32]| {
            let public_key = key.public_key().to_bytes();
            check(&public_key, &ledger, BureauNumber(bureau), &fingerprint, &proof).is_ok()
        };
        assert!(is_valid(&key, ledger, 3, fingerprint));
        assert!(!is_valid(&SigningKey::from_seed(&[9; 32]), ledger, 3, fingerprint));
        assert!(!is_valid(&key, LedgerId([9; 32]), 3, fingerprint));
        assert!(!is_valid(&key, ledger, 9, fingerprint));
        assert!(!is_valid(&key, ledger, 3, [9; 32]));
    }
}
