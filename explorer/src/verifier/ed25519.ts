// Ed25519 verification without the cofactor. Noble's own `verify` multiplies by it, and so accepts signatures
// that the format rejects.

import type { EdwardsPoint } from "@noble/curves/abstract/edwards.js";
import { ed25519 } from "@noble/curves/ed25519.js";
import { bytesToNumberLE } from "@noble/curves/utils.js";
import { sha512 } from "@noble/hashes/sha2.js";

import { concat, equal, toBase64 } from "./bytes";

const { Point } = ed25519;

function decodeKey(key: Uint8Array): EdwardsPoint | undefined {
  try {
    const point = Point.fromBytes(key, false);
    return point.isSmallOrder() ? undefined : point;
  } catch {
    return undefined;
  }
}

/** Whether a public key is a canonical point that is not of small order. */
export function isAcceptableKey(key: Uint8Array): boolean {
  return decodeKey(key) !== undefined;
}

function verify(key: Uint8Array, digest: Uint8Array, signature: Uint8Array): boolean {
  const [point, s] = [decodeKey(key), bytesToNumberLE(signature.subarray(32))];
  if (!point || s >= Point.Fn.ORDER) return false;
  const k = bytesToNumberLE(digest) % Point.Fn.ORDER;
  // "Unsafe" means variable time, which is harmless for public values.
  const computed = Point.BASE.multiplyUnsafe(s).subtract(point.multiplyUnsafe(k));
  return !computed.isSmallOrder() && equal(computed.toBytes(), signature.subarray(0, 32));
}

const REMEMBERED_MAX = 65_536;
/** Valid signatures, each with the digest of its key and message. Receipts repeat notes and admissions. */
const remembered = new Set<string>();

export function isSigned(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  if (key.length !== 32 || signature.length !== 64) return false;
  const digest = sha512(concat(signature.subarray(0, 32), key, message));
  const name = toBase64(concat(digest, signature));
  if (remembered.has(name)) return true;
  if (!verify(key, digest, signature)) return false;
  if (remembered.size === REMEMBERED_MAX) remembered.clear();
  remembered.add(name);
  return true;
}
