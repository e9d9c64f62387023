// Asks the local program for the findings that concern one bureau.

import { callLocal, notFoundIsEmpty } from "../data/api";
import { scopeRequest } from "../findings/read";
import type { Scope } from "../findings/read";
import type { Inbox } from "../generated/json";

/** The page gets so many findings of each group. With many bureaus, an inbox has dozens of groups. */
export const INBOX_LISTED = 50;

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
