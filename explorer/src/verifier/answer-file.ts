// Saved answers: a title, a head line, and a line for each page.

import { toBinary } from "@bufbuild/protobuf";
import type { DescMessage, MessageShape } from "@bufbuild/protobuf";

import { AnswerHeadSchema, AnswerPageSchema } from "../gen/muniment/v1/answer_pb";
import type { AnswerHead, AnswerPage } from "../gen/muniment/v1/answer_pb";
import { AnswerVerifier } from "./answer";
import { afterKeyword, fromUtf8, parseBase64, toBase64 } from "./bytes";
import { decodeCanonical } from "./canonical";
import { attempt, malformed, undecidable } from "./failure";
import type { Result } from "./failure";
import type { Leaf } from "./leaf";
import { isLineEnd, isWhiteSpace, trimmed } from "./mailed";
import type { Trust } from "./trust";

export const ANSWER_TITLE_START = "muniment/answer@";
const TITLE = `${ANSWER_TITLE_START}v1`;
const LINE_BYTES_MAX = 8 * 1024 * 1024;

export interface AnswerProgress {
  /** The matches of one page. They count only if the whole file turns out valid. */
  readonly leaves: readonly Leaf[];
  readonly answer: AnswerVerifier;
}

export interface VerifiedAnswer {
  /** All matches, ascending. */
  readonly leaves: readonly Leaf[];
  /** The question, the checkpoint and the signers. */
  readonly answer: AnswerVerifier;
}

function encodeLine<Schema extends DescMessage>(
  keyword: string,
  schema: Schema,
  message: MessageShape<Schema>,
): string {
  return `${keyword} ${toBase64(toBinary(schema, message, { writeUnknownFields: false }))}\n`;
}

/** The text of a saved answer. It verifies only if the pages are signed and cover the head's checkpoint. */
export function writeAnswerFile(head: AnswerHead, pages: readonly AnswerPage[]): string {
  const lines = pages.map((page) => encodeLine("page", AnswerPageSchema, page));
  return `${TITLE}\n${encodeLine("head", AnswerHeadSchema, head)}${lines.join("")}`;
}

function checkLength(lineBytes: number): void {
  if (lineBytes > LINE_BYTES_MAX) malformed(`a line has over ${LINE_BYTES_MAX} bytes`);
}

/** Where the next line that is not blank starts, and its text. A file may have millions of blank lines. */
function skipBlank(bytes: Uint8Array, from: number): [line: number, text: number] {
  let [line, at] = [from, from];
  for (;;) {
    if (at === line && bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf) at += 3;
    if (at === bytes.length || !isWhiteSpace(bytes[at])) return [line, at];
    if (isLineEnd(bytes[at++])) {
      checkLength(at - 1 - line);
      line = at;
    }
  }
}

/** The lines that are not blank, without a byte order mark and white space around them. */
function* textLines(bytes: Uint8Array): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length;) {
    const [line, text] = skipBlank(bytes, from);
    let end = text;
    while (end < bytes.length && !isLineEnd(bytes[end])) end++;
    from = end + 1;
    checkLength(end - line);
    if (text < end) yield trimmed(bytes.subarray(text, end));
  }
}

function nextLine(lines: Iterator<Uint8Array>): string | undefined {
  const line = lines.next();
  return line.done ? undefined : (fromUtf8(line.value) ?? malformed("a line is not UTF-8"));
}

function decodeLine<Schema extends DescMessage>(
  line: string | undefined,
  keyword: string,
  schema: Schema,
): MessageShape<Schema> {
  return decodeCanonical(schema, parseBase64(afterKeyword(line, keyword), `a line "${keyword}"`));
}

function readHead(lines: Iterator<Uint8Array>): AnswerHead {
  const title = nextLine(lines);
  if (!title?.startsWith(ANSWER_TITLE_START)) malformed("this is not a saved answer");
  if (title !== TITLE) undecidable("the answer is of a later format: use a newer verifier");
  return decodeLine(nextLine(lines), "head", AnswerHeadSchema);
}

function readPage(lines: Iterator<Uint8Array>): AnswerPage | undefined {
  const line = nextLine(lines);
  return line === undefined ? undefined : decodeLine(line, "page", AnswerPageSchema);
}

/**
 * Verifies a saved answer. It yields after each page, so that the caller can keep a window responsive, and
 * returns the result for the whole file.
 */
export function* readAnswerFile(
  bytes: Uint8Array,
  trust: Trust,
): Generator<AnswerProgress, Result<VerifiedAnswer>> {
  const lines = textLines(bytes);
  const head = attempt(() => readHead(lines));
  const opened = head.ok ? AnswerVerifier.open(head.value, trust) : head;
  if (!opened.ok) return opened;
  const answer = opened.value;
  const leaves: Leaf[] = [];
  for (;;) {
    const page = attempt(() => readPage(lines));
    if (!page.ok) return page;
    if (!page.value) break;
    const verified = answer.page(page.value);
    if (!verified.ok) return verified;
    leaves.push(...verified.value);
    yield { leaves: verified.value, answer };
  }
  const finished = answer.finish();
  return finished.ok ? { ok: true, value: { leaves, answer } } : finished;
}

/** Verifies a saved answer at once. */
export function verifyAnswerFile(bytes: Uint8Array, trust: Trust): Result<VerifiedAnswer> {
  const reader = readAnswerFile(bytes, trust);
  for (;;) {
    const next = reader.next();
    if (next.done) return next.value;
  }
}
