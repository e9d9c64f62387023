// The findings about uses in a few sentences, each of which says whose uses it counts.

import type { JSX } from "preact";

import { FINDINGS_TEXT } from "../../text/findings";
import { Fill } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { PairStates, State } from "../generated/json";
import { Count } from "./count";
import { CLEARING_REASONS, isAboutUse } from "./finding";
import type { ClearingReason, FindingTotals } from "./finding";
import type { Scope } from "./read";
import { selectionHref } from "./selection";
import type { Selection } from "./selection";

interface Props {
  totals: FindingTotals;
  scope: Scope;
}

interface UsesProps {
  title: string;
  rows: readonly PairStates[];
  /** Selects the findings that the rows count. */
  whose: Selection;
  scope: Scope;
}

function Uses({ title, rows, whose, scope }: UsesProps): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const total = (name: State | ClearingReason): number => rows.reduce((sum, row) => sum + row[name], 0);

  const item = (name: "open" | "answered" | ClearingReason, selection: Selection): JSX.Element => {
    const count = <Count value={total(name)} of={{ ...selection, type: "use", ...whose }} scope={scope} />;
    return (
      <li>
        <Fill text={text.soMany} values={{ name: text.counts[name], count }} />
      </li>
    );
  };

  // Only the accused reads a case, so a provider may not learn that one was upheld.
  const isUnknown = total("established") === 0 && rows.some((row) => row.state_uncertain);
  const established = isUnknown ? text.noneKnown : text.established(total("established"));
  const href = selectionHref({ state: "established", type: "use", ...whose }, scope);

  return (
    <div role="group" aria-label={title}>
      <h3>{title}</h3>
      <p class="statement">{total("established") > 0 ? <a href={href}>{established}</a> : established}</p>
      <ul class="kinds">
        {item("open", { state: "open" })}
        {item("answered", { state: "answered" })}
        {CLEARING_REASONS.map((reason) => total(reason) > 0 && item(reason, { state: "cleared", reason }))}
      </ul>
    </div>
  );
}

export function Summary({ totals: { states, reader }, scope }: Props): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const uses = states.filter(isAboutUse);

  const us = reader.bureau;
  const byUs = uses.filter(({ bureau }) => bureau === us);
  const ofOurData = uses.filter(({ other }) => other === us);

  return (
    <>
      <div class="questions">
        {reader.reads_all && <Uses title={text.wholePilot} rows={uses} whose={{}} scope={scope} />}
        {us !== null && (
          <>
            <Uses title={text.byUs} rows={byUs} whose={{ bureau: us }} scope={scope} />
            <Uses title={text.ofOurData} rows={ofOurData} whose={{ data_of: us }} scope={scope} />
          </>
        )}
      </div>
      <p class="muted">
        {text.statesMean} {us !== null && text.ofOurDataMeans}{" "}
        {uses.some((row) => row.state_uncertain) && text.uncertain}
      </p>
    </>
  );
}
