import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { SEARCH_TEXT } from "../../text/search";
import { SHELL_TEXT } from "../../text/shell";
import { Fact, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { Loaded } from "../loaded";
import { BasisNotice, ExpiredNotice, LagNotice, PeriodFact, WithheldNotice } from "../reports/basis";
import { FindingList, LISTED } from "./list";
import { readSelected, scopeOf } from "./read";
import type { Listing, Scope } from "./read";
import { readSelection } from "./selection";
import type { Selection } from "./selection";
import { useFindingWords } from "./words";

interface Props {
  report: Listing;
  scope: Scope;
  selection: Selection;
}

/** The findings behind one count. */
function Selected({ report, scope, selection }: Props): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const { topics, states: stateNames } = useText(FINDING_TEXT);
  const { separator } = useText(COMMON_TEXT);
  const { fields } = useText(SEARCH_TEXT);
  const words = useFindingWords();

  const { states = [], reason, type, bureau, claimant, data_of, late_by, unanswered } = selection;
  const state = states.length === 1 ? states[0] : undefined;
  const title = unanswered ? text.lists.unanswered : state ? text.lists[state] : text.selected;

  return (
    <>
      <Facts>
        {type && (
          <Fact name={text.finding}>{{ ...topics, use: text.uses, served: text.servedUses }[type]}</Fact>
        )}
        {claimant !== undefined && (
          <Fact name={type === "withdrawn" ? text.provider : text.claimant}>{words.claimant(claimant)}</Fact>
        )}
        {bureau !== undefined && <Fact name={text.concerns}>{words.concerned(bureau)}</Fact>}
        {data_of !== undefined && (
          <Fact name={fields.data_of}>{data_of === null ? "–" : words.concerned(data_of)}</Fact>
        )}
        {late_by !== undefined && <Fact name={fields.late_by}>{words.concerned(late_by)}</Fact>}
        {states.length > 1 && (
          <Fact name={fields.state}>{states.map((each) => stateNames[each]).join(separator)}</Fact>
        )}
        {reason && <Fact name={fields.reason}>{text.counts[reason]}</Fact>}
        <PeriodFact scope={scope} />
      </Facts>
      <FindingList
        title={title}
        report={report}
        order={state === "open" || unanswered ? "byAge" : "inTurn"}
        read={(listed, signal) => readSelected(scope, selection, listed, signal)}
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
    return { selection, report: await readSelected(scope, selection, LISTED, signal) };
  });

  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.findings}>{text.lead}</Title>
      <Loaded load={load}>
        {({ report, selection }) => (
          <>
            <LagNotice basis={report.basis} />
            <ExpiredNotice basis={report.basis} />
            <Selected report={report} scope={scope} selection={selection} />
            <WithheldNotice basis={report.basis} />
            <BasisNotice basis={report.basis} />
          </>
        )}
      </Loaded>
    </>
  );
}
