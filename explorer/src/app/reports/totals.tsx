// The totals of a reconciliation.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { REPORT_TEXT } from "../../text/report";
import { grouped, percent } from "../../text/table";
import { Fill } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Unproven } from "../../ui/status";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { csvFile, sheetOf } from "../csv/file";
import { Download } from "../download";
import { useGaps } from "./basis";
import { Group, GroupingSwitch, TOTALS_SHOWN, useCountName, useTotalColumns } from "./groups";
import { keyOf } from "./report";
import type { CountName, Grouping, Reconciliation, Total } from "./report";
import { missingShare } from "./trend";

interface Props {
  report: Reconciliation;
  period: Record<string, string>;
}

function Finding({ report: { totals, counts }, period }: Props): JSX.Element {
  const text = useText(RECONCILIATION_TEXT);
  const worst = totals.bureaus.find(({ bureau, missing }) => bureau !== null && missing > 0);
  if (!worst) return <>{counts.one_sided > 0 ? text.noKnownDebtor(counts.one_sided) : text.noneMissing}</>;
  const values = {
    bureau: <Group by="bureaus" total={worst} period={period} />,
    count: grouped(worst.missing),
    all: grouped(counts.one_sided),
  };
  return <Fill text={text.worst} values={values} />;
}

export function TotalsCard({ report, period }: Props): JSX.Element {
  const [text, common] = [useText(RECONCILIATION_TEXT), useText(REPORT_TEXT)];
  const [by, setBy] = useState<Grouping>("bureaus");
  const [nameOf, sheetColumns, gaps] = [useCountName(), useTotalColumns(by), useGaps()];
  const count = (name: CountName): Column<Total> => ({
    name: nameOf(name),
    cell: (total) => grouped(total[name]),
    isNumber: true,
  });
  const columns: Column<Total>[] = [
    { name: common.groups[by], cell: (total) => <Group by={by} total={total} period={period} /> },
    count("exchanges"),
    count("missing"),
    { name: common.missingShare, cell: (total) => percent(missingShare(total)), isNumber: true },
    ...(["mismatched", "late", "flagged_exchanges"] as const).map(count),
  ];
  const totals = report.totals[by];
  const file = (): ReturnType<typeof csvFile> =>
    csvFile(`reconciliation-${by.replace("_", "-")}`, sheetOf(sheetColumns, totals), gaps(report.basis));
  return (
    <Card title={text.who} aside={<Unproven />}>
      <p class="statement">
        <Finding report={report} period={period} />
      </p>
      <div class="card-head">
        <GroupingSwitch by={by} choose={setBy} />
        <Download label={common.downloadTotals} file={file} />
      </div>
      {totals.length > 0 && (
        <Paged key={by} items={totals} size={TOTALS_SHOWN}>
          {(page) => <Table columns={columns} rows={page} rowKey={keyOf} />}
        </Paged>
      )}
      {by === "bureaus" && <p class="muted">{common.bureauCounts}</p>}
    </Card>
  );
}
