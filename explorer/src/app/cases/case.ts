// Replies and cases, as the local program decides them (docs/findings.md).

import { callLocal, notFoundIsEmpty } from "../data/api";
import type { Case, CaseMark, Cases } from "../generated/json";

/** Most urgent first. */
export const CASE_STATES = ["overdue", "open", "answered", "closed"] as const;

/** What a finding says about its latest case. */
export interface CaseSummary extends CaseMark {
  /** A finding's own case never is. */
  readonly isPrivate?: boolean;
}

export function summaryOf({ leaf, state, closing, bureau }: Case): CaseSummary {
  return {
    leaf,
    state,
    outcome: closing?.outcome ?? null,
    only_a_claim: closing?.only_a_claim ?? null,
    isPrivate: bureau === null,
  };
}

export function needsAnswer({ state, confidential }: Case): boolean {
  return !confidential && (state === "open" || state === "overdue");
}

/** The most urgent state first. Within a state, the latest case is first. */
export function byUrgency(cases: readonly Case[]): Case[] {
  return CASE_STATES.flatMap((state) => cases.filter((each) => each.state === state).reverse());
}

/** The cases against one bureau, or all. */
export function readCases(
  bureau: number | undefined,
  unproven: boolean,
  signal: AbortSignal,
): Promise<Cases> {
  return callLocal<Cases>("cases", { bureau, unproven }, signal).catch(notFoundIsEmpty);
}
