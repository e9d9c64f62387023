// A roster: all member lists of a ledger, proven from its founding file.

import { afterKeyword, equal, fromUtf8, linesOf, parseBase64, parseDecimal, utf8 } from "./bytes";
import { parseCheckpoint } from "./checkpoint";
import { checkLedger, follow } from "./epochs";
import type { Handover } from "./epochs";
import { attempt, malformed, Refusal, tampered } from "./failure";
import type { Result } from "./failure";
import { parseFounding } from "./founding";
import { parseInvitation } from "./invitation";
import { trimmed, withLineFeeds } from "./mailed";
import type { MemberList } from "./members";
import type { LedgerNode } from "./node";
import type { Trust } from "./trust";

export const ROSTER_BYTES_MAX = 4 * 1024 * 1024;
const ROSTER_TITLE = "muniment/v1/roster";

export interface Roster {
  /** All epochs. They count only if `ledgerId` is one that the user trusts. */
  readonly trust: Trust;
  readonly founders: readonly LedgerNode[];
  readonly handovers: readonly Handover[];
}

/** The text without blank lines and white space around lines. */
function tidied(bytes: Uint8Array): string {
  const text = fromUtf8(withLineFeeds(bytes)) ?? malformed("the roster is not UTF-8");
  const lines = text.match(/[^\t\n\f ][^\n]*/g) ?? [];
  return lines.map((line) => `${fromUtf8(trimmed(utf8(line))) ?? ""}\n`).join("");
}

/** Any fault of a handover's line or checkpoint, even a later format, leaves the next epoch unproven. */
function inHandover<T>(checks: () => T): T {
  try {
    return checks();
  } catch (error) {
    if (error instanceof Refusal) tampered(error.message);
    throw error;
  }
}

function parseHandoverLine(values: string): Handover {
  const [members = "", note = "", ...rest] = values.split(" ");
  if (rest.length > 0) malformed("a handover has over two values");
  return {
    members: parseBase64(members, "a handover's member list"),
    checkpoint: parseCheckpoint(parseBase64(note, "a handover's checkpoint")),
  };
}

/** Only a member list of a later format, or with too many members, makes a handover undecidable. */
function followOne(trust: Trust, handover: Handover): Trust {
  const { checkpoint } = handover;
  const next = trust.newest.epoch + 1n;
  if (checkpoint.epoch < next) tampered("the handovers do not ascend");
  if (checkpoint.epoch > next) tampered(`the handover to epoch ${next} is missing`);
  inHandover(() => {
    checkLedger(checkpoint, trust);
  });

  return follow(trust, [handover]);
}

/** Checks that a list's members are known nodes. `owners` has the bureau of each earlier trust domain. */
function checkInvited(
  { members }: MemberList,
  nodes: ReadonlyMap<bigint, LedgerNode>,
  owners: Map<string, number>,
): void {
  const domains = members.map(({ nodeId, bureau, line }) => {
    const node = nodes.get(nodeId);
    if (node?.member.line !== line) tampered(`node ${nodeId} has no invitation with its keys`);
    if ((owners.get(node.trustDomain) ?? bureau) !== bureau)
      tampered(`node ${nodeId} has the trust domain of another bureau`);
    return [node.trustDomain, bureau] as const;
  });
  for (const [domain, bureau] of domains) owners.set(domain, bureau);
}

function parse(bytes: Uint8Array): Roster {
  if (bytes.length > ROSTER_BYTES_MAX) malformed(`the roster has over ${ROSTER_BYTES_MAX} bytes`);
  const text = tidied(bytes);
  if (!text.startsWith(`${ROSTER_TITLE}\n`)) return { ...parseFounding(utf8(text)), handovers: [] };
  const lines = linesOf(text);
  let at = 1;
  const next = (keyword: string): string => afterKeyword(lines[at++], keyword);

  const founding = parseFounding(parseBase64(next("founding"), "the founding file"));
  const invited: LedgerNode[] = [];
  while (lines[at]?.startsWith("invitation "))
    invited.push(parseInvitation(parseBase64(next("invitation"), "an invitation"), founding.trust));
  const nodes = new Map([...invited, ...founding.founders].map((node) => [node.member.nodeId, node]));

  let { trust } = founding;
  const [handovers, owners] = [[] as Handover[], new Map<string, number>()];
  checkInvited(trust.newest, nodes, owners);
  while (lines[at]?.startsWith("handover ")) {
    const handover = inHandover(() => parseHandoverLine(next("handover")));
    trust = followOne(trust, handover);
    checkInvited(trust.newest, nodes, owners);
    handovers.push(handover);
  }

  const behind = trust.newest.epoch - parseDecimal(next("completed"), "the completed epoch");
  if (behind < 0n || behind > 1n) malformed("the completed epoch is not the last or the one before");
  if (at < lines.length) malformed('a line follows "completed"');
  return { trust, founders: founding.founders, handovers };
}

/** Verifies a roster, or a founding file as the roster of epoch 0. */
export function readRoster(bytes: Uint8Array): Result<Roster> {
  return attempt(() => parse(bytes));
}

/** Whether `longer` has the founding file of `shorter`, and begins with all its member lists. */
export function extendsRoster(longer: Roster, shorter: Roster): boolean {
  const isShared = ({ digest }: MemberList, at: number): boolean => {
    const list = longer.trust.epochs[at];
    return list !== undefined && equal(list.digest, digest);
  };
  return equal(longer.trust.ledgerId, shorter.trust.ledgerId) && shorter.trust.epochs.every(isShared);
}
