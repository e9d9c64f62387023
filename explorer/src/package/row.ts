// What is kept of each receipt. Its proofs are not.

import type { Leaf } from "../verifier";

export interface Row extends Leaf {
  /** Whether the package has an answer, and this record is in it. */
  readonly isMatch: boolean;
  /** The size of its checkpoint. */
  readonly size: bigint;
}
