//! Compares the one-pass decoder with the definition of the canonical form: bytes that round-trip in prost.
//!
//! `MUNIMENT_MUTATIONS` sets the number of mutated records.

use muniment_core::canonical;
use muniment_core::v1::Record;
use muniment_synthetic::specimen::Specimens;
use proptest::prelude::Rng as _;
use proptest::test_runner::{RngAlgorithm, TestRng};
use prost::Message as _;
use prost::encoding::{decode_varint, encode_varint};

/// Values at the edges of the field types.
const NUMBERS: [u64; 9] = [0, 1, 2, 127, 1 << 31, (1 << 32) - 1, 1 << 32, !0 << 31, !0];
/// Pieces of text that checks of fields look for, and bytes that are not UTF-8.
const TEXTS: [&[u8]; 9] =
    [b"13812345678", b"0086", b"11010519491231002X", b"%31", b"-", b"/", b":", "１".as_bytes(), b"\xc0\x80"];

#[derive(Clone)]
struct Field {
    tag: u64,
    /// The value, if it is a varint.
    value: u64,
    /// The content, if it is a length-delimited field.
    content: Vec<u8>,
    /// Whether the tag, and the value or length, are encoded as overlong varints.
    padded: [bool; 2],
}

fn split(mut bytes: &[u8]) -> Option<Vec<Field>> {
    let mut fields = Vec::new();
    while !bytes.is_empty() {
        let (tag, value) = (decode_varint(&mut bytes).ok()?, decode_varint(&mut bytes).ok()?);
        let length = if tag & 7 == 2 { usize::try_from(value).ok()? } else { 0 };
        fields.push(Field { tag, value, content: bytes.split_off(..length)?.to_vec(), padded: [false; 2] });
    }
    Some(fields).filter(|fields| !fields.is_empty() && fields.iter().all(|field| field.tag & 5 == 0))
}

fn join(fields: &[Field]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for field in fields {
        let value = if field.tag & 7 == 2 { field.content.len() as u64 } else { field.value };
        for (number, is_padded) in [field.tag, value].into_iter().zip(field.padded) {
            encode_varint(number, &mut bytes);
            if is_padded {
                *bytes.last_mut().expect("a varint has a byte") |= 0x80;
                bytes.push(0);
            }
        }
        bytes.extend_from_slice(&field.content);
    }
    bytes
}

/// Changes one field at any depth, and corrects the lengths around it.
fn mutate(bytes: &[u8], below: &mut impl FnMut(usize) -> usize) -> Vec<u8> {
    let Some(mut fields) = split(bytes).filter(|_| below(12) > 0) else {
        let (mut bytes, at) = (bytes.to_vec(), below(bytes.len() + 1));
        match below(4) {
            0 => bytes.truncate(at),
            1 if at < bytes.len() => bytes[at] ^= 1 << below(8),
            _ => drop(bytes.splice(at..at, TEXTS[below(TEXTS.len())].iter().copied())),
        }
        return bytes;
    };
    // A record's body comes last, and has most of its fields.
    let at = below(fields.len() * 3 / 2).min(fields.len() - 1);
    let other = below(fields.len());
    match below(16) {
        0 => drop(fields.remove(at)),
        1 => fields.insert(other, fields[at].clone()),
        2 => fields.swap(at, other),
        3 => fields[at].padded[below(2)] = true,
        4 => fields[at].tag ^= 1 << below(10),
        5 => (fields[at].value, fields[at].content) = (0, Vec::new()),
        6 => fields.push(Field { tag: fields[at].tag + 8, ..fields[at].clone() }),
        _ if fields[at].tag & 7 == 0 => fields[at].value = NUMBERS[below(NUMBERS.len())],
        _ => fields[at].content = mutate(&fields[at].content, below),
    }
    join(&fields)
}

#[test]
fn mutated_records_decode_exactly_if_prost_encodes_them_to_the_same_bytes() {
    let count = std::env::var("MUNIMENT_MUTATIONS").map_or(20_000, |count| count.parse().expect("a number"));
    let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[48; 32]);
    let mut below = |bound: usize| random.next_u32() as usize % bound;
    let originals = Specimens::new(48).flat_map(|record| std::iter::repeat_n(record.encode_to_vec(), 20));
    // The record is never reset, which tests that decoding leaves nothing of an earlier record, valid or not.
    let (mut reused, mut accepted) = (Record::default(), 0);
    for original in originals.take(count) {
        let bytes = (0..=below(2)).fold(original, |bytes, _| mutate(&bytes, &mut below));
        let expected = Record::decode(&bytes[..]).ok().filter(|record| record.encode_to_vec() == bytes);
        let found = canonical::decode_into(&mut reused, &bytes).ok().map(|()| &reused);
        assert_eq!(found, expected.as_ref(), "{bytes:02x?}");
        accepted += usize::from(found.is_some());
    }
    assert!((count / 5..count * 4 / 5).contains(&accepted), "{accepted} of {count} are canonical");
}
