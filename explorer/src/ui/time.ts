// Times in the browser's zone.

const MINUTE_MS = 60_000;
/** In the earliest zone. Later times have no date with four digits for the year. */
const YEAR_10000_MS = Date.UTC(10_000, 0, 1, -14);

/** As in an input of type `datetime-local`: `2026-12-16T09:30:00`. */
export function localTime(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * MINUTE_MS).toISOString().replace(/\.\d+Z$/, "");
}

export function localDate(ms: number): string {
  return ms < YEAR_10000_MS ? localTime(ms).slice(0, "2026-12-16".length) : `${ms} ms`;
}

/** Such as `UTC`, `UTC+8` or `UTC-3:30`. */
export function zoneAt(ms: number): string {
  const offset = -Math.round(new Date(ms).getTimezoneOffset());
  if (offset === 0) return "UTC";
  const [hours, minutes] = [Math.floor(Math.abs(offset) / 60), Math.abs(offset) % 60];
  return `UTC${offset > 0 ? "+" : "-"}${hours}${minutes ? `:${String(minutes).padStart(2, "0")}` : ""}`;
}

/** Such as `Asia/Shanghai`. */
export function zoneName(): string {
  return new Intl.DateTimeFormat().resolvedOptions().timeZone;
}

export function utcDate(ms: number): string {
  return ms < YEAR_10000_MS ? new Date(ms).toISOString().slice(0, "2026-12-16".length) : `${ms} ms`;
}

export function formatTime(ms: number): string {
  return ms < YEAR_10000_MS ? `${localTime(ms).replace("T", " ")} ${zoneAt(ms)}` : `${ms} ms`;
}

/** Such as `2026-12-16 09:30`. Midnight is given as the day of the moment `earlierMs` before it. */
export function dayOrMinute(ms: number, earlierMs: 0 | 1): string {
  if (ms >= YEAR_10000_MS) return `${ms} ms`;

  const time = localTime(ms);
  return time.endsWith("T00:00:00")
    ? localDate(ms - earlierMs)
    : time.slice(0, -":00".length).replace("T", " ");
}

/** The start of a local day, some days after that of `ms`. */
export function startOfDay(ms: number, daysLater: number): number {
  const date = new Date(ms);
  return new Date(date.getFullYear(), date.getMonth(), date.getDate() + daysLater).getTime();
}

const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000] as const;

/** In its two largest units. `units` are those of `UNITS_MS`, and then milliseconds. */
export function duration(ms: number, units: readonly string[]): string {
  const parts = UNITS_MS.map((unit, at) => Math.floor((ms % (UNITS_MS[at - 1] ?? Infinity)) / unit));
  const first = parts.findIndex((part) => part > 0);
  if (first < 0) return `${ms} ${units[UNITS_MS.length] ?? ""}`;
  return parts
    .flatMap((part, at) => (part > 0 && at <= first + 1 ? `${part} ${units[at] ?? ""}` : []))
    .join(" ");
}
