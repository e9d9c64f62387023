import { expect, test } from "@playwright/test";

import {
  identifyFile,
  parseTrust,
  readTrustFile,
  RECEIPT_BYTES_MAX,
  verifyAnswerFile,
  verifyReceipt,
  verifyReceiptFile,
} from "../../src/verifier";
import type { Result } from "../../src/verifier";
import { ANSWERS, answerText, bytes, ending, mutations, RECEIPTS, trustOf, valueOf } from "./support";

const trust = trustOf("sha256");
const trustText = JSON.stringify(RECEIPTS.sha256.trust, null, 2);
const receipt = RECEIPTS.sha256.verified[0].text;
const answerTrust = valueOf(parseTrust(bytes(ANSWERS[0].trust)));
const answer = answerText(ANSWERS[0], ANSWERS[0].cases[0].lines);

const reasonOf = (result: Result<unknown>): string => (result.ok ? "" : result.failure.reason);

const MAILED: Record<string, (text: string) => string> = {
  "a byte order mark": (text) => `\ufeff${text}`,
  CRLF: (text) => text.replaceAll("\n", "\r\n"),
  CR: (text) => text.replaceAll("\n", "\r"),
  "indented lines with trailing spaces": (text) => text.replaceAll("\n", " \n\t "),
  "blank lines around it": (text) => `\n \n${text}\n\n`,
  "no final line feed": (text) => text.trimEnd(),
};

for (const [name, mail] of Object.entries(MAILED)) {
  test(`files with ${name} verify`, () => {
    const files = [trustText, receipt, answer].map((text) => bytes(mail(text)));
    expect(files.map(identifyFile)).toEqual(["trust", "receipt", "answer"]);
    expect(valueOf(readTrustFile(files[0])).newest.digest).toEqual(trust.newest.digest);
    expect(ending(verifyReceiptFile(files[1], trust))).toEqual([0, ""]);
    expect(ending(verifyAnswerFile(files[2], answerTrust))).toEqual([0, ""]);
    expect(ending(verifyReceipt(files[1], trust)), "without cleaning").toEqual([2, "format"]);
  });
}

test("a receipt may not be quoted", () => {
  expect(ending(verifyReceiptFile(bytes(receipt.replaceAll(/^/gm, "> ")), trust))).toEqual([2, "format"]);
});

test("the lines of other signers are ignored, but damaged lines are not", () => {
  const withLine = (line: string) => ending(verifyReceiptFile(bytes(`${receipt}${line}\n`), trust));
  expect(withLine("\u2014 a.example/witness AAAAAAAA")).toEqual([0, ""]);
  expect(withLine("\u2014 见证 AAAAAAAA")).toEqual([0, ""]);
  expect(withLine("\u2014 a.example/witness AAAAAAA")).toEqual([2, "format"]);
});

test("a file of another kind is named", () => {
  expect(reasonOf(verifyReceiptFile(bytes(trustText), trust))).toContain("like a trust file");
  expect(reasonOf(readTrustFile(bytes(receipt)))).toContain("this is a receipt");
  expect(reasonOf(readTrustFile(bytes(answer)))).toContain("this is a saved answer");
  expect(reasonOf(verifyReceiptFile(Buffer.from(`\ufeff${receipt}`, "utf16le"), trust))).toContain("UTF-16");
  expect(ending(verifyReceiptFile(bytes("muniment/v1/conflict\n"), trust))).toEqual([5, "format"]);
  expect(ending(verifyReceiptFile(new Uint8Array(), trust))).toEqual([2, "format"]);
});

test("the size limit applies before cleaning", () => {
  const padded = (length: number) => Buffer.concat([bytes(receipt), Buffer.alloc(length, " ")], length);
  expect(ending(verifyReceiptFile(padded(RECEIPT_BYTES_MAX), trust))).toEqual([0, ""]);
  expect(ending(verifyReceiptFile(padded(RECEIPT_BYTES_MAX + 1), trust))).toEqual([2, "format"]);
});

test("an answer may have any number of blank lines, but no line of over 8 MiB", () => {
  const endingWith = (padding: Buffer) =>
    ending(verifyAnswerFile(Buffer.concat([bytes(answer), padding]), answerTrust));
  expect(endingWith(Buffer.alloc(50 * 2 ** 20, "\n"))).toEqual([0, ""]);
  expect(endingWith(Buffer.alloc(6 * 2 ** 20, "\ufeff \r\n"))).toEqual([0, ""]);
  const spaces = (count: number, end: string): Buffer => Buffer.from(" ".repeat(count) + end);
  for (const end of ["", "\n"]) {
    expect(endingWith(spaces(8 * 2 ** 20, end))).toEqual([0, ""]);
    expect(endingWith(spaces(8 * 2 ** 20 + 1, end))).toEqual([2, "format"]);
  }
});

/** Checks that no mutation throws, and that each one that is accepted still proves the same. */
function checkMutations<T>(
  text: string,
  read: (file: Uint8Array) => Result<T>,
  claim: (value: T) => unknown,
): void {
  const plain = (value: T): string =>
    JSON.stringify(claim(value), (_, part) => (typeof part === "bigint" ? `${part}` : part));
  const original = plain(valueOf(read(bytes(text))));
  const accepted = Array.from(mutations(bytes(text), 150), (file) => read(new Uint8Array(file))).flatMap(
    (result) => (result.ok ? [plain(result.value)] : []),
  );
  expect(accepted.filter((found) => found !== original)).toEqual([]);
  expect(accepted.length).toBeLessThan(40);
}

test("no mutated receipt proves anything else", () => {
  checkMutations(
    receipt,
    (file) => verifyReceiptFile(file, trust),
    ({ leaf, admission, checkpoint }) => [leaf, admission, checkpoint.note.text],
  );
});

test("no mutated answer proves anything else", () => {
  checkMutations(
    answer,
    (file) => verifyAnswerFile(file, answerTrust),
    ({ leaves, answer }) => [leaves, answer.question, answer.checkpoint.note.text],
  );
});

test("no mutated trust file with other keys or another ledger accepts a receipt", () => {
  const read = (file: Uint8Array) => {
    const mutated = readTrustFile(file);
    return mutated.ok ? verifyReceipt(bytes(receipt), mutated.value) : mutated;
  };
  checkMutations(JSON.stringify(RECEIPTS.sha256.trust), read, ({ leaf, checkpoint }) => [
    leaf,
    checkpoint.members,
  ]);
});
