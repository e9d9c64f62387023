// A calendar month in the browser's zone.

import type { JSX } from "preact";

import { HOME_TEXT } from "../../text/home";
import { useText } from "../../ui/preferences";
import { localDate } from "../../ui/time";
import type { Scope } from "../findings/read";
import { pageHref } from "../route";

/** Its first moment. */
export type Month = Date;

/** The month of the parameter `month`, such as `2026-12`, or else the present one. */
export function monthOf(params: URLSearchParams): Month {
  const [, year, month] = /^(19[89]\d|[2-8]\d{3})-(0[1-9]|1[0-2])$/.exec(params.get("month") ?? "") ?? [];
  return year ? new Date(Number(year), Number(month) - 1) : monthsLater(new Date(), 0);
}

export function monthsLater(month: Month, count: number): Month {
  return new Date(month.getFullYear(), month.getMonth() + count);
}

export function monthHref(page: string, month: Month): string {
  return pageHref(page, { month: localDate(month.getTime()).slice(0, "2026-12".length) });
}

export function monthScope(month: Month, isUnproven: boolean): Scope {
  return {
    since: month.toJSON(),
    until: monthsLater(month, 1).toJSON(),
    ...(isUnproven && { unproven: "on" }),
  };
}

export function MonthLinks({ page, month }: { page: string; month: Month }): JSX.Element {
  const text = useText(HOME_TEXT);
  const previous = monthsLater(month, -1);
  const next = monthsLater(month, 1);

  return (
    <nav class="months screen-only" aria-label={text.months}>
      <a href={monthHref(page, previous)}>‹ {text.month(previous)}</a>
      {next.getTime() <= Date.now() && <a href={monthHref(page, next)}>{text.month(next)} ›</a>}
    </nav>
  );
}
