// What is kept of each receipt. Its proofs are not, so their bytes can be freed.

import type { Outcome } from "../gen/muniment/v1/record_pb";
import { accessOutcome } from "../verifier";
import type { Leaf, Stub } from "../verifier";
import { speaksFor } from "./third-party";

export interface Row extends Pick<Leaf, "index" | "form"> {
  readonly stub: Stub;
  /** The record, if it names a party or a data set. The printout says in a sentence what these state. */
  readonly statement: Leaf | undefined;
  /** How an access ended. */
  readonly outcome: Outcome | undefined;
  /** The names for which a report speaks. */
  readonly speaksFor: readonly string[];
  /** Whether the package has an answer, and this record is in it. */
  readonly isMatch: boolean;
  /** The size of its checkpoint. */
  readonly size: bigint;
  /** The package's corrections of this record by its own submitter. */
  readonly correctedBy: bigint[];
  /** Its retries in the package, whose corrections apply to it too. */
  readonly retries: bigint[];
}

export function rowOf(leaf: Leaf, size: bigint, isMatch: boolean, hasNames: boolean): Row {
  const { index, form, stub } = leaf;
  const copy = { ...stub, content: Uint8Array.from(stub.content) };
  return {
    index,
    form,
    stub: copy,
    statement: hasNames ? leaf : undefined,
    outcome: accessOutcome(leaf),
    speaksFor: speaksFor(leaf),
    isMatch,
    size,
    correctedBy: [],
    retries: [],
  };
}
