// The founding file, whose digest is the ledger's ID.

import { blake3 } from "@noble/hashes/blake3.js";

import { afterKeyword, linesOf, parseDecimal, parseText, utf8 } from "./bytes";
import { malformed } from "./failure";
import { MEMBERS_TITLE, parseMemberList } from "./members";
import { checkDistinctNodes, parseNode } from "./node";
import type { LedgerNode } from "./node";
import { parseOrigin } from "./note";
import { isSuiteName } from "./suite";
import type { Trust } from "./trust";

const TITLE = "muniment/v1/founding";
const FOUNDERS_MAX = 16;

export interface Founding {
  /** The ledger, with epoch 0 alone. */
  readonly trust: Trust;
  readonly founders: readonly LedgerNode[];
}

export function parseFounding(bytes: Uint8Array): Founding {
  const [title, originLine = "", suiteLine, ...lines] = linesOf(parseText(bytes, "the founding file"));
  if (title !== TITLE) malformed("this is neither a roster nor a founding file");
  const [origin, suite] = [parseOrigin(originLine), afterKeyword(suiteLine, "suite")];
  if (!isSuiteName(suite)) malformed("the founding file has an unknown suite");
  if (lines[0]?.startsWith("rules ")) {
    const version = parseDecimal(afterKeyword(lines.shift(), "rules"), "the rules version", 255n);
    if (version < 2n) malformed("the founding file states a rules version below 2");
  }
  const count = Math.ceil(lines.length / 2);
  if (count > FOUNDERS_MAX) malformed(`the ledger has over ${FOUNDERS_MAX} founders`);
  const founders = Array.from({ length: count }, (_, at) => {
    const node = parseNode(lines[2 * at] ?? "", lines[2 * at + 1], { origin, suite });
    const isInOrder = node.member.bureau === at + 1 && node.member.nodeId === BigInt(at + 1);
    return isInOrder ? node : malformed(`founder ${at + 1} has another number or node id`);
  });
  checkDistinctNodes(founders);

  const faults = Math.floor((count - 1) / 3);
  const numbers = `epoch 0 from 0 q ${Math.ceil((count + faults + 1) / 2)} f ${faults}`;
  const text = [MEMBERS_TITLE, origin, numbers, ...founders.map(({ member }) => member.line)].join("\n");
  const newest = parseMemberList(utf8(`${text}\n`), suite);
  const trust = { origin, suite, ledgerId: blake3(bytes), epochs: [newest], newest, fileEpoch: 0n };
  return { trust, founders };
}
