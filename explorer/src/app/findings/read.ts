// Asks the local program for the findings of a period.

import { callLocal, notFoundIsEmpty } from "../data/api";
import type { FindingsReport } from "../generated/json";
import { readPeriod } from "../search/values";

interface Listing {
  /** How many findings of each group (see `groupOf`) are listed. */
  readonly listed: number;
  readonly bureau?: number | undefined;
  readonly claimant?: number | undefined;
  readonly data_of?: number | undefined;
}

/** The parameters that say which records a report reads. Links from the report keep them. */
export type Scope = Readonly<Record<string, string>>;

export function scopeOf(params: URLSearchParams): Scope {
  return Object.fromEntries([...params].filter(([name]) => ["since", "until", "unproven"].includes(name)));
}

export function scopeRequest(scope: Scope): object {
  const { sinceMs, untilMs } = readPeriod(new URLSearchParams(scope));
  return { since_ms: sinceMs, until_ms: untilMs, unproven: "unproven" in scope };
}

export async function readFindings(
  scope: Scope,
  listing: Listing,
  signal: AbortSignal,
): Promise<FindingsReport> {
  const request = { ...scopeRequest(scope), ...listing };
  return callLocal<FindingsReport>("findings", request, signal).catch(notFoundIsEmpty);
}
