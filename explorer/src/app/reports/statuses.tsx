// The exchanges of a reconciliation by status: all, or those of one bureau.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { CSV_TEXT } from "../../text/csv";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { REPORT_TEXT } from "../../text/report";
import { grouped } from "../../text/table";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Unproven } from "../../ui/status";
import { useExchangeColumns } from "../csv/exchanges";
import { csvFile, sheetOf } from "../csv/file";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { pageHref } from "../route";
import { useGaps } from "./basis";
import { ExchangeTable } from "./exchanges";
import { NO_COUNTS, STATUSES } from "./report";
import type { Exchange, ExchangeStatus, Reconciliation } from "./report";

/** The most exchanges of each status that the local program lists. */
const LISTED_MAX = 100_000;

/** `missing` are those of a bureau's one-sided exchanges whose report it owes. */
type Selection = ExchangeStatus | "missing";

function countOf(
  { counts, totals }: Reconciliation,
  bureau: number | undefined,
  selection: Selection,
): number {
  if (bureau === undefined) return counts[selection === "missing" ? "one_sided" : selection];
  return (totals.bureaus.find((total) => total.bureau === bureau) ?? NO_COUNTS)[selection];
}

function listedOf(
  { exchanges }: Reconciliation,
  bureau: number | undefined,
  selection: Selection,
): Exchange[] {
  return exchanges.filter(({ status, missing }) =>
    selection === "missing" ? status === "one_sided" && missing?.bureau === bureau : status === selection,
  );
}

interface Props {
  report: Reconciliation;
  bureau: number | undefined;
  params: URLSearchParams;
  /** Computes the report again, with so many exchanges of each status. */
  fetch: (listed: number) => Promise<Reconciliation>;
}

export function StatusesCard({ report, bureau, params, fetch }: Props): JSX.Element {
  const [text, common, csv] = [useText(RECONCILIATION_TEXT), useText(REPORT_TEXT), useText(CSV_TEXT)];
  const [columns, gaps] = [useExchangeColumns(), useGaps()];
  const names = { ...common.statuses, missing: text.missing };
  const selections: readonly Selection[] = bureau === undefined ? STATUSES : ["missing", ...STATUSES];
  const count = (selection: Selection): number => countOf(report, bureau, selection);
  const [shown, setShown] = useState(
    selections.find((each) => each === params.get("status")) ??
      selections.find((each) => count(each) > 0) ??
      "matched",
  );
  // The address follows without a navigation, which would compute the report again.
  const show = (status: Selection): void => {
    history.replaceState(null, "", pageHref("reconciliation", { ...Object.fromEntries(params), status }));
    setShown(status);
  };
  const listed = listedOf(report, bureau, shown).reverse();
  const isCut = listed.length < count(shown);
  const file = async (): Promise<SavedFile> => {
    const whole = isCut ? await fetch(LISTED_MAX) : report;
    const rows = listedOf(whole, bureau, shown);
    const cut =
      rows.length < countOf(whole, bureau, shown)
        ? [csv.incomplete + csv.cut(names[shown][0], rows.length)]
        : [];
    return csvFile(`exchanges-${shown.replace("_", "-")}`, sheetOf(columns, rows), [
      ...gaps(whole.basis),
      ...cut,
    ]);
  };
  return (
    <Card title={text.totals} aside={<Unproven />}>
      <div class="totals">
        {selections.map((each) => (
          <button key={each} type="button" aria-pressed={each === shown} onClick={() => show(each)}>
            <span>{names[each][0]}</span> <b>{grouped(count(each))}</b>
          </button>
        ))}
      </div>
      <div class="card-head">
        <p class="muted" aria-live="polite">
          {names[shown][1]} {isCut && text.latest(listed.length)}
        </p>
        {count(shown) > 0 && <Download key={shown} label={text.download} file={file} />}
      </div>
      {listed.length > 0 && <ExchangeTable key={shown} exchanges={listed} />}
      {listed.some(({ reports }) => reports.some(({ unattributed }) => unattributed)) && (
        <p class="muted">{text.unattributedDetail}</p>
      )}
      {count(shown) === 0 && <p class="empty">{text.none}</p>}
    </Card>
  );
}
