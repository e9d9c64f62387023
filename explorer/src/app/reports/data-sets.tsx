// The exchanges of a reconciliation by data set.

import type { JSX } from "preact";

import { CSV_TEXT } from "../../text/csv";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { REPORT_TEXT } from "../../text/report";
import { grouped } from "../../text/table";
import { Named } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { useDirectory } from "../data/directory";
import { Download } from "../download";
import type { Scope } from "../findings/read";
import type { NamedTotal, Reconciliation } from "../generated/json";
import { pageHref } from "../route";
import { useGaps } from "./basis";
import { EXCHANGE_STATUSES, presentStatuses } from "./report";

export function DataSetsCard({
  report,
  scope,
}: {
  report: Reconciliation;
  scope: Scope;
}): JSX.Element | null {
  const [text, { statuses }, csv] = [useText(RECONCILIATION_TEXT), useText(REPORT_TEXT), useText(CSV_TEXT)];
  const [{ titles }, gaps] = [useDirectory(), useGaps()];
  // The local program sorts by missing reports, which would rank the data sets' providers.
  const totals = [...report.totals.data_sets].sort((one, other) => (one.name < other.name ? -1 : 1));
  if (totals.length === 0) return null;
  const nameOf = (count: "exchanges" | (typeof EXCHANGE_STATUSES)[number]): string =>
    count === "exchanges" ? text.exchanges : statuses[count][0];
  const dataSet = ({ name }: NamedTotal): JSX.Element => (
    <a href={pageHref("search", { ...scope, data_set: name })}>
      <Named kind="dataSet" name={name} />
    </a>
  );
  const columns: Column<NamedTotal>[] = [
    { name: text.dataSet, cell: (total) => (total.name ? dataSet(total) : text.noDataSet) },
    ...(["exchanges", ...presentStatuses(report)] as const).map((count) => ({
      name: nameOf(count),
      cell: (total: NamedTotal) => grouped(total[count]),
      isNumber: true,
    })),
  ];
  const sheetColumns: SheetColumn<NamedTotal>[] = [
    [text.dataSet, ({ name }) => name],
    [csv.titleOf(text.dataSet), ({ name }) => titles.dataSet(name)],
    ...(["exchanges", ...EXCHANGE_STATUSES] as const).map((count): SheetColumn<NamedTotal> => [
      nameOf(count),
      (total) => total[count],
    ]),
  ];
  return (
    <Card title={text.byDataSet}>
      <Paged items={totals} size={10} pagerName={text.byDataSet}>
        {(page) => <Table columns={columns} rows={page} rowKey={({ name }) => name} />}
      </Paged>
      <Download
        label={text.downloadDataSets}
        file={() => csvFile("reconciliation-data-sets", sheetOf(sheetColumns, totals), gaps(report.basis))}
      />
    </Card>
  );
}
