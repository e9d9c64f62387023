// What a person sets out to write, what they have typed, and the request that the two make.

import type { ComponentChildren } from "preact";

import type { Closing } from "../cases/case";
import { CallError } from "../data/api";
import type { FindingType } from "../findings/finding";

/** The route under `/api/prepare/`, and the part of its request that the page knows. */
type Target =
  | { readonly route: "reply"; readonly leaf: number; readonly type?: FindingType }
  | {
      readonly route: "reply-all";
      readonly type: FindingType;
      readonly claimant: number | null;
      readonly count: number;
      readonly leaves: readonly number[] | null;
      readonly until_ms: number;
      readonly since_ms: number | undefined;
    }
  | { readonly route: "open-case"; readonly leaves: readonly number[] }
  | { readonly route: "close-case"; readonly case: number }
  | { readonly route: "suspend" | "resume" | "revoke"; readonly grant: number };

export interface Task {
  readonly target: Target;
  /** What it is about, shown above the form. */
  readonly subject: ComponentChildren;
  readonly initial?: Partial<Draft>;
}

export interface Draft {
  readonly text: string;
  readonly answer?: "accept" | "explain" | "deny";
  readonly outcome?: Closing["outcome"];
  readonly against?: number | undefined;
  readonly type?: FindingType;
  /** Such as `2027-01-15`. */
  readonly deadline?: string;
  /** The number of the grant to revoke, as typed. */
  readonly number?: string;
  /** Present once the console has pointed out an earlier acceptance. */
  readonly retract?: boolean;
  /** Present once the console has pointed out corrections: the records, and then the last correction. */
  readonly corrected?: readonly number[] | undefined;
  readonly hasReadCorrections?: boolean;
}

/** Names a task's draft. It stays the same when a reload changes the findings of a row or a group. */
export function draftKey({ target, initial }: Task): string {
  if (target.route === "reply-all") return JSON.stringify([target.route, target.type, target.claimant]);
  if (target.route === "open-case" && target.leaves.length > 1)
    return JSON.stringify([target.route, initial]);
  return JSON.stringify([target, initial]);
}

/** The page checks these itself, because the browser's messages would not be in the page's language. */
function missing(code: "no_choice" | "no_deadline"): never {
  throw new CallError({ class: "refused", code, message: "" });
}

function endOfDayMs(day: string | undefined): number {
  return new Date(`${day ?? ""}T23:59:59`).getTime() || missing("no_deadline");
}

export function requestOf({ route, ...known }: Target, draft: Draft): object {
  const request = { ...known, text: draft.text };
  const corrections_until = draft.hasReadCorrections ? draft.corrected?.at(-1) : undefined;
  switch (route) {
    case "reply":
    case "reply-all":
      return {
        ...request,
        answer: draft.answer ?? missing("no_choice"),
        retract: draft.answer !== "accept" && draft.retract ? true : undefined,
        corrections_until,
      };
    case "open-case":
      return {
        ...request,
        against: draft.against ?? missing("no_choice"),
        type: draft.type,
        answer_by_ms: endOfDayMs(draft.deadline),
      };
    case "close-case":
      return { ...request, outcome: draft.outcome ?? missing("no_choice"), corrections_until };
    case "revoke":
      return { ...request, number: draft.number ?? "" };
    default:
      return request;
  }
}
