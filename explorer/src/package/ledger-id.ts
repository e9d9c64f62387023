// A ledger ID as a person types or pastes it.

import { hexToBytes } from "@noble/hashes/utils.js";

const LEDGER_ID_DIGITS = 64;

export type TypedId =
  | { readonly case: "complete"; readonly id: Uint8Array }
  | { readonly case: "wrongLength"; readonly digits: number }
  | { readonly case: "notDigit"; readonly character: string };

/** Ignores white space, invisible characters, letter case and the width of characters. */
export function readLedgerId(typed: string): TypedId {
  const text = typed.normalize("NFKC").replace(/[\s\p{Cf}]/gu, "");
  const character = /[^0-9A-Fa-f]/u.exec(text)?.[0];
  if (character !== undefined) return { case: "notDigit", character };
  if (text.length !== LEDGER_ID_DIGITS) return { case: "wrongLength", digits: text.length };
  return { case: "complete", id: hexToBytes(text) };
}
