// The SM3 hash function (GB/T 32905-2016).

import { view } from "./bytes";

const BLOCK_BYTES = 64;

type State = [number, number, number, number, number, number, number, number];

const INITIAL: State = [
  0x7380166f, 0x4914b2b9, 0x172442d7, 0xda8a0600, 0xa96f30bc, 0x163138aa, 0xe38dee4d, 0xb0fb0e4e,
];

/** The expanded block, reused by all calls. */
const words = new Int32Array(68);
const word = (j: number): number => words[j] ?? 0;

/** Rotates left. JavaScript takes shift counts modulo 32, as the standard does. */
const rotate = (x: number, bits: number): number => (x << bits) | (x >>> (32 - bits));
const p0 = (x: number): number => x ^ rotate(x, 9) ^ rotate(x, 17);
const p1 = (x: number): number => x ^ rotate(x, 15) ^ rotate(x, 23);

function expand(blocks: DataView, offset: number): void {
  for (let j = 0; j < 16; j++) words[j] = blocks.getInt32(offset + 4 * j);
  for (let j = 16; j < 68; j++) {
    words[j] =
      p1(word(j - 16) ^ word(j - 9) ^ rotate(word(j - 3), 15)) ^ rotate(word(j - 13), 7) ^ word(j - 6);
  }
}

function compress(v: State): State {
  let [a, b, c, d, e, f, g, h] = v;
  for (let j = 0; j < 64; j++) {
    const early = j < 16;
    const ss1 = rotate((rotate(a, 12) + e + rotate(early ? 0x79cc4519 : 0x7a879d8a, j)) | 0, 7);
    const ss2 = ss1 ^ rotate(a, 12);
    const ff = early ? a ^ b ^ c : (a & b) | (a & c) | (b & c);
    const gg = early ? e ^ f ^ g : (e & f) | (~e & g);
    const tt1 = (ff + d + ss2 + (word(j) ^ word(j + 4))) | 0;
    const tt2 = (gg + h + ss1 + word(j)) | 0;
    d = c;
    c = rotate(b, 9);
    b = a;
    a = tt1;
    h = g;
    g = rotate(f, 19);
    f = e;
    e = p0(tt2);
  }
  return [a ^ v[0], b ^ v[1], c ^ v[2], d ^ v[3], e ^ v[4], f ^ v[5], g ^ v[6], h ^ v[7]];
}

export function sm3(message: Uint8Array): Uint8Array {
  // The padding is one set bit, zeros, and the length in bits.
  const padded = new Uint8Array(Math.ceil((message.length + 9) / BLOCK_BYTES) * BLOCK_BYTES);
  const blocks = view(padded);
  padded.set(message);
  padded[message.length] = 0x80;
  blocks.setBigUint64(padded.length - 8, BigInt(message.length) * 8n);

  let state = INITIAL;
  for (let offset = 0; offset < padded.length; offset += BLOCK_BYTES) {
    expand(blocks, offset);
    state = compress(state);
  }
  for (const [i, value] of state.entries()) blocks.setInt32(4 * i, value);
  return padded.slice(0, 32);
}
