//! Recognises files of format 8001, so that errors can name the command that reads them.
//!
//! That format has different signed bytes, and nothing here reads it. These checks only choose the error
//! for a file that would be refused anyway.

/// The format's number in a data directory's `identity` file.
pub const DISK_FORMAT: u16 = 0x8001;

/// The remedy for a data directory or a founding file.
pub const EXPORT_ADVICE: &str = "export the ledger with `cargo xtask format-8001 export DATA_DIR --founding FILE \
                                 --out DIR` in a git clone of Muniment";

/// The remedy for a receipt or a trust file.
pub const VERIFY_ADVICE: &str =
    "verify with `cargo xtask format-8001 verify RECEIPT --trust FILE` in a git clone of Muniment";

/// The `bureaus_recomputed` of a trust file.
pub(crate) const RECOMPUTED: [&str; 3] = ["root", "index", "members"];

/// Whether the checkpoint in a receipt has an index root before its members.
pub(crate) fn is_receipt(bytes: &[u8]) -> bool {
    let text = String::from_utf8_lossy(bytes);
    let checkpoint = text.lines().skip_while(|line| !line.is_empty());
    let mut pairs = checkpoint.clone().zip(checkpoint.skip(1));
    pairs.any(|(line, next)| line.starts_with("index ") && next.starts_with("members "))
}

/// Whether a founder's line lacks the official code, so that the node id follows the region.
pub(crate) fn is_founder_line(line: &str) -> bool {
    let words: Vec<&str> = line.split(' ').collect();
    matches!(words[..], [number, _, _, node_id, _, _, _] if number == node_id)
}
