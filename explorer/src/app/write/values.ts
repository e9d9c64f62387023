// What a person types about an entry or about terms, and the part of a request that it makes.

import { localDate, startOfDay } from "../../ui/time";
import { CallError } from "../data/api";
import type { Item, Terms } from "../generated/json";
import { parseDate } from "../search/values";
import type { RefusalCode } from "../../text/refusals";
import type { Description, ShareClass, Use } from "../sharing/things";
import { lines } from "./edits";

/** The terms of a grant, or those that an application asks for. */
export type KnownTerms = Use & Partial<Terms>;

export interface TypedTerms {
  /** `null` stands for all items. */
  readonly items: readonly string[] | null;
  /** One on each line. */
  readonly purposes: string;
  readonly basis: string;
  /** Days, or empty. The last day is included. */
  readonly from: string;
  readonly until: string;
  readonly quota: string;
  readonly isOnwardAllowed: boolean;
}

const BLANK_TERMS: TypedTerms = {
  items: null,
  purposes: "",
  basis: "",
  from: "",
  until: "",
  quota: "",
  isOnwardAllowed: false,
};

export interface TypedEntry {
  readonly title: string;
  readonly shareClass: ShareClass;
  readonly condition: string;
  readonly hasPersonalData: boolean;
  /** One on each line, as `code=name` or as a name alone. */
  readonly items: string;
}

/** The page checks these itself, because the browser's messages would not be in the page's language. */
export function refuse(code: RefusalCode): never {
  throw new CallError({ class: "refused", code, message: "" });
}

export function dayMs(day: string): number {
  return parseDate(day) ?? refuse("invalid_day");
}

/** The values with which a form about these terms opens. */
export function typedTerms(terms: KnownTerms | undefined): TypedTerms {
  if (!terms) return BLANK_TERMS;
  const { from_ms, to_ms } = terms.period;

  return {
    items: terms.items.length > 0 ? terms.items : null,
    purposes: terms.purposes.join("\n"),
    basis: terms.basis,
    from: from_ms > Date.now() ? localDate(from_ms) : "",
    until: to_ms === 0 ? "" : localDate(to_ms - 1),
    quota: terms.quota_rows ? String(terms.quota_rows) : "",
    isOnwardAllowed: terms.onward_allowed ?? false,
  };
}

function quotaRows(typed: string): number {
  const digits = typed.normalize("NFKC").replace(/[\s,]/g, "");
  if (digits === "") return 0;

  // A typed 0 must not lift the quota.
  return /^[1-9]\d{0,14}$/.test(digits) ? Number(digits) : refuse("invalid_quota");
}

/** Only what was edited is sent, so all else stays exactly as it is. An empty first day means now. */
export function termsRequest({
  items,
  purposes,
  basis,
  from,
  until,
  quota,
  isOnwardAllowed,
}: Partial<TypedTerms>): object {
  if (items?.length === 0) refuse("no_items");

  return {
    items: items === null ? [] : items,
    purposes: purposes === undefined ? undefined : lines(purposes),
    basis,
    from_ms: from ? dayMs(from) : from === "" ? 0 : undefined,
    until_ms: until ? startOfDay(dayMs(until), 1) : until === "" ? 0 : undefined,
    quota_rows: quota === undefined ? undefined : quotaRows(quota),
    onward_allowed: isOnwardAllowed,
  };
}

function itemLine({ code, name }: Item): string {
  return name ? `${code}=${name}` : code;
}

export function typedEntry(entry: Description | undefined): TypedEntry {
  return {
    title: entry?.title ?? "",
    shareClass: entry?.share_class ?? "CONDITIONAL",
    condition: entry?.condition ?? "",
    hasPersonalData: entry?.personal_data ?? false,
    items: (entry?.items ?? []).map(itemLine).join("\n"),
  };
}

/** Two columns that are pasted from a spreadsheet have a tab between them. */
function parseItem(line: string): Item {
  const [, code = "", name = ""] = /^([^=＝\t]*)[=＝\t]?(.*)$/su.exec(line) ?? [];
  return { code: code.trim(), name: name.trim() };
}

/** Only what was edited is sent. Of the items, those are the new lines and the codes of the deleted ones. */
export function entryRequest(
  known: Description | undefined,
  { title, shareClass, condition, hasPersonalData, items }: Partial<TypedEntry>,
): { entry: object; removed_items: string[] } {
  const knownLines = lines(typedEntry(known).items);
  const typedLines = items === undefined ? knownLines : lines(items);

  const codes = typedLines.map((line) => parseItem(line).code);
  const newItems = typedLines.filter((line) => !knownLines.includes(line)).map(parseItem);
  const isRepeated = ({ code }: Item): boolean => codes.indexOf(code) !== codes.lastIndexOf(code);
  if (newItems.some(isRepeated)) refuse("invalid_items");

  const removed = (known?.items ?? []).filter((item) => !typedLines.includes(itemLine(item).trim()));
  return {
    entry: { title, share_class: shareClass, condition, personal_data: hasPersonalData, items: newItems },
    removed_items: removed
      .map(({ code }) => code)
      .filter((code) => !newItems.some((item) => item.code === code)),
  };
}
