import type { JSX } from "preact";

import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { SHELL_TEXT } from "../../text/shell";
import { Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { callLocal, notFoundIsEmpty } from "../data/api";
import { Loaded } from "../loaded";
import { Option, RouteForm } from "../search/inputs";
import { BasisNotice, WithheldNotice } from "./basis";
import { ComparisonCard } from "./comparison";
import type { ReportProps } from "./comparison";
import { DaysCard } from "./days";
import { FigureCards } from "./figures";
import { DateInputs, readPeriods } from "./periods";
import { sumOf } from "./report";
import type { Effectiveness } from "./report";

function ReportView(props: ReportProps): JSX.Element {
  const { basis, before, after } = props.report;
  return (
    <>
      <WithheldNotice basis={basis} cannotTell={sumOf([...before.days, ...after.days]).cannot_tell} />
      <ComparisonCard {...props} />
      <DaysCard {...props} />
      <FigureCards {...props} />
      <BasisNotice basis={basis} />
    </>
  );
}

export function EffectivenessPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(EFFECTIVENESS_TEXT);
  const load = useLoad(async (signal): Promise<ReportProps> => {
    const periods = readPeriods(params);
    const request = { before: periods[0].ms, after: periods[1].ms, unproven: params.has("unproven") };
    return {
      periods,
      report: await callLocal<Effectiveness>("effectiveness", request, signal).catch(notFoundIsEmpty),
    };
  });
  return (
    <>
      <Title text={useText(SHELL_TEXT).effectiveness}>{text.lead}</Title>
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
