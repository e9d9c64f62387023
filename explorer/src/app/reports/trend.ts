// Whether the pilot as a whole has improved between two periods.

import type { Pilot } from "../generated/json";

/** A difference of fewer standard errors than this could well be chance. */
const STANDARD_ERRORS_MIN = 2;

export type Trend = "improving" | "declining" | "unclear" | "unknown";

export type Pilots = readonly [before: Pilot, after: Pilot];

/** The share of exchanges that two bureaus both reported, from 0 to 1. */
export function bothReportedShare({ exchanges, both_reported }: Pilot): number | undefined {
  return exchanges > 0 ? both_reported / exchanges : undefined;
}

/**
 * Compares two rates of unwanted events per exchange. At equal rates, the events would fall into the periods
 * as the exchanges do. It compares no shares, because misused licences are events but not exchanges.
 */
function trendOf([before, after]: Pilots, events: (pilot: Pilot) => number): Trend {
  if (before.exchanges === 0 || after.exchanges === 0) return "unknown";
  const [all, share] = [
    events(before) + events(after),
    after.exchanges / (before.exchanges + after.exchanges),
  ];
  const excess = events(after) - all * share;
  if (Math.abs(excess) <= STANDARD_ERRORS_MIN * Math.sqrt(all * share * (1 - share))) return "unclear";
  return excess < 0 ? "improving" : "declining";
}

/** Undecided findings are left out: anyone can add them. So are refusals, which stricter checks cause too. */
export function trendsOf(pilots: Pilots): { reporting: Trend; misuse: Trend; whole: Trend | "mixed" } {
  const reporting = trendOf(pilots, ({ exchanges, both_reported }) => exchanges - both_reported);
  const misuse = trendOf(pilots, ({ served_established }) => served_established);
  if (reporting === "unclear") return { reporting, misuse, whole: misuse };
  return { reporting, misuse, whole: misuse === "unclear" || misuse === reporting ? reporting : "mixed" };
}
