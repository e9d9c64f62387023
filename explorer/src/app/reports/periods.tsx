// The two periods that the effectiveness page compares: whole days in the browser's zone.

import type { JSX } from "preact";

import { SEARCH_TEXT } from "../../text/search";
import { useText } from "../../ui/preferences";
import { localDate, startOfDay } from "../../ui/time";
import type { Effectiveness } from "../generated/json";
import { InputError, parseDate, readValues } from "../search/values";

export const PERIOD_DAYS = 14;

/** Without parameters, the second period ends today. */
const DAYS_AGO = {
  first_from: 2 * PERIOD_DAYS - 1,
  first_to: PERIOD_DAYS,
  second_from: PERIOD_DAYS - 1,
  second_to: 0,
} as const;
type DateName = keyof typeof DAYS_AGO;

export interface DayPeriod {
  /** Its first and its last date. */
  readonly dates: readonly [string, string];
  readonly ms: readonly [from: number, until: number];
}

export interface ComparedPeriods {
  report: Effectiveness;
  periods: readonly [DayPeriod, DayPeriod];
}

function defaultMs(name: DateName): number {
  return startOfDay(Date.now(), -DAYS_AGO[name]);
}

export function readPeriods(params: URLSearchParams): [DayPeriod, DayPeriod] {
  const read = (name: DateName): number => readValues(params, name, "date", parseDate)[0] ?? defaultMs(name);
  const period = (which: "first" | "second"): DayPeriod => {
    const [from, to] = [read(`${which}_from`), read(`${which}_to`)];
    if (to < from) throw new InputError(`${which}_to`, localDate(to), "notEarlier");
    return { dates: [localDate(from), localDate(to)], ms: [from, startOfDay(to, 1)] };
  };
  const [first, second] = [period("first"), period("second")];
  if (second.ms[0] < first.ms[1]) throw new InputError("second_from", second.dates[0], "afterFirst");
  return [first, second];
}

export function DateInputs({ params }: { params: URLSearchParams }): JSX.Element {
  const { fields } = useText(SEARCH_TEXT);
  const input = (name: DateName): JSX.Element => (
    <label key={name} class="field">
      <span class="field-name">{fields[name]}</span>
      <input
        type="date"
        name={name}
        required
        max="9999-12-31"
        defaultValue={params.get(name) ?? localDate(defaultMs(name))}
      />
    </label>
  );
  return <>{(Object.keys(DAYS_AGO) as DateName[]).map(input)}</>;
}

/** The parameters with which other pages show the same period. */
export function periodParams({ ms: [from, until] }: DayPeriod): Record<string, string> {
  return { since: new Date(from).toJSON(), until: new Date(until).toJSON() };
}
