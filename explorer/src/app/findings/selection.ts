// Which findings a list shows. Each count links to one.

import type { Finding, FindingType, State } from "../generated/json";
import { pageHref } from "../route";
import { parseBureau } from "../search/bureau-choice";
import { readValues } from "../search/values";
import type { FieldName } from "../search/values";
import { CLEARING_REASONS, FINDING_TYPES, isAboutUse, STATES } from "./finding";
import type { ClearingReason } from "./finding";
import type { Scope } from "./read";

/** An absent condition selects all. A bureau that is `null` selects the findings without one. */
export interface Selection {
  readonly state?: State | undefined;
  readonly reason?: ClearingReason | undefined;
  readonly type?: FindingType | "use" | undefined;
  readonly bureau?: number | null | undefined;
  readonly claimant?: number | null | undefined;
  readonly data_of?: number | null | undefined;
  /** The bureau whose late paperwork covered the use. */
  readonly late_by?: number | null | undefined;
}

export function selectionHref(selection: Selection, scope: Scope): string {
  const conditions = Object.entries(selection).map(([name, value]) => [name, String(value ?? "none")]);
  return pageHref("findings", new URLSearchParams([...Object.entries(scope), ...conditions]));
}

export function hasSelection(params: URLSearchParams): boolean {
  return ["state", "type"].some((name) => params.has(name));
}

export function readSelection(params: URLSearchParams): Selection {
  const choice = <T>(field: FieldName, choices: readonly T[]): T | undefined =>
    readValues(params, field, "choice", (text) => choices.find((each) => each === text))[0];
  const bureau = (field: FieldName): number | null | undefined =>
    readValues(params, field, "choice", (text) => (text === "none" ? null : parseBureau(text)))[0];

  return {
    state: choice("state", STATES),
    reason: choice("reason", CLEARING_REASONS),
    type: choice("type", [...FINDING_TYPES, "use"] as const),
    bureau: bureau("bureau"),
    claimant: bureau("claimant"),
    data_of: bureau("data_of"),
    late_by: bureau("late_by"),
  };
}

/** Whether a finding has the selection's state and type. A state alone selects no flaws in reports. */
export function isOfGroup({ state, type }: Selection, finding: Finding): boolean {
  if (state !== undefined && state !== finding.state) return false;

  if (type === undefined) return state === undefined || finding.type !== "form";
  return type === "use" ? isAboutUse(finding) : type === finding.type;
}

export function isSelected(selection: Selection, finding: Finding): boolean {
  const { late_by } = selection;

  const late = finding.late_paperwork;
  const hasPaperwork = late_by === undefined || (late?.bureau === late_by && late.delay_ms > 0);
  const hasValues = (["reason", "bureau", "claimant", "data_of"] as const).every(
    (name) => selection[name] === undefined || selection[name] === finding[name],
  );

  return isOfGroup(selection, finding) && hasPaperwork && hasValues;
}
