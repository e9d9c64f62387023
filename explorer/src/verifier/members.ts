// The member list of one epoch.

import {
  ascends,
  concat,
  linesOf,
  parseBase64,
  parseDecimal,
  parseText,
  toHex,
  U32_MAX,
  utf8,
} from "./bytes";
import { isAcceptableKey } from "./ed25519";
import { malformed, undecidable } from "./failure";
import { parseOrigin, parseVerifierKey } from "./note";
import type { VerifierKey } from "./note";
import { SUITES } from "./suite";
import type { SuiteName } from "./suite";
import { TREE_SIZE_MAX } from "./tree";
import type { TreeHead } from "./tree";

export const MEMBERS_TITLE = "muniment/v1/members";
const MEMBERS_MAX = 32;

const LOG_KEY_TYPE = Uint8Array.of(0x01);
const C2SP_COSIGNING_TYPE = Uint8Array.of(0x04);
const OWN_COSIGNING_TYPE = concat(Uint8Array.of(0xff), utf8("muniment/v1/cosignature"));

export interface Member {
  /** As in a member list. */
  readonly line: string;
  /** The bureau's number, as in a stub's `submitter`. */
  readonly bureau: number;
  readonly code: string;
  readonly nodeId: bigint;
  readonly cosigningKey: VerifierKey;
  readonly admissionKey: Uint8Array;
  /** Only in sha256 ledgers. */
  readonly logKey: VerifierKey | undefined;
}

export interface MemberList {
  readonly origin: string;
  readonly epoch: bigint;
  /** The tree size at which the epoch begins. */
  readonly from: bigint;
  /** How many bureaus must sign: q. */
  readonly quorum: number;
  /** How many dishonest bureaus are tolerated: f. */
  readonly faults: number;
  /** Ascending by bureau. */
  readonly members: readonly Member[];
  readonly digest: Uint8Array;
  /** The epoch's last checkpoint, if the trust file has it. */
  readonly last?: TreeHead;
}

export function parseMember(line: string, origin: string, suite: SuiteName): Member {
  const words = line.split(" ");
  const [bureau = "", code = "", node = "", cosigning = "", admission = "", log = ""] = words;
  if (words.length !== 6) malformed("a member does not have six values");
  if (!/^[a-z0-9.-]{1,64}$/.test(code)) malformed("a bureau's code is not valid");
  const isC2sp = suite === "sha256";
  if (!isC2sp && log !== "-") malformed(`${code} has a log key in a ${suite} ledger`);
  const member = {
    line,
    bureau: Number(parseDecimal(bureau, `the number of ${code}`, U32_MAX)),
    code,
    nodeId: parseDecimal(node, `the node id of ${code}`),
    cosigningKey: parseVerifierKey(
      cosigning,
      `${origin}/${code}`,
      isC2sp ? C2SP_COSIGNING_TYPE : OWN_COSIGNING_TYPE,
    ),
    admissionKey: parseBase64(admission, `the admission key of ${code}`),
    logKey: isC2sp ? parseVerifierKey(log, origin, LOG_KEY_TYPE) : undefined,
  };
  if (member.bureau === 0 || member.nodeId === 0n) malformed(`the number or node id of ${code} is 0`);
  if (!isAcceptableKey(member.admissionKey))
    malformed(`the admission key of ${code} is not an acceptable Ed25519 key`);
  return member;
}

function checkDistinct(members: readonly Member[]): void {
  const properties: Record<string, (member: Member) => unknown> = {
    code: (member) => member.code,
    "node id": (member) => member.nodeId,
    "cosigning key": (member) => toHex(member.cosigningKey.publicKey),
    "admission key": (member) => toHex(member.admissionKey),
    // All log keys have one name, so equal keys have equal ids.
    "log key id": (member) => member.logKey?.label ?? member,
  };
  for (const [name, property] of Object.entries(properties)) {
    if (new Set(members.map(property)).size < members.length) malformed(`two members have the same ${name}`);
  }
}

export function checkMemberCount(count: number): void {
  if (count > MEMBERS_MAX) undecidable(`an epoch has over ${MEMBERS_MAX} members: use a newer verifier`);
}

export function parseMemberList(bytes: Uint8Array, suite: SuiteName): MemberList {
  const [title = "", originLine = "", numbers = "", ...lines] = linesOf(parseText(bytes, "the member list"));
  if (title !== MEMBERS_TITLE) {
    const isLater = title.startsWith("muniment/") && title.endsWith("/members");
    if (isLater) undecidable("the member list is of a later format: use a newer verifier");
    malformed("the member list has no title");
  }
  checkMemberCount(lines.length);
  const origin = parseOrigin(originLine);
  const [, epoch = "", from = "", q = "", f = ""] =
    /^epoch (\d+) from (\d+) q (\d+) f (\d+)$/.exec(numbers) ?? [];
  const list = {
    origin,
    epoch: parseDecimal(epoch, "the epoch"),
    from: parseDecimal(from, "the epoch's first size", TREE_SIZE_MAX),
    quorum: Number(parseDecimal(q, "q", U32_MAX)),
    faults: Number(parseDecimal(f, "f", U32_MAX)),
    members: lines.map((line) => parseMember(line, origin, suite)),
    digest: SUITES[suite].hash(bytes),
  };
  const n = lines.length;
  if (n === 0) malformed(`epoch ${epoch} has no members`);
  if ((list.epoch === 0n) !== (list.from === 0n)) malformed(`epoch ${epoch} cannot begin at size ${from}`);
  if (list.faults !== Math.floor((n - 1) / 3) || list.quorum > n || 2 * list.quorum < n + list.faults + 1) {
    malformed(`q ${q} and f ${f} do not fit ${n} members`);
  }
  if (!ascends(list.members.map((member) => member.bureau))) malformed("the members do not ascend by bureau");
  checkDistinct(list.members);
  return list;
}
