//! Removes what mail, editors and other signers add to a text that people pass on.
//!
//! Decoders and verifiers stay strict. A program that reads a user's file calls this first.

use crate::members::MemberList;
use crate::note::{Line, VerifierKey, is_key_name};
use crate::receipt::Receipt;
use crate::trust::TrustFile;

const SIGNATURE: &str = "\u{2014} ";

/// Removes a byte order mark, spaces around lines, and outer blank lines. Ends each line with a line feed.
#[must_use]
pub fn cleaned(bytes: &[u8]) -> Vec<u8> {
    let text = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes).trim_ascii();
    let end = if text.contains(&b'\n') { b'\n' } else { b'\r' };
    let lines = text.split(|byte| *byte == end).map(<[u8]>::trim_ascii);
    lines.flat_map(|line| line.iter().chain(b"\n")).copied().collect()
}

/// Removes the signatures of keys that are in neither the trust file nor the receipt's handovers, which C2SP
/// signed-note says to ignore. `None` if the bytes are not a receipt, or no signature would remain.
#[must_use]
pub fn without_foreign_signatures(receipt: &[u8], trust: &TrustFile) -> Option<Vec<u8>> {
    let (text, lines) = str::from_utf8(receipt).ok()?.rsplit_once("\n\n")?;
    let with = |lines: &[&str]| format!("{text}\n\n{}\n", lines.join("\n")).into_bytes();
    let any = lines.lines().find(|line| Line::parse(line).is_some())?;
    let handovers = Receipt::decode(&with(&[any])).ok()?.handovers;

    let later: Vec<MemberList> =
        handovers.iter().filter_map(|handover| MemberList::decode(&handover.members).ok()).collect();
    let members = trust.epochs.iter().chain(&later).flat_map(|list| &list.members);
    let keys: Vec<&VerifierKey> =
        members.flat_map(|member| member.log_key.iter().chain([&member.cosigning_key])).collect();

    let is_foreign = |text: &str| match Line::parse(text) {
        Some(line) => !keys.iter().any(|key| key.names(&line)),
        // Only foreign keys have non-ASCII names. The verifier reports any other damage.
        None => text
            .strip_prefix(SIGNATURE)
            .and_then(|rest| rest.split_once(' '))
            .is_some_and(|(name, _)| !is_key_name(name)),
    };
    let kept: Vec<&str> = lines.lines().filter(|line| !is_foreign(line)).collect();
    (!kept.is_empty()).then(|| with(&kept))
}
