// The news about a bureau's grants, by grant. Home counts these rows, and the inbox lists them.

import type { GrantAtRisk, GrantChange } from "../generated/json";

/** All that is said about one grant. */
export type GrantNews<T> = readonly [T, ...T[]];

/** In the order of each grant's first item. */
function byGrant<T>(items: readonly T[], grantOf: (item: T) => number): GrantNews<T>[] {
  const rows = new Map<number, [T, ...T[]]>();
  for (const item of items) {
    const row = rows.get(grantOf(item));
    if (row) row.push(item);
    else rows.set(grantOf(item), [item]);
  }
  return [...rows.values()];
}

/** The latest first. Grants that are merely new come last, because nobody has to stop anything for them. */
export function changedGrants(changes: readonly GrantChange[]): GrantNews<GrantChange>[] {
  const rank = (row: GrantNews<GrantChange>): number =>
    Number(row.every(({ event }) => event.action === "granted"));

  return byGrant([...changes].reverse(), ({ grant }) => grant).sort((one, other) => rank(one) - rank(other));
}

export function grantsAtRisk(risks: readonly GrantAtRisk[]): GrantNews<GrantAtRisk>[] {
  return byGrant(risks, ({ leaf }) => leaf);
}
