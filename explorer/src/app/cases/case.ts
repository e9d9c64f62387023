// Replies and cases, as the local program decides them (docs/findings.md).

import { callLocal, notFoundIsEmpty } from "../data/api";
import type { Case, CaseMark, Cases, Closing } from "../generated/json";

/** Most urgent first. */
export const CASE_STATES = ["overdue", "open", "answered", "closed"] as const;

/** A case in one line. A finding has its case as it stands for that one record, and so lacks the rest. */
export interface CaseSummary extends CaseMark {
  readonly isPrivate?: boolean;
  readonly isAnsweredLate?: boolean;
  readonly effect?: Pick<Case, "void_for"> & Pick<Closing, "decides" | "replaced">;
}

export function summaryOf({ leaf, state, closing, bureau, void_for, answered_late }: Case): CaseSummary {
  return {
    leaf,
    state,
    outcome: closing?.outcome ?? null,
    only_a_claim: closing?.only_a_claim ?? null,
    isPrivate: bureau === null,
    isAnsweredLate: answered_late,
    ...(closing && { effect: { void_for, decides: closing.decides, replaced: closing.replaced } }),
  };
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
