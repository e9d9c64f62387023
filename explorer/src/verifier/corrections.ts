// Which corrections count for a record.

import { create, toBinary } from "@bufbuild/protobuf";
import { sha256 } from "@noble/hashes/sha2.js";

import { RecordSchema } from "../gen/muniment/v1/record_pb";
import { toHex } from "./bytes";
import { flagCodes } from "./flags";
import { EXCHANGE_SIDES, KIND_NAMES } from "./kinds";
import type { Leaf } from "./leaf";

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

/** A path without the name of its target's kind. */
function pathIn({ stub }: Leaf, field: string): string {
  const prefix = `${KIND_NAMES.get(stub.kind) ?? ""}.`;
  return (field.startsWith(prefix) ? field.slice(prefix.length) : field).replace(/\.index$/, "");
}

function hasField(leaf: Leaf, path: string): boolean {
  const body = RecordSchema.fields.find(({ localName }) => localName === leaf.record?.body.case)?.message;
  const fields = [...(body?.fields ?? []), ...RecordSchema.fields.filter(({ oneof }) => !oneof)];
  return fields.some(({ name }) => name === pathIn(leaf, path).split(".")[0]);
}

export function isRetry({ stub }: Leaf): boolean {
  return flagCodes(stub.verdict).includes("S04");
}

/** Any report may repeat an equal one. Flag S04 does not show them all, because the ledger forgets. */
export function mayBeRetry({ stub }: Leaf): boolean {
  return EXCHANGE_SIDES.has(stub.kind);
}

/** A digest that is equal for a report and its retries. */
export function repetitionKey({ index, stub: { submitter }, record }: Leaf): string {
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
  const retries = leaves
    .filter((leaf) => byTarget.has(leaf.index) && mayBeRetry(leaf))
    .map((leaf) => ({ index: leaf.index, key: repetitionKey(leaf) }));
  return (original) => {
    const direct = (target: bigint): Stated[] =>
      [...(byTarget.get(target)?.values() ?? [])].flatMap(({ index, stub, record }) => {
        if (record?.body.case !== "corrected" || stub.submitter !== original.stub.submitter) return [];
        const { field, value, reason } = record.body.value;
        return { index, field, value, reason };
      });
    const key = retries.length > 0 && !isRetry(original) && repetitionKey(original);
    const copies = retries.filter((each) => each.key === key && each.index > original.index);
    const all = [...new Set([original, ...copies].map(({ index }) => index))].flatMap(direct);
    // The loop also visits what it appends, and so follows chains of any length.
    for (const corrected of original.record?.body.case === "corrected" ? [] : all) {
      for (const next of direct(corrected.index)) {
        if (/^(corrected\.)?value$/.test(next.field)) all.push({ ...next, field: corrected.field });
        else if (hasField(original, next.field)) all.push(next);
      }
    }
    return correctionsOf(original, all);
  };
}
