// Which corrections count for a record.

import { KIND_NAMES } from "./kinds";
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

/** A record's corrections, ascending. */
export type Corrections = (record: Leaf) => Correction[];

/** The corrections among verified leaves. One counts only after its target, and from the same submitter. */
export function correctionsAmong(leaves: readonly Leaf[]): Corrections {
  const byTarget = new Map<bigint, Map<bigint, Leaf>>();
  for (const leaf of leaves) {
    const target = leaf.record?.body.case === "corrected" ? leaf.record.body.value.target?.index : undefined;
    if (target === undefined || target >= leaf.index) continue;
    byTarget.set(target, (byTarget.get(target) ?? new Map<bigint, Leaf>()).set(leaf.index, leaf));
  }
  return (target) => {
    const prefix = `${KIND_NAMES.get(target.stub.kind) ?? ""}.`;
    const own = [...(byTarget.get(target.index)?.values() ?? [])]
      .sort((one, other) => Number(one.index - other.index))
      .flatMap(({ index, stub, record }) => {
        if (record?.body.case !== "corrected" || stub.submitter !== target.stub.submitter) return [];
        const { field, value, reason } = record.body.value;
        const inBody = field.startsWith(prefix) ? field.slice(prefix.length) : field;
        return { index, field: inBody.replace(/\.index$/, ""), value, reason };
      });
    const latest = new Map(own.map(({ field, index }) => [field, index]));
    return own.map((each) => ({ ...each, isReplaced: latest.get(each.field) !== each.index }));
  };
}
