// On whose word the findings of a total rest. Any bureau can report a use by another, so a bare count would accuse.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { FINDINGS_TEXT } from "../../text/findings";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { PairStates } from "../generated/json";
import { STATES } from "./finding";
import { rowsOf } from "./selection";
import type { Counted } from "./selection";

/** Gives the bureaus of a selection's findings, each with its count if there are several. Empty if there are none. */
export function useWordOf(): (rows: readonly PairStates[], selection?: Counted) => string {
  const text = useText(FINDINGS_TEXT);
  const { separator } = useText(COMMON_TEXT);
  const bureauName = useBureauName();

  return (rows, selection = {}) => {
    const counts = new Map<number, number>();
    for (const word of rowsOf(rows, selection).flatMap((row) => row.on_word_of)) {
      const count = (selection.states ?? STATES).reduce((sum, state) => sum + word[state], 0);
      if (count > 0) counts.set(word.bureau, (counts.get(word.bureau) ?? 0) + count);
    }

    return [...counts]
      .sort(([one], [other]) => one - other)
      .map(([bureau, count]) =>
        counts.size > 1 ? text.withCount(bureauName(bureau), count) : bureauName(bureau),
      )
      .join(separator);
  };
}

export function WordOf({ rows, of }: { rows: readonly PairStates[]; of?: Counted }): JSX.Element | null {
  const text = useText(FINDINGS_TEXT);
  const bureaus = useWordOf()(rows, of);

  return bureaus ? <p class="muted">{text.restsOn(bureaus)}</p> : null;
}
