// Interface text. Each table has both languages, and the English one defines the keys.

export type Language = "en" | "zh";

export type Table<T> = Readonly<Record<Language, T>>;

/** Tables that are shown in place of others. Each has the type of the one that it replaces. */
export type Wording = ReadonlyMap<Table<unknown>, Table<unknown>>;

export function table<T>(en: T, zh: NoInfer<T>): Table<T> {
  return { en, zh };
}

/** An English count with its noun, such as `1,024 records`. */
export function counted(count: number | bigint, noun: string): string {
  return `${grouped(count)} ${noun}${Number(count) === 1 ? "" : "s"}`;
}

const GROUPS = new Intl.NumberFormat("en");

/** Both languages group digits by thousands. */
export function grouped(count: number | bigint): string {
  return GROUPS.format(count);
}

/** A share from 0 to 1, such as `12.5%`. One that is nearly none or all is not rounded to that. */
export function percent(share: number | undefined): string {
  if (share === undefined) return "–";
  if (share > 0 && share < 0.001) return "<0.1%";
  return share > 0.999 && share < 1 ? ">99.9%" : `${(100 * share).toFixed(1)}%`;
}
