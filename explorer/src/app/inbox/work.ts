// All that waits for a bureau. Home counts it, and the inbox lists it.

import { useLoad } from "../../ui/use-load";
import type { Load } from "../../ui/use-load";
import { readCases } from "../cases/case";
import { callLocal } from "../data/api";
import { useLedger } from "../data/ledger";
import type { Scope } from "../findings/read";
import type { Agenda, Case, Inbox } from "../generated/json";
import { readInbox } from "./inbox";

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

/** What another bureau owes. Cases are a part of their own. */
async function readOwed(bureau: number, signal: AbortSignal): Promise<Agenda> {
  const replies = await callLocal<Agenda>("replies", { bureau }, signal);
  const tasks = replies.tasks.filter(({ kind, ended_at_ms }) => kind !== "case" && ended_at_ms === null);

  return { ...replies, tasks };
}

export function valueOf<T>(load: Load<T>): T | undefined {
  return load.state === "ready" ? load.value : undefined;
}

export function partsOf({ agenda, cases, inbox }: Work): Load<unknown>[] {
  return [agenda, cases, inbox];
}

/** The scope limits only the findings: an old case needs its answer all the more. */
export function useWork(bureau: number, scope: Scope, listed: number): Work {
  const isOwn = useLedger().context.bureau === bureau;

  const agenda = useLoad((signal) =>
    isOwn ? callLocal<Agenda>("waiting", {}, signal) : readOwed(bureau, signal),
  );
  const inbox = useLoad((signal) => readInbox(bureau, scope, listed, signal));
  const cases = useLoad(async (signal) => {
    const all = (await readCases(undefined, "unproven" in scope, signal)).cases;
    return {
      toAnswer: all.filter((each) => each.bureau === bureau && each.awaits_reply),
      toDecide: all.filter((each) => each.supervisor === bureau && each.state !== "closed"),
    };
  });

  return { agenda, cases, inbox };
}
