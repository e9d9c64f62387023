// All that waits for a bureau. Home counts it, and the inbox lists it.

import { useLoad } from "../../ui/use-load";
import type { Load } from "../../ui/use-load";
import { needsAnswer, readCases } from "../cases/case";
import type { Case } from "../cases/case";
import { callLocal } from "../data/api";
import { useLedger } from "../data/ledger";
import type { Scope } from "../findings/read";
import type { Event, Listed } from "../sharing/things";
import { readInbox } from "./inbox";
import type { Inbox } from "./inbox";

/** A reply that the bureau owes. */
export interface Duty {
  readonly kind: "application" | "objection" | "recall";
  readonly leaf: number;
  readonly state: "open" | "overdue";
  /** The bureau that waits for it. */
  readonly bureau: number;
  readonly data_sets: readonly string[];
  /** The purposes, the ground or the reason. */
  readonly text: string;
  readonly grant: number | null;
  /** The last day, and the exact time if a recall states one. */
  readonly due_day: string | null;
  readonly due_ms: number | null;
  readonly wanted_by_ms: number | null;
}

/** What another bureau has done to a grant that this one holds. It needs no reply. */
export interface GrantChange {
  readonly grant: number;
  readonly data_sets: readonly string[];
  readonly event: Event;
}

export interface Agenda extends Listed {
  /** The earliest due first. */
  readonly tasks: readonly Duty[];
  readonly changes: readonly GrantChange[];
  /** The years in which days were counted. One without a version has no adopted calendar. */
  readonly calendars: readonly { readonly year: number; readonly version: number | null }[];
}

interface OpenCases {
  readonly toAnswer: readonly Case[];
  /** Those that the bureau has opened as a supervisor. */
  readonly toDecide: readonly Case[];
}

/** Each part loads by itself, so that applications show while the findings are still being prepared. */
export interface Work {
  readonly agenda: Load<Agenda>;
  readonly cases: Load<OpenCases>;
  readonly inbox: Load<Inbox>;
}

const NO_AGENDA: Agenda = { tasks: [], changes: [], calendars: [], incomplete: false };

export function valueOf<T>(load: Load<T>): T | undefined {
  return load.state === "ready" ? load.value : undefined;
}

export function partsOf({ agenda, cases, inbox }: Work): Load<unknown>[] {
  return [agenda, cases, inbox];
}

/** The scope limits only the findings: an old case needs its answer all the more. */
export function useWork(bureau: number, scope: Scope, listed: number): Work {
  const isOwn = useLedger().context.bureau === bureau;

  const agenda = useLoad(async (signal) => (isOwn ? callLocal<Agenda>("waiting", {}, signal) : NO_AGENDA));
  const inbox = useLoad((signal) => readInbox(bureau, scope, listed, signal));
  const cases = useLoad(async (signal) => {
    const all = (await readCases(undefined, "unproven" in scope, signal)).cases;
    return {
      toAnswer: all.filter((each) => each.bureau === bureau && needsAnswer(each)),
      toDecide: all.filter((each) => each.supervisor === bureau && each.state !== "closed"),
    };
  });

  return { agenda, cases, inbox };
}
