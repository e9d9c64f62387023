// Which corrections count for a record.

import { create, toBinary } from "@bufbuild/protobuf";
import { sha256 } from "@noble/hashes/sha2.js";

import type { Question } from "../gen/muniment/v1/answer_pb";
import { RecordSchema } from "../gen/muniment/v1/record_pb";
import { toHex } from "./bytes";
import { fieldAt, isLeafField, withValue } from "./corrected-value";
import { flagCodes } from "./flags";
import { EXCHANGE_SIDES, KIND_NAMES, kinds } from "./kinds";
import type { Leaf } from "./leaf";
import { matcher } from "./question";

/** The kinds whose corrected values replace the stated ones. A corrected grant or licence stays in force as it was. */
const REPORTS = kinds(
  "accessExecuted",
  "subjectsListed",
  "dataDelivered",
  "deliveryAcknowledged",
  "licenceUsed",
);

export interface Correction {
  /** The leaf of the correction itself. */
  readonly index: bigint;
  /** A path of names in the corrected record's body, such as `rows`. */
  readonly field: string;
  readonly value: string;
  readonly reason: string;
  /** Whether a later correction of the same field replaces it. */
  readonly isReplaced: boolean;
}

type Stated = Omit<Correction, "isReplaced">;

/** A record's corrections, ascending. */
export type Corrections = (record: Leaf) => Correction[];

/** A path without the name of its target's kind, and without the `index` of a citation. */
function pathIn({ stub }: Leaf, field: string): string {
  const kind = KIND_NAMES.get(stub.kind) ?? "";
  const isInBody = field.startsWith(`${kind}.`) && !field.startsWith(`${kind}.occurred_at`);
  const path = isInBody ? field.slice(kind.length + 1) : field;

  const parent = path.replace(/\.index$/, "");
  const named = fieldAt(kind, parent);
  return named && isLeafField(named.field) ? parent : path;
}

function hasField(leaf: Leaf, path: string): boolean {
  const body = RecordSchema.fields.find(({ localName }) => localName === leaf.record?.body.case)?.message;
  const fields = [...(body?.fields ?? []), ...RecordSchema.fields.filter(({ oneof }) => !oneof)];
  return fields.some(({ name }) => name === pathIn(leaf, path).split(".")[0]);
}

function isRetry({ stub }: Leaf): boolean {
  return flagCodes(stub.verdict).includes("S04");
}

/** Any report may repeat an equal one. Flag S04 does not show them all, because the ledger forgets. */
function mayBeRetry({ stub }: Leaf): boolean {
  return EXCHANGE_SIDES.has(stub.kind);
}

/** A digest that is equal for a report and its retries. */
function repetitionKey({ index, stub: { submitter }, record }: Leaf): string {
  if (!record) return String(index);
  const compared = create(RecordSchema, { submitter, occurredAt: record.occurredAt, body: record.body });
  return toHex(sha256(toBinary(RecordSchema, compared)));
}

/** Puts the corrections of one record in order, and marks the replaced ones. */
export function correctionsOf(target: Leaf, stated: readonly Stated[]): Correction[] {
  const all = stated
    .map((each) => ({ ...each, field: pathIn(target, each.field) }))
    .sort((one, other) => Number(one.index - other.index));
  const latest = new Map(all.map(({ field, index }) => [field, index]));
  return all.map((each) => ({ ...each, isReplaced: latest.get(each.field) !== each.index }));
}

/** A record of any kind with its corrections. `undefined` if it has none, or is withheld. */
function corrected(leaf: Leaf, corrections: readonly Correction[]): Leaf | undefined {
  if (!leaf.record || corrections.length === 0) return undefined;

  let record = leaf.record;
  for (const { field, value } of corrections) {
    const named = fieldAt(KIND_NAMES.get(leaf.stub.kind) ?? "", field);
    if (named) record = withValue(record, named, value);
  }
  return { ...leaf, record, stub: { ...leaf.stub, occurredAtMs: record.occurredAt?.fromMs ?? 0n } };
}

/** A report with its corrections, or any other record as it is. */
export function inEffect(leaf: Leaf, corrections: readonly Correction[]): Leaf {
  return REPORTS.has(leaf.stub.kind) ? (corrected(leaf, corrections) ?? leaf) : leaf;
}

/**
 * Whether a search lists a record, as `Corrections::matches` in `muniment-reader` decides it. `isInAnswer` says
 * whether the members, who know only its first values, give it for the question.
 */
export function matchesCorrected(
  question: Question,
  leaf: Leaf,
  corrections: readonly Correction[],
  isInAnswer: boolean,
): boolean {
  const current = corrected(leaf, corrections);
  if (!current) return isInAnswer;

  const firstValuesStillMatch = isInAnswer && !REPORTS.has(leaf.stub.kind);
  return firstValuesStillMatch || matcher(question)(current);
}

/**
 * The corrections among verified leaves. One counts only after its target, and from the same submitter. A
 * correction of a correction counts for the original, if it names `value` or one of the original's fields.
 * A correction of a retry counts for the first report.
 */
export function correctionsAmong(leaves: readonly Leaf[]): Corrections {
  const byTarget = new Map<bigint, Map<bigint, Leaf>>();
  for (const leaf of leaves) {
    const target = leaf.record?.body.case === "corrected" ? leaf.record.body.value.target?.index : undefined;
    if (target === undefined || target >= leaf.index) continue;
    byTarget.set(target, (byTarget.get(target) ?? new Map<bigint, Leaf>()).set(leaf.index, leaf));
  }

  const retries = new Map<string, Leaf[]>();
  for (const leaf of leaves.filter((each) => byTarget.has(each.index) && mayBeRetry(each))) {
    const key = repetitionKey(leaf);
    retries.set(key, [...(retries.get(key) ?? []), leaf]);
  }

  return (original) => {
    const direct = (target: bigint): Stated[] =>
      [...(byTarget.get(target)?.values() ?? [])].flatMap(({ index, stub, record }) => {
        if (record?.body.case !== "corrected" || stub.submitter !== original.stub.submitter) return [];
        const { field, value, reason } = record.body.value;
        return { index, field, value, reason };
      });
    const equals = retries.size > 0 && !isRetry(original) ? retries.get(repetitionKey(original)) : undefined;
    const copies = equals?.filter(({ index }) => index > original.index) ?? [];
    const all = [...new Set([original, ...copies].map(({ index }) => index))].flatMap(direct);
    // The loop also visits what it appends, and so follows chains of any length.
    for (const parent of original.record?.body.case === "corrected" ? [] : all) {
      for (const next of direct(parent.index)) {
        if (/^(corrected\.)?value$/.test(next.field)) all.push({ ...next, field: parent.field });
        else if (hasField(original, next.field)) all.push(next);
      }
    }
    return correctionsOf(original, all);
  };
}
