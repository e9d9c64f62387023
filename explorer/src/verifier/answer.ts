// Verifies the answer to a question page by page, online and offline alike.

import { create } from "@bufbuild/protobuf";

import { AnswerHeadSchema, QuestionSchema } from "../gen/muniment/v1/answer_pb";
import type { AnswerHead, AnswerPage, Question } from "../gen/muniment/v1/answer_pb";
import type { Handover } from "../gen/muniment/v1/evidence_pb";
import { ascends, equal, HASH_BYTES, requireLength, u64, utf8, view } from "./bytes";
import { isSigned } from "./ed25519";
import { checkNote, claimedEpoch } from "./epochs";
import type { VerifiedCheckpoint } from "./epochs";
import { attempt, inStep, malformed, tampered, undecidable } from "./failure";
import type { Result, Step } from "./failure";
import { checkLeaf, rawLeaf } from "./leaf";
import type { Leaf } from "./leaf";
import type { Member } from "./members";
import { proveLeaves } from "./page";
import { matchStep, questionDigest } from "./question";
import { digest, labelled } from "./suite";
import type { Trust } from "./trust";

const STATEMENT_BYTES = 161;
const PAGE_RECORDS_MAX = 1000;

/** That exactly `count` leaves match in `[fromLeaf, untilLeaf)`. */
interface Statement {
  readonly ledgerId: Uint8Array;
  readonly size: bigint;
  readonly root: Uint8Array;
  readonly questionDigest: Uint8Array;
  readonly fromLeaf: bigint;
  readonly untilLeaf: bigint;
  readonly count: bigint;
  readonly leavesDigest: Uint8Array;
}

function parseStatement(bytes: Uint8Array): Statement {
  const version = bytes[0] ?? 0;
  if (version > 1) undecidable(`a page has version ${version}: use a newer verifier`);
  if (version === 0) malformed("a page has no statement of version 1");
  const data = view(requireLength(bytes, STATEMENT_BYTES, "a page's statement"));
  return {
    ledgerId: bytes.subarray(1, 33),
    size: data.getBigUint64(33),
    root: bytes.subarray(41, 73),
    questionDigest: bytes.subarray(73, 105),
    fromLeaf: data.getBigUint64(105),
    untilLeaf: data.getBigUint64(113),
    count: data.getBigUint64(121),
    leavesDigest: bytes.subarray(129),
  };
}

function refuse(step: Step, reason: string): never {
  return inStep(step, () => tampered(reason));
}

/**
 * The head of a live answer: the question, the checkpoint of the first `QueryResponse`, and the
 * handovers of `GetMembers`. Those after the checkpoint's epoch are left out.
 */
export function answerHead(
  question: Question,
  checkpoint: Uint8Array,
  handovers: readonly Handover[],
): AnswerHead {
  const epoch = Number(claimedEpoch(checkpoint));
  return create(AnswerHeadSchema, { question, checkpoint, handovers: handovers.slice(0, epoch) });
}

/** Verifies the pages of one answer, in order. */
export class AnswerVerifier {
  private next = 0n;
  private readonly signed = new Set<Member>();
  private readonly checkMatch: (leaf: Leaf) => void;

  private constructor(
    readonly question: Question,
    /** The checkpoint up to which the answer goes. */
    readonly checkpoint: VerifiedCheckpoint,
    private readonly trust: Trust,
    /** Whether pages need no signatures. Each record is still proven, but not that none is missing. */
    readonly unproven: boolean,
  ) {
    this.checkMatch = matchStep(question);
  }

  /** Verifies the head's checkpoint. */
  static open(
    head: AnswerHead,
    trust: Trust,
    { unproven = false }: { unproven?: boolean } = {},
  ): Result<AnswerVerifier> {
    return attempt(() => {
      const checkpoint = checkNote(head.checkpoint, head.handovers, trust);
      return new AnswerVerifier(head.question ?? create(QuestionSchema), checkpoint, trust, unproven);
    });
  }

  /** Where the next page must start; `undefined` once the pages cover the checkpoint's tree. */
  get nextLeaf(): bigint | undefined {
    return this.next < this.checkpoint.size ? this.next : undefined;
  }

  /** Whether the pages so far are proven to be all matches up to the checkpoint. */
  get provenComplete(): boolean {
    return !this.unproven && this.nextLeaf === undefined;
  }

  /** The members that signed any page so far. Each page has a quorum of them. */
  get signers(): Member[] {
    return this.checkpoint.members.members.filter((member) => this.signed.has(member));
  }

  /** Verifies the next page and returns its leaves. A failure leaves the verifier unchanged. */
  page(page: AnswerPage): Result<Leaf[]> {
    return attempt(() => {
      const statement = parseStatement(page.statement);
      if (page.records.length > PAGE_RECORDS_MAX) malformed(`a page has over ${PAGE_RECORDS_MAX} records`);
      const raw = page.records.map(({ leafIndex, stub, content }) => rawLeaf(leafIndex, stub, content));
      for (const hash of page.hashes) requireLength(hash, HASH_BYTES, "a hash of a page");

      this.checkStatement(
        statement,
        raw.map((leaf) => leaf.index),
      );
      const signers = this.unproven ? [] : inStep("signatures", () => this.checkSignatures(page));
      const matches = raw.map((each) => {
        const leaf = checkLeaf(each, this.trust);
        inStep("match", () => {
          this.checkMatch(leaf);
        });
        return leaf;
      });
      const leaves = proveLeaves(matches, page.hashes, this.checkpoint);

      this.next = statement.untilLeaf;
      for (const signer of signers) this.signed.add(signer);
      return leaves;
    });
  }

  /** Checks that no page is missing at the end. */
  finish(): Result<AnswerVerifier> {
    const { size } = this.checkpoint;
    return attempt(() =>
      this.next < size ? refuse("range", `the pages end at leaf ${this.next} of ${size}`) : this,
    );
  }

  private checkStatement(statement: Statement, indices: readonly bigint[]): void {
    const { fromLeaf, untilLeaf, count } = statement;
    const { size, root, suite } = this.checkpoint;
    if (
      !equal(statement.ledgerId, this.trust.ledgerId) ||
      statement.size !== size ||
      !equal(statement.root, root)
    ) {
      refuse("statement", "a page is about another ledger or checkpoint");
    }
    if (!equal(statement.questionDigest, questionDigest(this.question, suite))) {
      refuse("question", "a page answers another question");
    }
    if (fromLeaf !== this.next || fromLeaf >= untilLeaf || untilLeaf > size) {
      refuse("range", `a page covers leaves ${fromLeaf} to ${untilLeaf}, but ${this.next} to ${size} remain`);
    }
    const areStated =
      ascends([fromLeaf - 1n, ...indices, untilLeaf]) &&
      BigInt(indices.length) === count &&
      equal(statement.leavesDigest, digest(suite, "leaves", ...indices.map(u64)));
    if (!areStated)
      refuse("leaves", `a page's ${indices.length} records are not the ${count} that its statement names`);
  }

  private checkSignatures({ statement, signatures }: AnswerPage): Member[] {
    const { members, quorum, origin } = this.checkpoint.members;
    if (!ascends(signatures.map(({ bureau }) => bureau)))
      tampered("a page's signatures do not ascend by bureau");
    const message = labelled("answer", utf8(`${origin}\n`), statement);
    const signers = signatures.map(({ bureau, signature }) => {
      const member = members.find((each) => each.bureau === bureau);
      const isValid = member && isSigned(member.admissionKey, message, signature);
      return isValid ? member : tampered(`a page's signature of bureau ${bureau} is not valid`);
    });
    if (signers.length < quorum) tampered(`${signers.length} bureaus signed a page, but ${quorum} must`);
    return signers;
  }
}
