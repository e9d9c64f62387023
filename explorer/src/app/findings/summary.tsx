// A supervisor's three questions, answered in sentences.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { grouped } from "../../text/table";
import { Fill } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { readPeriods } from "../reports/periods";
import { PilotTrend } from "../reports/pilot";
import { pageHref } from "../route";
import { readPeriod } from "../search/values";
import { isMisuse, sumOf, UNCONFIRMED } from "./finding";
import type { PairClaims, Pilot } from "./finding";
import type { FindingsReport, Scope } from "./read";
import { ESTABLISHED, factSelection, ONLY_CLAIMED, selectionHref } from "./selection";
import type { Selection } from "./selection";
import { useFindingWords } from "./words";

/** With more pairs than this, sentences are harder to read than the table. */
const PAIRS_MAX = 6;

interface Props {
  report: FindingsReport;
  scope: Scope;
}

function Misuses(props: { served: number; refused: number; of: Selection; scope: Scope }): JSX.Element {
  const [text, { served, refused, of, scope }] = [useText(FINDINGS_TEXT), props];
  const sentence = of.standing === "fact" ? text.established : text.onlyClaimed;
  if (served + refused === 0) return <p class="statement">{sentence(0)}</p>;
  return (
    <>
      <p class="statement">
        <a href={selectionHref(of, scope)}>{sentence(served + refused)}</a>
      </p>
      <p>{text.outcomes(grouped(served), grouped(refused))}</p>
    </>
  );
}

function Records({ count, of, scope }: { count: number; of: Selection; scope: Scope }): JSX.Element {
  return <a href={selectionHref(of, scope)}>{useText(COMMON_TEXT).records(count)}</a>;
}

/** The facts of all bureaus together. */
function Types({ report: { facts }, scope }: Props): JSX.Element {
  const [text, { types }] = [useText(FINDINGS_TEXT), useText(FINDING_TEXT)];
  const names = { ...types, ...text.ofAnyType };
  const items = (["outside_grant", "attempt", "over_quota", "accepted", "upheld"] as const).flatMap(
    (name) => {
      const count = facts.reduce((sum, ofBureau) => sum + ofBureau[name], 0);
      const records = <Records count={count} of={factSelection(name)} scope={scope} />;
      return count > 0 ? (
        <li>
          <Fill text={text.ofType} values={{ type: names[name], records }} />
        </li>
      ) : (
        []
      );
    },
  );
  return <>{items.length > 0 && <ul class="kinds established">{items}</ul>}</>;
}

function Claimants({ report: { claims }, scope }: Props): JSX.Element {
  const [text, { types, answers }, words] = [
    useText(FINDINGS_TEXT),
    useText(FINDING_TEXT),
    useFindingWords(),
  ];
  const { separator } = useText(COMMON_TEXT);
  const countOf = (pair: PairClaims): number => UNCONFIRMED.reduce((sum, answer) => sum + pair[answer], 0);
  const pairs = claims.filter((pair) => isMisuse(pair) && countOf(pair) > 0);
  if (pairs.length > PAIRS_MAX) return <p>{text.manyPairs}</p>;
  const item = (pair: PairClaims): JSX.Element => {
    const [{ type, claimant, bureau }, given] = [pair, UNCONFIRMED.filter((answer) => pair[answer] > 0)];
    const values = {
      records: (
        <Records count={countOf(pair)} of={{ ...ONLY_CLAIMED, type, claimant, bureau }} scope={scope} />
      ),
      claimant: <b>{words.claimant(claimant)}</b>,
      bureau: bureau !== null && bureau === claimant ? text.ownDepartments : words.concerned(bureau),
      type: types[type],
      answers: given
        .map((answer) => (given.length > 1 ? text.soMany(pair[answer], answers[answer]) : answers[answer]))
        .join(separator),
    };
    return (
      <li>
        <Fill text={text.pair} values={values} />
      </li>
    );
  };
  return <>{pairs.length > 0 && <ul class="kinds">{pairs.map(item)}</ul>}</>;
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
  const [text, { pilot }] = [useText(FINDINGS_TEXT), report];
  return (
    <div class="questions">
      <div>
        <h3>{text.whichEstablished}</h3>
        <Misuses
          served={pilot.served_established}
          refused={pilot.refused_established}
          of={ESTABLISHED}
          scope={scope}
        />
        <Types report={report} scope={scope} />
        <p class="muted">
          {text.establishedMeans} {text.severalRecords} {text.noComparison}
        </p>
      </div>
      <div>
        <h3>{text.whichClaimed}</h3>
        <Misuses
          served={pilot.served_claimed}
          refused={pilot.refused_claimed}
          of={ONLY_CLAIMED}
          scope={scope}
        />
        <Claimants report={report} scope={scope} />
        <p class="muted">{text.claimedMeans}</p>
      </div>
      <div>
        <h3>{text.isImproving}</h3>
        <Trend report={report} scope={scope} />
      </div>
    </div>
  );
}
