// C2SP signed notes and verifier keys.

import { sha256 } from "@noble/hashes/sha2.js";

import { concat, equal, linesOf, parseBase64, parseText, toHex, utf8 } from "./bytes";
import { isAcceptableKey } from "./ed25519";
import { malformed } from "./failure";

const NOTE_BYTES_MAX = 1_000_000;
const SIGNATURES_MAX = 100;
const KEY_ID_BYTES = 4;

export const SIGNATURE_START = "\u2014 ";

export interface SignatureLine {
  /** The key's name, a space, and its id in hexadecimal. Labels sort as (name, id) does. */
  readonly label: string;
  /** The bytes after the key id. */
  readonly bytes: Uint8Array;
}

export interface Note {
  readonly text: string;
  readonly signatures: readonly SignatureLine[];
}

export interface VerifierKey {
  /** As in a member list. */
  readonly text: string;
  /** The label of this key's signature lines. */
  readonly label: string;
  readonly publicKey: Uint8Array;
}

export function isKeyName(name: string): boolean {
  return /^[!-*,-~]{1,320}$/.test(name);
}

export function parseOrigin(text: string): string {
  return isKeyName(text) && text.length <= 255 ? text : malformed("the origin is not valid");
}

export function parseSignatureLine(line: string): SignatureLine {
  const [dash, name = "", encoded = "", ...rest] = line.split(" ", 4);
  if (`${dash ?? ""} ` !== SIGNATURE_START || !isKeyName(name) || rest.length > 0) {
    malformed("a signature line is not a dash, a key name and a signature");
  }
  const bytes = parseBase64(encoded, `the signature of ${name}`);
  if (bytes.length <= KEY_ID_BYTES) malformed(`the signature of ${name} is too short`);
  return { label: `${name} ${toHex(bytes.subarray(0, KEY_ID_BYTES))}`, bytes: bytes.subarray(KEY_ID_BYTES) };
}

export function parseNote(bytes: Uint8Array): Note {
  if (bytes.length > NOTE_BYTES_MAX) malformed(`the checkpoint has over ${NOTE_BYTES_MAX} bytes`);
  const note = parseText(bytes, "the checkpoint");
  const end = note.lastIndexOf("\n\n");
  if (end < 0 || end + 2 === note.length) malformed("the checkpoint has no signature lines");
  const lines = linesOf(note.slice(end + 2));
  if (lines.length > SIGNATURES_MAX) malformed(`the checkpoint has over ${SIGNATURES_MAX} signature lines`);
  const signatures = lines.map(parseSignatureLine);
  if (new Set(signatures.map((line) => line.label)).size < lines.length) {
    malformed("the checkpoint has two signature lines of one key");
  }
  return { text: note.slice(0, end + 1), signatures };
}

/** Parses a verifier key that must have this name and type. */
export function parseVerifierKey(text: string, name: string, type: Uint8Array): VerifierKey {
  const [, found, id, encoded = ""] = /^([^+]*)\+([^+]*)\+(.*)$/.exec(text) ?? [];
  if (found !== name) malformed(`a verifier key is not named ${name}`);
  const typed = parseBase64(encoded, `the key of ${name}`);
  const publicKey = typed.subarray(type.length);
  if (!equal(typed.subarray(0, type.length), type)) malformed(`the key of ${name} has the wrong type`);
  if (!isAcceptableKey(publicKey)) malformed(`the key of ${name} is not an acceptable Ed25519 key`);
  const computed = toHex(sha256(concat(utf8(`${name}\n`), typed)).subarray(0, KEY_ID_BYTES));
  if (id !== computed) malformed(`the key id of ${name} is not that of its key`);
  return { text, label: `${name} ${computed}`, publicKey };
}
