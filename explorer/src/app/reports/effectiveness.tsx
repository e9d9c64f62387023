import type { JSX } from "preact";

import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { SHELL_TEXT } from "../../text/shell";
import { Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { callLocal, notFoundIsEmpty } from "../data/api";
import type { Effectiveness } from "../generated/json";
import { Loaded } from "../loaded";
import { pageHref } from "../route";
import { Option, RouteForm } from "../search/inputs";
import { BasisNotice, GapNotices } from "./basis";
import { DaysCard } from "./days";
import { FigureCards } from "./figures";
import { DateInputs, periodParams, readPeriods } from "./periods";
import type { ComparedPeriods } from "./periods";
import { PilotCard } from "./pilot";

function ReportView({ report, periods }: ComparedPeriods): JSX.Element {
  const [text, { basis, before, after }] = [useText(EFFECTIVENESS_TEXT), report];
  const scope = { ...periodParams(periods[1]), ...(!basis.complete && { unproven: "on" }) };
  const cannotTell = (before.figures.cannot_tell ?? 0) + (after.figures.cannot_tell ?? 0);
  return (
    <>
      <GapNotices basis={basis} cannotTell={cannotTell} />
      {after.reader.reads_all ? (
        <>
          <PilotCard report={report} />
          <DaysCard report={report} periods={periods} />
        </>
      ) : (
        <Notice tone="plain" title={text.notWhole} />
      )}
      <FigureCards report={report} periods={periods} />
      <p>
        <a href={pageHref("reconciliation", scope)}>{text.secondOnly(...periods[1].dates)}</a>
      </p>
      <BasisNotice basis={basis} />
    </>
  );
}

export function EffectivenessPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(EFFECTIVENESS_TEXT);
  const load = useLoad(async (signal): Promise<ComparedPeriods> => {
    const periods = readPeriods(params);
    const request = { before: periods[0].ms, after: periods[1].ms, unproven: params.has("unproven") };
    return {
      periods,
      report: await callLocal<Effectiveness>("effectiveness", request, signal).catch(notFoundIsEmpty),
    };
  });
  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.effectiveness}>{text.lead}</Title>
      <RouteForm page="effectiveness">
        <div class="fields dates">
          <DateInputs params={params} />
          <button type="submit" class="primary">
            {text.compare}
          </button>
        </div>
        <Option params={params} name="unproven" />
      </RouteForm>
      <Loaded load={load}>{(props) => <ReportView {...props} />}</Loaded>
    </>
  );
}
