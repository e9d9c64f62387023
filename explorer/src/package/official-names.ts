// The bureaus' names that a package's records prove.

import { toBinary } from "@bufbuild/protobuf";

import { BureauRegisteredSchema, BureauUpdatedSchema } from "../gen/muniment/v1/record_pb";
import { toBase64 } from "../verifier";
import type { Leaf, MemberList } from "../verifier";

const PROPOSAL_MS = 30n * 86_400_000n;

export class OfficialNames {
  /** By bureau: the name in the last agreed body. */
  readonly names = new Map<number, string>();
  /** By bureau: the code of its agreed registration. A bureau without a node has no other. */
  readonly codes = new Map<number, string>();
  /** By body: when each bureau last submitted it. */
  private readonly proposals = new Map<string, Map<number, bigint>>();

  constructor(private readonly lists: readonly MemberList[]) {}

  /** Takes verified leaves in their order. */
  add({ index, stub, record }: Pick<Leaf, "index" | "stub" | "record">): void {
    const body = record?.body;
    if (body?.case !== "bureauRegistered" && body?.case !== "bureauUpdated") return;
    const bytes =
      body.case === "bureauRegistered"
        ? toBinary(BureauRegisteredSchema, body.value)
        : toBinary(BureauUpdatedSchema, body.value);
    const key = `${body.case} ${toBase64(bytes)}`;
    const times = this.proposals.get(key) ?? new Map<number, bigint>();
    this.proposals.set(key, times.set(stub.submitter, stub.acceptedAtMs));

    const members = this.lists.findLast(({ from }) => from <= index)?.members ?? [];
    const approvals = members
      .flatMap(({ bureau }) => times.get(bureau) ?? [])
      .filter((timeMs) => stub.acceptedAtMs - timeMs < PROPOSAL_MS);
    if (2 * approvals.length > members.length) {
      this.proposals.delete(key);
      this.names.set(body.value.number, body.value.name);
      if (body.case === "bureauRegistered") this.codes.set(body.value.number, body.value.code);
    }
  }
}
