//! Changes to a file that is too large, or too sparse, for the fuzzer to have as its input.

/// The file after `edits`. Each three bytes are an offset and the bits to flip there. A rest of two bytes is
/// the length to which the file is cut. Both numbers wrap around at the file's end.
pub(crate) fn edited(file: &[u8], edits: &[u8]) -> Vec<u8> {
    let mut edited = file.to_vec();
    if file.is_empty() {
        return edited;
    }

    let position = |high, low| usize::from(u16::from_be_bytes([high, low])) % file.len();
    let (flips, rest) = edits.as_chunks();
    for [high, low, mask] in flips {
        edited[position(*high, *low)] ^= mask;
    }

    if let [high, low] = rest {
        edited.truncate(position(*high, *low));
    }
    edited
}
