// The names of bureaus and parties that a package's records prove.

import { toBinary } from "@bufbuild/protobuf";

import {
  BureauRegisteredSchema,
  BureauUpdatedSchema,
  VocabularyAdoptedSchema,
} from "../gen/muniment/v1/record_pb";
import type { VocabularyAdopted } from "../gen/muniment/v1/record_pb";
import { toBase64 } from "../verifier";
import type { Leaf, MemberList } from "../verifier";
import type { LedgerNode } from "../verifier/node";

const PROPOSAL_MS = 30n * 86_400_000n;

/** What a bureau, a party or a data set is called. */
export interface Title {
  readonly text: string;
  /** The bureau that it names, or whose party list or catalogue entry has it. */
  readonly bureau: number;
  /** The records that prove it, ascending. */
  readonly leaves: readonly bigint[];
}

interface Proposal {
  readonly index: bigint;
  readonly acceptedAtMs: bigint;
}

/** The bytes of a body that names a bureau, or the parties on its list. */
function proposed(body: NonNullable<Leaf["record"]>["body"]): Uint8Array | undefined {
  if (body.case === "bureauRegistered") return toBinary(BureauRegisteredSchema, body.value);
  if (body.case === "bureauUpdated") return toBinary(BureauUpdatedSchema, body.value);
  const isList = body.case === "vocabularyAdopted" && /^parties\/(0|[1-9]\d*)$/.test(body.value.name);
  return isList ? toBinary(VocabularyAdoptedSchema, body.value) : undefined;
}

export class OfficialNames {
  /** By bureau: the name in the last agreed body. */
  readonly names = new Map<number, Title>();
  /** By party: its label in the last agreed list that has exactly its name with one. */
  readonly titles = new Map<string, Title>();
  /** By bureau: its official code, from the founding file or its agreed registration. */
  readonly codes = new Map<number, string>();
  /** The leaves that made a body agreed. */
  readonly approvals: bigint[] = [];
  /** By body: the last leaf in which each bureau submitted it. */
  private readonly proposals = new Map<string, Map<number, Proposal>>();
  /** By bureau: the entries of its last agreed party list. The latest list is last. */
  private readonly parties = new Map<number, string[]>();

  constructor(
    private readonly lists: readonly MemberList[],
    founders: readonly LedgerNode[] = [],
  ) {
    for (const { member, officialCode } of founders) {
      if (officialCode) this.codes.set(member.bureau, officialCode);
    }
  }

  /** The bureau that has a name as its own code. */
  bureauOf(name: string): number | undefined {
    const founder = this.lists[0]?.members.find(({ code }) => name === `bureau:${code}`);
    return founder?.bureau ?? [...this.codes].find(([, code]) => code === name)?.[0];
  }

  /** The bureau whose party list has a name, or a prefix of it. */
  listedFor(name: string): number | undefined {
    const covers = (entry: string): boolean =>
      entry.endsWith("*") ? name.startsWith(entry.slice(0, -1)) : entry === name;
    return [...this.parties].findLast(([, entries]) => entries.some(covers))?.[0];
  }

  private adopt({ name, words }: VocabularyAdopted, leaves: readonly bigint[]): void {
    const bureau = Number(name.slice("parties/".length));
    const entries = words.map(({ code }) => code);

    this.parties.delete(bureau);
    this.parties.set(bureau, entries);

    for (const { code, label } of words) if (label) this.titles.set(code, { text: label, bureau, leaves });
  }

  /** Takes verified leaves in their order. */
  add({ index, stub, record }: Pick<Leaf, "index" | "stub" | "record">): void {
    const body = record?.body;
    const bytes = body && proposed(body);
    if (!bytes) return;
    const key = `${body.case} ${toBase64(bytes)}`;
    const { submitter, acceptedAtMs } = stub;
    const proposals = this.proposals.get(key) ?? new Map<number, Proposal>();
    this.proposals.set(key, proposals.set(submitter, { index, acceptedAtMs }));

    const members = this.lists.findLast(({ from }) => from <= index)?.members ?? [];
    const approvals = members
      .flatMap(({ bureau }) => proposals.get(bureau) ?? [])
      .filter((proposal) => acceptedAtMs - proposal.acceptedAtMs < PROPOSAL_MS);
    if (2 * approvals.length > members.length) {
      const leaves = approvals.map((approval) => approval.index).sort((one, other) => Number(one - other));
      this.approvals.push(...leaves);
      this.proposals.delete(key);
      if (body.case === "bureauRegistered" || body.case === "bureauUpdated")
        this.names.set(body.value.number, { text: body.value.name, bureau: body.value.number, leaves });
      if (body.case === "bureauRegistered") this.codes.set(body.value.number, body.value.code);
      if (body.case === "vocabularyAdopted") this.adopt(body.value, leaves);
    }
  }
}
