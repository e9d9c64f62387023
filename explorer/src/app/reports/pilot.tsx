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
import { bothReportedShare, trendsOf } from "./trend";
import type { Pilots, Trend } from "./trend";

const TONES = { improving: "good", declining: "bad", unclear: "plain", unknown: "plain" } as const;
type Measure = (typeof PILOT_MEASURES)[number];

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

export function PilotCard({ pilots }: { pilots: Pilots }): JSX.Element {
  const text = useText(EFFECTIVENESS_TEXT);
  const columns: Column<Measure>[] = [
    { name: text.figure, cell: (name) => text.measures[name] },
    { name: text.first, cell: (name) => grouped(pilots[0][name]), isNumber: true },
    { name: text.second, cell: (name) => grouped(pilots[1][name]), isNumber: true },
  ];
  return (
    <Card title={text.pilot}>
      <div class="columns apart">
        <div class="stack">
          <PilotTrend pilots={pilots} periods={text.inPeriods} />
          <p class="muted">{text.method}</p>
        </div>
        <Table columns={columns} rows={PILOT_MEASURES} rowKey={(name) => name} />
      </div>
    </Card>
  );
}
