// What a person sets out to write, what they have typed, and the request that the two make.

import type { ComponentChildren } from "preact";

import type { Closing, FindingType, Item, Offer } from "../generated/json";
import type { Description } from "../sharing/things";
import { dayMs, entryRequest, refuse, termsRequest } from "./values";
import type { KnownTerms, TypedEntry, TypedTerms } from "./values";

/**
 * The route under `/api/prepare/`, and the part of its request that the page knows. `seen` is the last record about
 * the thing that the page shows. If there is a later one, the console refuses the write.
 */
type Target =
  | {
      readonly route: "reply";
      readonly leaf: number;
      readonly type?: FindingType;
      readonly seen: number | undefined;
    }
  | {
      readonly route: "reply-all";
      readonly type: FindingType;
      readonly claimant: number | null;
      readonly count: number;
      readonly leaves: readonly number[] | null;
      readonly until_ms: number;
      readonly since_ms: number | undefined;
    }
  | { readonly route: "open-case"; readonly leaves: readonly number[]; readonly seen: number | undefined }
  | { readonly route: "close-case"; readonly case: number; readonly seen: number | undefined }
  | { readonly route: "suspend" | "revoke"; readonly grant: number }
  | { readonly route: "amend" | "resume"; readonly grant: number; readonly seen: number }
  | { readonly route: "publish" }
  | {
      readonly route: "update-entry" | "withdraw-entry" | "apply" | "grant";
      readonly data_set: string;
      readonly seen: number;
    }
  | { readonly route: "approve" | "refuse" | "withdraw-application"; readonly application: number }
  | { readonly route: "answer-objection"; readonly objection: number }
  | { readonly route: "confirm-recall"; readonly recall: number }
  | { readonly route: "second-confirmation"; readonly pending: string };

export type WriteRoute = Target["route"];

export interface Task {
  readonly target: Target;
  /** What it is about, shown above the form. */
  readonly subject: ComponentChildren;
  readonly initial?: Partial<Draft>;
  /** The entry or the terms as they are. A draft has only the edits. */
  readonly entry?: Description;
  readonly terms?: KnownTerms;
  /** The items that the data sets have. */
  readonly items?: readonly Item[];
  /** The limits that the console has given for the form's fields. */
  readonly offer?: Offer;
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
  /** A change that a refusal has shown, and after which the page was loaded again. */
  readonly shownChange?: number | undefined;
  readonly entry?: Partial<TypedEntry>;
  readonly terms?: Partial<TypedTerms>;
  /** A new entry's code. */
  readonly code?: string;
  /** The provider, the applicant or the grantee. It may be a prefix. */
  readonly party?: string;
  /** The full name that was typed for such a prefix. */
  readonly partyName?: string;
  /** The day from which an amendment applies. */
  readonly effective?: string;
  /** The file that certifies a destruction, with its salted digest. */
  readonly certificate?: { readonly name: string; readonly digest: readonly number[] } | undefined;
}

export interface Editing {
  draft: Draft;
  change: (change: Partial<Draft>) => void;
}

/** Names a task's draft. It stays the same when a reload changes the findings of a row or a group. */
export function draftKey({ target, initial }: Task): string {
  if (target.route === "reply-all") return JSON.stringify([target.route, target.type, target.claimant]);
  if (target.route === "open-case" && target.leaves.length > 1)
    return JSON.stringify([target.route, initial]);
  return JSON.stringify([{ ...target, seen: undefined }, initial]);
}

function endOfDayMs(day: string | undefined): number {
  return new Date(`${day ?? ""}T23:59:59`).getTime() || refuse("no_deadline");
}

function partyOf(
  offer: Offer | undefined,
  { party = offer?.parties[0], partyName }: Draft,
): string | undefined {
  if (!party?.endsWith("*")) return party || undefined;

  const name = partyName?.trim() ?? "";
  const start = party.slice(0, -1);
  return name.startsWith(start) && name !== start ? name : refuse("no_party_name");
}

export function requestOf({ target, entry, offer }: Task, draft: Draft): object {
  const { route, ...stated } = target;

  // The page of a finding does not show every reply and case that its record has.
  const hasSeenMore = "seen" in target && (draft.shownChange ?? 0) > (target.seen ?? 0);
  const known = hasSeenMore ? { ...stated, seen: draft.shownChange } : stated;

  const request = { ...known, text: draft.text };
  const corrections_until = draft.hasReadCorrections ? draft.corrected?.at(-1) : undefined;
  const terms = termsRequest(draft.terms ?? {});
  const party = partyOf(offer, draft);

  switch (route) {
    case "reply":
    case "reply-all":
      return {
        ...request,
        answer: draft.answer ?? refuse("no_choice"),
        retract: draft.answer !== "accept" && draft.retract ? true : undefined,
        corrections_until,
      };
    case "open-case":
      return {
        ...request,
        against: draft.against ?? refuse("no_choice"),
        type: draft.type,
        answer_by_ms: endOfDayMs(draft.deadline),
      };
    case "close-case":
      return { ...request, outcome: draft.outcome ?? refuse("no_choice"), corrections_until };
    case "revoke":
      return { ...request, number: draft.number ?? "" };
    case "publish":
      return {
        code: draft.code?.normalize("NFKC").trim() || refuse("no_code"),
        provider: party,
        entry: entryRequest(undefined, draft.entry ?? {}).entry,
      };
    case "update-entry":
      return { ...known, ...entryRequest(entry, draft.entry ?? {}) };
    case "apply":
      return { ...request, applicant: party, terms };
    case "grant":
      return { ...known, grantee: party ?? refuse("no_grantee"), terms };
    case "approve":
      return { ...known, terms };
    case "amend":
      return {
        ...request,
        terms,
        effective_ms: draft.effective ? dayMs(draft.effective) : offer?.earliest_ms,
      };
    case "answer-objection":
      return { ...request, outcome: draft.outcome ?? refuse("no_choice") };
    case "confirm-recall":
      return { ...known, digest: draft.certificate?.digest ?? refuse("no_certificate") };
    case "second-confirmation":
      return known;
    default:
      return request;
  }
}
