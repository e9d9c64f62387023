// Findings and their totals, as the local program decides them (docs/findings.md).

import type { CaseSummary } from "../cases/case";

const USE_TYPES = ["outside_grant", "attempt", "over_quota", "withdrawn"] as const;
export const FINDING_TYPES = [...USE_TYPES, "missing", "differs", "form"] as const;
export type FindingType = (typeof FINDING_TYPES)[number];

export const STATES = ["open", "answered", "established", "cleared"] as const;
export type State = (typeof STATES)[number];

export const CLEARING_REASONS = ["corrected", "covered_afterwards", "dismissed"] as const;
export type ClearingReason = (typeof CLEARING_REASONS)[number];
type Reason = ClearingReason | "upheld" | "accepted" | "partly_upheld" | "explained" | "denied";

/** The grantor's or issuer's record that covered a use afterwards. */
interface LatePaperwork {
  readonly leaf: number;
  readonly bureau: number;
  readonly delay_ms: number;
}

export interface Finding {
  readonly leaf: number;
  readonly type: FindingType;
  readonly state: State;
  /** `null` while it is open. */
  readonly reason: Reason | null;
  /** Whose records show it: the concerned bureau's, another's, or both sides'. */
  readonly source: "own" | "other" | "both";
  /** The party's name that it concerns. Empty for `form`. */
  readonly name: string;
  /** Whom it concerns. `null` if the name has no owner. */
  readonly bureau: number | null;
  /** `null` if no known bureau made it. A withdrawal may rest on the records of another name, `claimed_as`. */
  readonly claimant: number | null;
  readonly claimed_as: string | null;
  /** The other bureau whose data or licence was used. */
  readonly data_of: number | null;
  readonly late_paperwork: LatePaperwork | null;
  readonly awaits_reply: boolean;
  /** The reply that counts. */
  readonly reply: { readonly leaf: number; readonly text: string } | null;
  /** Whether a record that is withheld from the reader may be a reply. */
  readonly reply_withheld: boolean;
  /** Whether such a record could give it another state. */
  readonly state_uncertain: boolean;
  /** The record that changed it after it was decided, and the decider who has yet to look again. */
  readonly changed_by: number | null;
  readonly returns_to: number | null;
  /** The other side's report, if the finding in that one counts for both. */
  readonly duplicate_of: number | null;
  /** Whether this only marks a day from which a corrected time has moved it. */
  readonly moved: boolean;
  /** The case that decided it, or else the latest case about it. */
  readonly case: CaseSummary | null;
  /** The other side's report of the same exchange. */
  readonly other_leaf: number | null;
  readonly flags: readonly string[];
  readonly not_rechecked: boolean;
  readonly occurred_at_ms: number;
  readonly noticed_at_ms: number;
  readonly accepted_at_ms: number;
}

export interface ListedFinding extends Finding {
  readonly submitter: number;
  readonly exchange: string;
  readonly provider: string;
  /** The data set or the licence, if there is one. */
  readonly what: string;
}

/** The counts that say how a bureau reports. */
export const REPORT_COUNTS = [
  "reports",
  "historic",
  "long_spans",
  "corrected_times",
  "not_rechecked",
  "with_itself",
] as const;

export interface BureauReporting extends Readonly<Record<(typeof REPORT_COUNTS)[number] | "form", number>> {
  readonly bureau: number;
}

/** The findings of one type between two bureaus. */
export interface PairStates extends Readonly<Record<State | ClearingReason, number>> {
  readonly type: FindingType;
  readonly bureau: number | null;
  /** Whose data was used, or whose report lacks a matching one. */
  readonly other: number | null;
  readonly first_ms: number;
  readonly last_ms: number;
  readonly state_uncertain: boolean;
}

export interface LateBureau {
  readonly bureau: number;
  readonly findings: number;
  readonly delay_max_ms: number;
}

export const USE_COUNTS = [
  "served_established",
  "served_claimed",
  "refused_established",
  "refused_claimed",
] as const;
export const PILOT_MEASURES = [
  "exchanges",
  "both_reported",
  ...USE_COUNTS,
  "findings",
  "findings_answered",
] as const;
export const PILOT_COUNTS = [...PILOT_MEASURES, "not_due"] as const;

/** The figures of all bureaus together. */
export type Pilot = Readonly<Record<(typeof PILOT_COUNTS)[number], number>>;

export interface PilotDay {
  /** Such as `2026-12-16`, in the local program's zone. */
  readonly day: string;
  readonly pilot: Pilot;
}

/** What each report has for a period. */
export interface FindingTotals {
  /** Ascending by bureau. */
  readonly facts: readonly BureauReporting[];
  readonly states: readonly PairStates[];
  readonly late_paperwork: readonly LateBureau[];
  readonly reader: { readonly bureau: number | null; readonly reads_all: boolean };
  /** It covers the whole pilot only for a reader of all records, and is shown to no other. */
  readonly pilot: Pilot;
}

export function isAboutUse({ type }: { type: FindingType }): boolean {
  return USE_TYPES.some((each) => each === type);
}

export function isUndecided({ state }: Finding): boolean {
  return state === "open" || state === "answered";
}

/** A use that both sides' reports show is counted and shown once. */
export function isCounted({ duplicate_of }: Finding): boolean {
  return duplicate_of === null;
}

export function sumOf(days: readonly PilotDay[]): Pilot {
  return Object.fromEntries(
    PILOT_COUNTS.map((name) => [name, days.reduce((sum, { pilot }) => sum + pilot[name], 0)]),
  ) as Pilot;
}
