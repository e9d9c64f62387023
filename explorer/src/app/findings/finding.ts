// Findings and their totals, as the local program decides them (docs/findings.md).

import type { CaseSummary } from "../cases/case";

export const MISUSE_TYPES = ["outside_grant", "attempt", "over_quota", "withdrawn"] as const;
export const FINDING_TYPES = [...MISUSE_TYPES, "missing", "differs", "form"] as const;
export type FindingType = (typeof FINDING_TYPES)[number];

export const STANDINGS = ["fact", "claim", "corrected_away", "retracted"] as const;
export type Standing = (typeof STANDINGS)[number];

/** What makes a fact: the bureau's own record, its acceptance of a claim, or an upheld case. */
export const GROUNDS = ["own_record", "acceptance", "case"] as const;
export type Ground = (typeof GROUNDS)[number];

/** The answers that leave a claim on its claimant's word alone. */
export const UNCONFIRMED = ["unanswered", "explained", "denied", "withheld"] as const;
export const ANSWERS = [...UNCONFIRMED, "confirmed"] as const;
export type ClaimAnswer = (typeof ANSWERS)[number];

export interface Finding {
  readonly leaf: number;
  readonly type: FindingType;
  readonly standing: Standing;
  /** `null` for a claim. For what is corrected away or retracted, what had established it. */
  readonly established_by: Ground | null;
  /** The party's name that is at fault. Empty for `form`. */
  readonly name: string;
  /** Whom it concerns. `null` if the name has no owner. */
  readonly bureau: number | null;
  /** `null` if no known bureau made it. A withdrawal may rest on the records of another name, `claimed_as`. */
  readonly claimant: number | null;
  readonly claimed_as: string | null;
  /** `null` for a fact without a reply. */
  readonly answer: ClaimAnswer | "accepted" | null;
  readonly awaits_reply: boolean;
  /** The reply that counts. */
  readonly reply: { readonly leaf: number; readonly text: string } | null;
  /** Whether a record that is withheld from the reader may be a reply. */
  readonly reply_withheld: boolean;
  /** Whether it was accepted or upheld as the record stood before a later correction. */
  readonly outdated: boolean;
  /** The case that upheld it, or else the latest case about it. */
  readonly case: CaseSummary | null;
  /** The other side's report of the same exchange. */
  readonly other_leaf: number | null;
  readonly flags: readonly string[];
  readonly not_rechecked: boolean;
  readonly occurred_at_ms: number;
  readonly accepted_at_ms: number;
}

export interface ListedFinding extends Finding {
  readonly submitter: number;
  readonly exchange: string;
  readonly provider: string;
  /** The data set or the licence, if there is one. */
  readonly what: string;
}

/** The counts of a bureau's facts that have a list of findings. Those of a type count only its own records. */
export const FACT_COUNTS = [
  "outside_grant",
  "attempt",
  "over_quota",
  "form",
  "accepted",
  "upheld",
  "corrected_away",
  "retracted",
] as const;
/** The counts that say how a bureau reports. */
export const REPORT_COUNTS = [
  "reports",
  "historic",
  "long_spans",
  "corrected_times",
  "not_rechecked",
  "with_itself",
] as const;

export interface BureauFacts extends Readonly<
  Record<(typeof FACT_COUNTS | typeof REPORT_COUNTS)[number], number>
> {
  readonly bureau: number;
}

/** One claimant's claims of one type about one bureau. They must never be summed by that bureau. */
export interface PairClaims extends Readonly<Record<ClaimAnswer, number>> {
  readonly type: FindingType;
  readonly claimant: number | null;
  readonly bureau: number | null;
}

export const MISUSE_COUNTS = [
  "served_established",
  "served_claimed",
  "refused_established",
  "refused_claimed",
] as const;
export const PILOT_MEASURES = [
  "exchanges",
  "both_reported",
  ...MISUSE_COUNTS,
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
  readonly facts: readonly BureauFacts[];
  /** Ascending by claimant, bureau and type. */
  readonly claims: readonly PairClaims[];
  readonly pilot: Pilot;
}

export function isMisuse({ type }: { type: FindingType }): boolean {
  return MISUSE_TYPES.some((each) => each === type);
}

export function sumOf(days: readonly PilotDay[]): Pilot {
  return Object.fromEntries(
    PILOT_COUNTS.map((name) => [name, days.reduce((sum, { pilot }) => sum + pilot[name], 0)]),
  ) as Pilot;
}
