import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { SEARCH_TEXT } from "../../text/search";
import { SHELL_TEXT } from "../../text/shell";
import { AnyTime, Bureau, Period, useBureauName } from "../../ui/inline";
import { Fact, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { callLocal, notFoundIsEmpty } from "../data/api";
import { useDirectory } from "../data/directory";
import { Loaded } from "../loaded";
import { pageHref } from "../route";
import { Choice, Option, PeriodInputs, RouteForm } from "../search/inputs";
import { readPeriod, readValues } from "../search/values";
import { BasisNotice, WithheldNotice } from "./basis";
import type { Reconciliation } from "./report";
import { StatusesCard } from "./statuses";
import { TotalsCard } from "./totals";

function readBureau(params: URLSearchParams): number | undefined {
  return readValues(params, "bureau", "choice", (text) =>
    /^\d{1,9}$/.test(text) ? Number(text) : undefined,
  )[0];
}

async function reconcile(
  params: URLSearchParams,
  signal: AbortSignal,
  listed?: number,
): Promise<Reconciliation> {
  const { sinceMs, untilMs } = readPeriod(params);
  const request = { since_ms: sinceMs, until_ms: untilMs, bureau: readBureau(params), listed };
  return callLocal<Reconciliation>(
    "reconcile",
    { ...request, unproven: params.has("unproven") },
    signal,
  ).catch(notFoundIsEmpty);
}

function BureauChoice({ params }: { params: URLSearchParams }): JSX.Element {
  const [text, { fields }, nameOf] = [useText(RECONCILIATION_TEXT), useText(SEARCH_TEXT), useBureauName()];
  const chosen = params.get("bureau") ?? "";
  // The chosen bureau is offered even before the others are known.
  const numbers = new Set([
    ...useDirectory().bureaus.map(({ bureau }) => bureau),
    ...(Number(chosen) ? [Number(chosen)] : []),
  ]);
  const choices = [...numbers].map((number) => [String(number), nameOf(number)] as const);
  return (
    <div class="field">
      <span class="field-name" id="bureau-name">
        {fields.bureau}
      </span>
      <Choice
        name="bureau"
        labelId="bureau-name"
        initial={chosen}
        choices={[["", text.allBureaus], ...choices]}
      />
    </div>
  );
}

function ReportView({ report, params }: { report: Reconciliation; params: URLSearchParams }): JSX.Element {
  const [text, common, { fields }] = [
    useText(RECONCILIATION_TEXT),
    useText(COMMON_TEXT),
    useText(SEARCH_TEXT),
  ];
  const [{ sinceMs = 0, untilMs = 0 }, bureau] = [readPeriod(params), readBureau(params)];
  const period = Object.fromEntries(
    [...params].filter(([name]) => ["since", "until", "unproven"].includes(name)),
  );
  const fetch = (listed: number): Promise<Reconciliation> =>
    reconcile(params, new AbortController().signal, listed);
  return (
    <>
      <Facts>
        <Fact name={common.askedPeriod}>
          {sinceMs || untilMs ? <Period fromMs={BigInt(sinceMs)} toMs={BigInt(untilMs)} /> : <AnyTime />}
        </Fact>
        {bureau !== undefined && (
          <Fact name={fields.bureau}>
            <b>
              <Bureau number={bureau} />
            </b>
            {" · "}
            <a href={pageHref("reconciliation", period)}>{text.showAll}</a>
          </Fact>
        )}
      </Facts>
      <WithheldNotice basis={report.basis} cannotTell={report.counts.cannot_tell} />
      {bureau === undefined && <TotalsCard report={report} period={period} />}
      <StatusesCard report={report} bureau={bureau} params={params} fetch={fetch} />
      <BasisNotice basis={report.basis} dependent={bureau === undefined ? report.not_independent : 0} />
    </>
  );
}

export function ReconciliationPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(RECONCILIATION_TEXT);
  const load = useLoad((signal) => reconcile(params, signal));
  return (
    <>
      <Title text={useText(SHELL_TEXT).reconciliation}>{text.lead}</Title>
      <RouteForm page="reconciliation">
        <div class="fields">
          <BureauChoice params={params} />
          <PeriodInputs params={params} />
          <button type="submit" class="primary">
            {text.compare}
          </button>
        </div>
        <Option params={params} name="unproven" />
      </RouteForm>
      <Loaded load={load}>{(report) => <ReportView report={report} params={params} />}</Loaded>
    </>
  );
}
