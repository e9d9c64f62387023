// The missing reports of two periods, by bureau, data set or consumer.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { REPORT_TEXT } from "../../text/report";
import { grouped, percent } from "../../text/table";
import { Fill } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Status, Unproven } from "../../ui/status";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { useGaps } from "./basis";
import { Group, GroupingSwitch, TOTALS_SHOWN, useCountName, useTotalColumns } from "./groups";
import { periodParams } from "./periods";
import type { DayPeriod } from "./periods";
import { keyOf, NO_COUNTS, sumOf } from "./report";
import type { CountName, Counts, Effectiveness, Grouping, Total } from "./report";
import { missingShare, trendOf } from "./trend";

const TONES = { better: "good", worse: "bad", unclear: "plain", unknown: "plain" } as const;

export interface ReportProps {
  report: Effectiveness;
  periods: readonly [DayPeriod, DayPeriod];
}

export type Pair<T = Total> = readonly [before: T, after: T];

/** Each group's totals in both periods. Those that miss the most reports in the second come first. */
export function pairsOf({ before, after }: Effectiveness, by: Grouping): Pair[] {
  const [first, second] = [before, after].map(
    ({ totals }) => new Map(totals[by].map((it) => [keyOf(it), it])),
  );
  const all = new Map([...after.totals[by], ...before.totals[by]].map((it) => [keyOf(it), it]));
  return [...all].map(([key, total]) => {
    const none = { ...total, ...NO_COUNTS };
    return [first?.get(key) ?? none, second?.get(key) ?? none];
  });
}

function TrendStatus({ pair }: { pair: Pair<Counts> }): JSX.Element {
  const trend = trendOf(...pair);
  return <Status tone={TONES[trend]}>{useText(EFFECTIVENESS_TEXT).trends[trend]}</Status>;
}

export function Legend({ periods }: Pick<ReportProps, "periods">): JSX.Element {
  const text = useText(EFFECTIVENESS_TEXT);
  return (
    <p class="legend">
      <span class="earlier">{text.firstPeriod(...periods[0].dates)}</span>{" "}
      <span>{text.secondPeriod(...periods[1].dates)}</span>
    </p>
  );
}

function Bars({ pair, scale }: { pair: Pair; scale: number }): JSX.Element {
  const text = useText(EFFECTIVENESS_TEXT);
  const bar = (total: Total, position: number): JSX.Element => {
    const share = missingShare(total);
    // A small share must not look like none.
    const width = share ? Math.max((100 * share) / scale, 1) : 0;
    return (
      <div class={position === 0 ? "earlier" : undefined}>
        <svg role="img" aria-label={position === 0 ? text.first : text.second}>
          <rect width={`${width}%`} height="100%" />
        </svg>
        <span>{percent(share)}</span>
      </div>
    );
  };
  return <div class="bars">{pair.map(bar)}</div>;
}

function Findings({ report, periods }: ReportProps): JSX.Element {
  const text = useText(EFFECTIVENESS_TEXT);
  const all: Pair<Counts> = [sumOf(report.before.days), sumOf(report.after.days)];
  const worst = pairsOf(report, "bureaus").find(([, { bureau, missing }]) => bureau !== null && missing > 0);
  const line = (template: string, pair: Pair<Counts>, bureau?: JSX.Element): JSX.Element => {
    const [before, after] = pair.map((counts) => <b>{percent(missingShare(counts))}</b>);
    const values = { bureau, count: grouped(pair[1].missing), before, after };
    return (
      <p class="statement">
        <Fill text={template} values={values} />
        {missingShare(pair[0]) !== undefined && <Fill text={text.against} values={values} />}{" "}
        <TrendStatus pair={pair} />
      </p>
    );
  };
  if (missingShare(all[1]) === undefined) return <p class="statement">{text.noExchanges}</p>;
  return (
    <>
      {line(text.overall, all)}
      {worst &&
        line(text.worst, worst, <Group by="bureaus" total={worst[1]} period={periodParams(periods[1])} />)}
    </>
  );
}

export function ComparisonCard({ report, periods }: ReportProps): JSX.Element {
  const [text, common] = [useText(EFFECTIVENESS_TEXT), useText(REPORT_TEXT)];
  const [by, setBy] = useState<Grouping>("bureaus");
  const [nameOf, totalColumns, gaps] = [useCountName(), useTotalColumns(by), useGaps()];
  const pairs = pairsOf(report, by);
  const scale = pairs.flat().reduce((most, total) => Math.max(most, missingShare(total) ?? 0), 0);
  const change = (name: CountName): Column<Pair> => ({
    name: nameOf(name),
    cell: (pair) => pair.map((total) => grouped(total[name])).join(" → "),
    isNumber: true,
  });
  const columns: Column<Pair>[] = [
    {
      name: common.groups[by],
      cell: ([, total]) => <Group by={by} total={total} period={periodParams(periods[1])} />,
    },
    { name: common.missingShare, cell: (pair) => <Bars pair={pair} scale={scale} /> },
    { name: text.trend, cell: (pair) => <TrendStatus pair={pair} /> },
    ...(["exchanges", "missing", "mismatched", "late"] as const).map(change),
  ];
  const file = (): SavedFile => {
    const rows = pairs.flatMap((pair) =>
      ([0, 1] as const).map((at) => ({ ...pair[at], dates: periods[at].dates })),
    );
    const dates: SheetColumn<(typeof rows)[number]>[] = [
      [text.from, ({ dates }) => dates[0]],
      [text.through, ({ dates }) => dates[1]],
    ];
    return csvFile(
      `effectiveness-${by.replace("_", "-")}`,
      sheetOf([...dates, ...totalColumns], rows),
      gaps(report.basis),
    );
  };
  return (
    <Card title={text.comparison} aside={<Unproven />}>
      <Findings report={report} periods={periods} />
      <div class="card-head">
        <GroupingSwitch by={by} choose={setBy} />
        <Download label={common.downloadTotals} file={file} />
      </div>
      <Legend periods={periods} />
      {pairs.length > 0 && (
        <Paged key={by} items={pairs} size={TOTALS_SHOWN}>
          {(page) => <Table columns={columns} rows={page} rowKey={([total]) => keyOf(total)} />}
        </Paged>
      )}
      <p class="muted">
        {by === "bureaus" && common.bureauCounts} {text.method}
      </p>
    </Card>
  );
}
