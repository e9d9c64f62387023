// The findings about uses in a few sentences, each of which says whose uses it counts.

import type { JSX } from "preact";

import { FINDINGS_TEXT } from "../../text/findings";
import { Fill } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { PairStates } from "../generated/json";
import { Count } from "./count";
import { CLEARING_REASONS } from "./finding";
import type { ClearingReason, FindingTotals } from "./finding";
import type { Scope } from "./read";
import { countOf, rowsOf, selectionHref } from "./selection";
import type { Counted } from "./selection";

interface Props {
  totals: FindingTotals;
  scope: Scope;
}

interface UsesProps {
  title: string;
  rows: readonly PairStates[];
  whose: Counted;
  scope: Scope;
}

function Uses({ title, rows, whose, scope }: UsesProps): JSX.Element {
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
  const none = uncertain > 0 ? text.noneKnown : text.established(0);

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
      {uncertain > 0 && <p class="muted">{text.someUncertain(uncertain)}</p>}
    </div>
  );
}

export function Summary({ totals: { states, reader }, scope }: Props): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const us = reader.bureau;

  return (
    <>
      <div class="questions">
        {reader.reads_all && <Uses title={text.wholePilot} rows={states} whose={{}} scope={scope} />}
        {us !== null && (
          <>
            <Uses title={text.byUs} rows={states} whose={{ bureau: us }} scope={scope} />
            <Uses title={text.ofOurData} rows={states} whose={{ data_of: us }} scope={scope} />
          </>
        )}
      </div>
      <p class="muted">
        {text.statesMean} {us !== null && text.ofOurDataMeans}
      </p>
    </>
  );
}
