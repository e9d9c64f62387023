// Which of a package's replies, cases and closings are about which of its records, as `package/follow_up.rs` in
// `muniment-evidence` has it. `tests/vectors/meaning.json` holds both to one result.

import { Result } from "../gen/muniment/v1/record_pb";
import { statedCase, statedReply } from "../verifier";
import type { Correction, Leaf } from "../verifier";
import { kinds } from "../verifier/kinds";

/** The kinds about which a claim can be made without a flag. */
const REPORTS = kinds("accessExecuted", "dataDelivered", "deliveryAcknowledged", "licenceUsed");

/** One reply to all claims in a submitter's records. */
interface Sweeping {
  readonly reply: Leaf;
  readonly upTo: bigint;
  readonly submitter: number;
}

function closedCase({ record }: Leaf): bigint[] {
  return record?.body.case === "caseClosed" ? [record.body.value.case?.index ?? 0n] : [];
}

/** The first of a record's corrections that a reply, a case or a closing does not cover. */
export function firstUncovered(followUp: Leaf, corrections: readonly Correction[]): bigint | undefined {
  const { body, references = [] } = followUp.record ?? {};
  const isUpheld = body?.case === "caseClosed" && body.value.result === Result.UPHELD;
  const establishes = isUpheld || statedReply(followUp)?.verb === "accept";

  const isCovered = (index: bigint): boolean =>
    index < followUp.index && (!establishes || references.includes(index));
  return corrections.find(({ index }) => !isCovered(index))?.index;
}

export class FollowUps {
  private readonly byRecord = new Map<bigint, Set<Leaf>>();
  private readonly sweeping: Sweeping[] = [];
  /** The records of each case. */
  private readonly cases = new Map<bigint, readonly bigint[]>();

  /** Records must come in the order of their leaves. `earlier` has those before this one. */
  add(leaf: Leaf, earlier: ReadonlyMap<bigint, Leaf>): void {
    const reply = statedReply(leaf);
    if (reply?.upTo !== undefined) {
      const submitter = earlier.get(reply.upTo)?.stub.submitter;
      if (submitter !== undefined) this.sweeping.push({ reply: leaf, upTo: reply.upTo, submitter });
      return;
    }

    // What answers or closes a case also belongs beside that case's records.
    const opened = statedCase(leaf)?.leaves;
    const named =
      opened ??
      (reply?.leaves ?? closedCase(leaf)).flatMap((index) => [index, ...(this.cases.get(index) ?? [])]);
    if (opened) this.cases.set(leaf.index, opened);

    for (const index of named.filter((each) => earlier.has(each))) {
      this.byRecord.set(index, (this.byRecord.get(index) ?? new Set<Leaf>()).add(leaf));
    }
  }

  /** Ascending. */
  of({ index, stub }: Leaf): Leaf[] {
    const mayBeMeant = REPORTS.has(stub.kind) || stub.verdict !== 0n;
    const sweeping = this.sweeping
      .filter(({ upTo, submitter }) => mayBeMeant && index <= upTo && submitter === stub.submitter)
      .map(({ reply }) => reply);

    return [...(this.byRecord.get(index) ?? []), ...sweeping].sort((one, other) =>
      Number(one.index - other.index),
    );
  }
}
