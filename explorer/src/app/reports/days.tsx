// The missing reports of both periods, day by day.

import type { JSX } from "preact";

import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { useBureauName } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Unproven } from "../../ui/status";
import { utcDate } from "../../ui/time";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { Plot } from "../plot";
import { useGaps } from "./basis";
import { Legend, pairsOf } from "./comparison";
import type { ReportProps } from "./comparison";
import { useTotalColumns } from "./groups";
import { NO_COUNTS } from "./report";
import type { Day } from "./report";

const DAY_MS = 86_400_000;
/** Only the bureaus that miss the most reports get a plot of their own. */
const BUREAU_PLOTS = 4;

/** From the first day with exchanges to the last, including those without. */
function everyDay(days: readonly Day[]): Day[] {
  const byDate = new Map(days.map((day) => [day.day, day]));
  const [firstMs, lastMs] = [Date.parse(days[0]?.day ?? ""), Date.parse(days.at(-1)?.day ?? "")];
  return Array.from({ length: (lastMs - firstMs) / DAY_MS + 1 }, (_, position) => {
    const day = utcDate(firstMs + position * DAY_MS);
    return byDate.get(day) ?? { ...NO_COUNTS, day, bureaus: [] };
  });
}

export function DaysCard({ report, periods }: ReportProps): JSX.Element | null {
  const [text, bureauName] = [useText(EFFECTIVENESS_TEXT), useBureauName()];
  const [totalColumns, gaps] = [useTotalColumns("bureaus"), useGaps()];
  const earlier = everyDay(report.before.days);
  const days = [...earlier, ...everyDay(report.after.days)];
  if (days.length === 0) return null;
  const shared = { dates: days.map(({ day }) => day), earlier: earlier.length };
  const missing = days.map((day) => day.missing);
  const scale = missing.reduce((most, count) => Math.max(most, count), 0);
  const debtors = pairsOf(report, "bureaus")
    .flatMap(([before, after]) => (before.missing + after.missing > 0 ? (after.bureau ?? []) : []))
    .slice(0, BUREAU_PLOTS);
  const ofBureau = (number: number): JSX.Element => {
    const values = days.map(({ bureaus }) => bureaus.find(({ bureau }) => bureau === number)?.missing ?? 0);
    const title = text.missingOf(bureauName(number));
    return <Plot key={number} title={title} series="flagged" values={values} scale={scale} {...shared} />;
  };
  const file = (): SavedFile => {
    const rows = days.flatMap(({ day, bureaus }) => bureaus.map((total) => ({ ...total, day })));
    const date: SheetColumn<(typeof rows)[number]> = [text.day, ({ day }) => day];
    return csvFile("effectiveness-days", sheetOf([date, ...totalColumns], rows), gaps(report.basis));
  };
  return (
    <Card title={text.overTime} aside={<Unproven />}>
      <div class="card-head">
        <Legend periods={periods} />
        <Download label={text.downloadDays} file={file} />
      </div>
      <div class="columns">
        <Plot title={text.missingPerDay} series="flagged" values={missing} {...shared} />
        {debtors.map(ofBureau)}
        <Plot
          title={text.exchangesPerDay}
          series="flagged"
          values={days.map((day) => day.exchanges)}
          {...shared}
        />
      </div>
      <p class="muted">{text.lastDay}</p>
    </Card>
  );
}
