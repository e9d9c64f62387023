// The JSON of the local program's reports.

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

export const GROUPINGS = ["bureaus", "data_sets", "consumers"] as const;
export type Grouping = (typeof GROUPINGS)[number];

export const COUNTS = [
  "exchanges",
  "records",
  "missing",
  "late",
  ...STATUSES,
  "flagged_exchanges",
  "flagged_records",
] as const;
export type CountName = (typeof COUNTS)[number];
export type Counts = Readonly<Record<CountName, number>>;

export interface Total extends Counts {
  readonly name: string;
  /** Only among the totals by bureau. `null` stands for the names without a known bureau. */
  readonly bureau?: number | null;
}

/** Each list is sorted by missing reports, then by mismatches, descending. */
export type Totals = Readonly<Record<Grouping, readonly Total[]>>;

export interface Basis {
  readonly records: number;
  readonly withheld: number;
  readonly complete: boolean;
}

export interface SideReport {
  readonly leaf: number;
  readonly side: Side;
  readonly submitter: number;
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
  /** The side without a report. It is at fault only if the status is `one_sided`. */
  readonly missing: { side: Side; bureau: number | null; inferred: boolean } | null;
}

export interface Reconciliation {
  readonly basis: Basis;
  readonly counts: Readonly<Record<ExchangeStatus, number>>;
  readonly not_independent: number;
  readonly totals: Totals;
  /** The latest of each status, ascending by time. */
  readonly exchanges: readonly Exchange[];
}

export interface Day extends Counts {
  /** Such as `2026-12-16`, in the local program's zone. */
  readonly day: string;
  readonly bureaus: readonly Total[];
}

export interface PeriodReport {
  readonly figures: Readonly<Partial<Record<string, number | null>>>;
  readonly shared_certificates: readonly { certificate: string; first_leaf_by_terminal: object }[];
  readonly totals: Totals;
  readonly days: readonly Day[];
}

export interface Effectiveness {
  readonly basis: Basis;
  readonly before: PeriodReport;
  readonly after: PeriodReport;
}

export const NO_COUNTS = Object.fromEntries(COUNTS.map((name) => [name, 0])) as Counts;

export function sumOf(all: readonly Counts[]): Counts {
  return Object.fromEntries(
    COUNTS.map((name) => [name, all.reduce((sum, each) => sum + each[name], 0)]),
  ) as Counts;
}

/** Identifies a total within its list. */
export function keyOf({ bureau, name }: Total): string {
  return bureau === undefined ? name : String(bureau);
}
