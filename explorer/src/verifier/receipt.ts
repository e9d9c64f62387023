// Receipts: one leaf, bound to a cosigned checkpoint.

import { ReceiptExtraSchema } from "../gen/muniment/v1/evidence_pb";
import type { AdmissionProof, KeyBinding } from "../gen/muniment/v1/evidence_pb";
import { checkAdmission } from "./admission";
import type { Admission, Binding } from "./admission";
import {
  afterKeyword,
  HASH_BYTES,
  parseBase64,
  parseDecimal,
  parseHash,
  parseText,
  requireLength,
  utf8,
} from "./bytes";
import { decodeCanonical } from "./canonical";
import { parseCheckpoint, signaturesAscend } from "./checkpoint";
import type { Checkpoint } from "./checkpoint";
import { checkCosigned, checkLedger, parseHandover } from "./epochs";
import type { Handover, VerifiedCheckpoint } from "./epochs";
import { attempt, inStep, malformed, undecidable } from "./failure";
import type { Result } from "./failure";
import { judgedFlags } from "./flags";
import type { Judged } from "./flags";
import { checkLeaf, rawLeaf } from "./leaf";
import type { Leaf, RawLeaf } from "./leaf";
import { SUITES } from "./suite";
import type { SuiteName } from "./suite";
import { checkInclusion, PATH_HASHES_MAX } from "./tree";
import type { Trust } from "./trust";

export const RECEIPT_BYTES_MAX = 4 * 1024 * 1024;

/** What the title of a receipt of any version begins with. */
export const RECEIPT_TITLE_STARTS = ["c2sp.org/tlog-proof@", "muniment/proof@"];

const TITLES = new Map<string, SuiteName>([
  ["c2sp.org/tlog-proof@v1", "sha256"],
  ["muniment/proof@v1 blake3", "blake3"],
  ["muniment/proof@v1 sm3", "sm3"],
]);

interface Receipt {
  readonly suite: SuiteName;
  readonly leaf: RawLeaf;
  readonly path: readonly Uint8Array[];
  readonly checkpoint: Checkpoint;
  readonly admission: AdmissionProof | undefined;
  readonly binding: Binding | undefined;
  readonly handovers: readonly Handover[];
}

export interface VerifiedReceipt {
  readonly leaf: Leaf;
  /** Absent if this verifier does not know the leaf's rules version or kind. */
  readonly judged: Judged | undefined;
  /** The inclusion path, the leaf's sibling first. */
  readonly path: readonly Uint8Array[];
  readonly checkpoint: VerifiedCheckpoint;
  /** Absent for a record of the ledger itself. */
  readonly admission: Admission | undefined;
  /** Whether the cosigners' time precedes the leader's time of acceptance. The receipt is still valid. */
  readonly clocksDisagree: boolean;
}

function parseTitle(title: string): SuiteName {
  const suite = TITLES.get(title);
  if (suite) return suite;
  const isLater = RECEIPT_TITLE_STARTS.some((start) => title.startsWith(start));
  return isLater
    ? undecidable("the receipt is of a later format: use a newer verifier")
    : malformed("this is not a receipt");
}

function checkPath(path: readonly Uint8Array[]): void {
  if (path.length > PATH_HASHES_MAX) malformed(`a path has over ${PATH_HASHES_MAX} hashes`);
  for (const hash of path) requireLength(hash, HASH_BYTES, "a hash of a path");
}

function parseBinding({ leafIndex, stub, record, path, admission }: KeyBinding): Binding {
  if (!record || !admission) malformed("the binding lacks its record or its admission");
  checkPath(path);
  checkPath(admission.path);
  return { leaf: rawLeaf(leafIndex, stub, { case: "open", value: record }), path, admission };
}

/** The step `format`. */
export function parseReceipt(bytes: Uint8Array): Receipt {
  if (bytes.length > RECEIPT_BYTES_MAX) malformed(`the receipt has over ${RECEIPT_BYTES_MAX} bytes`);
  const text = parseText(bytes, "the receipt");
  const suite = parseTitle(text.slice(0, text.indexOf("\n")));
  const end = text.indexOf("\n\n");
  if (end < 0) malformed("the receipt ends before its checkpoint");
  const [, extraLine, indexLine, ...pathLines] = text.slice(0, end).split("\n");
  const extraBytes = parseBase64(afterKeyword(extraLine, "extra"), 'the line "extra"');
  const index = parseDecimal(afterKeyword(indexLine, "index"), "the index");
  const path = pathLines.map((line) => parseHash(line, "a hash of the path"));
  checkPath(path);
  const checkpoint = parseCheckpoint(utf8(text.slice(end + 2)));
  if (!signaturesAscend(checkpoint)) malformed("the signature lines do not ascend");

  const extra = decodeCanonical(ReceiptExtraSchema, extraBytes);
  const leaf = rawLeaf(index, extra.stub, extra.content);
  checkPath(extra.admission?.path ?? []);
  const binding = extra.binding && parseBinding(extra.binding);
  const handovers = extra.handovers.map(parseHandover);
  return { suite, leaf, path, checkpoint, admission: extra.admission, binding, handovers };
}

function checkReceipt(receipt: Receipt, trust: Trust): VerifiedReceipt {
  const { suite, path } = receipt;
  inStep("ledger", () => {
    checkLedger(receipt.checkpoint, trust);
    if (suite !== trust.suite)
      undecidable(`the receipt is of suite ${suite}, but the trust file of ${trust.suite}`);
  });
  const leaf = checkLeaf(receipt.leaf, trust);
  inStep("inclusion", () => {
    checkInclusion(SUITES[suite].ledger, receipt.checkpoint, leaf, path);
  });
  const { verified: checkpoint, known } = checkCosigned(receipt.checkpoint, receipt.handovers, trust);
  const admission = inStep("admission", () =>
    checkAdmission(leaf, receipt.admission, receipt.binding, checkpoint, known),
  );
  const clocksDisagree = checkpoint.existedNoLaterThanS < leaf.stub.acceptedAtMs / 1000n;
  return {
    leaf: { ...leaf, proven: true },
    judged: judgedFlags(leaf),
    path,
    checkpoint,
    admission,
    clocksDisagree,
  };
}

/**
 * Verifies the exact bytes of a receipt. For a file that a user supplies, call `verifyReceiptFile`.
 * A caller that asked for a particular leaf must compare it with `leaf.index`.
 */
export function verifyReceipt(bytes: Uint8Array, trust: Trust): Result<VerifiedReceipt> {
  return attempt(() => checkReceipt(parseReceipt(bytes), trust));
}
