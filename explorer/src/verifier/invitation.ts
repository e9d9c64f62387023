// An invitation: a signed join request, and the numbers that the ledger gave its node.

import { afterKeyword, linesOf, parseBase64, parseDecimal, parseText, utf8 } from "./bytes";
import { isSigned } from "./ed25519";
import { malformed } from "./failure";
import { checkDistinctNodes, parseNode } from "./node";
import type { LedgerNode } from "./node";
import type { Trust } from "./trust";

const BYTES_MAX = 16_384;
const NUMBERS = /^bureau (\d+) node (\d+) replaces (-|[1-9]\d*)$/;

export function parseInvitation(bytes: Uint8Array, ledger: Pick<Trust, "origin" | "suite">): LedgerNode {
  if (bytes.length > BYTES_MAX) malformed(`an invitation has over ${BYTES_MAX} bytes`);
  const [title, numbers = "", ...request] = linesOf(parseText(bytes, "an invitation"));
  const [requestTitle, origin, suite, values = "", contact, signature] = request;
  if (title !== "muniment/v1/invitation" || requestTitle !== "muniment/v1/join" || request.length !== 6)
    malformed("an invitation does not have its titles and eight lines");
  if (origin !== ledger.origin || suite !== `suite ${ledger.suite}`)
    malformed("an invitation is for another origin or suite");
  const [, bureau = "", nodeId = "", replaces = ""] =
    NUMBERS.exec(numbers) ?? malformed("an invitation does not have its numbers");
  if (replaces !== "-") parseDecimal(replaces, "the replaced node");

  const words = values.split(" ");
  const node = parseNode(
    [bureau, ...words.slice(0, 3), nodeId, ...words.slice(3)].join(" "),
    contact,
    ledger,
  );
  checkDistinctNodes([node]);
  const signed = utf8(`${request.slice(0, 5).join("\n")}\n`);
  const given = parseBase64(afterKeyword(signature, "signature"), "a join request's signature");
  if (!isSigned(node.member.admissionKey, signed, given))
    malformed(`the join request of node ${nodeId} does not have a valid signature`);
  return node;
}
