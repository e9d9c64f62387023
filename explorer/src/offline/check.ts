// Reads the two files and verifies the evidence.

import { sha256 } from "@noble/hashes/sha2.js";

import { BROWSER_LIMITS } from "../package";
import type { OFFLINE_TEXT } from "../text/offline";
import {
  ANSWER_STEPS,
  basisOf,
  identifyFile,
  readAnswerFile,
  readTrustFile,
  RECEIPT_BYTES_MAX,
  RECEIPT_STEPS,
  toHex,
  TRUST_BYTES_MAX,
  verifyReceiptFile,
} from "../verifier";
import type {
  Basis,
  Failure,
  FileKind,
  Result,
  Step,
  Trust,
  VerifiedAnswer,
  VerifiedReceipt,
} from "../verifier";

/** Enough of a file to tell its kind. */
export const START_BYTES = 4096;

export type Slot = "evidence" | "trust";

/** A file that is refused without a verification. */
export class FileError extends Error {
  constructor(
    readonly refusal: keyof typeof OFFLINE_TEXT.en.refusals,
    readonly file: File,
    readonly bytesMax = 0,
  ) {
    super(refusal);
  }
}

/** What a certificate states besides the evidence itself. */
export interface Circumstances {
  readonly trust: Trust;
  /** Of the bytes as they were given, like `sha256sum`. */
  readonly trustSha256: string;
  readonly basis: Basis;
  readonly fileName: string;
  readonly sha256: string;
  readonly checkedAtMs: number;
}

export type Check =
  | { readonly case: "badTrust"; readonly failure: Failure }
  | {
      readonly case: "failed";
      readonly failure: Failure;
      readonly steps: readonly Step[];
      readonly trustSha256: string;
    }
  | { readonly case: "receipt"; readonly receipt: VerifiedReceipt; readonly circumstances: Circumstances }
  | { readonly case: "answer"; readonly answer: VerifiedAnswer; readonly circumstances: Circumstances };

export async function bytesOf(file: File, end?: number): Promise<Uint8Array> {
  try {
    return new Uint8Array(await file.slice(0, end).arrayBuffer());
  } catch {
    throw new FileError("unreadable", file);
  }
}

/** Reads a file, unless its start or its size shows that it is not for this slot. */
export async function read(file: File, slot: Slot): Promise<{ kind: FileKind; bytes: Uint8Array }> {
  if (file.size === 0) throw new FileError("empty", file);
  const kind = identifyFile(await bytesOf(file, START_BYTES));
  if (kind === "utf-16") throw new FileError("utf16", file);
  if (slot === "evidence" && kind === "trust") throw new FileError("notEvidence", file);
  if (slot === "trust" && (kind === "receipt" || kind === "answer")) throw new FileError("notTrust", file);
  const bytesMax =
    slot === "trust" ? TRUST_BYTES_MAX : kind === "answer" ? BROWSER_LIMITS.answerBytes : RECEIPT_BYTES_MAX;
  if (file.size > bytesMax)
    throw new FileError(kind === "answer" ? "beyondBrowser" : "tooLarge", file, bytesMax);
  return { kind, bytes: await bytesOf(file) };
}

/** Lets the browser paint and take input between pages. */
async function verifyAnswer(
  bytes: Uint8Array,
  trust: Trust,
  signal: AbortSignal,
): Promise<Result<VerifiedAnswer>> {
  const reader = readAnswerFile(bytes, trust);
  for (;;) {
    const next = reader.next();
    if (next.done) return next.value;
    await new Promise((resolve) => setTimeout(resolve));
    signal.throwIfAborted();
  }
}

export function receiptBasis(trust: Trust, receipt: VerifiedReceipt): Basis {
  return basisOf(trust, receipt.checkpoint.members, admittedLeaves(receipt));
}

/** The leaves whose admissions a receipt has. */
function admittedLeaves({ leaf, admission }: VerifiedReceipt): bigint[] {
  if (!admission) return [];
  return admission.keyBoundAt === undefined ? [leaf.index] : [leaf.index, admission.keyBoundAt];
}

export async function check(files: Record<Slot, File>, signal: AbortSignal): Promise<Check> {
  const { kind, bytes } = await read(files.evidence, "evidence");
  const trustBytes = (await read(files.trust, "trust")).bytes;
  const trust = readTrustFile(trustBytes);
  if (!trust.ok) return { case: "badTrust", failure: trust.failure };
  const trustSha256 = toHex(sha256(trustBytes));
  const circumstances = (basis: Basis): Circumstances => ({
    trust: trust.value,
    trustSha256,
    basis,
    fileName: files.evidence.name,
    sha256: toHex(sha256(bytes)),
    checkedAtMs: Date.now(),
  });
  if (kind === "answer") {
    const result = await verifyAnswer(bytes, trust.value, signal);
    if (!result.ok) return { case: "failed", failure: result.failure, steps: ANSWER_STEPS, trustSha256 };
    return {
      case: "answer",
      answer: result.value,
      circumstances: circumstances(basisOf(trust.value, result.value.answer.checkpoint.members)),
    };
  }
  const result = verifyReceiptFile(bytes, trust.value);
  if (!result.ok) return { case: "failed", failure: result.failure, steps: RECEIPT_STEPS, trustSha256 };
  const receipt = result.value;
  return {
    case: "receipt",
    receipt,
    circumstances: circumstances(receiptBasis(trust.value, receipt)),
  };
}
