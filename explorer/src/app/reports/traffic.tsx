// How much was shared in a period, when, and between whom. Home and the report share these.

import type { ComponentChildren, JSX } from "preact";

import { HOME_TEXT } from "../../text/home";
import { grouped } from "../../text/table";
import { Figure } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { localDate, utcDate } from "../../ui/time";
import type { Scope } from "../findings/read";
import { useFindingWords } from "../findings/words";
import type { Reconciliation } from "../generated/json";
import { Plot } from "../plot";
import { readPeriod } from "../search/values";
import { DataSetLinks } from "../sharing/inline";

const DAY_MS = 86_400_000;
const PLOT_DAYS_MAX = 366;

interface Props {
  report: Reconciliation;
}

function volumes({ traffic }: Reconciliation): Record<"provided" | "received" | "within" | "all", number> {
  return { ...traffic.overview, all: traffic.overview.served };
}

export function Volumes({ report, before }: Props & { before?: Reconciliation | undefined }): JSX.Element {
  const text = useText(HOME_TEXT);
  const now = volumes(report);
  // A month that is partly deleted is no measure for the next.
  const earlier = before && before.basis.expired_before_ms === undefined ? volumes(before) : undefined;

  const own = report.reader.bureau === null ? [] : (["provided", "received", "within"] as const);
  const names = report.reader.reads_all ? ([...own, "all"] as const) : own;
  return (
    <div class="figures large">
      {names.map((name) => (
        <div key={name}>
          <Figure name={text.volumes[name]}>{grouped(now[name])}</Figure>
          {earlier && <p class="muted">{text.monthBefore(earlier[name])}</p>}
        </div>
      ))}
    </div>
  );
}

export function TrafficPlot({ report, scope }: Props & { scope: Scope }): JSX.Element {
  const text = useText(HOME_TEXT);
  const byDay = new Map(report.traffic.overview.days.map(({ day, served }) => [day, served]));

  // The period's own ends count too, so that a month shows all its days from the floor on.
  const { sinceMs, untilMs = Date.now() + 1 } = readPeriod(new URLSearchParams(scope));
  const firstMs = Math.max(
    sinceMs ?? untilMs - 1,
    Math.min(report.basis.expired_before_ms ?? 0, untilMs - 1),
  );
  const ends = [localDate(firstMs), localDate(untilMs - 1), ...byDay.keys()];
  const times = ends.map((day) => Date.parse(day)).filter(Number.isFinite);
  const lastMs = Math.max(...times);
  const count = Math.min((lastMs - Math.min(...times)) / DAY_MS + 1, PLOT_DAYS_MAX);

  const dates = Array.from({ length: count }, (_, position) =>
    utcDate(lastMs - (count - 1 - position) * DAY_MS),
  );
  return (
    <Plot
      title={report.reader.reads_all ? text.perDayOfAll : text.perDay}
      dates={dates}
      values={dates.map((day) => byDay.get(day) ?? 0)}
    />
  );
}

interface Bar {
  readonly key: string;
  readonly label: ComponentChildren;
  readonly count: number;
}

/** The largest few, and the sum of the others. */
function Bars({ bars, shownMax }: { bars: readonly Bar[]; shownMax: number }): JSX.Element {
  const text = useText(HOME_TEXT);
  const sorted = bars.filter(({ count }) => count > 0).sort((one, other) => other.count - one.count);
  if (sorted.length === 0) return <p class="empty">{text.nothingShared}</p>;

  const shown = sorted.length > shownMax ? sorted.slice(0, shownMax - 1) : sorted;
  const others = sorted.slice(shown.length);
  const largest = sorted[0]?.count ?? 1;

  return (
    <ul class="bars">
      {shown.map(({ key, label, count }) => (
        <li key={key}>
          <span>{label}</span>
          <svg aria-hidden="true" viewBox={`0 0 ${largest} 1`} preserveAspectRatio="none">
            <rect width={count} height={1} />
          </svg>
          <b>{grouped(count)}</b>
        </li>
      ))}
      {others.length > 0 && (
        <li class="muted">
          <span>{text.others(others.length)}</span>
          <b>{grouped(others.reduce((sum, { count }) => sum + count, 0))}</b>
        </li>
      )}
    </ul>
  );
}

export function PairBars({ report, shownMax }: Props & { shownMax: number }): JSX.Element {
  const text = useText(HOME_TEXT);
  const { concerned } = useFindingWords();

  const bars = report.traffic.overview.pairs.map(({ provider, consumer, served: count }) => {
    const isWithin = provider !== null && provider === consumer;
    const label = isWithin
      ? text.within(concerned(provider))
      : text.pair(concerned(provider), concerned(consumer));
    return { key: [provider, consumer].join(), label, count };
  });
  return <Bars bars={bars} shownMax={shownMax} />;
}

export function DataSetBars({ report, shownMax }: Props & { shownMax: number }): JSX.Element {
  const bars = report.traffic.overview.data_sets.map(({ name: key, served: count }) => ({
    key,
    label: key ? <DataSetLinks codes={[key]} /> : "–",
    count,
  }));
  return <Bars bars={bars} shownMax={shownMax} />;
}
