// Asks the local program for the findings of a period.

import { callLocal, notFoundIsEmpty } from "../data/api";
import type { FindingsReport } from "../generated/json";
import { readPeriod } from "../search/values";
import { selectionRequest } from "./selection";
import type { Selection } from "./selection";

/** The parameters that say which records a report reads. Links from the report keep them. */
export type Scope = Readonly<Record<string, string>>;

export function scopeOf(params: URLSearchParams): Scope {
  return Object.fromEntries([...params].filter(([name]) => ["since", "until", "unproven"].includes(name)));
}

export function scopeRequest(scope: Scope): object {
  const { sinceMs, untilMs } = readPeriod(new URLSearchParams(scope));
  return { since_ms: sinceMs, until_ms: untilMs, unproven: "unproven" in scope };
}

/** A period's totals, without a list. */
export async function readTotals(scope: Scope, signal: AbortSignal): Promise<FindingsReport> {
  return callLocal<FindingsReport>("findings", { ...scopeRequest(scope), listed: 0 }, signal).catch(
    notFoundIsEmpty,
  );
}

export type Listing = Pick<FindingsReport, "basis" | "findings">;

/** It lists so many findings of each group (see `groupOf`). */
export async function readSelected(
  scope: Scope,
  selection: Selection,
  listed: number,
  signal: AbortSignal,
): Promise<Listing> {
  const request = { ...scopeRequest(scope), ...selectionRequest(selection), listed };
  return callLocal<Listing>(selection.unanswered ? "inbox" : "findings", request, signal).catch(
    notFoundIsEmpty,
  );
}
