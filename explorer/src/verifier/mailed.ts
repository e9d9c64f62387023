// Removes what mail, editors and other signers add to a text, as `muniment verify` does. The parsers stay
// strict.

import { fromUtf8, startsWith, utf8 } from "./bytes";
import { attempt } from "./failure";
import { parseMemberList } from "./members";
import { isKeyName, parseSignatureLine, SIGNATURE_START } from "./note";
import { parseReceipt } from "./receipt";
import type { Trust } from "./trust";

export const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

export function isWhiteSpace(byte: number | undefined): boolean {
  return byte === 0x20 || byte === LINE_FEED || byte === CARRIAGE_RETURN || byte === 0x09 || byte === 0x0c;
}

function withoutByteOrderMark(bytes: Uint8Array): Uint8Array {
  return startsWith(bytes, "\ufeff") ? bytes.subarray(3) : bytes;
}

export function isLineEnd(byte: number | undefined): boolean {
  return byte === LINE_FEED || byte === CARRIAGE_RETURN;
}

/** A text without a byte order mark, in which CRLF and CR have become LF. */
export function withLineFeeds(bytes: Uint8Array): Uint8Array {
  const text = withoutByteOrderMark(bytes);
  const output = new Uint8Array(text.length);
  let [length, previous] = [0, 0];
  for (const byte of text) {
    if (byte !== LINE_FEED || previous !== CARRIAGE_RETURN)
      output[length++] = isLineEnd(byte) ? LINE_FEED : byte;
    previous = byte;
  }
  return output.subarray(0, length);
}

export function trimmed(bytes: Uint8Array): Uint8Array {
  let [start, end] = [0, bytes.length];
  while (start < end && isWhiteSpace(bytes[start])) start++;
  while (start < end && isWhiteSpace(bytes[end - 1])) end--;
  return bytes.subarray(start, end);
}

/** Each line with its terminator. The last one may lack it. */
function* splitLines(bytes: Uint8Array, terminator: number): Generator<Uint8Array> {
  for (let start = 0; start < bytes.length;) {
    const found = bytes.indexOf(terminator, start);
    const end = found < 0 ? bytes.length : found + 1;
    yield bytes.subarray(start, end);
    start = end;
  }
}

/** A text without a byte order mark, white space around its lines, and blank lines at its start and end. */
export function cleaned(bytes: Uint8Array): Uint8Array {
  const text = trimmed(withoutByteOrderMark(bytes));
  const output = new Uint8Array(text.length + 1).fill(LINE_FEED);
  let length = 0;
  for (const line of splitLines(text, text.includes(LINE_FEED) ? LINE_FEED : CARRIAGE_RETURN)) {
    const kept = trimmed(line);
    output.set(kept, length);
    length += kept.length + 1;
  }
  return output.subarray(0, Math.max(length, 1));
}

function labelOf(line: string): string | undefined {
  const parsed = attempt(() => parseSignatureLine(line));
  return parsed.ok ? parsed.value.label : undefined;
}

function isForeign(line: string, known: ReadonlySet<string | undefined>): boolean {
  const label = labelOf(line);
  if (label !== undefined) return !known.has(label);
  // Only other signers have names beyond ASCII. Any other damage is for the verifier to report.
  const nameEnd = line.indexOf(" ", SIGNATURE_START.length);
  return (
    line.startsWith(SIGNATURE_START) &&
    nameEnd >= 0 &&
    !isKeyName(line.slice(SIGNATURE_START.length, nameEnd))
  );
}

/**
 * A cleaned receipt without the signature lines of keys that neither the trust file nor its handovers have.
 * It is returned as it is if it is no receipt, or has no line of a known key.
 */
export function withoutForeignSignatures(receipt: Uint8Array, trust: Trust): Uint8Array {
  const text = fromUtf8(receipt) ?? "";
  const end = text.lastIndexOf("\n\n");
  const lines = text.slice(end + 2, -1).split("\n");
  const any = lines.find((line) => line.startsWith(SIGNATURE_START) && labelOf(line) !== undefined);
  if (end < 0 || any === undefined) return receipt;
  const withLines = (kept: string[]): Uint8Array => utf8(`${text.slice(0, end)}\n\n${kept.join("\n")}\n`);
  const parsed = attempt(() => parseReceipt(withLines([any])));
  if (!parsed.ok) return receipt;

  const later = parsed.value.handovers.flatMap(({ members }) => {
    const list = attempt(() => parseMemberList(members, trust.suite));
    return list.ok ? [list.value] : [];
  });
  const members = [...trust.epochs, ...later].flatMap((list) => list.members);
  const known = new Set(members.flatMap((member) => [member.cosigningKey.label, member.logKey?.label]));
  const kept = lines.filter((line) => !isForeign(line, known));
  return kept.length > 0 ? withLines(kept) : receipt;
}
