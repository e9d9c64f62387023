// The calls of a write: prepare, confirm, and fetch the receipts.

import { RecordSchema } from "../../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../../gen/muniment/v1/record_pb";
import { decodeCanonical, equal, parseBase64 } from "../../verifier";
import type { Leaf } from "../../verifier";
import { callLocal } from "../data/api";
import { FETCHED_RECEIPT_STEPS, notAsked } from "../data/ledger";
import type { Ledger } from "../data/ledger";
import type { Confirmed, SentPrepared } from "../generated/json";
import { differsOnlyByReview } from "./moved-times";
import { requestOf } from "./task";
import type { Draft, Task } from "./task";

/** The dialog cannot be closed during a confirmation, so that must end even if no response comes. */
const CONFIRM_TIMEOUT_MS = 150_000;

export interface Prepared extends Omit<SentPrepared, "records"> {
  readonly records: readonly { readonly bytes: Uint8Array; readonly record: LedgerRecord }[];
}

export function readRecord(base64: string): Prepared["records"][number] {
  const bytes = parseBase64(base64, "a prepared record");
  return { bytes, record: decodeCanonical(RecordSchema, bytes) };
}

/** Has the console build the records. This never records anything. */
export async function prepare(task: Task, draft: Draft): Promise<Prepared> {
  const prepared = await callLocal<SentPrepared>(
    `prepare/${task.target.route}`,
    requestOf(task, draft),
    new AbortController().signal,
  );
  return { ...prepared, records: prepared.records.map(readRecord) };
}

/** Repeating it gives the same result. */
export function confirm({ id }: Prepared): Promise<Confirmed> {
  const signal = AbortSignal.timeout(CONFIRM_TIMEOUT_MS);
  return callLocal<Confirmed>("confirm", { id }, signal);
}

/**
 * Verifies each leaf's receipt, and that its record has exactly the bytes that were reviewed. If a second person
 * recorded it after another review, the times of that review may differ.
 */
export async function verifyRecorded(
  ledger: Ledger,
  { records }: Prepared,
  { leaves, second_person }: Confirmed,
): Promise<Leaf[]> {
  const verifyOne = async (
    reviewed: Prepared["records"][number],
    index: number | undefined,
  ): Promise<Leaf> => {
    if (index === undefined) notAsked("the console named no leaf for a record", FETCHED_RECEIPT_STEPS);
    const { leaf } = await ledger.receipt(BigInt(index), new AbortController().signal);

    const isReviewed =
      second_person === undefined
        ? leaf.content.case === "open" && equal(leaf.content.value.record, reviewed.bytes)
        : leaf.record !== undefined && differsOnlyByReview(reviewed.record, leaf.record);
    if (!isReviewed) {
      notAsked(`leaf ${index} is not the record that was reviewed`, FETCHED_RECEIPT_STEPS);
    }
    return leaf;
  };
  return Promise.all(records.map((reviewed, position) => verifyOne(reviewed, leaves[position])));
}
