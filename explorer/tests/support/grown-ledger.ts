// A ledger with invented keys and any number of members in each epoch, and evidence that they signed.

import { create, toBinary } from "@bufbuild/protobuf";
import { ed25519 } from "@noble/curves/ed25519.js";
import { blake3 } from "@noble/hashes/blake3.js";
import { sha256 } from "@noble/hashes/sha2.js";

import { AnswerHeadSchema, AnswerPageSchema, QuestionSchema } from "../../src/gen/muniment/v1/answer_pb";
import { ReceiptExtraSchema } from "../../src/gen/muniment/v1/evidence_pb";
import { questionDigest, toBase64, toHex, writeAnswerFile } from "../../src/verifier";
import { concat, u64, utf8 } from "../../src/verifier/bytes";
import { PRUNE } from "../../src/verifier/kinds";
import { digest, labelled, SUITES } from "../../src/verifier/suite";

const ORIGIN = "ledger.example/grown";
const TIME_S = 1_800_000_000n;
const TREE = SUITES.sha256.ledger;

/** Every leaf is the same withheld record of the ledger itself, which needs no admission. */
const DIGESTS = { recordDigest: new Uint8Array(32), termsDigest: new Uint8Array(32) };
const STUB = concat(
  Uint8Array.of(1, PRUNE, 1, 0, 0, 0, 0, 0),
  ...[TIME_S * 1000n, 0n, TIME_S * 1000n].map(u64),
  digest("sha256", "content", DIGESTS.recordDigest, DIGESTS.termsDigest),
);

function rootAt(height: number): Uint8Array {
  if (height === 0) return TREE.leaf(STUB);
  const child = rootAt(height - 1);
  return TREE.node(child, child);
}

/** Each epoch has one checkpoint, of a tree whose height is the epoch's number. */
const sizeIn = (epoch: number): bigint => 2n ** BigInt(epoch);
const textOf = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join("");
const encoded = (text: string): string => toBase64(utf8(text));

function keyOf(seed: string, name: string, type: number) {
  const { secretKey, publicKey } = ed25519.keygen(sha256(utf8(seed)));
  const typed = concat(Uint8Array.of(type), publicKey);
  const id = sha256(concat(utf8(`${name}\n`), typed)).subarray(0, 4);
  const sign = (message: Uint8Array): Uint8Array => ed25519.sign(message, secretKey);

  return { name, id, publicKey, sign, text: `${name}+${toHex(id)}+${toBase64(typed)}` };
}

function nodeOf(bureau: number, seed: string) {
  const code = `bureau-${bureau}`;
  const cosigning = keyOf(`${seed} cosigning ${bureau}`, `${ORIGIN}/${code}`, 4);
  const admission = keyOf(`${seed} admission ${bureau}`, ORIGIN, 0);
  const log = keyOf(`${seed} log ${bureau}`, ORIGIN, 1);

  const keys = `${cosigning.text} ${toBase64(admission.publicKey)} ${log.text}`;
  const contact = `contact ${code}.example ${code}.example:1 ${code}.example:2 MAA=`;
  return { bureau, code, cosigning, admission, log, keys, contact };
}

type Node = ReturnType<typeof nodeOf>;

function invitationOf({ bureau, code, keys, contact, admission }: Node): string {
  const request = textOf(["muniment/v1/join", ORIGIN, "suite sha256", `${code} region - ${keys}`, contact]);
  const signature = toBase64(admission.sign(utf8(request)));

  return `muniment/v1/invitation\nbureau ${bureau} node ${bureau} replaces -\n${request}signature ${signature}\n`;
}

export class GrownLedger {
  readonly ledgerId: Uint8Array;
  private readonly nodes: Node[];
  private readonly founding: string;
  private readonly notes = new Map<number, string>();

  /** `counts` has the number of members in each epoch. Ledgers with the same `seed` have the same keys. */
  constructor(
    private readonly counts: readonly number[],
    seed = "",
  ) {
    this.nodes = Array.from({ length: Math.max(...counts) }, (_, at) => nodeOf(at + 1, seed));

    const founders = this.members(0).flatMap(({ bureau, code, keys, contact }) => [
      `${bureau} ${code} region - ${bureau} ${keys}`,
      contact,
    ]);
    this.founding = textOf(["muniment/v1/founding", ORIGIN, "suite sha256", ...founders]);
    this.ledgerId = blake3(utf8(this.founding));
  }

  roster(last: number): Uint8Array {
    const invited = this.nodes.slice(this.counts[0], Math.max(...this.counts.slice(0, last + 1)));
    const handovers = this.handovers(last).map(
      ({ members, checkpoint }) => `handover ${toBase64(members)} ${toBase64(checkpoint)}`,
    );

    return utf8(
      textOf([
        "muniment/v1/roster",
        `founding ${encoded(this.founding)}`,
        ...invited.map((node) => `invitation ${encoded(invitationOf(node))}`),
        ...handovers,
        `completed ${last}`,
      ]),
    );
  }

  trustFile(last: number): Uint8Array {
    const epochs = this.counts.slice(0, last + 1).map((_, epoch) => ({
      ...this.numbers(epoch),
      members: this.members(epoch).map(({ bureau, code, cosigning, admission, log }) => ({
        bureau,
        code,
        node_id: bureau,
        cosigning_key: cosigning.text,
        admission_key: toBase64(admission.publicKey),
        log_key: log.text,
      })),
    }));

    const ledger = { origin: ORIGIN, suite: "sha256", ledger_id: toHex(this.ledgerId) };
    const file = { format: "muniment/v1/trust", ...ledger, bureaus_recomputed: ["root", "members"], epochs };
    return utf8(JSON.stringify(file));
  }

  /** The receipt of leaf 0, signed in an epoch. */
  receipt(epoch: number, { hasHandovers }: { hasHandovers: boolean }): Uint8Array {
    const extra = create(ReceiptExtraSchema, {
      stub: STUB,
      content: { case: "withheld", value: DIGESTS },
      handovers: hasHandovers ? this.handovers(epoch) : [],
    });
    const path = Array.from({ length: epoch }, (_, height) => toBase64(rootAt(height)));

    const head = ["c2sp.org/tlog-proof@v1", `extra ${toBase64(toBinary(ReceiptExtraSchema, extra))}`];
    return utf8(`${textOf([...head, "index 0", ...path])}\n${this.note(epoch)}`);
  }

  /** An answer that no record is flagged, signed in an epoch. */
  answer(epoch: number): Uint8Array {
    const question = create(QuestionSchema, { flagsAny: 1n });
    const checkpoint = utf8(this.note(epoch));
    const head = create(AnswerHeadSchema, { question, checkpoint, handovers: this.handovers(epoch) });

    const size = u64(sizeIn(epoch));
    const statement = concat(
      ...[Uint8Array.of(1), this.ledgerId, size, rootAt(epoch), questionDigest(question, "sha256")],
      ...[u64(0n), size, u64(0n), digest("sha256", "leaves")],
    );
    const signatures = this.members(epoch).map(({ bureau, admission }) => ({
      bureau,
      signature: admission.sign(labelled("answer", utf8(`${ORIGIN}\n`), statement)),
    }));

    return utf8(writeAnswerFile(head, [create(AnswerPageSchema, { statement, signatures })]));
  }

  /** An epoch's checkpoint, with both signatures of each of its members and of the previous ones. */
  note(epoch: number): string {
    const note = this.notes.get(epoch) ?? this.sign(epoch);
    this.notes.set(epoch, note);
    return note;
  }

  private sign(epoch: number): string {
    const members = `members ${epoch} ${toBase64(sha256(this.list(epoch)))}`;
    const body = textOf([ORIGIN, String(sizeIn(epoch)), toBase64(rootAt(epoch)), members]);
    const cosigned = utf8(`cosignature/v1\ntime ${TIME_S}\n${body}`);

    const signers = this.nodes.slice(0, Math.max(this.counts[epoch], this.counts[epoch - 1] ?? 0));
    const signatures = signers.flatMap(({ cosigning, log }) => [
      { key: cosigning, bytes: concat(u64(TIME_S), cosigning.sign(cosigned)) },
      { key: log, bytes: log.sign(utf8(body)) },
    ]);
    const labelOf = ({ key }: (typeof signatures)[number]): string => `${key.name} ${toHex(key.id)}`;
    signatures.sort((one, other) => (labelOf(one) < labelOf(other) ? -1 : 1));

    const lines = signatures.map(({ key, bytes }) => `\u2014 ${key.name} ${toBase64(concat(key.id, bytes))}`);
    return `${body}\n${textOf(lines)}`;
  }

  private members(epoch: number): Node[] {
    return this.nodes.slice(0, this.counts[epoch]);
  }

  private numbers(epoch: number): { epoch: number; from: number; q: number; f: number } {
    const count = this.counts[epoch];
    const f = Math.floor((count - 1) / 3);
    return { epoch, from: epoch === 0 ? 0 : Number(sizeIn(epoch)), q: Math.ceil((count + f + 1) / 2), f };
  }

  private list(epoch: number): Uint8Array {
    const { from, q, f } = this.numbers(epoch);
    const lines = this.members(epoch).map(({ bureau, code, keys }) => `${bureau} ${code} ${bureau} ${keys}`);
    return utf8(
      textOf(["muniment/v1/members", ORIGIN, `epoch ${epoch} from ${from} q ${q} f ${f}`, ...lines]),
    );
  }

  private handovers(last: number): { members: Uint8Array; checkpoint: Uint8Array }[] {
    const epochs = Array.from({ length: last }, (_, at) => at + 1);
    return epochs.map((epoch) => ({ members: this.list(epoch), checkpoint: utf8(this.note(epoch)) }));
  }
}
