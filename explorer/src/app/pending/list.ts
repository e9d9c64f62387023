// The writes that wait for a second person, and the reader's own that ended without a record.

import { PENDING_TEXT } from "../../text/pending";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import type { Load } from "../../ui/use-load";
import { callLocal } from "../data/api";
import { useLedger } from "../data/ledger";
import type { Pending } from "../generated/json";

/** Only approvers prepare or confirm such writes, so the list is empty for everybody else. */
export function usePending(): Load<readonly Pending[]> {
  const isApprover = useLedger().context.console?.roles.includes("approver") ?? false;
  return useLoad(async (signal) => (isApprover ? callLocal<Pending[]>("pending", {}, signal) : []));
}

/** The lines that count these writes on Home. */
export function usePendingLines(load: Load<readonly Pending[]>): { what: string }[] {
  const text = useText(PENDING_TEXT);
  const reader = useLedger().context.console?.subject;

  const all = load.state === "ready" ? load.value : [];
  const waiting = all.filter(({ ending }) => !ending);
  const ownCount = waiting.filter(({ preparer }) => preparer === reader).length;

  const line = (count: number, words: (count: number) => string): { what: string }[] =>
    count > 0 ? [{ what: words(count) }] : [];
  return [
    ...line(waiting.length - ownCount, text.toConfirm),
    ...line(all.length - waiting.length, text.ownEnded),
    ...line(ownCount, text.ownWaiting),
  ];
}
