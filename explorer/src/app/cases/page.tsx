import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { FINDINGS_TEXT } from "../../text/findings";
import { SHELL_TEXT } from "../../text/shell";
import { markedStem } from "../../ui/confidential";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { useCaseColumns } from "../csv/cases";
import { csvFile, sheetOf } from "../csv/file";
import { Download } from "../download";
import { FilterButtons, useFilter } from "../filter";
import type { Case, Cases } from "../generated/json";
import { Loaded } from "../loaded";
import { BasisNotice, useGaps, GapNotices } from "../reports/basis";
import { BureauChoice, readBureau } from "../search/bureau-choice";
import { Option, RouteForm } from "../search/inputs";
import { byUrgency, CASE_STATES, readCases } from "./case";
import { CaseList } from "./list";

const FILTERS = ["all", ...CASE_STATES] as const;
type Filter = (typeof FILTERS)[number];

function CasesCard({
  report,
  filter,
  choose,
}: {
  report: Cases;
  filter: Filter;
  choose: (filter: Filter) => void;
}): JSX.Element {
  const [text, columns, gaps] = [useText(CASES_TEXT), useCaseColumns(), useGaps()];
  const inState = (state: Filter): Case[] =>
    report.cases.filter((each) => state === "all" || each.state === state);
  const shown = byUrgency(inState(filter));
  const stem = markedStem(
    `cases-${filter}`,
    shown.some(({ confidential }) => confidential),
  );
  return (
    <Card title={text.cases}>
      <FilterButtons
        filters={FILTERS}
        names={{ ...text.states, all: text.all }}
        count={(state) => inState(state).length}
        chosen={filter}
        choose={choose}
      />
      <div class="card-head">
        <p class="muted">{text.meanings}</p>
        {shown.length > 0 && (
          <Download
            label={text.download}
            file={() => csvFile(stem, sheetOf(columns, shown), gaps(report.basis))}
          />
        )}
      </div>
      {shown.length > 0 ? <CaseList key={filter} cases={shown} /> : <p class="empty">{text.none}</p>}
    </Card>
  );
}

export function CasesPage({ params }: { params: URLSearchParams }): JSX.Element {
  const [text, [filter, choose]] = [useText(CASES_TEXT), useFilter(params, "state", FILTERS)];
  const load = useLoad(async (signal) => readCases(readBureau(params), params.has("unproven"), signal));
  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.cases}>{text.lead}</Title>
      <RouteForm page="cases" fixed={{ state: filter }}>
        <div class="fields">
          <BureauChoice name={text.against} initial={params.get("bureau") ?? ""} none={text.anyBureau} />
          <button type="submit" class="primary">
            {useText(FINDINGS_TEXT).show}
          </button>
        </div>
        <Option params={params} name="unproven" />
      </RouteForm>
      <Loaded load={load}>
        {(report) => (
          <>
            <GapNotices basis={report.basis} />
            <CasesCard report={report} filter={filter} choose={choose} />
            <BasisNotice basis={report.basis} />
          </>
        )}
      </Loaded>
    </>
  );
}
