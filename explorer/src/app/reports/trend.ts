// Whether reporting has improved between two periods.

import type { Counts } from "./report";

/** A difference of fewer standard errors than this could well be chance. */
const STANDARD_ERRORS_MIN = 2;

export type Trend = "better" | "worse" | "unclear" | "unknown";

/** The exchanges of which it is known whether a report is missing. */
function decided({ exchanges, pending, cannot_tell }: Counts): number {
  return exchanges - pending - cannot_tell;
}

/** The share of exchanges that lack a report, from 0 to 1. */
export function missingShare(counts: Counts): number | undefined {
  return decided(counts) > 0 ? counts.missing / decided(counts) : undefined;
}

/** Compares the shares of missing reports with a two-proportion z-test. */
export function trendOf(before: Counts, after: Counts): Trend {
  const [one, other] = [missingShare(before), missingShare(after)];
  if (one === undefined || other === undefined) return "unknown";
  const pooled = (before.missing + after.missing) / (decided(before) + decided(after));
  const error = Math.sqrt(pooled * (1 - pooled) * (1 / decided(before) + 1 / decided(after)));
  if (Math.abs(other - one) <= STANDARD_ERRORS_MIN * error) return "unclear";
  return other < one ? "better" : "worse";
}
