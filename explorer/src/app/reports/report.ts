// Asks the local program for its reports.

import { callLocal, notFoundIsEmpty } from "../data/api";
import { scopeRequest } from "../findings/read";
import type { Scope } from "../findings/read";
import type { Reconciliation } from "../generated/json";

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

/** A third party's report is no exchange, so these add up to all exchanges. */
export const EXCHANGE_STATUSES = STATUSES.filter((status) => status !== "third_party");

/** The statuses of a report's exchanges, least urgent first. Their counts add up to all exchanges. */
export function presentStatuses({ counts }: Reconciliation): typeof EXCHANGE_STATUSES {
  return EXCHANGE_STATUSES.filter((status) => status === "matched" || counts[status] > 0).reverse();
}

export const SIDES = ["provider", "consumer"] as const;
export type Side = (typeof SIDES)[number];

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
