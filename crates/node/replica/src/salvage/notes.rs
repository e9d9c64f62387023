//! Finds checkpoints in a possibly damaged file. A note proves itself, so nothing around it must be intact.

use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;

const BODY_BYTES_MAX: usize = 2048;
const DASH: &[u8] = "\u{2014} ".as_bytes();

/// An origin's unverified checkpoints in these bytes, in order, each with the signature lines that parse.
pub(super) fn notes_in(bytes: &[u8], origin: &str) -> Vec<Checkpoint> {
    let first_line = format!("{origin}\n");
    let starts =
        bytes.windows(first_line.len()).enumerate().filter(|(_, window)| *window == first_line.as_bytes());
    starts.filter_map(|(start, _)| note_at(&bytes[start..])).collect()
}

fn note_at(bytes: &[u8]) -> Option<Checkpoint> {
    let blank = bytes.windows(2).take(BODY_BYTES_MAX).position(|pair| pair == b"\n\n")?;
    let (body, rest) = bytes.split_at(blank + 2);
    let lines = rest.split_inclusive(|byte| *byte == b'\n').take_while(|line| line.starts_with(DASH));
    lines.filter_map(|line| Checkpoint::parse(&[body, line].concat()).ok()).reduce(|mut all, one| {
        all.lines.extend(one.lines);
        all
    })
}

/// The checkpoint, if a quorum cosigned it. One damaged signature is left out if the others suffice.
pub(super) fn cosigned(checkpoint: &Checkpoint, roster: &Roster) -> Option<Checkpoint> {
    let without = |line| {
        let mut shorter = checkpoint.clone();
        shorter.lines.remove(line);
        shorter
    };
    let mut variants = std::iter::once(checkpoint.clone()).chain((0..checkpoint.lines.len()).map(without));
    variants.find(|variant| variant.verify(roster.members_at(variant.body.size)).is_ok())
}
