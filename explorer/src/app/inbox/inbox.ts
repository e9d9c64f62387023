// Asks the local program for the findings that concern one bureau.

import { callLocal, notFoundIsEmpty } from "../data/api";
import type { FindingType, ListedFinding } from "../findings/finding";
import { scopeRequest } from "../findings/read";
import type { Scope } from "../findings/read";
import type { Basis } from "../reports/report";

/** The page gets so many findings of each group. With many bureaus, an inbox has dozens of groups. */
export const INBOX_LISTED = 50;

/** The findings of one type and source that await a reply. They must never be summed. */
export interface Awaiting {
  readonly type: FindingType;
  /** `null` for the bureau's own records, and for a name without an owner. */
  readonly claimant: number | null;
  /** Their records. `null` if they are very many. */
  readonly leaves: readonly number[] | null;
  readonly count: number;
  /** The stated times of the first and the last. */
  readonly first_ms: number;
  readonly last_ms: number;
  /** Limits a reply to the findings that are counted here. */
  readonly until_ms: number;
}

export interface Inbox {
  readonly basis: Basis;
  readonly awaiting: readonly Awaiting[];
  /** The latest of each group that concern the bureau or return to it, ascending by acceptance. */
  readonly findings: readonly ListedFinding[];
}

/** The scope's period is one of acceptance. */
export async function readInbox(
  bureau: number,
  scope: Scope,
  listed: number,
  signal: AbortSignal,
): Promise<Inbox> {
  return callLocal<Inbox>("inbox", { ...scopeRequest(scope), bureau, listed }, signal).catch(notFoundIsEmpty);
}

/** The findings about other bureaus' uses of a bureau's data, by acceptance too. */
export async function readServed(
  data_of: number,
  scope: Scope,
  listed: number,
  signal: AbortSignal,
): Promise<Inbox> {
  return callLocal<Inbox>("inbox", { ...scopeRequest(scope), data_of, listed }, signal).catch(
    notFoundIsEmpty,
  );
}
