// How far a write has come, and how each response moves it on.

import type { Problem } from "../data/api";
import type { Confirmed, WriteEnding } from "../generated/json";
import type { Prepared } from "./calls";
import { movedEntry, movedTerms } from "./edits";
import type { Draft, Task } from "./task";
import { typedEntry, typedTerms } from "./values";

/** What an unsuccessful confirmation may have left in the ledger. */
export type Doubt =
  { readonly recorded: "unknown" } | { readonly recorded: "partly"; readonly leaves: readonly number[] };

export type Progress = { readonly draft: Draft; readonly problem?: Problem | undefined } & (
  | { readonly step: "form"; readonly isResumed?: boolean }
  | { readonly step: "review"; readonly prepared: Prepared; readonly doubt?: Doubt | undefined }
  | { readonly step: "result"; readonly prepared: Prepared; readonly confirmed: Confirmed }
  | { readonly step: "ended"; readonly ending: WriteEnding }
);

export type Reviewing = Extract<Progress, { step: "review" }>;

export function doubtOf(progress: Progress): Doubt | undefined {
  return progress.step === "review" ? progress.doubt : undefined;
}

export function afterPrepare(draft: Draft, prepared: Prepared, { target }: Task): Progress {
  const canRetract = target.route === "reply" && prepared.notes.some(({ code }) => code === "still_accepted");
  return { step: "review", draft: canRetract ? { ...draft, retract: false } : draft, prepared };
}

/** Returns to the form, with the choice that would overcome the refusal, unless the write has waited and ended. */
export function afterRefusal(draft: Draft, problem: Problem, { target }: Task): Progress {
  if (problem.ending) return { step: "ended", draft, ending: problem.ending };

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

/** Whether only a further confirmation can tell if the write was recorded. */
export function isUnsettled(progress: Progress): boolean {
  return doubtOf(progress)?.recorded === "unknown" && progress.problem?.code !== "unknown_id";
}

/** What was typed into a form that was left, and the task for which it was typed. */
export interface Kept {
  readonly task: Task;
  readonly draft: Draft;
}

function blankDraft({ initial }: Task): Draft {
  return { text: "", ...initial };
}

/** What to keep for the next time that the form is opened. A review is never kept. */
export function keptOf(task: Task, progress: Progress): Kept | undefined {
  const { step, draft, problem } = progress;
  const isBlank = JSON.stringify(draft) === JSON.stringify(blankDraft(task));
  if (step === "result" || isUnsettled(progress) || isBlank) return undefined;

  // The form may be about other records next time.
  const unread = { hasReadCorrections: false, corrected: undefined };
  return { task, draft: { ...draft, ...unread, shownChange: problem?.changed_by ?? draft.shownChange } };
}

/** The form with which a task starts. Its entry or its terms may have changed since something was kept. */
export function formOf(task: Task, kept: Kept | undefined): Progress {
  if (!kept) return { step: "form", draft: blankDraft(task) };

  const entry = movedEntry(kept.draft.entry ?? {}, typedEntry(kept.task.entry), typedEntry(task.entry));
  const terms = movedTerms(kept.draft.terms ?? {}, typedTerms(kept.task.terms), typedTerms(task.terms));
  return { step: "form", draft: { ...kept.draft, entry, terms }, isResumed: true };
}
