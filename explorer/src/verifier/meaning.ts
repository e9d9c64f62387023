// What a verifier must point out beside a valid record.

import type { Record as LedgerRecord } from "../gen/muniment/v1/record_pb";
import { fromUtf8, startsWith, U32_MAX } from "./bytes";
import { flagCodes } from "./flags";
import { kinds } from "./kinds";
import type { Leaf } from "./leaf";
import { TermField, termsOfRecord } from "./terms";

const PROPOSALS = kinds(
  "bureauRegistered",
  "bureauUpdated",
  "bureauSuspended",
  "policyAdopted",
  "calendarAdopted",
  "vocabularyAdopted",
  "ruleSetAdopted",
  "memberRemoved",
  "recovery",
);
const ABOUT_OWN_RECORDS = kinds("corrected", "disclosed");

/**
 * A condition for a record's effect that no receipt shows. `proposal`: a majority of the members' bureaus
 * must submit the same body within 30 days. `own-target`: its submitter must also have submitted its target.
 */
export type Reservation = "proposal" | "own-target";

export function reservationOf({ stub, record }: Leaf): Reservation | undefined {
  if (ABOUT_OWN_RECORDS.has(stub.kind)) return "own-target";
  const body = record?.body;
  if (body?.case === "certificateBound" || body?.case === "certificateRevoked") {
    // A revocation that names no bureau is about its submitter.
    const isOwn =
      body.value.bureau === stub.submitter || (body.case === "certificateRevoked" && body.value.bureau === 0);
    return isOwn ? undefined : "proposal";
  }
  const isCompletion =
    body?.case === "policyAdopted" &&
    body.value.version === Number(U32_MAX) &&
    startsWith(body.value.document, "muniment/v1/completion\n");
  return PROPOSALS.has(stub.kind) && !isCompletion ? "proposal" : undefined;
}

/** The providers and consumers that a record names. Its submitter need not be one of them. */
export function partiesOf(record: LedgerRecord): { providers: string[]; consumers: string[] } {
  const terms = termsOfRecord(record);
  const named = (field: number): string[] =>
    terms.flatMap((term) => (term.field === field ? (fromUtf8(term.value) ?? []) : []));
  return { providers: named(TermField.provider), consumers: named(TermField.consumer) };
}

/** When a change takes effect: never before the ledger accepted it. A record with X01 has no effect. */
export function effectiveMs({ record, stub }: Leaf): bigint | undefined {
  const body = record?.body.value;
  if (!body || !("effectiveMs" in body) || flagCodes(stub.verdict).includes("X01")) return undefined;
  return body.effectiveMs < stub.acceptedAtMs ? stub.acceptedAtMs : body.effectiveMs;
}
