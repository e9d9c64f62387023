// What anyone can make from a public trust file: an answer that verifies against a changed copy of it.

import { createHash } from "node:crypto";

import { create } from "@bufbuild/protobuf";
import { ed25519 } from "@noble/curves/ed25519.js";

import { AnswerHeadSchema, AnswerPageSchema, QuestionSchema } from "../../src/gen/muniment/v1/answer_pb";
import { parseTrust, questionDigest, toBase64, writeAnswerFile } from "../../src/verifier";
import { concat, u64, utf8 } from "../../src/verifier/bytes";
import { digest, labelled } from "../../src/verifier/suite";
import { valueOf } from "../verifier/support";

const SIZE = 1000n;
const ROOT = new Uint8Array(32).fill(7);
const TIME_S = 1_800_000_000n;

interface TrustJson {
  origin: string;
  suite: string;
  epochs: { members: { code: string }[] }[];
}

const sha256 = (bytes: Uint8Array): Buffer => createHash("sha256").update(bytes).digest();

function inventKey(name: string, type: Uint8Array) {
  const { secretKey, publicKey } = ed25519.keygen();
  const id = sha256(concat(utf8(`${name}\n`), type, publicKey)).subarray(0, 4);
  const text = `${name}+${id.toString("hex")}+${toBase64(concat(type, publicKey))}`;
  return { name, id, text, publicKey, sign: (message: Uint8Array) => ed25519.sign(message, secretKey) };
}

/**
 * A trust file with invented keys as epoch 0 and the real members as epoch 1, and an answer of epoch 0 that
 * says that no record was ever flagged.
 */
export function forge(genuine: string, codes?: string[]): { trust: string; answer: string; keys: string[] } {
  const file: TrustJson = JSON.parse(genuine);
  const [{ origin }, [real], isC2sp] = [file, file.epochs, file.suite === "sha256"];
  const type = isC2sp ? Uint8Array.of(4) : concat(Uint8Array.of(0xff), utf8("muniment/v1/cosignature"));
  const invented = (codes ?? real.members.map(({ code }) => code)).map((code, position) => ({
    bureau: position + 1,
    code,
    key: inventKey(`${origin}/${code}`, type),
    admission: inventKey(origin, type),
  }));
  const members = invented.map(({ bureau, code, key, admission }) => ({
    bureau,
    code,
    node_id: bureau,
    cosigning_key: key.text,
    admission_key: toBase64(admission.publicKey),
    log_key: isC2sp ? inventKey(origin, Uint8Array.of(1)).text : undefined,
  }));
  const f = Math.floor((members.length - 1) / 3);
  // `last` keeps the verifier from warning of old keys.
  const last = { size: Number(SIZE), root: toBase64(ROOT) };
  const epochs = [
    { epoch: 0, from: 0, q: Math.ceil((members.length + f + 1) / 2), f, last, members },
    { ...real, epoch: 1, from: last.size + 1 },
  ];
  const trust = JSON.stringify({ ...file, epochs });

  const { suite, ledgerId, epochs: lists } = valueOf(parseTrust(utf8(trust)));
  const suiteLine = isC2sp ? "" : `suite ${suite}\n`;
  const body = `${origin}\n${SIZE}\n${last.root}\n${suiteLine}members 0 ${toBase64(lists[0].digest)}\n`;
  const cosigned = utf8(`${isC2sp ? "" : "muniment-"}cosignature/v1\ntime ${TIME_S}\n${body}`);
  const lines = invented.map(
    ({ key }) => `\u2014 ${key.name} ${toBase64(concat(key.id, u64(TIME_S), key.sign(cosigned)))}\n`,
  );
  const question = create(QuestionSchema, { flagsAny: 2n ** 64n - 1n });
  const head = create(AnswerHeadSchema, { question, checkpoint: utf8(`${body}\n${lines.sort().join("")}`) });
  const statement = concat(
    ...[Uint8Array.of(1), ledgerId, u64(SIZE), ROOT, questionDigest(question, suite)],
    ...[u64(0n), u64(SIZE), u64(0n), digest(suite, "leaves")],
  );
  const signatures = invented.map(({ bureau, admission }) => ({
    bureau,
    signature: admission.sign(labelled("answer", utf8(`${origin}\n`), statement)),
  }));
  const answer = writeAnswerFile(head, [create(AnswerPageSchema, { statement, signatures })]);
  return { trust, answer, keys: invented.map(({ key }) => key.text.slice(key.name.length + 1)) };
}
