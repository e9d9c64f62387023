// A bar for each day, drawn in pixels so that its labels keep their size on any screen.

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { HOME_TEXT } from "../text/home";
import { grouped } from "../text/table";
import { useText } from "../ui/preferences";

const HEIGHT = 160;
const [TOP, BASE, RIGHT] = [10, HEIGHT - 24, 14];
const DIGIT_WIDTH = 7;
const DATE_WIDTH = 72;

interface Props {
  title: string;
  dates: readonly string[];
  values: readonly number[];
  /** How many of the first days are of an earlier period, and drawn in its colour. */
  earlier?: number;
  /** The scale goes at least this far, so that several plots can share it. */
  scale?: number;
}

/** At most five round values from 0, of which the last is at least `peak`. */
function ticksUpTo(peak: number): number[] {
  const least = Math.max(peak / 4, 1);
  const magnitude = 10 ** Math.floor(Math.log10(least));
  const step = magnitude * ([1, 2, 5].find((factor) => factor * magnitude >= least) ?? 10);
  return Array.from({ length: Math.max(Math.ceil(peak / step), 1) + 1 }, (_, position) => position * step);
}

export function Plot({ title, dates, values, earlier = 0, scale = 0 }: Props): JSX.Element {
  const text = useText(HOME_TEXT);
  const figure = useRef<HTMLElement>(null);
  const [width, setWidth] = useState(300);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.max(entry?.contentRect.width ?? 0, 200)));
    if (figure.current) observer.observe(figure.current);
    return () => observer.disconnect();
  }, []);

  const [peak, total] = [Math.max(...values), values.reduce((sum, value) => sum + value, 0)];
  const ticks = ticksUpTo(Math.max(peak, scale));
  const top = Math.max(...ticks);
  const left = grouped(top).length * DIGIT_WIDTH + 12;
  const slot = (width - left - RIGHT) / values.length;
  const daysPerLabel = Math.ceil(DATE_WIDTH / slot);
  const y = (value: number): number => BASE - (value / top) * (BASE - TOP);

  const gridLine = (tick: number): JSX.Element => (
    <g key={tick}>
      <line x1={left} x2={width - RIGHT} y1={y(tick)} y2={y(tick)} />
      <text x={left - 8} y={y(tick) + 4} text-anchor="end">
        {grouped(tick)}
      </text>
    </g>
  );
  const bar = (date: string, position: number): JSX.Element => {
    const value = values[position] ?? 0;
    // A small count must not look like none.
    const height = value > 0 ? Math.max(BASE - y(value), 1.5) : 0;
    return (
      <g key={position} class={position < earlier ? "earlier" : undefined}>
        <rect x={left + (position + 0.14) * slot} y={BASE - height} width={0.72 * slot} height={height}>
          <title>{`${date}: ${grouped(value)}`}</title>
        </rect>
        {(dates.length - 1 - position) % daysPerLabel === 0 && (
          <text x={left + (position + 0.5) * slot} y={HEIGHT - 6} text-anchor="middle">
            {date.slice(5)}
          </text>
        )}
      </g>
    );
  };
  const summary = `${title}: ${text.plot(dates[0] ?? "", dates.at(-1) ?? "", total, peak)}`;
  return (
    <figure ref={figure} class="plot">
      <figcaption>{title}</figcaption>
      <svg role="img" aria-label={summary} viewBox={`0 0 ${width} ${HEIGHT}`}>
        {ticks.map(gridLine)}
        {dates.map(bar)}
      </svg>
    </figure>
  );
}
