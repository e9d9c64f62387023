// Bytes, big-endian integers and their text forms.

import { malformed } from "./failure";

export { bytesToHex as toHex, concatBytes as concat } from "@noble/hashes/utils.js";

export const HASH_BYTES = 32;
export const U32_MAX = 2n ** 32n - 1n;
export const U64_MAX = 2n ** 64n - 1n;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Decodes valid UTF-8. A byte order mark stays in the text. */
export function fromUtf8(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

export function equal(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compare(a, b) === 0;
}

/** Lexicographic order. */
export function compare(a: Uint8Array, b: Uint8Array): number {
  for (let i = 0; i < a.length && i < b.length; i++) {
    if (a[i] !== b[i]) return (a[i] ?? 0) - (b[i] ?? 0);
  }
  return a.length - b.length;
}

export function startsWith(bytes: Uint8Array, prefix: string): boolean {
  const start = utf8(prefix);
  return equal(bytes.subarray(0, start.length), start);
}

/** Whether each value is above the one before. */
export function ascends(values: readonly (number | bigint | string)[]): boolean {
  return values.every((value, i) => i === 0 || (values[i - 1] ?? value) < value);
}

export function view(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function u32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  view(bytes).setUint32(0, value);
  return bytes;
}

export function u64(value: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  view(bytes).setBigUint64(0, value);
  return bytes;
}

export function requireLength(bytes: Uint8Array, length: number, what: string): Uint8Array {
  if (bytes.length !== length) malformed(`${what} has ${bytes.length} bytes instead of ${length}`);
  return bytes;
}

export function toBase64(bytes: Uint8Array): string {
  const CHUNK = 4096;
  let binary = "";
  for (let at = 0; at < bytes.length; at += CHUNK)
    binary += String.fromCharCode(...bytes.subarray(at, at + CHUNK));
  return btoa(binary);
}

/** Decodes base64 with padding and without slack bits. */
export function parseBase64(text: string, what: string): Uint8Array {
  let binary: string;
  try {
    binary = atob(text);
  } catch {
    malformed(`${what} is not base64`);
  }
  if (btoa(binary) !== text) malformed(`${what} is not canonical base64`);
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i);
  return bytes;
}

export function parseHash(text: string, what: string): Uint8Array {
  return requireLength(parseBase64(text, what), HASH_BYTES, what);
}

export function parseDecimal(text: string, what: string, max = U64_MAX): bigint {
  if (!/^(0|[1-9][0-9]{0,19})$/.test(text) || BigInt(text) > max)
    malformed(`${what} is not a decimal up to ${max}`);
  return BigInt(text);
}

/** Decodes a *text*: UTF-8 in whole lines, without other control characters. */
export function parseText(bytes: Uint8Array, what: string): string {
  const text = fromUtf8(bytes) ?? malformed(`${what} is not UTF-8`);
  if (bytes.some((byte) => (byte < 0x20 && byte !== 0x0a) || byte === 0x7f)) {
    malformed(`${what} contains a control character`);
  }
  if (!text.endsWith("\n")) malformed(`${what} does not end with a line feed`);
  return text;
}

/** The lines of a text that ends with a line feed. */
export function linesOf(text: string): string[] {
  return text.slice(0, -1).split("\n");
}

/** What follows a line's keyword and one space. */
export function afterKeyword(line: string | undefined, keyword: string): string {
  if (!line?.startsWith(`${keyword} `)) malformed(`the line "${keyword}" is missing`);
  return line.slice(keyword.length + 1);
}
