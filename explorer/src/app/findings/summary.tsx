// The findings about uses in a few sentences, each of which says whose uses it counts.

import type { JSX } from "preact";

import { FINDINGS_TEXT } from "../../text/findings";
import { Fill } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { Basis, PairStates } from "../generated/json";
import { Count } from "./count";
import { CLEARING_REASONS } from "./finding";
import type { ClearingReason, FindingTotals } from "./finding";
import type { Scope } from "./read";
import { countOf, rowsOf, selectionHref } from "./selection";
import type { Counted } from "./selection";
import { WordOf } from "./word-of";

interface Props {
  totals: FindingTotals & { basis: Basis };
  scope: Scope;
}

interface UsesProps {
  title: string;
  rows: readonly PairStates[];
  whose: Counted;
  /** Whether some of the period's reports are deleted. */
  isPartial: boolean;
  scope: Scope;
}

function Uses({ title, rows, whose, isPartial, scope }: UsesProps): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const uses: Counted = { type: "use", ...whose };

  const item = (name: "open" | "answered" | ClearingReason, progress: Counted): JSX.Element | false => {
    const selection = { ...progress, ...uses };
    const value = countOf(rows, selection);
    if (value === 0 && progress.reason) return false;

    const count = <Count value={value} of={selection} scope={scope} />;
    return (
      <li>
        <Fill text={text.soMany} values={{ name: text.counts[name], count }} />
      </li>
    );
  };

  const misuses: Counted = { states: ["established"], ...uses };
  const established = countOf(rows, misuses);
  const uncertain = rowsOf(rows, uses).reduce((sum, row) => sum + row.uncertain, 0);
  const none = uncertain > 0 || isPartial ? text.noneKnown : text.established(0);

  return (
    <div role="group" aria-label={title}>
      <h3>{title}</h3>
      <p class="statement">
        {established > 0 ? <a href={selectionHref(misuses, scope)}>{text.established(established)}</a> : none}
      </p>
      <ul class="kinds">
        {item("open", { states: ["open"] })}
        {item("answered", { states: ["answered"] })}
        {CLEARING_REASONS.map((reason) => item(reason, { states: ["cleared"], reason }))}
      </ul>
      <WordOf rows={rows} of={uses} />
      {uncertain > 0 && <p class="muted">{text.someUncertain(uncertain)}</p>}
    </div>
  );
}

export function Summary({ totals: { states, reader, basis }, scope }: Props): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const us = reader.bureau;
  const shared = { rows: states, isPartial: basis.expired_before_ms !== undefined, scope };

  return (
    <>
      <div class="questions">
        {reader.reads_all && <Uses title={text.wholePilot} whose={{}} {...shared} />}
        {us !== null && (
          <>
            <Uses title={text.byUs} whose={{ bureau: us }} {...shared} />
            <Uses title={text.ofOurData} whose={{ data_of: us }} {...shared} />
          </>
        )}
      </div>
      <p class="muted">
        {text.statesMean} {us !== null && text.ofOurDataMeans}
      </p>
    </>
  );
}
