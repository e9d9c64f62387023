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
import { LINE_FEED, splitLines, trimmed, withoutByteOrderMark } from "./mailed";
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

/** The next line that is not blank. */
function nextLine(lines: Iterator<Uint8Array>): string | undefined {
  for (let line = lines.next(); !line.done; line = lines.next()) {
    if (line.value.length > LINE_BYTES_MAX) malformed(`a line has over ${LINE_BYTES_MAX} bytes`);
    const bytes = trimmed(withoutByteOrderMark(line.value));
    if (bytes.length > 0) return fromUtf8(bytes) ?? malformed("a line is not UTF-8");
  }
  return undefined;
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
  const lines = splitLines(bytes, LINE_FEED);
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
