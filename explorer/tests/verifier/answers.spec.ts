import { create, fromBinary } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { AnswerHeadSchema, AnswerPageSchema } from "../../src/gen/muniment/v1/answer_pb";
import type { AnswerRecord } from "../../src/gen/muniment/v1/answer_pb";
import { HandoverSchema } from "../../src/gen/muniment/v1/evidence_pb";
import { PageProofSchema } from "../../src/gen/muniment/v1/proof_pb";
import type { StoredRecord } from "../../src/gen/muniment/v1/read_pb";
import {
  answerHead,
  AnswerVerifier,
  followHandovers,
  parseTrust,
  readAnswerFile,
  verifyAnswerFile,
  verifyRecordPage,
  writeAnswerFile,
} from "../../src/verifier";
import { ANSWERS, answerText, bytes, ending, valueOf } from "./support";

/** The fields of a listed record that are evidence. */
function stored({ leafIndex, stub, content }: AnswerRecord): StoredRecord {
  const fields = content.case === "open" ? { content: content.value } : { ...content.value, withheld: true };
  return { ...fields, leafIndex, stub } as unknown as StoredRecord;
}

for (const file of ANSWERS) {
  const trust = valueOf(parseTrust(bytes(file.trust)));
  const text = answerText(file, file.cases[0].lines);
  const [encodedHead, ...encodedPages] = text
    .trimEnd()
    .split("\n")
    .slice(1)
    .map((line) => new Uint8Array(Buffer.from(line.slice(5), "base64")));
  const head = fromBinary(AnswerHeadSchema, encodedHead);
  const pages = encodedPages.map((page) => fromBinary(AnswerPageSchema, page));

  test(`${file.suite}: saved answers`, () => {
    for (const { what, lines, exit, step, leaves } of file.cases) {
      const result = verifyAnswerFile(bytes(answerText(file, lines)), trust);
      expect(ending(result), what).toEqual([exit, step]);
      if (result.ok)
        expect(
          result.value.leaves.map((leaf) => Number(leaf.index)),
          what,
        ).toEqual(leaves);
    }
  });

  test(`${file.suite}: a saved answer is written byte for byte, and read page by page`, () => {
    expect(writeAnswerFile(head, pages)).toBe(text);
    const counts = Array.from(readAnswerFile(bytes(text), trust), ({ leaves }) => leaves.length);
    expect(counts).toEqual(pages.map((page) => page.records.length));
  });

  test(`${file.suite}: a live answer is complete after its last page`, () => {
    const tooLate = create(HandoverSchema);
    const live = head.question && answerHead(head.question, head.checkpoint, [...head.handovers, tooLate]);
    expect(live).toEqual(head);
    const answer = valueOf(AnswerVerifier.open(head, trust));
    expect(ending(answer.page(pages[1]))).toEqual([3, "range"]);
    expect(answer.nextLeaf).toBe(0n);
    for (const page of pages) {
      expect(answer.provenComplete).toBe(false);
      expect(valueOf(answer.page(page)).every((leaf) => leaf.proven)).toBe(true);
    }
    expect([answer.provenComplete, answer.nextLeaf]).toEqual([true, undefined]);
    expect(answer.signers.length).toBeGreaterThanOrEqual(answer.checkpoint.members.quorum);
  });

  test(`${file.suite}: an unproven answer needs no signatures, and is never complete`, () => {
    const unsigned = pages.map((page) => ({ ...page, signatures: [] }));
    expect(ending(valueOf(AnswerVerifier.open(head, trust)).page(unsigned[0]))).toEqual([3, "signatures"]);
    const answer = valueOf(AnswerVerifier.open(head, trust, { unproven: true }));
    for (const page of unsigned) valueOf(answer.page(page));
    expect([answer.finish().ok, answer.provenComplete, answer.signers]).toEqual([true, false, []]);
  });

  test(`${file.suite}: listed records are proven as far as their checkpoint goes`, () => {
    const [page] = pages.filter(({ records }) => records.length > 0);
    const records = page.records.map(stored);
    const proof = create(PageProofSchema, { checkpoint: head.checkpoint, hashes: page.hashes });
    const known = valueOf(followHandovers(trust, head.handovers));
    const recent = { ...records[0], leafIndex: 1_000_000n };
    const proven = (response: Parameters<typeof verifyRecordPage>[0]): boolean[] =>
      valueOf(verifyRecordPage(response, known)).leaves.map((leaf) => leaf.proven);
    expect(proven({ records: [...records, recent], proof })).toEqual([...records.map(() => true), false]);
    expect(proven({ records })).toEqual(records.map(() => false));

    const endingWith = (listed: StoredRecord[]) =>
      ending(verifyRecordPage({ records: listed, proof }, known));
    const withStub = (at: number): StoredRecord[] =>
      records.with(0, { ...records[0], stub: records[0].stub.with(at, records[0].stub[at] ^ 1) });
    expect(endingWith([recent, ...records])).toEqual([3, "leaves"]);
    expect(endingWith(records.slice(1))).toEqual([3, "inclusion"]);
    expect(endingWith(withStub(15))).toEqual([3, "inclusion"]);
    expect(endingWith(withStub(63))).toEqual([3, "content"]);
    expect(endingWith([{ ...records[0], stub: new Uint8Array() }])).toEqual([2, "format"]);
  });
}
