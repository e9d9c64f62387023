// Files as users supply them: possibly mailed, edited or mixed up.

import { ANSWER_TITLE_START } from "./answer-file";
import { fromUtf8, startsWith } from "./bytes";
import { attempt, inStep, malformed, undecidable } from "./failure";
import type { Result } from "./failure";
import { cleaned, LINE_FEED, withoutForeignSignatures } from "./mailed";
import { RECEIPT_BYTES_MAX, RECEIPT_TITLE_STARTS, verifyReceipt } from "./receipt";
import type { VerifiedReceipt } from "./receipt";
import { parseTrust, TRUST_BYTES_MAX } from "./trust";
import type { Trust } from "./trust";

/** The bytes in which a title is looked for. */
const START_BYTES = 4096;

/** `trust` is any JSON object. `utf-16` is an encoding that `muniment verify` does not read either. */
export type FileKind = "receipt" | "answer" | "trust" | "conflict" | "utf-16" | "unknown";

const DESCRIPTIONS: Readonly<Record<Exclude<FileKind, "unknown">, string>> = {
  receipt: "a receipt",
  answer: "a saved answer",
  trust: "JSON like a trust file",
  conflict: "a conflict file",
  "utf-16": "UTF-16 text",
};

/** What a file claims to be, by its first line. */
export function identifyFile(bytes: Uint8Array): FileKind {
  if ((bytes[0] === 0xff && bytes[1] === 0xfe) || (bytes[0] === 0xfe && bytes[1] === 0xff)) return "utf-16";
  const start = cleaned(bytes.subarray(0, START_BYTES));
  if (startsWith(start, ANSWER_TITLE_START)) return "answer";
  if (RECEIPT_TITLE_STARTS.some((title) => startsWith(start, title))) return "receipt";
  if (startsWith(start, "{")) return "trust";
  const title = fromUtf8(start.subarray(0, start.indexOf(LINE_FEED)));
  return title?.startsWith("muniment/") && title.endsWith("/conflict") ? "conflict" : "unknown";
}

/** Cleans a file, unless it is evidently of another kind or too long. */
function cleanedAs(expected: "receipt" | "trust", bytes: Uint8Array, bytesMax: number): Uint8Array {
  const kind = identifyFile(bytes);
  const name = expected === "trust" ? "a trust file" : "a receipt";
  if (kind === "conflict" && expected === "receipt")
    undecidable("this is a conflict file: check it with `muniment verify`");
  if (kind !== expected && kind !== "unknown") {
    malformed(`this is ${DESCRIPTIONS[kind]}, but ${name} in UTF-8 is needed`);
  }
  if (bytes.length > bytesMax)
    malformed(`the file has ${bytes.length} bytes, but ${name} has at most ${bytesMax}`);
  return cleaned(bytes);
}

/** Cleans and parses a trust file. */
export function readTrustFile(bytes: Uint8Array): Result<Trust> {
  const text = attempt(() => inStep("trust", () => cleanedAs("trust", bytes, TRUST_BYTES_MAX)));
  return text.ok ? parseTrust(text.value) : text;
}

/** Cleans and verifies a receipt. Give it any evidence that `identifyFile` does not call an answer. */
export function verifyReceiptFile(bytes: Uint8Array, trust: Trust): Result<VerifiedReceipt> {
  const text = attempt(() => cleanedAs("receipt", bytes, RECEIPT_BYTES_MAX));
  return text.ok ? verifyReceipt(withoutForeignSignatures(text.value, trust), trust) : text;
}
