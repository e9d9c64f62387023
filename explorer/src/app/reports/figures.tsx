// The figures and flags of both periods, in words.

import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { grouped, percent } from "../../text/table";
import { useFlagMeaning } from "../../ui/flags";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { duration } from "../../ui/time";
import { FLAGS } from "../../verifier";
import { csvFile } from "../csv/file";
import { Download } from "../download";
import type { SavedFile } from "../download";
import type { PeriodReport } from "../generated/json";
import { pageHref } from "../route";
import { useGaps } from "./basis";
import { periodParams } from "./periods";
import type { ComparedPeriods } from "./periods";

function useFigure(): (period: PeriodReport, name: string) => string {
  const { units } = useText(EFFECTIVENESS_TEXT);
  return ({ figures }, name) => {
    const value = figures[name] ?? undefined;
    if (value === undefined) return "–";
    if (name.includes("_percent")) return percent(value / 100);
    return name.endsWith("_ms") ? duration(value, units) : grouped(value);
  };
}

export function FigureCards({ report, periods }: ComparedPeriods): JSX.Element {
  const [text, common] = [useText(EFFECTIVENESS_TEXT), useText(COMMON_TEXT)];
  const [figure, meaning, gaps] = [useFigure(), useFlagMeaning(), useGaps()];
  const { before, after } = report;
  const figures = Object.entries(text.figures);
  const flags = FLAGS.map(({ code }) => code).filter((code) => code in after.figures);
  const periodColumns = <T,>(cell: (period: PeriodReport, row: T) => ComponentChildren): Column<T>[] => [
    { name: text.first, cell: (row) => cell(before, row), isNumber: true },
    { name: text.second, cell: (row) => cell(after, row), isNumber: true },
  ];
  const figureColumns: Column<[string, string]>[] = [
    { name: text.figure, cell: ([, label]) => label },
    ...periodColumns<[string, string]>((period, [name]) => figure(period, name)),
  ];
  const flagLink = (code: string): JSX.Element => (
    <>
      <span class="flag raised">{code}</span>{" "}
      <a href={pageHref("search", { ...periodParams(periods[1]), flag: code })}>{meaning(code)}</a>
    </>
  );
  const flagColumns: Column<string>[] = [
    { name: common.flags, cell: flagLink },
    ...periodColumns<string>((period, code) => [
      figure(period, code),
      <span class="muted"> ({figure(period, `${code}_percent_of_judged`)})</span>,
    ]),
  ];
  // Spreadsheets get plain numbers, so each name has its unit.
  const file = (): SavedFile => {
    const ofFlags = flags.flatMap((code) =>
      Object.entries(text.flagFigures).map(
        ([suffix, label]) => [code + suffix, `${code} ${meaning(code)} / ${label}`] as const,
      ),
    );
    const rows = [...figures, ...ofFlags].map(([name, label]) => [
      label + (name.includes("_percent") ? " (%)" : name.endsWith("_ms") ? " (ms)" : ""),
      before.figures[name],
      after.figures[name],
    ]);
    const headings = [
      text.figure,
      text.firstPeriod(...periods[0].dates),
      text.secondPeriod(...periods[1].dates),
    ];
    return csvFile("effectiveness-figures", () => ({ headings, rows }), gaps(report.basis));
  };
  return (
    <div class="columns">
      <Card title={text.allFigures}>
        <Table columns={figureColumns} rows={figures} rowKey={([name]) => name} />
        <p class="muted">{text.delays}</p>
        <Download label={text.downloadFigures} file={file} />
      </Card>
      <Card title={text.flagged}>
        {flags.length > 0 ? (
          <>
            <Table columns={flagColumns} rows={flags} rowKey={(code) => code} />
            <p class="muted">{text.flagShare}</p>
          </>
        ) : (
          <p class="empty">{common.noFlags}</p>
        )}
      </Card>
    </div>
  );
}
