// The findings about uses in a few sentences, each of which says whose uses it counts.

import type { JSX } from "preact";

import { FINDINGS_TEXT } from "../../text/findings";
import { Fill } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { readPeriods } from "../reports/periods";
import { PilotTrend } from "../reports/pilot";
import { pageHref } from "../route";
import { readPeriod } from "../search/values";
import { Count } from "./count";
import { CLEARING_REASONS, isAboutUse, sumOf } from "./finding";
import type { ClearingReason, PairStates, Pilot, State } from "./finding";
import type { FindingsReport, Scope } from "./read";
import { selectionHref } from "./selection";
import type { Selection } from "./selection";

interface Props {
  report: FindingsReport;
  scope: Scope;
}

interface UsesProps {
  title: string;
  meaning: string;
  rows: readonly PairStates[];
  /** Selects the findings that the rows count. */
  whose: Selection;
  scope: Scope;
}

function Uses({ title, meaning, rows, whose, scope }: UsesProps): JSX.Element {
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

  const established = text.established(total("established"));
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
      {rows.some((row) => row.state_uncertain) && <p>{text.uncertain}</p>}
      <p class="muted">{meaning}</p>
    </div>
  );
}

/** The default periods of the effectiveness page, if the report covers both. */
function Trend({ report: { days }, scope }: Props): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const [first, second] = readPeriods(new URLSearchParams());
  const { sinceMs = 0, untilMs = Infinity } = readPeriod(new URLSearchParams(scope));
  const within = ([from, through]: readonly [string, string]): Pilot =>
    sumOf(days.filter(({ day }) => from <= day && day <= through));
  return (
    <>
      {sinceMs <= first.ms[0] && untilMs >= second.ms[1] && (
        <PilotTrend pilots={[within(first.dates), within(second.dates)]} periods={text.fortnights} />
      )}
      <p>
        <a href={pageHref("effectiveness", "unproven" in scope ? { unproven: "on" } : {})}>{text.toPlots}</a>
      </p>
    </>
  );
}

export function Summary({ report, scope }: Props): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const uses = report.states.filter(isAboutUse);
  const us = report.reader.bureau;

  if (report.reader.reads_all) {
    return (
      <div class="questions">
        <Uses title={text.wholePilot} meaning={text.statesMean} rows={uses} whose={{}} scope={scope} />
        <div>
          <h3>{text.isImproving}</h3>
          <Trend report={report} scope={scope} />
        </div>
      </div>
    );
  }

  const byUs = uses.filter(({ bureau }) => bureau === us);
  const ofOurData = uses.filter(({ other }) => other === us);
  return (
    <div class="questions">
      <Uses title={text.byUs} meaning={text.statesMean} rows={byUs} whose={{ bureau: us }} scope={scope} />
      <Uses
        title={text.ofOurData}
        meaning={text.ofOurDataMeans}
        rows={ofOurData}
        whose={{ data_of: us }}
        scope={scope}
      />
    </div>
  );
}
