// A form keeps only what its person has changed, so that it undoes nothing that a colleague has done.

import type { TypedEntry, TypedTerms } from "./values";

export function lines(text: string): string[] {
  return text
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean);
}

/** Those edits that differ from the values with which the form opened. */
export function realEdits<T extends object>(edits: Partial<T>, opened: T): Partial<T> {
  const differs = ([field, value]: [string, unknown]): boolean =>
    JSON.stringify(value) !== JSON.stringify(opened[field as keyof T]);

  return Object.fromEntries(Object.entries(edits).filter(differs)) as Partial<T>;
}

/** Repeats on the present list what the person added to the earlier one, and removed from it. */
function merge(edited: readonly string[], earlier: readonly string[], present: readonly string[]): string[] {
  const kept = present.filter((each) => edited.includes(each) || !earlier.includes(each));
  const added = edited.filter((each) => !earlier.includes(each) && !present.includes(each));

  return [...kept, ...added];
}

function mergeLines(edited: string, earlier: string, present: string): string {
  return earlier === present ? edited : merge(lines(edited), lines(earlier), lines(present)).join("\n");
}

/** Moves edits from the entry against which they were typed to the present one. */
export function movedEntry(
  edits: Partial<TypedEntry>,
  earlier: TypedEntry,
  present: TypedEntry,
): Partial<TypedEntry> {
  if (edits.items === undefined) return edits;
  return { ...edits, items: mergeLines(edits.items, earlier.items, present.items) };
}

/** As `movedEntry`, for terms. */
export function movedTerms(
  edits: Partial<TypedTerms>,
  earlier: TypedTerms,
  present: TypedTerms,
): Partial<TypedTerms> {
  const moved = { ...edits };

  if (edits.items && earlier.items && present.items) {
    moved.items = merge(edits.items, earlier.items, present.items);
  }
  if (edits.purposes) {
    // If two people have each removed some purposes, that must not allow any purpose.
    moved.purposes = mergeLines(edits.purposes, earlier.purposes, present.purposes) || present.purposes;
  }
  return moved;
}
