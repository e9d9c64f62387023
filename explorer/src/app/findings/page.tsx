import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { SEARCH_TEXT } from "../../text/search";
import { SHELL_TEXT } from "../../text/shell";
import { Fact, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import type { FindingsReport } from "../generated/json";
import { Loaded } from "../loaded";
import { BasisNotice, LagNotice, PeriodFact, WithheldNotice } from "../reports/basis";
import { FindingList, LISTED } from "./list";
import { readFindings, scopeOf } from "./read";
import type { Scope } from "./read";
import { isOfGroup, isSelected, readSelection } from "./selection";
import type { Selection } from "./selection";
import { useFindingWords } from "./words";

interface Props {
  report: FindingsReport;
  scope: Scope;
}

function readListed(
  scope: Scope,
  selection: Selection,
  listed: number,
  signal: AbortSignal,
): Promise<FindingsReport> {
  const bureau = selection.bureau ?? undefined;
  const claimant = selection.claimant ?? undefined;
  const data_of = selection.data_of ?? undefined;

  return readFindings(scope, { listed, bureau, claimant, data_of }, signal);
}

function SelectionList({
  scope,
  selection,
  ...list
}: Props & { title: string; selection: Selection; pageSize: number }): JSX.Element {
  return (
    <FindingList
      {...list}
      order={selection.state === "open" ? "byAge" : "inTurn"}
      isOfGroup={(finding) => isOfGroup(selection, finding)}
      isSelected={(finding) => isSelected(selection, finding)}
      read={(listed, signal) => readListed(scope, selection, listed, signal)}
    />
  );
}

/** The findings behind one count. */
function Selected({ report, scope, selection }: Props & { selection: Selection }): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const { topics } = useText(FINDING_TEXT);
  const { fields } = useText(SEARCH_TEXT);
  const words = useFindingWords();

  const { state, reason, type, bureau, claimant, data_of, late_by } = selection;
  return (
    <>
      <Facts>
        {type && <Fact name={text.finding}>{type === "use" ? text.uses : topics[type]}</Fact>}
        {claimant !== undefined && (
          <Fact name={type === "withdrawn" ? text.provider : text.claimant}>{words.claimant(claimant)}</Fact>
        )}
        {bureau !== undefined && <Fact name={text.concerns}>{words.concerned(bureau)}</Fact>}
        {data_of !== undefined && (
          <Fact name={fields.data_of}>{data_of === null ? "–" : words.concerned(data_of)}</Fact>
        )}
        {late_by !== undefined && <Fact name={fields.late_by}>{words.concerned(late_by)}</Fact>}
        {reason && <Fact name={fields.reason}>{text.counts[reason]}</Fact>}
        <PeriodFact scope={scope} />
      </Facts>
      <SelectionList
        title={state ? text.lists[state] : text.selected}
        report={report}
        selection={selection}
        scope={scope}
        pageSize={50}
      />
    </>
  );
}

export function FindingsPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const scope = scopeOf(params);

  const load = useLoad(async (signal) => {
    const selection = readSelection(params);
    return { selection, report: await readListed(scope, selection, LISTED, signal) };
  });

  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.findings}>{text.lead}</Title>
      <Loaded load={load}>
        {({ report, selection }) => (
          <>
            <LagNotice basis={report.basis} />
            <Selected report={report} scope={scope} selection={selection} />
            <WithheldNotice basis={report.basis} />
            <BasisNotice basis={report.basis} />
          </>
        )}
      </Loaded>
    </>
  );
}
