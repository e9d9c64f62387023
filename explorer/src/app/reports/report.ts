// The JSON of the local program's reports.

import { callLocal, notFoundIsEmpty } from "../data/api";
import { scopeRequest } from "../findings/read";
import type { Scope } from "../findings/read";
import type { Finding, FindingTotals, PilotDay } from "../findings/finding";
import type { Voice } from "../views/view";

/** The most exchanges of each status, or findings of each type, that the local program lists. */
export const LISTED_MAX = 100_000;

/** Most urgent first. */
export const STATUSES = [
  "mismatched",
  "one_sided",
  "ambiguous",
  "third_party",
  "cannot_tell",
  "pending",
  "matched",
] as const;
export type ExchangeStatus = (typeof STATUSES)[number];

export const SIDES = ["provider", "consumer"] as const;
export type Side = (typeof SIDES)[number];

export interface DataSetTotal extends Readonly<Record<ExchangeStatus | "exchanges", number>> {
  readonly name: string;
}

/** How far a result from the store is behind the ledger. */
export interface Lag {
  readonly records_behind: number;
  /** The bureau's own replies, cases and corrections among them. */
  readonly own_records_behind: number;
  readonly age_ms: number;
  readonly current: boolean;
}

export interface Basis {
  readonly records: number;
  readonly withheld: number;
  readonly complete: boolean;
  readonly store?: Lag;
}

export interface SideReport {
  readonly leaf: number;
  readonly side: Side;
  readonly submitter: number;
  readonly voice: Voice;
  readonly unattributed: boolean;
  readonly late: boolean;
  readonly corrections: readonly { leaf: number; field: string; was: string; value: string }[];
}

export interface Exchange extends Readonly<Record<Side, string>> {
  readonly status: ExchangeStatus;
  readonly occurred_at_ms: number;
  readonly exchange: string;
  readonly data_set: string;
  readonly independent: boolean;
  readonly id_reused: boolean;
  readonly differences: readonly ({ field: string } & Record<Side, string>)[];
  readonly reports: readonly SideReport[];
  readonly findings: readonly Finding[];
}

/** Exchanges, each counted once whichever sides reported it. Those that were refused or failed are not served. */
interface Volume {
  readonly exchanges: number;
  readonly served: number;
}

/** Each side is the bureau that answers for it, or `null` if the name has no owner. */
export interface PairVolume extends Volume, Readonly<Record<Side, number | null>> {
  readonly data_sets: readonly (Volume & { readonly name: string })[];
}

export interface Traffic {
  /** In the local program's zone. Days without exchanges are left out. */
  readonly days: readonly (Volume & { readonly day: string })[];
  readonly pairs: readonly PairVolume[];
}

export interface Reconciliation extends FindingTotals {
  readonly basis: Basis;
  readonly counts: Readonly<Record<ExchangeStatus, number>>;
  readonly not_independent: number;
  readonly matched_only_counted?: true;
  readonly totals: { readonly data_sets: readonly DataSetTotal[] };
  readonly traffic: Traffic;
  /** The latest of each status, ascending by time. */
  readonly exchanges: readonly Exchange[];
}

/** `listed` is the most exchanges of each status. */
export async function reconcile(
  scope: Scope,
  listed: number | undefined,
  signal: AbortSignal,
): Promise<Reconciliation> {
  return callLocal<Reconciliation>("reconcile", { ...scopeRequest(scope), listed }, signal).catch(
    notFoundIsEmpty,
  );
}

export interface PeriodReport extends FindingTotals {
  readonly figures: Readonly<Partial<Record<string, number | null>>>;
  readonly days: readonly PilotDay[];
}

export interface Effectiveness {
  readonly basis: Basis;
  readonly before: PeriodReport;
  readonly after: PeriodReport;
}
