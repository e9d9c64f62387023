// How a verification ends. Checks throw a `Refusal`; each public function turns it into a `Result`.

/** The steps of a checkpoint's verification, in order. */
export const CHECKPOINT_STEPS = ["format", "ledger", "handover", "members", "cosignatures"] as const;

/** The steps of a receipt's verification, in order. */
export const RECEIPT_STEPS = [
  "format",
  "ledger",
  "stub",
  "record",
  "content",
  "inclusion",
  "handover",
  "members",
  "cosignatures",
  "admission",
] as const;

/** The steps for an answer, in order. Each page repeats `format` and all from `statement` on. */
export const ANSWER_STEPS = [
  ...CHECKPOINT_STEPS,
  "statement",
  "question",
  "range",
  "leaves",
  "signatures",
  "stub",
  "record",
  "content",
  "match",
  "inclusion",
] as const;

/** The steps of the verification of a page of listed records, in order. */
export const PAGE_STEPS = [...CHECKPOINT_STEPS, "leaves", "stub", "record", "content", "inclusion"] as const;

/** A step of any verification. `trust` is the reading of the trust file, which precedes all others. */
export type Step = (typeof RECEIPT_STEPS)[number] | (typeof ANSWER_STEPS)[number] | "trust";

/** `undecidable` is evidence neither for nor against: a newer verifier or another trust file may decide. */
export type Outcome = "malformed" | "tampered" | "undecidable";

/** The exit code of `muniment verify` for each outcome. */
export const EXIT_CODES: Readonly<Record<Outcome, number>> = { malformed: 2, tampered: 3, undecidable: 5 };

export interface Failure {
  readonly step: Step;
  readonly outcome: Outcome;
  /** In English. It may quote the input, so render it as text. */
  readonly reason: string;
}

export type Result<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly failure: Failure };

export class Refusal extends Error {
  step: Step = "format";

  constructor(
    readonly outcome: Outcome,
    reason: string,
  ) {
    super(reason);
  }
}

export function malformed(reason: string): never {
  throw new Refusal("malformed", reason);
}

export function tampered(reason: string): never {
  throw new Refusal("tampered", reason);
}

export function undecidable(reason: string): never {
  throw new Refusal("undecidable", reason);
}

/** Runs checks as one step. The outermost step counts; outside of any, a refusal is one of `format`. */
export function inStep<T>(step: Step, checks: () => T): T {
  try {
    return checks();
  } catch (error) {
    if (error instanceof Refusal) error.step = step;
    throw error;
  }
}

/** Parses a part of well-formed evidence, in which anything malformed is a sign of tampering. */
export function inEvidence<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (error instanceof Refusal && error.outcome === "malformed") tampered(error.message);
    throw error;
  }
}

/** Runs checks and returns their refusal as a value. Any other exception is a bug, and propagates. */
export function attempt<T>(checks: () => T): Result<T> {
  try {
    return { ok: true, value: checks() };
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { ok: false, failure: { step: error.step, outcome: error.outcome, reason: error.message } };
  }
}
