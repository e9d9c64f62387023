// Interface text. Each table has both languages, and the English one defines the keys.

export type Language = "en" | "zh";

export type Table<T> = Readonly<Record<Language, T>>;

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
