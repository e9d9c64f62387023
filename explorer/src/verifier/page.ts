// Pages of leaves under one multiproof.

import type { PageProof } from "../gen/muniment/v1/proof_pb";
import type { StoredRecord } from "../gen/muniment/v1/read_pb";
import { ascends, HASH_BYTES, requireLength } from "./bytes";
import { checkNote } from "./epochs";
import type { VerifiedCheckpoint } from "./epochs";
import { attempt, inStep, tampered } from "./failure";
import type { Result } from "./failure";
import { checkLeaf, rawLeaf } from "./leaf";
import type { Leaf, RawLeaf } from "./leaf";
import { SUITES } from "./suite";
import { checkMultiproof } from "./tree";
import type { Trust } from "./trust";

export interface VerifiedPage {
  /** Ascending. Those beyond the checkpoint match their stubs, but are not `proven`. */
  readonly leaves: readonly Leaf[];
  /** Absent if the page has no proof. */
  readonly checkpoint: VerifiedCheckpoint | undefined;
}

/** The step `inclusion`: returns the leaves as proven. */
export function proveLeaves(
  leaves: readonly Leaf[],
  hashes: readonly Uint8Array[],
  checkpoint: VerifiedCheckpoint,
): Leaf[] {
  if (leaves.length > 0 || hashes.length > 0) {
    inStep("inclusion", () => {
      checkMultiproof(SUITES[checkpoint.suite].ledger, checkpoint, leaves, hashes);
    });
  }
  return leaves.map((leaf) => ({ ...leaf, proven: true }));
}

/** Only the stub and the content are evidence. The other fields of a stored record are the node's word. */
function evidenceOf(stored: StoredRecord): RawLeaf {
  const { leafIndex, stub, withheld, content, recordDigest, termsDigest } = stored;
  if (withheld) return rawLeaf(leafIndex, stub, { case: "withheld", value: { recordDigest, termsDigest } });
  return rawLeaf(leafIndex, stub, content ? { case: "open", value: content } : { case: undefined });
}

/** Verifies a `ListRecordsResponse`. Unlike an answer, it does not prove that no record is missing. */
export function verifyRecordPage(
  { records, proof }: { readonly records: readonly StoredRecord[]; readonly proof?: PageProof | undefined },
  trust: Trust,
): Result<VerifiedPage> {
  return attempt(() => {
    const raw = records.map(evidenceOf);
    for (const hash of proof?.hashes ?? []) requireLength(hash, HASH_BYTES, "a hash of the proof");
    const checkpoint = proof && checkNote(proof.checkpoint, [], trust);
    if (!ascends(raw.map((leaf) => leaf.index)))
      inStep("leaves", () => tampered("the records do not ascend"));
    const leaves = raw.map((leaf) => checkLeaf(leaf, trust));
    if (!checkpoint) return { leaves, checkpoint };
    const covered = leaves.filter((leaf) => leaf.index < checkpoint.size);
    return {
      leaves: [...proveLeaves(covered, proof.hashes, checkpoint), ...leaves.slice(covered.length)],
      checkpoint,
    };
  });
}
