import type { JSX } from "preact";

import type { RefusalCode } from "../../text/refusals";
import { WRITE_TEXT } from "../../text/write";
import { Fill, RecordLinks } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Refusal } from "../console/refusal";
import type { Problem } from "../data/api";
import type { Item } from "../generated/json";
import { OtherChange } from "./other-change";
import type { Doubt } from "./progress";

/** These mean that the page shows an earlier state of the ledger. */
const OUTDATED: readonly RefusalCode[] = [
  "changed",
  "no_finding",
  "no_case",
  "closed",
  "suspended",
  "not_suspended",
  "revoked",
  "decided",
  "withdrawn",
  "not_pending",
];

export function needsReload(problem: Problem | undefined): boolean {
  return OUTDATED.some((code) => code === problem?.code);
}

interface Props {
  problem: Problem;
  doubt: Doubt | undefined;
  /** Gives the items their names. */
  items: readonly Item[];
  /** Whether the write has a form. A second confirmation has none. */
  isTyped: boolean;
  reload: () => void;
}

/** Why a write failed, whether anything was recorded, and how to go on. */
export function Failure({ problem, doubt, items, isTyped, reload }: Props): JSX.Element {
  const text = useText(WRITE_TEXT);
  const isForgotten = doubt !== undefined && problem.code === "unknown_id";
  const offersReload = isForgotten || needsReload(problem);
  // A new form is empty while the outcome is open, so that nobody writes the same twice.
  const isKept = isTyped && (isForgotten || doubt?.recorded !== "unknown");
  const leaves = doubt?.recorded === "partly" && <RecordLinks leaves={doubt.leaves} />;
  return (
    <div data-failure tabIndex={-1}>
      <Refusal problem={problem}>
        {problem.changed_by !== undefined && (
          <OtherChange key={problem.changed_by} leaf={problem.changed_by} items={items} />
        )}
        <p>
          <b>
            <Fill text={text.recorded[doubt?.recorded ?? "no"]} values={{ leaves }} />
          </b>{" "}
          {doubt?.recorded === "unknown" && (isForgotten ? text.lookFirst : text.safeToRepeat)}{" "}
          {doubt?.recorded === "partly" && !isForgotten && text.rest}{" "}
          {isKept && (offersReload ? text.keptForLater : text.kept)}
        </p>
        {offersReload && (
          <button type="button" onClick={reload}>
            {text.reload}
          </button>
        )}
      </Refusal>
    </div>
  );
}
