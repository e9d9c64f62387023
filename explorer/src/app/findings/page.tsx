import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { SEARCH_TEXT } from "../../text/search";
import { SHELL_TEXT } from "../../text/shell";
import { Card, Fact, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { Computed } from "../computed";
import { Loaded } from "../loaded";
import { BasisNotice, PeriodFact, WithheldNotice } from "../reports/basis";
import { pageHref } from "../route";
import { PeriodForm } from "../search/inputs";
import { ClaimsCard } from "./claims";
import { FactsCard } from "./facts";
import { FindingList, LISTED } from "./list";
import { readFindings, scopeOf } from "./read";
import type { FindingsReport, Scope } from "./read";
import { ESTABLISHED, isOfGroup, isSelected, ONLY_CLAIMED, readSelection } from "./selection";
import type { Selection } from "./selection";
import { Summary } from "./summary";
import { useFindingWords } from "./words";

interface Props {
  report: FindingsReport;
  scope: Scope;
}

function readListed(
  scope: Scope,
  selection: Selection | undefined,
  listed: number,
  signal: AbortSignal,
): Promise<FindingsReport> {
  const [bureau, claimant] = [selection?.bureau ?? undefined, selection?.claimant ?? undefined];
  return readFindings(scope, { listed, bureau, claimant }, signal);
}

function SelectionList({
  scope,
  selection,
  ...list
}: Props & { title: string; selection: Selection; pageSize: number }): JSX.Element {
  return (
    <FindingList
      {...list}
      isOfGroup={(finding) => isOfGroup(selection, finding)}
      isSelected={(finding) => isSelected(selection, finding)}
      read={(listed, signal) => readListed(scope, selection, listed, signal)}
    />
  );
}

function Whole({ report, scope }: Props): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const totals = { totals: report, basis: report.basis, scope };
  const list = { report, scope, pageSize: 5 };
  return (
    <>
      <Card title={text.inShort} aside={<Computed />}>
        <Facts>
          <PeriodFact scope={scope} />
        </Facts>
        <Summary report={report} scope={scope} />
      </Card>
      <FactsCard {...totals} />
      <ClaimsCard {...totals} />
      <SelectionList title={text.establishedList} selection={ESTABLISHED} {...list} />
      <SelectionList title={text.claimedList} selection={ONLY_CLAIMED} {...list} />
    </>
  );
}

/** The findings behind one count. */
function Selected({ report, scope, selection }: Props & { selection: Selection }): JSX.Element {
  const [text, { types }, words] = [useText(FINDINGS_TEXT), useText(FINDING_TEXT), useFindingWords()];
  const { fields } = useText(SEARCH_TEXT);
  const { standing, type, established_by: ground, answer, bureau, claimant } = selection;
  return (
    <>
      <p>
        <a href={pageHref("findings", scope)}>{text.showAll}</a>
      </p>
      <Facts>
        {type && <Fact name={text.finding}>{type === "misuse" ? text.anyMisuse : types[type]}</Fact>}
        {claimant !== undefined && <Fact name={text.claimant}>{words.claimant(claimant)}</Fact>}
        {bureau !== undefined && <Fact name={text.concerns}>{words.concerned(bureau)}</Fact>}
        {ground && <Fact name={fields.established_by}>{text.grounds[ground]}</Fact>}
        {answer && <Fact name={text.standing}>{text.answers[answer]}</Fact>}
        <PeriodFact scope={scope} />
      </Facts>
      <SelectionList
        title={text.lists[standing]}
        report={report}
        selection={selection}
        scope={scope}
        pageSize={50}
      />
    </>
  );
}

export function FindingsPage({ params }: { params: URLSearchParams }): JSX.Element {
  const [text, scope] = [useText(FINDINGS_TEXT), scopeOf(params)];
  const load = useLoad(async (signal) => {
    const selection = readSelection(params);
    return { selection, report: await readListed(scope, selection, LISTED, signal) };
  });
  return (
    <>
      <Title text={useText(SHELL_TEXT).findings}>{text.lead}</Title>
      {!params.has("standing") && (
        <details open={params.toString() !== ""}>
          <summary>{text.choosePeriod}</summary>
          <PeriodForm page="findings" params={params} action={text.show} />
        </details>
      )}
      <Loaded load={load}>
        {({ report, selection }) => (
          <>
            <WithheldNotice basis={report.basis} />
            {selection ? (
              <Selected report={report} scope={scope} selection={selection} />
            ) : (
              <Whole report={report} scope={scope} />
            )}
            <BasisNotice basis={report.basis} />
          </>
        )}
      </Loaded>
    </>
  );
}
