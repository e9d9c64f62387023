// Replies and cases, as the local program decides them (docs/findings.md).

import { callLocal, notFoundIsEmpty } from "../data/api";
import type { FindingType } from "../findings/finding";
import type { Basis } from "../reports/report";

/** Most urgent first. */
export const CASE_STATES = ["overdue", "open", "answered", "closed"] as const;
export type CaseState = (typeof CASE_STATES)[number];

export interface Reply {
  readonly leaf: number;
  readonly bureau: number;
  readonly answer: "accepted" | "explained" | "denied";
  readonly type: FindingType;
  readonly text: string;
  /** Whether it answers any claim of its type in a submitter's records. A given record need not have one. */
  readonly for_all: boolean;
  readonly accepted_at_ms: number;
}

interface Decision {
  readonly outcome: "upheld" | "partly_upheld" | "dismissed";
  /** Why it decides nothing, and is only the supervisor's claim. */
  readonly only_a_claim: "party" | "lost_role" | "confidential" | null;
}

export interface Closing extends Decision {
  readonly leaf: number;
  readonly text: string;
  readonly accepted_at_ms: number;
}

/** What a finding says about its latest case. */
export interface CaseSummary {
  readonly leaf: number;
  readonly state: CaseState;
  readonly outcome: Decision["outcome"] | null;
  readonly only_a_claim: Decision["only_a_claim"];
  /** A finding's own case never is. */
  readonly isPrivate?: boolean;
}

export interface Case {
  readonly leaf: number;
  readonly supervisor: number;
  /** The accused. `null` for a private case, which counts against nobody. */
  readonly bureau: number | null;
  readonly type: FindingType | null;
  readonly leaves: readonly number[];
  readonly ground: string;
  readonly opened_at_ms: number;
  /** The deadline of the accused, and that of the supervisor. */
  readonly answer_by_ms: number | null;
  readonly due_ms: number | null;
  readonly confidential: boolean;
  readonly state: CaseState;
  readonly replies: readonly Reply[];
  readonly closing: Closing | null;
}

export interface Cases {
  readonly basis: Basis;
  /** Ascending by leaf. */
  readonly cases: readonly Case[];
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
