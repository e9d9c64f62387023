// Which findings a list shows. Each count links to one.

import { pageHref } from "../route";
import { parseBureau } from "../search/bureau-choice";
import { readValues } from "../search/values";
import type { FieldName } from "../search/values";
import { ANSWERS, FINDING_TYPES, GROUNDS, isMisuse, STANDINGS } from "./finding";
import type { ClaimAnswer, FACT_COUNTS, Finding, FindingType, Ground, Standing } from "./finding";
import type { Scope } from "./read";

/** An absent condition selects all. A bureau that is `null` selects the findings without one. */
export interface Selection {
  readonly standing: Standing;
  readonly type?: FindingType | "misuse" | undefined;
  readonly established_by?: Ground | undefined;
  readonly answer?: ClaimAnswer | "unconfirmed" | undefined;
  readonly bureau?: number | null | undefined;
  readonly claimant?: number | null | undefined;
}

export const ESTABLISHED: Selection = { standing: "fact", type: "misuse" };
export const ONLY_CLAIMED: Selection = { standing: "claim", type: "misuse", answer: "unconfirmed" };

/** The findings behind one count of facts. */
export function factSelection(name: (typeof FACT_COUNTS)[number]): Selection {
  if (name === "corrected_away" || name === "retracted") return { standing: name };
  if (name === "accepted") return { standing: "fact", established_by: "acceptance" };
  if (name === "upheld") return { standing: "fact", established_by: "case" };
  return { standing: "fact", established_by: "own_record", type: name };
}

export function selectionHref(selection: Selection, scope: Scope): string {
  const conditions = Object.entries(selection).map(([name, value]) => [name, String(value ?? "none")]);
  return pageHref("findings", new URLSearchParams([...Object.entries(scope), ...conditions]));
}

export function readSelection(params: URLSearchParams): Selection | undefined {
  const choice = <T>(field: FieldName, choices: readonly T[]): T | undefined =>
    readValues(params, field, "choice", (text) => choices.find((each) => each === text))[0];
  const bureau = (field: FieldName): number | null | undefined =>
    readValues(params, field, "choice", (text) => (text === "none" ? null : parseBureau(text)))[0];
  const standing = choice("standing", STANDINGS);
  return (
    standing && {
      standing,
      type: choice("type", [...FINDING_TYPES, "misuse"] as const),
      established_by: choice("established_by", GROUNDS),
      answer: choice("answer", [...ANSWERS, "unconfirmed"] as const),
      bureau: bureau("bureau"),
      claimant: bureau("claimant"),
    }
  );
}

/** Whether a finding has the selection's standing and type. The local program limits its list by these two. */
export function isOfGroup({ standing, type }: Selection, finding: Finding): boolean {
  const isOfType = type === "misuse" ? isMisuse(finding) : (type ?? finding.type) === finding.type;
  return finding.standing === standing && isOfType;
}

export function isSelected(selection: Selection, finding: Finding): boolean {
  const { answer = finding.answer } = selection;
  return (
    isOfGroup(selection, finding) &&
    (answer === "unconfirmed" ? finding.answer !== "confirmed" : answer === finding.answer) &&
    (["established_by", "bureau", "claimant"] as const).every(
      (name) => selection[name] === undefined || selection[name] === finding[name],
    )
  );
}
