// What is kept of each receipt. Its proofs are not.

import type { Leaf } from "../verifier";

export interface Row extends Leaf {
  /** Whether the package has an answer, and this record is in it. A quorum signs the matches by first values. */
  readonly isInAnswer: boolean;
  /** Whether it matches the answer's question with the package's corrections. */
  readonly isMatch: boolean;
  /** The size of its checkpoint. */
  readonly size: bigint;
}
