// Entries, applications and grants as they are now. The local program computes them from verified records.

import { callLocal } from "../data/api";

export const SHARE_CLASSES = ["UNCONDITIONAL", "CONDITIONAL", "NOT_SHARED"] as const;
export type ShareClass = (typeof SHARE_CLASSES)[number];

/** An end of 0 is open. */
export interface Period {
  readonly from_ms: number;
  readonly to_ms: number;
}

export interface Event {
  readonly leaf: number;
  readonly action:
    | "published"
    | "updated"
    | "withdrawn"
    | "submitted"
    | "refused"
    | "granted"
    | "amended"
    | "suspended"
    | "resumed"
    | "revoked";
  readonly bureau: number;
  readonly accepted_at_ms: number;
  /** When it takes effect, if that is later. */
  readonly effective_ms: number | null;
  readonly reason: string;
}

interface Dossier {
  readonly leaf: number;
  /** Its latest record. A form says with this which state its person saw. */
  readonly last_leaf: number;
  readonly provider_bureau: number | null;
  readonly consumer_bureau: number | null;
  readonly confidential: boolean;
}

export interface Item {
  readonly code: string;
  readonly name: string;
}

export interface Description {
  readonly data_set: string;
  readonly title: string;
  readonly provider: string;
  readonly share_class: ShareClass;
  readonly condition: string;
  readonly personal_data: boolean;
  readonly items: readonly Item[];
}

export interface Entry extends Dossier, Description {
  readonly state: "published" | "withdrawn";
}

/** What an application and a grant both state. An empty list of items or purposes sets no limit. */
export interface Use {
  readonly data_sets: readonly string[];
  readonly items: readonly string[];
  readonly purposes: readonly string[];
  readonly basis: string;
  readonly period: Period;
}

export interface Wish extends Use {
  readonly applicant: string;
  readonly scenario: string;
  readonly scope: string;
  readonly rows_per_month: number;
}

export interface Application extends Dossier, Wish {
  readonly state: "waiting" | "approved" | "refused" | "withdrawn" | "lapsed" | "closed";
  readonly grant: number | null;
  readonly provider: string;
  readonly history: readonly Event[];
}

export interface Terms extends Use {
  readonly grantor: string;
  readonly grantee: string;
  readonly processor: string;
  /** 0 stands for no quota. */
  readonly quota_rows: number;
  readonly onward_allowed: boolean;
}

export interface Grant extends Dossier {
  readonly state: "in force" | "not yet" | "suspended" | "expired" | "revoked";
  readonly has_ended: boolean;
  readonly terms: Terms;
  readonly scheduled_terms: Terms | null;
  readonly application: number | null;
  readonly history: readonly Event[];
  readonly now_ms: number;
}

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

interface Grants extends Listed {
  readonly grants: readonly Grant[];
  /** Only for one grant: those of its data sets that are withdrawn or not shared. */
  readonly unshared?: readonly string[];
}

export function readGrants(filter: Filter, signal: AbortSignal): Promise<Grants> {
  return callLocal("grants", filter, signal);
}

export function readApplications(
  filter: Filter,
  signal: AbortSignal,
): Promise<Listed & { applications: Application[] }> {
  return callLocal("applications", filter, signal);
}

/** `null` if the catalogue has no such entry that the bureau may read. */
export function readEntry(
  data_set: string,
  signal: AbortSignal,
): Promise<(Entry & { history: Event[] }) | null> {
  return callLocal("data-set", { data_set }, signal);
}

/** The items of some data sets, as far as the bureau may read their entries. */
export async function readItems(codes: readonly string[], signal: AbortSignal): Promise<Item[]> {
  const entries = await Promise.all(codes.map((code) => readEntry(code, signal)));
  const items = entries.flatMap((entry) => entry?.items ?? []);

  return [...new Map(items.map((item) => [item.code, item])).values()];
}
