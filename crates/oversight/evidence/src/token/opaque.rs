//! Tells a token of an unknown format from a server's login page or error.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use muniment_core::hex;
use muniment_core::verify::Outcome;

use super::{Token, refusal};
use crate::Fault;
use crate::digest::Algorithm;

/// Less cannot hold a digest, a time, a signature and its signer. An echo of the request is shorter.
const BYTES_MIN: usize = 200;

/// Checks what can be checked of a token that this build need not understand.
pub(crate) fn check_opaque(bytes: &[u8], note: &[u8]) -> Result<(), Fault> {
    if bytes.is_empty() {
        return Err(Fault::undecidable("the file is empty: request the time stamp again"));
    }
    let other_note = || Token::parse(bytes).ok()?.info.check_imprint(note).err();
    if let Some(fault) =
        refusal(bytes).or_else(|| other_note().filter(|fault| fault.outcome == Outcome::Tampered))
    {
        return Err(fault);
    }
    let why = match () {
        () if is_page(bytes) => "it is a web page",
        () if !has_digest(bytes, note) => "it does not contain the note's digest",
        () if bytes.len() < BYTES_MIN => "it is too short to have a signature",
        () => return Ok(()),
    };
    Err(Fault::undecidable(format_args!(
        "it is no time stamp, because {why}: check the authority's address and login. It begins \"{:.60}\"",
        String::from_utf8_lossy(bytes)
    )))
}

pub(super) fn is_page(bytes: &[u8]) -> bool {
    let starts_with = |start: &[u8]| {
        bytes.trim_ascii_start().get(..start.len()).is_some_and(|found| found.eq_ignore_ascii_case(start))
    };
    starts_with(b"<!doctype html") || starts_with(b"<html")
}

/// Whether a digest of the note is in these bytes: as it is, in hexadecimal, or within base64.
fn has_digest(bytes: &[u8], note: &[u8]) -> bool {
    let has = |all: &[u8], part: &[u8]| all.windows(part.len()).any(|window| window == part);
    // This also drops the line breaks of PEM, and the backslash that JSON may put before a slash.
    let text: Vec<u8> =
        bytes.iter().copied().filter(|byte| byte.is_ascii_graphic() && *byte != b'\\').collect();
    let lower_case = text.to_ascii_lowercase();
    [Algorithm::Sha1, Algorithm::Sha256, Algorithm::Sha384, Algorithm::Sha512, Algorithm::Sm3].iter().any(
        |algorithm| {
            let digest = algorithm.hash(note);
            // Base64 encodes groups of three bytes, and the digest may start anywhere in one.
            let groups = |skipped: usize| digest[skipped..].as_chunks::<3>().0.as_flattened();
            has(bytes, &digest)
                || has(&lower_case, hex(&digest).as_bytes())
                || (0..3).any(|skipped| has(&text, STANDARD_NO_PAD.encode(groups(skipped)).as_bytes()))
        },
    )
}
