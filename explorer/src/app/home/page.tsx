// The first page: what waits, and the month in a few numbers.

import type { JSX } from "preact";

import { HOME_TEXT } from "../../text/home";
import { SHELL_TEXT } from "../../text/shell";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { callLocal, ifDeleted } from "../data/api";
import { useLedger } from "../data/ledger";
import { readTotals } from "../findings/read";
import { valueOf } from "../inbox/work";
import { Conflicts } from "../ledger/members";
import type { Endpoint } from "../ledger/members";
import { Loaded } from "../loaded";
import { BasisNotice, ExpiredNotice, LagNotice } from "../reports/basis";
import { monthHref, MonthLinks, monthOf, monthScope, monthsLater } from "../reports/month";
import { reconcile } from "../reports/report";
import { PairBars, TrafficPlot, Volumes } from "../reports/traffic";
import { Standing } from "./standing";
import { WaitingCard } from "./waiting";

/** So many fit beside the plot. */
const PAIRS_MAX = 6;

export function HomePage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(HOME_TEXT);
  const { pages } = useText(SHELL_TEXT);
  const { bureau, stale } = useLedger().context;

  const month = monthOf(params);
  const scope = monthScope(month, stale);
  const yearBefore = { ...scope, since: monthsLater(month, -12).toJSON(), until: month.toJSON() };
  const load = useLoad((signal) =>
    Promise.all([reconcile(scope, 0, signal), readTotals(yearBefore, signal).catch(ifDeleted)]),
  );
  const [report] = valueOf(load) ?? [];

  // A fork must not wait for somebody to open the Ledger page.
  const endpoints = valueOf(useLoad((signal) => callLocal<Endpoint[]>("members", {}, signal)));

  return (
    <>
      <div class="card-head">
        <Title text={pages.home} />
        <MonthLinks page="" month={month} />
      </div>
      {endpoints && <Conflicts endpoints={endpoints} />}
      {report && <LagNotice basis={report.basis} />}
      {report && <ExpiredNotice basis={report.basis} />}
      <div class="columns home">
        {bureau !== null && <WaitingCard bureau={bureau} />}
        <Card
          title={text.exchangesIn(text.month(month))}
          aside={<a href={monthHref("report", month)}>{text.toReport}</a>}
        >
          <Loaded load={load}>
            {([totals, earlier]) => (
              <>
                <Volumes report={totals} />
                <Standing
                  month={month}
                  ofMonth={{ totals, scope }}
                  ofYearBefore={earlier && { totals: earlier, scope: yearBefore }}
                />
              </>
            )}
          </Loaded>
        </Card>
        {report && (
          <>
            <div class="card">
              <TrafficPlot report={report} scope={scope} />
            </div>
            <Card title={text.pairs}>
              <PairBars report={report} shownMax={PAIRS_MAX} />
            </Card>
          </>
        )}
      </div>
      {report?.basis.complete === false && <BasisNotice basis={report.basis} />}
    </>
  );
}
