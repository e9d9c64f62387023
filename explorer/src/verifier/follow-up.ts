// What replies and cases state (docs/findings.md). Whether they count depends on owners and roles.

import type { Record as LedgerRecord } from "../gen/muniment/v1/record_pb";
import type { Leaf } from "./leaf";

/** Under earlier rules, the same texts are ordinary remarks and grounds. */
const FIRST_RULES = 4;

const TYPE = "(outside-grant|attempt|over-quota|withdrawn|missing|differs|form)";
const TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d):([0-5]\d|60)(?:\.(\d+))?(Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)$/;
export const YEAR_10000_MS = 253_402_300_800_000;
const TEXT = ":(?: |$)(.*)";
const REPLY = new RegExp(`^muniment/v1/reply (accept|(?:explain|deny)(?:-all)?) ${TYPE}${TEXT}`, "s");
const CASE = new RegExp(`^muniment/v1/case against ([1-9]\\d*) ${TYPE} answer-by ([^ ]+?)${TEXT}`, "s");

interface Stated {
  /** A type of finding, as in JSON: `outside_grant`. */
  readonly type: string;
  readonly text: string;
  readonly leaves: readonly bigint[];
}

export interface StatedReply extends Stated {
  readonly verb: "accept" | "explain" | "deny";
  /** For one reply to all claims in a submitter's records: the last of those records. */
  readonly upTo: bigint | undefined;
}

export interface StatedCase extends Stated {
  readonly bureau: number;
  readonly answerByMs: number;
}

export function statedReply({ stub, record }: Leaf): StatedReply | undefined {
  return record && stub.rules >= FIRST_RULES ? replyIn(record) : undefined;
}

/** What a record would state as a reply under the current rules. */
export function replyIn(record: LedgerRecord): StatedReply | undefined {
  if (record.body.case !== "annotated") return undefined;
  const { target, note } = record.body.value;
  const [, word, type = "", text = ""] = REPLY.exec(note) ?? [];
  if (!word || !target) return undefined;
  const [verb, all] = word.split("-") as [StatedReply["verb"], string?];
  const leaves = [...new Set([target.index, ...record.references])].sort((one, other) => Number(one - other));
  return { verb, type: type.replace("-", "_"), text, leaves, upTo: all ? target.index : undefined };
}

export function statedCase({ stub, record }: Leaf): StatedCase | undefined {
  return record && stub.rules >= FIRST_RULES ? caseIn(record) : undefined;
}

/** RFC 3339. `Date.parse` alone takes 30 February, and no leap second. */
export function timeMs(time: string): number | undefined {
  const [, minute = "", second, fraction = "", zone = ""] = TIME.exec(time.toUpperCase()) ?? [];
  const ms = Date.parse(minute + zone) + 1000 * Number(second) + Number(fraction.padEnd(3, "0").slice(0, 3));
  return ms >= 0 && ms < YEAR_10000_MS && new Date(`${minute}Z`).toISOString().startsWith(minute)
    ? ms
    : undefined;
}

/** What a record would state as a case under the current rules. */
export function caseIn(record: LedgerRecord): StatedCase | undefined {
  if (record.body.case !== "caseOpened") return undefined;
  const { leaves, ground } = record.body.value;
  const [, bureau, type = "", time = "", text = ""] = CASE.exec(ground) ?? [];
  const answerByMs = timeMs(time);
  if (answerByMs === undefined || Number(bureau) >= 2 ** 32) return undefined;
  return { bureau: Number(bureau), type: type.replace("-", "_"), answerByMs, text, leaves };
}
