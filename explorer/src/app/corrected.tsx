// Finds the corrections of the records that a page shows.

import { create } from "@bufbuild/protobuf";
import type { ComponentChildren, JSX } from "preact";

import { QuestionSchema } from "../gen/muniment/v1/answer_pb";
import { Kind } from "../gen/muniment/v1/verdict_pb";
import { RECORD_TEXT } from "../text/record";
import { CorrectionsContext } from "../ui/corrections";
import { useText } from "../ui/preferences";
import { Loading, Notice } from "../ui/status";
import { Reason } from "../ui/steps";
import { useLoad } from "../ui/use-load";
import { correctionsAmong } from "../verifier";
import type { Corrections, Leaf } from "../verifier";
import { ask } from "./data/answer";
import type { AskOptions } from "./data/answer";
import { useLedger } from "./data/ledger";
import type { Ledger } from "./data/ledger";

/** All members see a proven question. It names only a month, so as not to tell which records are being read. */
async function readCorrections(
  ledger: Ledger,
  leaves: readonly Leaf[],
  options: AskOptions,
): Promise<{ corrections: Corrections; isCut: boolean }> {
  if (leaves.length === 0) return { corrections: () => [], isCut: false };
  const first = new Date(leaves.reduce((ms, { stub }) => Math.min(ms, Number(stub.acceptedAtMs)), Infinity));
  const accepted = { fromMs: BigInt(Date.UTC(first.getUTCFullYear(), first.getUTCMonth())) };
  const answer = await ask(ledger, create(QuestionSchema, { kinds: [Kind.CORRECTED], accepted }), options);
  return { corrections: correctionsAmong(answer.leaves), isCut: answer.gap === "limit" };
}

/** `partial`: the search for corrections failed, or stopped at its limit. */
export type CorrectionsState = "loading" | "known" | "partial";

interface Props {
  leaves: readonly Leaf[];
  unproven?: boolean;
  children: (state: CorrectionsState) => ComponentChildren;
}

/** Shows its children at once, and adds the corrections when they are verified. */
export function Corrected({ leaves, unproven = false, children }: Props): JSX.Element {
  const [text, ledger] = [useText(RECORD_TEXT), useLedger()];
  const load = useLoad((signal) =>
    readCorrections(ledger, leaves, { signal, unproven: unproven || ledger.context.stale }),
  );
  const found = load.state === "ready" ? load.value : undefined;
  const state = load.state === "loading" ? "loading" : found?.isCut === false ? "known" : "partial";
  return (
    <CorrectionsContext.Provider value={found?.corrections ?? (() => [])}>
      {state === "partial" && (
        <Notice tone="warning" title={text.correctionsMissing}>
          <p>{load.state === "failed" ? text.correctionsFailed : text.correctionsCut}</p>
          {load.state === "failed" && <Reason text={messageOf(load.error)} />}
        </Notice>
      )}
      {children(state)}
      {state === "loading" && <Loading text={text.correctionsLoading} />}
    </CorrectionsContext.Provider>
  );
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
