// Findings and their totals, as the local program decides them (docs/findings.md).

import type { Finding, FindingType, FindingsReport, Pilot, PilotDay } from "../generated/json";

export const USE_TYPES = ["outside_grant", "attempt", "over_quota", "withdrawn"] as const;
export const FINDING_TYPES = [...USE_TYPES, "missing", "differs", "form"] as const;

export const STATES = ["open", "answered", "established", "cleared"] as const;

export const CLEARING_REASONS = ["corrected", "covered_afterwards", "dismissed"] as const;
export type ClearingReason = (typeof CLEARING_REASONS)[number];

/** The counts that say how a bureau reports. */
export const REPORT_COUNTS = [
  "reports",
  "historic",
  "long_spans",
  "corrected_times",
  "not_rechecked",
  "with_itself",
] as const;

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

/** What each report has for a period. */
export type FindingTotals = Pick<FindingsReport, "facts" | "states" | "late_paperwork" | "reader" | "pilot">;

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
