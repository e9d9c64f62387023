// How far a write has come, and how each response moves it on.

import type { Problem } from "../data/api";
import type { Prepared } from "./calls";
import type { Draft, Task } from "./task";

/** What an unsuccessful confirmation may have left in the ledger. */
export type Doubt =
  { readonly recorded: "unknown" } | { readonly recorded: "partly"; readonly leaves: readonly number[] };

export type Progress = { readonly draft: Draft; readonly problem?: Problem | undefined } & (
  | { readonly step: "form" }
  | { readonly step: "review"; readonly prepared: Prepared; readonly doubt?: Doubt | undefined }
  | { readonly step: "result"; readonly prepared: Prepared; readonly leaves: readonly number[] }
);

export type Reviewing = Extract<Progress, { step: "review" }>;

export function doubtOf(progress: Progress): Doubt | undefined {
  return progress.step === "review" ? progress.doubt : undefined;
}

export function afterPrepare(draft: Draft, prepared: Prepared, { target }: Task): Progress {
  const canRetract = target.route === "reply" && prepared.notes.some(({ code }) => code === "still_accepted");
  return { step: "review", draft: canRetract ? { ...draft, retract: false } : draft, prepared };
}

/** Returns to the form, with the choice that would overcome the refusal. */
export function afterRefusal(draft: Draft, problem: Problem, { target }: Task): Progress {
  const offer: Partial<Draft> = {
    ...(problem.code === "accepted" && target.route === "reply" && { retract: false }),
    ...(problem.code === "corrected" && { corrected: problem.leaves ?? [], hasReadCorrections: false }),
  };
  return { step: "form", draft: { ...draft, ...offer }, problem };
}

/** A failure that does not say `recorded` wrote nothing itself, but an earlier confirmation still may have. */
export function afterFailedConfirm(before: Reviewing, problem: Problem, task: Task): Progress {
  const { recorded, leaves = [] } = problem;
  if (recorded === "unknown") return { ...before, problem, doubt: { recorded } };
  if (recorded === "partly") return { ...before, problem, doubt: { recorded, leaves } };
  if (recorded === undefined && before.doubt) return { ...before, problem };
  if (problem.class === "refused") return afterRefusal(before.draft, problem, task);
  return { ...before, problem, doubt: undefined };
}

/**
 * What to show when the same form is opened again. A write of unknown outcome must be confirmed again, because
 * preparing it again could record it twice. That ends only if the console has forgotten it.
 */
export function keptOf(progress: Progress): Progress | undefined {
  if (progress.step === "result") return undefined;
  const isOpen = doubtOf(progress)?.recorded === "unknown" && progress.problem?.code !== "unknown_id";
  // The form may be about other records next time.
  return isOpen
    ? progress
    : { step: "form", draft: { ...progress.draft, hasReadCorrections: false, corrected: undefined } };
}
