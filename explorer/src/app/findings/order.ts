// The orders of lists. Each takes findings that ascend by time.

import type { ListedFinding } from "../generated/json";

/** The local program limits each such group separately, so that a flood in one cuts no other. */
export function groupOf({ state, type, bureau, claimant, returns_to }: ListedFinding): string {
  return [state, type, bureau, claimant, returns_to !== null].join();
}

/** The latest of each group, then the second latest of each, and so on. */
function inTurn(findings: readonly ListedFinding[]): ListedFinding[] {
  const counts = new Map<string, number>();
  const turns: ListedFinding[][] = [];

  for (const finding of [...findings].reverse()) {
    const group = groupOf(finding);
    const turn = counts.get(group) ?? 0;

    counts.set(group, turn + 1);
    (turns[turn] ??= []).push(finding);
  }
  return turns.flat();
}

/** Those that both sides' records show come first, and then the oldest. */
function byAge(findings: readonly ListedFinding[]): ListedFinding[] {
  const rank = ({ source }: ListedFinding): number => (source === "both" ? 0 : 1);

  return [...findings].sort(
    (one, other) => rank(one) - rank(other) || one.noticed_at_ms - other.noticed_at_ms,
  );
}

export const ORDERS = { inTurn, byAge };
