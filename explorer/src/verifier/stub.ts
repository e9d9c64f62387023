// The stub: the 64 bytes from which a leaf hash is computed.

import { view } from "./bytes";
import { tampered, undecidable } from "./failure";

export const STUB_BYTES = 64;
export const RETENTION_CLASS_MAX = 4;

export interface Stub {
  /** See `KIND_NAMES`. */
  readonly kind: number;
  /** The version of the rules that judged the record. */
  readonly rules: number;
  /** 0 is six months, 1 three years, 2 ten, 3 thirty, 4 permanent. */
  readonly retentionClass: number;
  readonly historic: boolean;
  readonly confidential: boolean;
  /** Whether the record claims a span, of which `occurredAtMs` is the start. */
  readonly imprecise: boolean;
  /** The bureau's number; 0 is the ledger itself. */
  readonly submitter: number;
  readonly acceptedAtMs: bigint;
  /** The bits of the raised flags; see `flagCodes`. */
  readonly verdict: bigint;
  readonly occurredAtMs: bigint;
  /** The digest of the record's digest and its terms' digest. */
  readonly content: Uint8Array;
}

/** Decodes `STUB_BYTES` bytes. */
export function decodeStub(bytes: Uint8Array): Stub {
  const data = view(bytes);
  const [version, bits] = [data.getUint8(0), data.getUint8(3)];
  if (version === 0) tampered("the stub has version 0");
  if (version > 1) undecidable(`the stub has version ${version}: use a newer verifier`);
  const retentionClass = bits & 0x07;
  if (retentionClass > RETENTION_CLASS_MAX || bits & 0xc0) {
    undecidable("the stub has a retention class or bits of a later version: use a newer verifier");
  }
  return {
    kind: data.getUint8(1),
    rules: data.getUint8(2),
    retentionClass,
    historic: (bits & 0x08) !== 0,
    confidential: (bits & 0x10) !== 0,
    imprecise: (bits & 0x20) !== 0,
    submitter: data.getUint32(4),
    acceptedAtMs: data.getBigUint64(8),
    verdict: data.getBigUint64(16),
    occurredAtMs: data.getBigUint64(24),
    content: bytes.subarray(32),
  };
}
