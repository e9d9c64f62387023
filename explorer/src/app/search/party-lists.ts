// The names that a bureau stands for in a search: its own, and those of its party list.

import { callLocal, notFoundIsEmpty } from "../data/api";
import type { BureauEntry } from "../data/bureaus";
import type { BureauNames } from "../generated/json";
import { SIDES } from "../reports/report";
import type { Side } from "../reports/report";
import { wholeBureau } from "./question";
import { InputError, readPeriod, StartRequiredError } from "./values";

export interface PartyLists {
  readonly names: Readonly<Record<Side, string[]>>;
  /** The tree size of each scan for names under a prefix. */
  readonly scanned: bigint[];
}

export async function readPartyLists(
  params: URLSearchParams,
  bureaus: readonly BureauEntry[],
  signal: AbortSignal,
): Promise<PartyLists> {
  const lists: PartyLists = { names: { provider: [], consumer: [] }, scanned: [] };
  const { sinceMs, untilMs } = readPeriod(params);
  const how = {
    since_ms: sinceMs,
    until_ms: untilMs,
    accepted: params.has("accepted"),
    unproven: params.has("unproven"),
  };
  for (const side of SIDES) {
    for (const typed of params.getAll(side)) {
      const entry = wholeBureau(typed, bureaus);
      if (!entry) continue;
      const prefix = entry.parties.find(({ code }) => code.endsWith("*"));
      if (prefix && sinceMs === undefined)
        throw new StartRequiredError(entry.title || entry.code, prefix.code);
      const request = { bureau: entry.bureau, side, ...how };
      const found = await callLocal<BureauNames>("bureau-names", request, signal).catch(notFoundIsEmpty);
      // A question without names would match every party.
      if (found.names.length === 0) throw new InputError(side, typed, "party", "noNames");
      lists.names[side].push(...found.names);
      if (found.tree_size !== null) lists.scanned.push(BigInt(found.tree_size));
    }
  }
  return lists;
}
