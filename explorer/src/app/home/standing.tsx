// Whether the bureau has done wrong. Only people establish that, so undecided findings are said apart.

import type { JSX } from "preact";

import { HOME_TEXT } from "../../text/home";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { isAboutUse } from "../findings/finding";
import type { FindingTotals } from "../findings/finding";
import type { Scope } from "../findings/read";
import { selectionHref } from "../findings/selection";
import type { Selection } from "../findings/selection";
import type { PairStates, State } from "../generated/json";

function total(rows: readonly PairStates[], ...states: State[]): number {
  return rows.reduce((sum, row) => sum + states.reduce((inRow, state) => inRow + row[state], 0), 0);
}

function byUs({ states, reader }: FindingTotals): PairStates[] {
  return states.filter((row) => isAboutUse(row) && row.bureau === reader.bureau);
}

function UsesLink({ of, scope, children }: { of: Selection; scope: Scope; children: string }): JSX.Element {
  return <a href={selectionHref({ type: "use", ...of }, scope)}>{children}</a>;
}

interface Counted {
  readonly totals: FindingTotals;
  readonly scope: Scope;
}

interface Props {
  month: Date;
  ofMonth: Counted;
  /** A misuse is established weeks after the use, so the month alone would nearly always look clean. */
  ofYearBefore: Counted;
}

function OwnStanding({ bureau, month, ofMonth, ofYearBefore }: Props & { bureau: number }): JSX.Element {
  const text = useText(HOME_TEXT);
  const established = total(byUs(ofMonth.totals), "established");
  const undecided = total(byUs(ofMonth.totals), "open", "answered");
  const earlier = total(byUs(ofYearBefore.totals), "established");

  const misuses: Selection = { bureau, state: "established" };
  const inMonth = text.established(established, text.month(month));
  const lines = [
    established > 0 && (
      <UsesLink of={misuses} scope={ofMonth.scope}>
        {inMonth}
      </UsesLink>
    ),
    earlier > 0 && (
      <UsesLink of={misuses} scope={ofYearBefore.scope}>
        {text.establishedBefore(earlier)}
      </UsesLink>
    ),
    established === 0 && inMonth,
  ];
  const [headline, second] = lines.filter((line) => line !== false);

  const isClean = established + earlier === 0;
  return (
    <Notice tone={isClean ? (undecided > 0 ? "plain" : "good") : "bad"} title={headline} isState>
      {second && <p>{second}</p>}
      {undecided > 0 && (
        <p>
          <UsesLink of={{ bureau }} scope={ofMonth.scope}>
            {text.undecided(undecided)}
          </UsesLink>{" "}
          {text.undecidedMeans}
        </p>
      )}
    </Notice>
  );
}

export function Standing(props: Props): JSX.Element {
  const text = useText(HOME_TEXT);
  const { totals, scope } = props.ofMonth;
  const { bureau, reads_all } = totals.reader;
  const uses = totals.states.filter(isAboutUse);

  return (
    <>
      {bureau !== null && <OwnStanding bureau={bureau} {...props} />}
      {reads_all && (
        <p>
          <UsesLink of={{ state: "open" }} scope={scope}>
            {text.openOfAll(total(uses, "open"))}
          </UsesLink>{" "}
          <UsesLink of={{ state: "established" }} scope={scope}>
            {text.establishedOfAll(total(uses, "established"))}
          </UsesLink>
        </p>
      )}
    </>
  );
}
