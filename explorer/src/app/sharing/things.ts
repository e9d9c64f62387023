// Entries, applications and grants as they are now. The local program computes them from verified records.

import { callLocal } from "../data/api";
import type { Application, Applications, DataSet, Entry, Grants, Item, Terms } from "../generated/json";

export const SHARE_CLASSES = ["UNCONDITIONAL", "CONDITIONAL", "NOT_SHARED"] as const;
export type ShareClass = Entry["share_class"];

export type Description = Pick<
  Entry,
  "data_set" | "title" | "provider" | "share_class" | "condition" | "personal_data" | "items"
>;

/** What an application and a grant both state. An empty list of items or purposes sets no limit. */
export type Use = Pick<Terms, "data_sets" | "items" | "purposes" | "basis" | "period">;

export type Wish = Use & Pick<Application, "applicant" | "scenario" | "scope" | "rows_per_month">;

/** Any list of these. */
export interface Listed {
  /** Whether a member has said that it leaves out some bureau's newest records. */
  readonly incomplete: boolean;
}

export interface Filter {
  readonly leaf?: number;
  /** The bureaus that act for each side. */
  readonly provider?: number | undefined;
  readonly consumer?: number | undefined;
  readonly data_set?: string;
  /** Whether to include decided applications, or withdrawn entries. */
  readonly with_closed?: boolean;
}

export function readGrants(filter: Filter, signal: AbortSignal): Promise<Grants> {
  return callLocal("grants", filter, signal);
}

export function readApplications(filter: Filter, signal: AbortSignal): Promise<Applications> {
  return callLocal("applications", filter, signal);
}

/** `null` if the catalogue has no such entry that the bureau may read. */
export function readEntry(data_set: string, signal: AbortSignal): Promise<DataSet | null> {
  return callLocal("data-set", { data_set }, signal);
}

export function itemName(code: string, items: readonly Item[]): string {
  return items.find((item) => item.code === code)?.name || code;
}

/** The items of some data sets, as far as the bureau may read their entries. */
export async function readItems(codes: readonly string[], signal: AbortSignal): Promise<Item[]> {
  const entries = await Promise.all(codes.map((code) => readEntry(code, signal)));
  const items = entries.flatMap((entry) => entry?.items ?? []);

  return [...new Map(items.map((item) => [item.code, item])).values()];
}
