// The pilot as a whole in two periods. Bureaus are never compared.

import type { JSX } from "preact";

import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { grouped, percent } from "../../text/table";
import { Fill } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { PILOT_MEASURES } from "../findings/finding";
import type { Effectiveness, PeriodReport } from "../generated/json";
import { bothReportedShare, trendsOf } from "./trend";
import type { Pilots, Trend } from "./trend";

const TONES = { improving: "good", declining: "bad", unclear: "plain", unknown: "plain" } as const;
type Row = readonly [name: string, count: (period: PeriodReport) => number];

interface TrendProps {
  pilots: Pilots;
  /** What the sentences call the two periods. */
  periods: readonly [string, string];
}

export function PilotTrend({ pilots, periods: [first, second] }: TrendProps): JSX.Element {
  const [text, { reporting, misuse, whole }] = [useText(EFFECTIVENESS_TEXT), trendsOf(pilots)];
  const line = (template: string, trend: Trend, figures: readonly string[]): JSX.Element => {
    const [before, after] = figures.map((figure) => <b>{figure}</b>);
    return (
      <p>
        <Fill text={template} values={{ before, after, first, second }} />{" "}
        <Status tone={TONES[trend]}>{text.trends[trend]}</Status>
      </p>
    );
  };
  const served = pilots.map(({ served_established }) => grouped(served_established));
  return (
    <>
      <p class="statement">{text.whole[whole]}</p>
      {whole !== "unknown" && (
        <>
          {line(text.reporting, reporting, pilots.map(bothReportedShare).map(percent))}
          {line(text.misuse, misuse, served)}
        </>
      )}
    </>
  );
}

/** The first row is the sum of the next three. */
function useRows(): Row[] {
  const text = useText(EFFECTIVENESS_TEXT);
  const all = ({ figures }: PeriodReport): number => figures.exchanges ?? 0;
  const pending = ({ figures }: PeriodReport): number => figures.pending ?? 0;

  return [
    [text.figures.exchanges, all],
    [text.figures.pending, pending],
    [text.notCompared, (period) => all(period) - pending(period) - period.pilot.exchanges],
    ...PILOT_MEASURES.map((name): Row => [text.measures[name], ({ pilot }) => pilot[name]]),
  ];
}

export function PilotCard({ report: { before, after } }: { report: Effectiveness }): JSX.Element {
  const text = useText(EFFECTIVENESS_TEXT);
  const rows = useRows();
  const columns: Column<Row>[] = [
    { name: text.figure, cell: ([name]) => name },
    { name: text.first, cell: ([, count]) => grouped(count(before)), isNumber: true },
    { name: text.second, cell: ([, count]) => grouped(count(after)), isNumber: true },
  ];
  return (
    <Card title={text.pilot}>
      <div class="columns apart">
        <div class="stack">
          <PilotTrend pilots={[before.pilot, after.pilot]} periods={text.inPeriods} />
          <p class="muted">{text.method}</p>
        </div>
        <Table columns={columns} rows={rows} rowKey={([name]) => name} />
      </div>
    </Card>
  );
}
