// The trust file: the ledger and the keys that a verifier trusts.

import { hexToBytes } from "@noble/hashes/utils.js";

import { fromUtf8, parseHash, utf8 } from "./bytes";
import { attempt, inStep, malformed, undecidable } from "./failure";
import type { Result } from "./failure";
import { JsonObject, parseExactJson } from "./json";
import type { Json } from "./json";
import { checkMemberCount, MEMBERS_TITLE, parseMemberList } from "./members";
import type { MemberList } from "./members";
import { parseOrigin } from "./note";
import { isSuiteName } from "./suite";
import type { SuiteName } from "./suite";

export const TRUST_BYTES_MAX = 16 * 1024 * 1024;
const FORMAT = "muniment/v1/trust";

export interface Trust {
  readonly origin: string;
  readonly suite: SuiteName;
  readonly ledgerId: Uint8Array;
  /** Consecutive and ascending: those of the file, then those that handovers proved. */
  readonly epochs: readonly MemberList[];
  /** The last of `epochs`. */
  readonly newest: MemberList;
  /** The newest epoch of the file itself. */
  readonly fileEpoch: bigint;
}

const fieldsOf = (value: unknown): Record<string, unknown> => (value ?? {}) as Record<string, unknown>;
const elementsOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);

function isListOf(value: unknown, words: readonly string[]): boolean {
  const list = elementsOf(value);
  return list.length === words.length && words.every((word, i) => list[i] === word);
}

/** Another format is undecidable, whatever else the file contains. */
function checkFormat(text: string): void {
  let file: unknown;
  try {
    file = JSON.parse(text);
  } catch {
    malformed("the trust file is not JSON");
  }
  const { format, suite, bureaus_recomputed: recomputed, epochs } = fieldsOf(file);
  if (typeof format === "string" && format !== FORMAT) {
    undecidable(`the trust file has the unknown format "${format.slice(0, 80)}": use a newer verifier`);
  }
  if (typeof suite === "string" && !isSuiteName(suite)) {
    undecidable(`the trust file has the unknown suite "${suite.slice(0, 80)}": use a newer verifier`);
  }
  if (isListOf(recomputed, ["root", "index", "members"])) {
    undecidable("the trust file has the earlier format 8001: `muniment verify` says how to read it");
  }
  for (const epoch of elementsOf(epochs)) checkMemberCount(elementsOf(fieldsOf(epoch).members).length);
}

/** A member as its line in a member list. */
function memberLine(value: Json, suite: SuiteName): string {
  const names = ["bureau", "code", "node_id", "cosigning_key", "admission_key", "log_key"] as const;
  const member = new JsonObject(value, "a member", suite === "sha256" ? names : names.slice(0, -1));
  const line = [
    member.number("bureau"),
    member.string("code"),
    member.number("node_id"),
    member.string("cosigning_key"),
    member.string("admission_key"),
    suite === "sha256" ? member.string("log_key") : "-",
  ].join(" ");
  return line.includes("\n") ? malformed("a value of a member contains a line feed") : line;
}

/** Rebuilds the epoch's text, since its digest and its rules are those of the text. */
function parseEpoch(value: Json, origin: string, suite: SuiteName): MemberList {
  const epoch = new JsonObject(value, "an epoch", ["epoch", "from", "q", "f", "last", "members"]);
  const members = epoch.array("members");
  const numbers = (["epoch", "from", "q", "f"] as const).map((name) => `${name} ${epoch.number(name)}`);
  const lines = [
    MEMBERS_TITLE,
    origin,
    numbers.join(" "),
    ...members.map((member) => memberLine(member, suite)),
  ];
  const list = parseMemberList(utf8(`${lines.join("\n")}\n`), suite);
  if (epoch.optional("last") === null) return list;
  const last = new JsonObject(epoch.optional("last"), "a last checkpoint", ["size", "root"]);
  return {
    ...list,
    last: { size: last.number("size"), root: parseHash(last.string("root"), "a last root") },
  };
}

function checkSuccession(epochs: readonly MemberList[]): void {
  for (const [i, { epoch, from, last }] of epochs.entries()) {
    const next = epochs[i + 1];
    if (next && (next.epoch !== epoch + 1n || next.from <= from)) {
      malformed(`epoch ${next.epoch} does not follow epoch ${epoch}`);
    }
    if (last && !(next && from <= last.size && last.size < next.from)) {
      malformed(`the last checkpoint of epoch ${epoch} is not within an epoch that has ended`);
    }
  }
}

function parse(bytes: Uint8Array): Trust {
  if (bytes.length > TRUST_BYTES_MAX) malformed(`the trust file has over ${TRUST_BYTES_MAX} bytes`);
  const text = fromUtf8(bytes) ?? malformed("the trust file is not UTF-8");
  checkFormat(text);
  const names = ["format", "origin", "suite", "ledger_id", "bureaus_recomputed", "epochs"] as const;
  const file = new JsonObject(parseExactJson(text), "the trust file", names);
  const [suite, ledgerId] = [file.string("suite"), file.string("ledger_id")];
  if (file.string("format") !== FORMAT || !isSuiteName(suite)) malformed("this is not a trust file");
  if (!/^[0-9a-f]{64}$/.test(ledgerId)) malformed('"ledger_id" is not 64 lower-case hexadecimal digits');
  if (!isListOf(file.array("bureaus_recomputed"), ["root", "members"])) {
    malformed('"bureaus_recomputed" is not ["root", "members"]');
  }
  const origin = parseOrigin(file.string("origin"));
  const epochs = file.array("epochs").map((epoch) => parseEpoch(epoch, origin, suite));
  const newest = epochs.at(-1) ?? malformed("the trust file has no epoch");
  checkSuccession(epochs);
  return { origin, suite, ledgerId: hexToBytes(ledgerId), epochs, newest, fileEpoch: newest.epoch };
}

/** Parses the exact bytes of a trust file. For a file that a user supplies, call `readTrustFile`. */
export function parseTrust(bytes: Uint8Array): Result<Trust> {
  return attempt(() => inStep("trust", () => parse(bytes)));
}

/** A bureau's code, from the newest epoch in which it has a member. */
export function bureauCode(trust: Trust, bureau: number): string | undefined {
  return trust.epochs.flatMap((list) => list.members).findLast((member) => member.bureau === bureau)?.code;
}
