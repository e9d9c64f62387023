// The known names that resemble a typed one.

import { spellText } from "./spelling";

const SUGGESTIONS_MAX = 3;

export interface KnownName {
  readonly name: string;
  /** What people read. It may be empty. */
  readonly title: string;
}

/** An identifier's value as people would type it. */
function plainValue(name: string): string {
  const value = name.slice(name.indexOf(":") + 1);
  try {
    return decodeURIComponent(value);
  } catch {
    return value;
  }
}

/** The Levenshtein distance. */
function distance(one: readonly string[], other: readonly string[]): number {
  let row = other.map((_, at) => at + 1);
  one.forEach((character, index) => {
    let [diagonal, left] = [index, index + 1];
    row = row.map((above, at) => {
      left = Math.min(above + 1, left + 1, diagonal + (character === other[at] ? 0 : 1));
      diagonal = above;
      return left;
    });
  });
  return row.at(-1) ?? one.length;
}

/** The distance of two texts, if the typed one is a part of the other or at most a third is mistyped. */
function gap(typed: string, known: string): number {
  const [one, other] = [spellText(typed).toLowerCase(), spellText(known).toLowerCase()];
  if (one === "" || other === "") return Infinity;
  const edits = distance(Array.from(one), Array.from(other));
  return other.includes(one) || edits <= Math.ceil(one.length / 3) ? edits : Infinity;
}

/** Closest first, by name or title. Schemes, escapes and letter case make no difference. */
export function closest(typed: string, known: readonly KnownName[]): KnownName[] {
  const value = plainValue(typed);
  return known
    .map((each) => ({ each, edits: Math.min(gap(value, plainValue(each.name)), gap(value, each.title)) }))
    .filter(({ edits }) => edits < Infinity)
    .sort((one, other) => one.edits - other.edits)
    .slice(0, SUGGESTIONS_MAX)
    .map(({ each }) => each);
}
