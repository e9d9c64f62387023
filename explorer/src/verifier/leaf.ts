// Checks that a record, or the digests of a withheld one, belong to a stub.

import type { OpenRecord, WithheldRecord } from "../gen/muniment/v1/evidence_pb";
import { RecordSchema, Visibility } from "../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../gen/muniment/v1/record_pb";
import { equal, HASH_BYTES, requireLength } from "./bytes";
import { decodeCanonical } from "./canonical";
import { inEvidence, inStep, malformed, tampered, undecidable } from "./failure";
import { DERIVED, FIRST_LEDGER_KIND, KIND_NAMES, kindOf, PRUNE } from "./kinds";
import { decodeStub, RETENTION_CLASS_MAX, STUB_BYTES } from "./stub";
import type { Stub } from "./stub";
import { digest, SUITES } from "./suite";
import { isConfidential, termsDigest, termsOfLeaf } from "./terms";
import type { Trust } from "./trust";

const BLIND_BYTES = 16;
const DERIVED_BYTES = 121;
const PRUNE_BYTES = 9;

export type Content =
  | { readonly case: "open"; readonly value: Pick<OpenRecord, "blind" | "record"> }
  | { readonly case: "withheld"; readonly value: Pick<WithheldRecord, "recordDigest" | "termsDigest"> };

/** A leaf whose fields have the right lengths. */
export interface RawLeaf {
  readonly index: bigint;
  readonly stub: Uint8Array;
  readonly content: Content;
}

export interface Leaf {
  readonly index: bigint;
  readonly stub: Stub;
  /** `open`: a bureau's record. `withheld`: only its digests are known. `ledger`: the ledger wrote it. */
  readonly form: "open" | "withheld" | "ledger";
  /** Present exactly if `form` is `open`. */
  readonly record: LedgerRecord | undefined;
  /** The record's bytes and blind, or its digests. */
  readonly content: Content;
  readonly recordDigest: Uint8Array;
  readonly leafHash: Uint8Array;
  /** Whether a cosigned checkpoint contains the leaf. If not, it is only its sender's word. */
  readonly proven: boolean;
}

/** Checks presence and lengths, as part of the step `format`. */
export function rawLeaf(index: bigint, stub: Uint8Array, content: Content | { case: undefined }): RawLeaf {
  requireLength(stub, STUB_BYTES, "a stub");
  if (content.case === undefined) malformed("a leaf has neither its record nor its digests");
  if (content.case === "open") {
    requireLength(content.value.blind, BLIND_BYTES, "a blind");
  } else {
    requireLength(content.value.recordDigest, HASH_BYTES, "a record digest");
    requireLength(content.value.termsDigest, HASH_BYTES, "a terms digest");
  }
  return { index, stub, content };
}

/** The end of the span that a record claims, exclusive. */
export function occurredUntilMs({ occurredAt }: LedgerRecord): bigint {
  const { fromMs = 0n, untilMs = 0n } = occurredAt ?? {};
  return untilMs === 0n ? fromMs + 1n : untilMs;
}

function checkLedgerRecord(kind: number, blind: Uint8Array, bytes: Uint8Array): void {
  if (bytes.length !== (kind === DERIVED ? DERIVED_BYTES : PRUNE_BYTES) || blind.some((byte) => byte !== 0)) {
    tampered(`the record does not have the layout and blind of kind ${kind}`);
  }
  if (kind === PRUNE && (bytes[0] ?? 0) > RETENTION_CLASS_MAX) {
    undecidable("the record prunes an unknown retention class: use a newer verifier");
  }
}

function checkBureauRecord(stub: Stub, bytes: Uint8Array, trust: Trust): LedgerRecord {
  const record = inEvidence(() => decodeCanonical(RecordSchema, bytes));
  if (record.schemaVersion > 1)
    undecidable(`the record has schema version ${record.schemaVersion}: use a newer verifier`);
  if (!equal(record.ledgerId, trust.ledgerId))
    undecidable("the record is of another ledger than the trust file");
  if (!(record.visibility in Visibility))
    undecidable("the record has an unknown visibility: use a newer verifier");
  const fromMs = record.occurredAt?.fromMs ?? 0n;
  const agreements = {
    kind: kindOf(record) === stub.kind,
    submitter: record.submitter === stub.submitter,
    time: fromMs === stub.occurredAtMs,
    precision: occurredUntilMs(record) - fromMs > 1n === stub.imprecise,
    "historic mark": record.historic === stub.historic,
    visibility: isConfidential(record) === stub.confidential,
  };
  for (const [name, agrees] of Object.entries(agreements)) {
    if (!agrees) tampered(`the record's ${name} is not what its stub says`);
  }
  return record;
}

function checkRecord(stub: Stub, content: Content, trust: Trust): LedgerRecord | undefined {
  const { kind, submitter } = stub;
  const isOfLedger = kind >= FIRST_LEDGER_KIND;
  if (isOfLedger !== (submitter === 0))
    tampered(`a record of kind ${kind} cannot have submitter ${submitter}`);
  if (isOfLedger && (stub.occurredAtMs !== stub.acceptedAtMs || stub.imprecise)) {
    tampered("a record of the ledger claims another time than that of its acceptance");
  }
  if (content.case === "withheld") return undefined;
  if (!KIND_NAMES.has(kind)) undecidable(`kind ${kind} is unknown: use a newer verifier`);
  if (!isOfLedger) return checkBureauRecord(stub, content.value.record, trust);
  checkLedgerRecord(kind, content.value.blind, content.value.record);
  return undefined;
}

/** Returns the record's digest. */
function checkContent(
  stub: Stub,
  content: Content,
  record: LedgerRecord | undefined,
  { suite }: Trust,
): Uint8Array {
  const digests =
    content.case === "withheld"
      ? content.value
      : {
          recordDigest: digest(suite, "record", content.value.blind, content.value.record),
          termsDigest: termsDigest(suite, content.value.blind, termsOfLeaf(stub, record)),
        };
  if (!equal(digest(suite, "content", digests.recordDigest, digests.termsDigest), stub.content)) {
    tampered("the record is not the one that its stub commits to");
  }
  return digests.recordDigest;
}

/** The steps `stub`, `record` and `content`. The caller proves inclusion, and only then sets `proven`. */
export function checkLeaf(raw: RawLeaf, trust: Trust): Leaf {
  const { index, content } = raw;
  const stub = inStep("stub", () => decodeStub(raw.stub));
  const record = inStep("record", () => checkRecord(stub, content, trust));
  const recordDigest = inStep("content", () => checkContent(stub, content, record, trust));
  const form = record ? "open" : content.case === "open" ? "ledger" : "withheld";
  const leafHash = SUITES[trust.suite].ledger.leaf(raw.stub);
  return { index, stub, form, record, content, recordDigest, leafHash, proven: false };
}
