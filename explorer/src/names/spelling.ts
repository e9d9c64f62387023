// The one spelling of typed text, as in the importer and the command line (docs/reference/rules.md).

import { identifierFault } from "./identifier";

const PADDING = /^[\p{White_Space}\u200b\ufeff]+|[\p{White_Space}\u200b\ufeff]+$/gu;
const RESERVED_IN_PART = /[\p{White_Space}\p{Cc}%/]/gu;
const RESERVED_IN_VALUE = /[\p{White_Space}\p{Cc}]|%(?![0-9A-Fa-f]{2})/gu;
/** A piece ends with an escape, so that an accent after it cannot combine with its last digit. */
const PIECE = /.*?(?:%[0-9A-Fa-f]{2}|$)/gsu;

/** A plain value, such as an ID: trimmed, with plain spaces, in Unicode normal form C. */
export function spellText(raw: string): string {
  return normalise(raw.replace(PADDING, ""));
}

function normalise(raw: string): string {
  return raw.replace(/\p{Zs}/gu, " ").normalize("NFC");
}

function escapePart(part: string): string {
  return part.replace(RESERVED_IN_PART, encodeURIComponent);
}

/** One part of an identifier's value, as the importer spells a log's field. */
export function spellPart(raw: string): string {
  return escapePart(spellText(raw));
}

function withValue(raw: string, spell: (value: string) => string): string {
  const colon = raw.indexOf(":");
  return colon < 0 ? raw : `${spellText(raw.slice(0, colon))}:${spell(raw.slice(colon + 1))}`;
}

/** A whole `scheme:value`, with its slashes and existing escapes. `identifierFault` says whether it is valid. */
export function spellIdentifier(raw: string): string {
  return withValue(raw, (value) =>
    value.replace(PADDING, "").replace(PIECE, normalise).replace(RESERVED_IN_VALUE, encodeURIComponent),
  );
}

/** The identifiers that a search for a typed name must ask for. None if no record can have the name. */
export function spellings(raw: string): string[] {
  const first = spellIdentifier(raw);
  if (identifierFault(first) === "noValue") return [];
  const all = new Set([first, withValue(raw, spellPart), raw, withValue(raw, escapePart)]);
  return [...all].filter((name) => identifierFault(name) === undefined);
}
