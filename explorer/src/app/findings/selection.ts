// Which findings a count stands for. Its link carries the selection, and the local program lists by it.

import type { FindingType, PairStates, State } from "../generated/json";
import { pageHref } from "../route";
import { parseBureau } from "../search/bureau-choice";
import { readValues } from "../search/values";
import type { FieldName } from "../search/values";
import { CLEARING_REASONS, FINDING_TYPES, isAboutUse, STATES, USE_TYPES } from "./finding";
import type { ClearingReason } from "./finding";
import type { Scope } from "./read";

/** What the totals by state can count. An absent condition selects all, and `null` the findings without a bureau. */
export interface Counted {
  readonly states?: readonly State[] | undefined;
  readonly reason?: ClearingReason | undefined;
  /** `served` is `use` without the refused requests. */
  readonly type?: FindingType | "use" | "served" | undefined;
  readonly bureau?: number | null | undefined;
  readonly claimant?: number | null | undefined;
  readonly data_of?: number | null | undefined;
}

export interface Selection extends Counted {
  /** The bureau whose late paperwork covered the use. */
  readonly late_by?: number | null | undefined;
  /** Selects what awaits a reply, as the inbox does. The period is then one of acceptance. */
  readonly unanswered?: true | undefined;
}

export function selectionHref({ states = [], ...selection }: Selection, scope: Scope): string {
  const conditions = Object.entries(selection).map(([name, value]) => [name, String(value ?? "none")]);
  const ofStates = states.map((state) => ["state", state]);

  return pageHref("findings", new URLSearchParams([...Object.entries(scope), ...ofStates, ...conditions]));
}

export function hasSelection(params: URLSearchParams): boolean {
  return ["state", "type"].some((name) => params.has(name));
}

export function readSelection(params: URLSearchParams): Selection {
  const choices = <T>(field: FieldName, known: readonly T[]): T[] =>
    readValues(params, field, "choice", (text) => known.find((each) => each === text));
  const bureau = (field: FieldName): number | null | undefined =>
    readValues(params, field, "choice", (text) => (text === "none" ? null : parseBureau(text)))[0];

  return {
    states: choices("state", STATES),
    reason: choices("reason", CLEARING_REASONS)[0],
    type: choices("type", [...FINDING_TYPES, "use", "served"] as const)[0],
    bureau: bureau("bureau"),
    claimant: bureau("claimant"),
    data_of: bureau("data_of"),
    late_by: bureau("late_by"),
    unanswered: params.has("unanswered") || undefined,
  };
}

function typesOf({ type }: Counted): readonly FindingType[] | undefined {
  if (type === "served") return USE_TYPES.filter((each) => each !== "attempt");
  return type === "use" ? USE_TYPES : type && [type];
}

/** The fields of a call that lists a selection. */
export function selectionRequest(selection: Selection): object {
  const { states, reason, unanswered } = selection;
  const bureaus = (["bureau", "claimant", "data_of", "late_by"] as const).map(
    (name) => [name, selection[name] === null ? 0 : selection[name]] as const,
  );

  return { types: typesOf(selection), states, reason, unanswered, ...Object.fromEntries(bureaus) };
}

/** Selects all that a row of the totals counts. */
export function selectionOf({ type, bureau, other }: PairStates): Counted {
  return isAboutUse({ type }) ? { type, bureau, data_of: other } : { type, bureau, claimant: other };
}

/** The rows of the totals that count a selection. */
export function rowsOf(rows: readonly PairStates[], selection: Counted): PairStates[] {
  const hasType = ({ type }: PairStates): boolean => typesOf(selection)?.includes(type) ?? true;
  const hasBureaus = (row: PairStates): boolean =>
    (["bureau", "claimant", "data_of"] as const).every(
      (name) => selection[name] === undefined || selection[name] === selectionOf(row)[name],
    );

  return rows.filter((row) => hasType(row) && hasBureaus(row));
}

export function countOf(rows: readonly PairStates[], selection: Counted): number {
  const columns = selection.reason ? [selection.reason] : (selection.states ?? STATES);
  const cells = rowsOf(rows, selection).flatMap((row) => columns.map((column) => row[column]));

  return cells.reduce((sum, cell) => sum + cell, 0);
}
