// The exchanges of a reconciliation by status.

import type { JSX } from "preact";

import { CSV_TEXT } from "../../text/csv";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { REPORT_TEXT } from "../../text/report";
import { grouped } from "../../text/table";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useExchangeColumns } from "../csv/exchanges";
import { csvFile, sheetOf } from "../csv/file";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { useFilter } from "../filter";
import type { Exchange, ExchangeStatus, Reconciliation } from "../generated/json";
import { useGaps } from "./basis";
import { ExchangeTable } from "./exchanges";
import { LISTED_MAX, STATUSES } from "./report";

function listedOf({ exchanges }: Reconciliation, status: ExchangeStatus): Exchange[] {
  return exchanges.filter((exchange) => exchange.status === status);
}

interface Props {
  report: Reconciliation;
  params: URLSearchParams;
  /** Computes the report again, with so many exchanges of each status. */
  fetch: (listed: number) => Promise<Reconciliation>;
}

export function StatusesCard({ report, params, fetch }: Props): JSX.Element {
  const [text, common, csv] = [useText(RECONCILIATION_TEXT), useText(REPORT_TEXT), useText(CSV_TEXT)];
  const [columns, gaps] = [useExchangeColumns(), useGaps()];
  const names = common.statuses;
  const count = (status: ExchangeStatus): number => report.counts[status];
  const urgent = STATUSES.find((each) => count(each) > 0) ?? "matched";
  const [shown, show] = useFilter(params, "status", [urgent, ...STATUSES]);

  const listed = listedOf(report, shown).reverse();
  const isCut = listed.length < count(shown);
  const isOnlyCounted = shown === "matched" && report.matched_only_counted === true;
  const file = async (): Promise<SavedFile> => {
    const whole = isCut ? await fetch(LISTED_MAX) : report;
    const rows = listedOf(whole, shown);
    const cut =
      rows.length < whole.counts[shown] ? [csv.incomplete + csv.cut(names[shown][0], rows.length)] : [];
    return csvFile(`exchanges-${shown.replace("_", "-")}`, sheetOf(columns, rows), [
      ...gaps(whole.basis),
      ...cut,
    ]);
  };
  return (
    <Card title={text.totals}>
      <div class="totals">
        {STATUSES.map((each) => (
          <button key={each} type="button" aria-pressed={each === shown} onClick={() => show(each)}>
            <span>{names[each][0]}</span> <b>{grouped(count(each))}</b>
          </button>
        ))}
      </div>
      <p class="muted">{common.composition(report.traffic.overview)}</p>
      <div class="card-head">
        <p class="muted" aria-live="polite">
          {names[shown][1]} {isCut && (isOnlyCounted ? common.onlyCounted : text.latest(listed.length))}
        </p>
        {count(shown) > 0 && !isOnlyCounted && <Download key={shown} label={text.download} file={file} />}
      </div>
      {listed.length > 0 && <ExchangeTable key={shown} exchanges={listed} />}
      {listed.some(({ reports }) => reports.some(({ unattributed }) => unattributed)) && (
        <p class="muted">{text.unattributedDetail}</p>
      )}
      {count(shown) === 0 && <p class="empty">{text.none}</p>}
    </Card>
  );
}
