// The report of a month or of any other period. Its first part prints on two pages; the details are for the screen.

import type { JSX } from "preact";

import { HOME_TEXT } from "../../text/home";
import { REPORT_TEXT } from "../../text/report";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHELL_TEXT } from "../../text/shell";
import { grouped } from "../../text/table";
import { Card, Facts, Figure, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { ifDeleted } from "../data/api";
import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import { Download } from "../download";
import { PaperworkCard } from "../findings/paperwork";
import { scopeOf } from "../findings/read";
import type { Scope } from "../findings/read";
import { StatesCard } from "../findings/states";
import { Summary } from "../findings/summary";
import { useFindingWords } from "../findings/words";
import type { Reconciliation } from "../generated/json";
import { PunctualityCard } from "../inbox/punctuality";
import { Loaded } from "../loaded";
import { PrintButton } from "../print";
import { PeriodForm } from "../search/inputs";
import { BasisNotice, ExpiredNotice, LagNotice, PeriodFact, useGaps, WithheldNotice } from "./basis";
import { DataSetsCard } from "./data-sets";
import { MonthLinks, monthOf, monthScope, monthsLater } from "./month";
import { presentStatuses, reconcile } from "./report";
import { StatusesCard } from "./statuses";
import { DataSetBars, PairBars, TrafficPlot, Volumes } from "./traffic";

/** So many pairs and data sets fit the two pages. */
const BARS_MAX = 10;

interface Props {
  report: Reconciliation;
  scope: Scope;
}

function Printed({ report, scope, before }: Props & { before: Reconciliation | undefined }): JSX.Element {
  const text = useText(REPORT_TEXT);
  const home = useText(HOME_TEXT);

  return (
    <>
      <Card title={text.exchanges}>
        <Volumes report={report} before={before} />
        <TrafficPlot report={report} scope={scope} />
        <p class="muted">{text.exchangeMeans}</p>
      </Card>
      <Card title={text.findings}>
        <Summary totals={report} scope={scope} />
      </Card>
      <div class="columns">
        <Card title={home.pairs}>
          <PairBars report={report} shownMax={BARS_MAX} />
        </Card>
        <Card title={text.dataSets}>
          <DataSetBars report={report} shownMax={BARS_MAX} />
        </Card>
      </div>
      <div class="print-only">
        <Card title={text.agreement}>
          <div class="figures">
            {presentStatuses(report).map((status) => (
              <Figure key={status} name={text.statuses[status][0]}>
                {grouped(report.counts[status])}
              </Figure>
            ))}
          </div>
          <p class="muted">{text.composition(report.traffic.overview)}</p>
        </Card>
      </div>
    </>
  );
}

function TrafficDownload({ report }: { report: Reconciliation }): JSX.Element {
  const text = useText(REPORT_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const { concerned } = useFindingWords();
  const { titles } = useDirectory();
  const gaps = useGaps();

  const rows = report.traffic.overview.pairs.flatMap(({ provider, consumer, data_sets }) =>
    data_sets.map((volume) => ({ provider, consumer, ...volume })),
  );
  const columns: SheetColumn<(typeof rows)[number]>[] = [
    [field("provider"), ({ provider }) => concerned(provider)],
    [field("consumer"), ({ consumer }) => concerned(consumer)],
    [field("data_set"), ({ name }) => name],
    [field("title"), ({ name }) => titles.dataSet(name)],
    [text.served, ({ served }) => served],
    [text.notServed, ({ exchanges, served }) => exchanges - served],
  ];

  return (
    <Download
      label={text.downloadTraffic}
      file={() => csvFile("sharing", sheetOf(columns, rows), gaps(report.basis))}
    />
  );
}

function Details({ report, scope, params }: Props & { params: URLSearchParams }): JSX.Element {
  const text = useText(REPORT_TEXT);

  return (
    <div class="stack screen-only">
      <div class="card-head">
        <h2>{text.details}</h2>
        <TrafficDownload report={report} />
      </div>
      <StatusesCard
        report={report}
        params={params}
        fetch={(listed) => reconcile(scope, listed, new AbortController().signal)}
      />
      <StatesCard totals={report} basis={report.basis} scope={scope} />
      <PaperworkCard totals={report} scope={scope} />
      <DataSetsCard report={report} scope={scope} />
    </div>
  );
}

/** Unless it `isMonthly`, it covers the period of its parameters, or all time. */
export function ReportPage({
  params,
  isMonthly,
}: {
  params: URLSearchParams;
  isMonthly?: true;
}): JSX.Element {
  const text = useText(REPORT_TEXT);
  const home = useText(HOME_TEXT);
  const { pages } = useText(SHELL_TEXT);
  const { stale } = useLedger().context;

  const month = isMonthly && monthOf(params);
  const scope = month ? monthScope(month, stale) : scopeOf(params);
  const load = useLoad(async (signal) => {
    const before = month && reconcile(monthScope(monthsLater(month, -1), stale), 0, signal).catch(ifDeleted);
    return Promise.all([reconcile(scope, undefined, signal), before]);
  });

  return (
    <>
      <div class="card-head">
        <Title text={month ? text.title(home.month(month)) : pages.report} />
        <div class="actions">
          {month && <MonthLinks page="report" month={month} />}
          <PrintButton />
        </div>
      </div>
      <details class="screen-only" open={!month}>
        <summary>{text.otherPeriod}</summary>
        <PeriodForm page="reconciliation" params={new URLSearchParams(scope)} action={text.show} />
      </details>
      <Loaded load={load}>
        {([report, before]) => (
          <>
            {!month && (
              <Facts>
                <PeriodFact scope={scope} />
              </Facts>
            )}
            <LagNotice basis={report.basis} />
            <ExpiredNotice basis={report.basis} />
            <Printed report={report} scope={scope} before={before} />
            <PunctualityCard scope={scope} />
            <Details report={report} scope={scope} params={params} />
            <WithheldNotice basis={report.basis} cannotTell={report.counts.cannot_tell} />
            <BasisNotice basis={report.basis} dependent={report.not_independent} />
          </>
        )}
      </Loaded>
    </>
  );
}
