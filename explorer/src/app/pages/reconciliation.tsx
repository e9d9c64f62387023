import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { COMMON_TEXT } from "../../text/common";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { SHELL_TEXT } from "../../text/shell";
import { grouped } from "../../text/table";
import { AnyTime, Period } from "../../ui/inline";
import { Card, Fact, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice, Unproven } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { callLocal, notFoundIsEmpty } from "../data/api";
import { Loaded } from "../loaded";
import { pageHref } from "../route";
import { Option, PeriodInputs, RouteForm } from "../search/inputs";
import { readPeriod } from "../search/values";
import { ExchangeTable } from "./exchanges";
import type { Exchange, ExchangeStatus } from "./exchanges";

/** Most urgent first. */
const STATUSES: readonly ExchangeStatus[] = ["mismatched", "one_sided", "ambiguous", "pending", "matched"];

interface Report {
  readonly basis: { readonly records: number; readonly withheld: number; readonly complete: boolean };
  readonly counts: Readonly<Record<ExchangeStatus, number>>;
  readonly not_independent: number;
  /** The latest of each status, ascending by time. */
  readonly exchanges: readonly Exchange[];
}

function Basis({ report: { basis, not_independent } }: { report: Report }): JSX.Element {
  const text = useText(RECONCILIATION_TEXT);
  const sentences = [
    text.basis(basis.records),
    basis.complete ? text.complete : text.incomplete,
    basis.withheld > 0 && text.withheld(basis.withheld),
    not_independent > 0 && text.dependent(not_independent),
  ];
  return (
    <Notice tone="unproven" title={text.local}>
      <p>{sentences.filter(Boolean).join(" ")}</p>
    </Notice>
  );
}

function AskedPeriod({ params }: { params: URLSearchParams }): JSX.Element {
  const { sinceMs = 0, untilMs = 0 } = readPeriod(params);
  return (
    <Facts>
      <Fact name={useText(COMMON_TEXT).askedPeriod}>
        {sinceMs || untilMs ? <Period fromMs={BigInt(sinceMs)} toMs={BigInt(untilMs)} /> : <AnyTime />}
      </Fact>
    </Facts>
  );
}

function ReportView({ report, params }: { report: Report; params: URLSearchParams }): JSX.Element {
  const text = useText(RECONCILIATION_TEXT);
  const [shown, setShown] = useState(
    STATUSES.find((status) => status === params.get("status")) ??
      STATUSES.find((status) => report.counts[status] > 0) ??
      "matched",
  );
  // The address follows without a navigation, which would compute the report again.
  const show = (status: ExchangeStatus): void => {
    history.replaceState(null, "", pageHref("reconciliation", { ...Object.fromEntries(params), status }));
    setShown(status);
  };
  const listed = report.exchanges.filter(({ status }) => status === shown).reverse();
  return (
    <>
      <Basis report={report} />
      <AskedPeriod params={params} />
      <div class="totals">
        {STATUSES.map((status) => (
          <button key={status} type="button" aria-pressed={status === shown} onClick={() => show(status)}>
            <span>{text.statuses[status][0]}</span> <b>{grouped(report.counts[status])}</b>
          </button>
        ))}
      </div>
      <p class="muted" aria-live="polite">
        {text.statuses[shown][1]} {listed.length < report.counts[shown] && text.latest(listed.length)}
      </p>
      {listed.length > 0 ? (
        <ExchangeTable key={shown} exchanges={listed} />
      ) : (
        <p class="empty">{text.none}</p>
      )}
    </>
  );
}

export function ReconciliationPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(RECONCILIATION_TEXT);
  const load = useLoad(async (signal) => {
    const { sinceMs, untilMs } = readPeriod(params);
    const request = { since_ms: sinceMs, until_ms: untilMs, unproven: params.has("unproven") };
    return callLocal<Report>("reconcile", request, signal).catch(notFoundIsEmpty);
  });
  return (
    <>
      <Title text={useText(SHELL_TEXT).reconciliation}>{text.lead}</Title>
      <RouteForm page="reconciliation">
        <div class="fields">
          <PeriodInputs params={params} />
          <button type="submit" class="primary">
            {text.compare}
          </button>
        </div>
        <Option params={params} name="unproven" />
      </RouteForm>
      <Card title={text.totals} aside={<Unproven />}>
        <Loaded load={load}>{(report) => <ReportView report={report} params={params} />}</Loaded>
      </Card>
    </>
  );
}
