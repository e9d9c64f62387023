// The pilot as a whole in both periods, day by day.

import type { JSX } from "preact";

import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { utcDate } from "../../ui/time";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { USE_COUNTS, PILOT_COUNTS, sumOf } from "../findings/finding";
import type { Pilot, PilotDay } from "../generated/json";
import { Plot } from "../plot";
import { useGaps } from "./basis";
import type { ComparedPeriods } from "./periods";

const DAY_MS = 86_400_000;

/** From the first day with exchanges to the last, including those without. */
function everyDay(days: readonly PilotDay[]): PilotDay[] {
  const byDate = new Map(days.map((day) => [day.day, day]));
  const [firstMs, lastMs] = [Date.parse(days[0]?.day ?? ""), Date.parse(days.at(-1)?.day ?? "")];
  return Array.from({ length: (lastMs - firstMs) / DAY_MS + 1 }, (_, position) => {
    const day = utcDate(firstMs + position * DAY_MS);
    return byDate.get(day) ?? { day, pilot: sumOf([]) };
  });
}

export function DaysCard({ report, periods }: ComparedPeriods): JSX.Element | null {
  const [text, gaps] = [useText(EFFECTIVENESS_TEXT), useGaps()];
  const earlier = everyDay(report.before.days);
  const days = [...earlier, ...everyDay(report.after.days)];
  if (days.length === 0) return null;
  const shared = { dates: days.map(({ day }) => day), earlier: earlier.length };
  const plot = (title: string, count: (pilot: Pilot) => number, scale = 0): JSX.Element => {
    const values = days.map(({ pilot }) => count(pilot));
    return <Plot key={title} title={title} values={values} scale={scale} {...shared} />;
  };
  const peak = days.reduce((most, { pilot }) => Math.max(most, ...USE_COUNTS.map((name) => pilot[name])), 0);
  const findingsPeak = days.reduce((most, { pilot }) => Math.max(most, pilot.findings), 0);
  const file = (): SavedFile => {
    const columns: SheetColumn<PilotDay>[] = [
      [text.day, ({ day }) => day],
      ...PILOT_COUNTS.map((name): SheetColumn<PilotDay> => [text.measures[name], ({ pilot }) => pilot[name]]),
    ];
    return csvFile("effectiveness-days", sheetOf(columns, days), gaps(report.basis));
  };
  return (
    <Card title={text.overTime}>
      <div class="card-head">
        <p class="legend">
          <span class="earlier">{text.firstPeriod(...periods[0].dates)}</span>{" "}
          <span>{text.secondPeriod(...periods[1].dates)}</span>
        </p>
        <Download label={text.downloadDays} file={file} />
      </div>
      <div class="columns">
        {plot(text.measures.both_reported, (pilot) => pilot.both_reported)}
        {plot(text.notBoth, (pilot) => pilot.exchanges - pilot.both_reported)}
        {USE_COUNTS.map((name) => plot(text.measures[name], (pilot) => pilot[name], peak))}
        {plot(text.measures.findings_answered, (pilot) => pilot.findings_answered, findingsPeak)}
        {plot(text.notAnswered, (pilot) => pilot.findings - pilot.findings_answered, findingsPeak)}
      </div>
      <p class="muted">{text.lastDay}</p>
    </Card>
  );
}
