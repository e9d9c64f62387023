//! Lets the fuzzer change bytes inside base64, length prefixes and checksums.
//!
//! An input marks where such a frame opens and closes, and [`expand`] computes it. Unmarked bytes stay as
//! they are, so an input can still hold a wrong frame.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::Suite;
use prost::encoding::{decode_varint, encode_varint};

/// The start of every mark. It is not UTF-8, and one more byte says what it marks.
const MARK: [u8; 2] = [0xf5, 0xc1];
pub(crate) const BASE64: u8 = b'6';
/// The length first, as a varint.
pub(crate) const FIELD: u8 = b'v';
/// The length first, as a big-endian u32.
pub(crate) const BLOCK: u8 = b'l';
/// The BLAKE3 digest last.
pub(crate) const CHECKSUM: u8 = b'#';
const KINDS: [u8; 4] = [BASE64, FIELD, BLOCK, CHECKSUM];
const CLOSE: u8 = b')';
/// Separates the files of an input that has several.
pub(crate) const NEXT_FILE: [u8; 3] = [MARK[0], MARK[1], b'|'];
/// Base64 grows exponentially with the depth.
const DEPTH_MAX: usize = 12;
/// The length of a key or a hash in base64. Shorter words are taken for text.
const BASE64_LENGTH_MIN: usize = 44;

pub(crate) fn marks() -> impl Iterator<Item = Vec<u8>> {
    KINDS.into_iter().chain([CLOSE]).map(|kind| vec![MARK[0], MARK[1], kind])
}

pub(crate) fn frame(kind: u8, content: &[u8]) -> Vec<u8> {
    [&MARK[..], &[kind], content, &MARK, &[CLOSE]].concat()
}

pub(crate) fn varint(number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_varint(number, &mut bytes);
    bytes
}

/// Splits off the first of an input's files.
pub(crate) fn first_file(input: &[u8]) -> (&[u8], Option<&[u8]>) {
    let end = input.windows(NEXT_FILE.len()).position(|it| it == NEXT_FILE);
    end.map_or((input, None), |end| (&input[..end], Some(&input[end + NEXT_FILE.len()..])))
}

/// All of an input's files.
pub(crate) fn files(input: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::successors(Some(first_file(input)), |(_, rest)| rest.map(first_file)).map(|(file, _)| file)
}

/// The bytes that an input stands for.
pub(crate) fn expand(mut input: &[u8]) -> Vec<u8> {
    let (mut bytes, mut open) = (Vec::with_capacity(2 * input.len()), Vec::new());
    while let Some(at) = input.iter().position(|byte| *byte == MARK[0]) {
        bytes.extend_from_slice(&input[..at]);
        input = &input[at..];
        match input.strip_prefix(&MARK).and_then(<[u8]>::first) {
            Some(kind) if KINDS.contains(kind) && open.len() < DEPTH_MAX => open.push((*kind, bytes.len())),
            Some(&CLOSE) => open.pop().into_iter().for_each(|(kind, start)| close(kind, start, &mut bytes)),
            _ => {
                bytes.push(MARK[0]);
                input = &input[1..];
                continue;
            }
        }
        input = &input[MARK.len() + 1..];
    }
    bytes.extend_from_slice(input);
    open.into_iter().rev().for_each(|(kind, start)| close(kind, start, &mut bytes));
    bytes
}

fn close(kind: u8, start: usize, bytes: &mut Vec<u8>) {
    let mut content = bytes.split_off(start);
    match kind {
        BASE64 => content = STANDARD.encode(content).into_bytes(),
        FIELD => encode_varint(content.len() as u64, bytes),
        BLOCK => bytes.extend(u32::try_from(content.len()).expect("inputs are small").to_be_bytes()),
        _ => content.extend(Suite::Blake3.hash(&[&content]).0),
    }
    bytes.extend(content);
}

/// An input that stands for `bytes`, with frames for whatever looks like base64 or protobuf.
pub(crate) fn unfold(bytes: &[u8]) -> Vec<u8> {
    let input = match str::from_utf8(bytes) {
        Ok(text) if text.ends_with('\n') => Some(unfold_words(text)),
        _ => unfold_fields(bytes),
    };
    input.filter(|input| expand(input) == bytes).unwrap_or_else(|| bytes.to_vec())
}

fn unfold_words(text: &str) -> Vec<u8> {
    const ENDS: [char; 3] = [' ', '\n', '"'];
    let unfold_word = |piece: &str| {
        let word = piece.trim_end_matches(ENDS);
        match STANDARD.decode(word) {
            Ok(bytes) if word.len() >= BASE64_LENGTH_MIN => {
                [&frame(BASE64, &unfold(&bytes)), &piece.as_bytes()[word.len()..]].concat()
            }
            _ => piece.as_bytes().to_vec(),
        }
    };
    text.split_inclusive(ENDS).flat_map(unfold_word).collect()
}

fn unfold_fields(mut bytes: &[u8]) -> Option<Vec<u8>> {
    let mut input = Vec::new();
    while !bytes.is_empty() {
        let (tag, value) = (decode_varint(&mut bytes).ok()?, decode_varint(&mut bytes).ok()?);
        encode_varint(tag, &mut input);
        match tag & 7 {
            0 => encode_varint(value, &mut input),
            2 => input.extend(frame(FIELD, &unfold(bytes.split_off(..usize::try_from(value).ok()?)?))),
            _ => return None,
        }
    }
    Some(input)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_inside_frames_corrects_them() {
        let text = |name: &str| {
            let field = [&[0x0a, u8::try_from(name.len()).unwrap()], name.as_bytes()].concat();
            format!("extra {}\n", STANDARD.encode(field)).into_bytes()
        };
        let (name, mut input) = ("?".repeat(40), unfold(&text(&"?".repeat(40))));
        input.insert(input.iter().position(|byte| *byte == b'?').unwrap(), b'!');
        assert_eq!(expand(&input), text(&format!("!{name}")));
        assert_eq!(expand(&frame(BLOCK, b"\xf5a")), b"\0\0\0\x02\xf5a");
    }
}
