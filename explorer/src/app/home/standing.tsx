// Whether the bureau has done wrong. Only people establish that, so undecided findings are said apart.

import type { JSX } from "preact";

import { HOME_TEXT } from "../../text/home";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import type { FindingTotals } from "../findings/finding";
import type { Scope } from "../findings/read";
import { countOf, selectionHref } from "../findings/selection";
import type { Counted } from "../findings/selection";
import { WordOf } from "../findings/word-of";

interface Period {
  readonly totals: FindingTotals;
  readonly scope: Scope;
}

/** How many findings a selection has, and the link to their list. */
function findingsIn({ totals, scope }: Period, selection: Counted): { count: number; href: string } {
  return { count: countOf(totals.states, selection), href: selectionHref(selection, scope) };
}

/** The same for the findings about uses. */
function usesIn(period: Period, of: Counted): { count: number; href: string } {
  return findingsIn(period, { type: "use", ...of });
}

interface Props {
  month: Date;
  ofMonth: Period;
  /** A misuse is established weeks after the use, so the month alone would nearly always look clean. */
  ofYearBefore: Period | undefined;
}

function OwnStanding({ bureau, month, ofMonth, ofYearBefore }: Props & { bureau: number }): JSX.Element {
  const text = useText(HOME_TEXT);
  const established = usesIn(ofMonth, { bureau, states: ["established"] });
  const earlier = ofYearBefore
    ? usesIn(ofYearBefore, { bureau, states: ["established"] })
    : { count: 0, href: "" };
  const undecided = usesIn(ofMonth, { bureau, type: "served", states: ["open", "answered"] });
  const refused = usesIn(ofMonth, { bureau, type: "attempt", states: ["open", "answered"] });

  const inMonth = text.established(established.count, text.month(month));
  const lines = [
    established.count > 0 && <a href={established.href}>{inMonth}</a>,
    earlier.count > 0 && <a href={earlier.href}>{text.establishedBefore(earlier.count)}</a>,
    established.count === 0 && inMonth,
  ];
  const [headline, second] = lines.filter((line) => line !== false);

  const hasUndecided = undecided.count + refused.count > 0;
  const isClean = established.count + earlier.count === 0;
  return (
    <Notice tone={isClean ? (hasUndecided ? "plain" : "good") : "bad"} title={headline} isState>
      {second && <p>{second}</p>}
      {hasUndecided && (
        <p>
          {undecided.count > 0 && [<a href={undecided.href}>{text.undecided(undecided.count)}</a>, " "]}
          {refused.count > 0 && [<a href={refused.href}>{text.refusedUndecided(refused.count)}</a>, " "]}
          {text.undecidedMeans(undecided.count + refused.count)}
        </p>
      )}
      <WordOf rows={ofMonth.totals.states} of={{ type: "use", bureau, states: ["open", "answered"] }} />
    </Notice>
  );
}

export function Standing(props: Props): JSX.Element {
  const text = useText(HOME_TEXT);
  const { bureau, reads_all } = props.ofMonth.totals.reader;

  const open = findingsIn(props.ofMonth, { states: ["open"] });
  const established = usesIn(props.ofMonth, { states: ["established"] });
  return (
    <>
      {bureau !== null && <OwnStanding bureau={bureau} {...props} />}
      {reads_all && (
        <p>
          <a href={open.href}>{text.openOfAll(open.count)}</a>{" "}
          <a href={established.href}>{text.establishedOfAll(established.count)}</a>
        </p>
      )}
      {reads_all && (
        <WordOf rows={props.ofMonth.totals.states} of={{ type: "use", states: ["open", "established"] }} />
      )}
    </>
  );
}
