import type { JSX } from "preact";

import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { SHELL_TEXT } from "../../text/shell";
import { Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { callLocal, notFoundIsEmpty } from "../data/api";
import { PaperworkCard } from "../findings/paperwork";
import { StatesCard } from "../findings/states";
import { scopeOf } from "../findings/read";
import { Loaded } from "../loaded";
import { PeriodForm } from "../search/inputs";
import { readPeriod } from "../search/values";
import { BasisNotice, PeriodFact, GapNotices } from "./basis";
import { DataSetsCard } from "./data-sets";
import type { Reconciliation } from "./report";
import { StatusesCard } from "./statuses";

async function reconcile(
  params: URLSearchParams,
  signal: AbortSignal,
  listed?: number,
): Promise<Reconciliation> {
  const { sinceMs, untilMs } = readPeriod(params);
  const request = { since_ms: sinceMs, until_ms: untilMs, listed, unproven: params.has("unproven") };
  return callLocal<Reconciliation>("reconcile", request, signal).catch(notFoundIsEmpty);
}

function ReportView({ report, params }: { report: Reconciliation; params: URLSearchParams }): JSX.Element {
  const [scope, { basis }] = [scopeOf(params), report];
  const fetch = (listed: number): Promise<Reconciliation> =>
    reconcile(params, new AbortController().signal, listed);
  return (
    <>
      <Facts>
        <PeriodFact scope={scope} />
      </Facts>
      <GapNotices basis={basis} cannotTell={report.counts.cannot_tell} />
      <StatusesCard report={report} params={params} fetch={fetch} />
      <StatesCard totals={report} basis={basis} scope={scope} />
      <PaperworkCard totals={report} scope={scope} />
      <DataSetsCard report={report} scope={scope} />
      <BasisNotice basis={basis} dependent={report.not_independent} />
    </>
  );
}

export function ReconciliationPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(RECONCILIATION_TEXT);
  const load = useLoad((signal) => reconcile(params, signal));
  return (
    <>
      <Title text={useText(SHELL_TEXT).reconciliation}>{text.lead}</Title>
      <PeriodForm page="reconciliation" params={params} action={text.compare} />
      <Loaded load={load}>{(report) => <ReportView report={report} params={params} />}</Loaded>
    </>
  );
}
