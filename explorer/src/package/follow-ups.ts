// Which of a package's replies, cases and closings are about which of its records.

import { statedReply } from "../verifier";
import type { Leaf } from "../verifier";
import type { Row } from "./row";

/** One reply to all claims in a submitter's records. */
interface Sweeping {
  readonly index: bigint;
  readonly upTo: bigint;
  /** Unknown if the package lacks the record `upTo`. */
  readonly submitter: number | undefined;
}

export class FollowUps {
  private readonly byRecord = new Map<bigint, bigint[]>();
  private readonly sweeping: Sweeping[] = [];
  private readonly replies = new Set<bigint>();

  /** Records must come in the order of their leaves. `earlier` has those before this one. */
  add(leaf: Leaf, earlier: ReadonlyMap<bigint, Row>): void {
    const [{ index }, body, reply] = [leaf, leaf.record?.body, statedReply(leaf)];
    if (reply) this.replies.add(index);
    if (reply?.upTo !== undefined) {
      this.sweeping.push({ index, upTo: reply.upTo, submitter: earlier.get(reply.upTo)?.stub.submitter });
      return;
    }
    const closed = body?.case === "caseClosed" && body.value.case ? [body.value.case.index] : [];
    for (const about of reply?.leaves ?? (body?.case === "caseOpened" ? body.value.leaves : closed)) {
      if (earlier.has(about)) this.byRecord.set(about, [...(this.byRecord.get(about) ?? []), index]);
    }
  }

  /** Ascending. With a case come its replies and its closing. */
  of({ index, stub }: Pick<Row, "index" | "stub">): bigint[] {
    const direct = this.byRecord.get(index) ?? [];
    const ofCases = direct.flatMap((each) => (this.replies.has(each) ? [] : (this.byRecord.get(each) ?? [])));
    const sweeping = this.sweeping
      .filter(({ upTo, submitter = stub.submitter }) => index <= upTo && submitter === stub.submitter)
      .map((reply) => reply.index);
    return [...new Set([...direct, ...ofCases, ...sweeping])].sort((one, other) => Number(one - other));
  }

  hasReply(record: Pick<Row, "index" | "stub">): boolean {
    return this.of(record).some((index) => this.replies.has(index));
  }
}
