// A node, as a founding file or a join request describes it.

import { identifierFault } from "../names/identifier";
import { afterKeyword, parseBase64 } from "./bytes";
import { malformed } from "./failure";
import { parseMember } from "./members";
import type { Member } from "./members";
import type { Trust } from "./trust";

const CA_BYTES_MAX = 8192;
const VISIBLE = /^[!-~]{1,256}$/;
const TRUST_DOMAIN = /^[a-z0-9._-]{1,255}$/;
const ADDRESS = /^(?:[\w.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\]):([1-9][0-9]{0,4})$/;

export interface LedgerNode {
  readonly member: Member;
  readonly officialCode: string | undefined;
  readonly trustDomain: string;
  readonly addresses: readonly string[];
}

function isDerSequence(bytes: Uint8Array): boolean {
  const headers = [2, 3, 4].map((size) => {
    const length = bytes.length - size;
    const encoded =
      length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
    return encoded.length + 1 === size ? [0x30, ...encoded] : undefined;
  });
  return headers.some((header) => header?.every((byte, at) => bytes[at] === byte));
}

function parseContact(line: string | undefined): Pick<LedgerNode, "trustDomain" | "addresses"> {
  const words = afterKeyword(line, "contact").split(" ");
  const [trustDomain = "", peer = "", client = "", encoded = ""] = words;
  if (words.length !== 4) malformed("a contact does not have four values");
  if (!TRUST_DOMAIN.test(trustDomain)) malformed("a trust domain is not valid");
  const addresses = [peer, client];
  if (!addresses.every((address) => Number(ADDRESS.exec(address)?.[1]) <= 0xffff))
    malformed("an address is not host:port");
  const certificate = parseBase64(encoded, "a CA certificate");
  if (certificate.length > CA_BYTES_MAX || !isDerSequence(certificate))
    malformed(`a CA certificate is not one DER sequence of at most ${CA_BYTES_MAX} bytes`);
  return { trustDomain, addresses };
}

/** Parses the two lines of a founder. */
export function parseNode(
  line: string,
  contact: string | undefined,
  { origin, suite }: Pick<Trust, "origin" | "suite">,
): LedgerNode {
  const [number = "", code = "", region = "", official = "", ...rest] = line.split(" ");
  const member = parseMember([number, code, ...rest].join(" "), origin, suite);
  if (!VISIBLE.test(region)) malformed(`the region of ${code} is not valid`);
  const isOfficial = VISIBLE.test(official) && !official.startsWith("bureau:") && !identifierFault(official);
  if (official !== "-" && !isOfficial) malformed(`the official code of ${code} is not valid`);
  return { member, officialCode: isOfficial ? official : undefined, ...parseContact(contact) };
}

export function checkDistinctNodes(nodes: readonly LedgerNode[]): void {
  const values = {
    "an official code": nodes.flatMap((node) => node.officialCode ?? []),
    "a trust domain": nodes.map((node) => node.trustDomain),
    "an address": nodes.flatMap((node) => node.addresses),
  };
  for (const [name, all] of Object.entries(values)) {
    if (new Set(all).size < all.length) malformed(`${name} appears twice`);
  }
}
