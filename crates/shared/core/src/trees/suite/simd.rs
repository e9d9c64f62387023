//! BLAKE3 over many short inputs in parallel, with SIMD.
//!
//! An input of up to one chunk is a sequential chain of compressions, and the blake3 crate fills the SIMD
//! lanes only with the chunks of *one* long input. Records, lists of term keys and tree nodes are short, but
//! a batch has hundreds of them, so this module puts one input in each lane.
//!
//! `blake3::platform` is public but undocumented, and no documented API hashes several inputs at once. Only
//! this module uses it. If its signatures change, the build fails; if its behaviour changes, the tests below
//! fail, because they compare every length with `blake3::hash`.

use blake3::platform::Platform;
use blake3::{BLOCK_LEN, CHUNK_LEN, IncrementCounter, OUT_LEN};

use super::inputs::HashInputs;
use crate::Hash;

/// The number of inputs hashed at once: the lanes of the widest SIMD unit.
const LANES: usize = 16;

/// Initial chaining value (BLAKE3, table 1).
const IV: [u32; 8] =
    [0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19];

// Flags of a compression (BLAKE3, table 3).
const CHUNK_START: u8 = 1 << 0;
const CHUNK_END: u8 = 1 << 1;
const ROOT: u8 = 1 << 3;
const KEYED_HASH: u8 = 1 << 4;

/// A chaining value, key or hash in bytes.
type Bytes = [u8; OUT_LEN];

/// `blake3::hash` of each input.
pub(super) fn hash_each(inputs: &HashInputs) -> Vec<Hash> {
    let mut hashes = vec![Hash([0; OUT_LEN]); inputs.len()];

    // Group the inputs by their number of blocks before the last. Inputs of one block, or of more than a
    // chunk, gain nothing and are hashed directly.
    let mut chains: [Vec<(usize, &[u8])>; CHUNK_LEN / BLOCK_LEN] = Default::default();
    for (position, input) in inputs.iter().enumerate() {
        match input.len().saturating_sub(1) / BLOCK_LEN {
            blocks @ 1..16 => chains[blocks].push((position, input)),
            _ => hashes[position] = Hash(blake3::hash(input).into()),
        }
    }

    let platform = Platform::detect();
    macro_rules! each_length {
        ($($blocks:literal)+) => {
            $(hash_chains::<{ $blocks * BLOCK_LEN }>(platform, &chains[$blocks], &mut hashes);)+
        };
    }
    each_length!(1 2 3 4 5 6 7 8 9 10 11 12 13 14 15);
    hashes
}

/// `blake3::keyed_hash` of each input.
pub(super) fn keyed_hash_blocks(key: &Bytes, inputs: &[[u8; BLOCK_LEN]]) -> Vec<Hash> {
    let key = words(key);
    let mut hashes = Vec::with_capacity(inputs.len());
    for inputs in inputs.chunks(LANES) {
        let end = CHUNK_END | ROOT;
        let found = compress_lanes(Platform::detect(), inputs.iter(), &key, KEYED_HASH, end);
        hashes.extend(found.into_iter().take(inputs.len()).map(Hash));
    }
    hashes
}

/// Hashes inputs of `HEAD` bytes and one more block, which may be short.
fn hash_chains<const HEAD: usize>(platform: Platform, inputs: &[(usize, &[u8])], hashes: &mut [Hash]) {
    for inputs in inputs.chunks(LANES) {
        let heads = inputs.iter().filter_map(|(_, input)| input.first_chunk::<HEAD>());
        let chaining = compress_lanes(platform, heads, &IV, 0, 0);

        for ((position, input), chaining) in inputs.iter().zip(chaining) {
            let last = &input[HEAD..];
            let mut block = [0; BLOCK_LEN];
            block[..last.len()].copy_from_slice(last);
            let length = u8::try_from(last.len()).expect("the last block has 1 to 64 bytes");

            let mut state = words(&chaining);
            platform.compress_in_place(&mut state, &block, length, 0, CHUNK_END | ROOT);
            hashes[*position] = Hash(bytes(&state));
        }
    }
}

/// Compresses up to [`LANES`] inputs, starting at their first block. Unused lanes' outputs are meaningless.
fn compress_lanes<'a, const LENGTH: usize>(
    platform: Platform,
    inputs: impl Iterator<Item = &'a [u8; LENGTH]>,
    key: &[u32; 8],
    flags: u8,
    flags_end: u8,
) -> [Bytes; LANES] {
    let mut lanes = Vec::with_capacity(LANES);
    lanes.extend(inputs);

    let mut out = [[0; OUT_LEN]; LANES];
    platform.hash_many(
        &lanes,
        key,
        0,
        IncrementCounter::No,
        flags,
        CHUNK_START,
        flags_end,
        out.as_flattened_mut(),
    );
    out
}

#[expect(clippy::little_endian_bytes, reason = "blake3 is defined so")]
fn words(bytes: &Bytes) -> [u32; 8] {
    let (words, _) = bytes.as_chunks();
    std::array::from_fn(|at| u32::from_le_bytes(words[at]))
}

#[expect(clippy::little_endian_bytes, reason = "blake3 is defined so")]
fn bytes(words: &[u32; 8]) -> Bytes {
    let mut bytes = [0; OUT_LEN];
    let (parts, _) = bytes.as_chunks_mut();
    for (part, word) in parts.iter_mut().zip(words) {
        *part = word.to_le_bytes();
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bytes that differ by input and offset.
    fn input(number: usize, length: usize) -> Vec<u8> {
        (0..length).map(|at| u8::try_from((at * 7 + number * 31) % 251).expect("below 251")).collect()
    }

    #[test]
    fn inputs_of_every_length_have_the_hash_that_they_have_alone() {
        // More inputs of a length than there are lanes, fewer, and one; up to a chunk and beyond.
        for count in [1, 2, 5, 16, 17, 40] {
            let lengths = (0..=CHUNK_LEN + 70).chain([2 * CHUNK_LEN, 5_000]);
            let all: Vec<Vec<u8>> =
                lengths.flat_map(|length| (0..count).map(move |n| input(n, length))).collect();
            let mut inputs = HashInputs::new();
            all.iter().for_each(|input| inputs.push(input.chunks(33)));
            let alone: Vec<Hash> = all.iter().map(|input| Hash(blake3::hash(input).into())).collect();
            assert_eq!(hash_each(&inputs), alone, "{count} of each length");
        }
    }

    #[test]
    fn blocks_have_the_keyed_hash_that_they_have_alone() {
        let key = [7; 32];
        for count in 0..70 {
            let blocks: Vec<[u8; BLOCK_LEN]> =
                (0..count).map(|number| input(number, BLOCK_LEN).try_into().expect("a block")).collect();
            let alone: Vec<Hash> =
                blocks.iter().map(|block| Hash(blake3::keyed_hash(&key, block).into())).collect();
            assert_eq!(keyed_hash_blocks(&key, &blocks), alone, "{count} blocks");
        }
    }
}
