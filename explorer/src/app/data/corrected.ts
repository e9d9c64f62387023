// Selects by corrected values. Those have no index, so an answer has the matches by their first values.

import { toBinary } from "@bufbuild/protobuf";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { toBase64 } from "../../verifier";
import type { Leaf } from "../../verifier";
import type { CorrectedMatches } from "../generated/json";
import type { Answer } from "./answer";
import { CallError, callLocal } from "./api";
import type { Ledger } from "./ledger";

/** How many receipts are fetched at once. */
const RECEIPTS_IN_FLIGHT = 32;

/** How corrections have changed an answer, as the local program decides it. */
export interface Reselected {
  /** The leaves that match only after correction. */
  readonly gained: readonly number[];
  /** The leaves that matched only before. */
  readonly lost: readonly number[];
  /** The new start of each match whose time is corrected, by its leaf. */
  readonly moved: ReadonlyMap<number, number>;
}

async function readChanges(
  ledger: Ledger,
  parts: readonly [Answer, ...Answer[]],
  stated: readonly Leaf[],
  signal: AbortSignal,
): Promise<Reselected> {
  const readable = stated.filter(({ record }) => record);
  const request = {
    questions: parts.map(({ verifier }) => toBase64(toBinary(QuestionSchema, verifier.question))),
    unproven: parts[0].verifier.unproven || ledger.context.stale,
    leaves: readable.map(({ index }) => Number(index)),
    since_ms: readable[0] && Number(readable[0].stub.acceptedAtMs),
  };

  try {
    const found = await callLocal<CorrectedMatches>("corrected-matches", request, signal);
    return { gained: found.leaves, lost: found.corrected_away, moved: new Map(found.moved) };
  } catch (error) {
    // The last copy of a ledger may be damaged elsewhere. Its answers are marked as incomplete anyway.
    if (ledger.context.stale && error instanceof CallError) return { gained: [], lost: [], moved: new Map() };
    throw error;
  }
}

/** The records before `end` that match with their corrected values, in leaf order like `stated`. */
export async function withCorrections(
  ledger: Ledger,
  parts: readonly [Answer, ...Answer[]],
  stated: readonly Leaf[],
  end: bigint,
  signal: AbortSignal,
): Promise<{ leaves: Leaf[]; reselected: Reselected }> {
  const changes = await readChanges(ledger, parts, stated, signal);
  const reselected = { ...changes, gained: changes.gained.filter((index) => index < end) };

  const lost = new Set(reselected.lost);
  const leaves = stated.filter(({ index }) => !lost.has(Number(index)));

  for (let start = 0; start < reselected.gained.length; start += RECEIPTS_IN_FLIGHT) {
    const indices = reselected.gained.slice(start, start + RECEIPTS_IN_FLIGHT);
    const receipts = await Promise.all(indices.map((index) => ledger.receipt(BigInt(index), signal)));
    leaves.push(...receipts.map(({ leaf }) => leaf));
  }

  leaves.sort((one, other) => Number(one.index - other.index));
  return { leaves, reselected };
}
