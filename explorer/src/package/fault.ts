// Why a package is not verified.

import type { Failure, Outcome, Result } from "../verifier";

const OUTCOMES = {
  damagedZip: "malformed",
  manyEntries: "malformed",
  bomb: "malformed",
  duplicate: "malformed",
  longName: "malformed",
  oddName: "malformed",
  outside: "malformed",
  link: "malformed",
  twoNames: "malformed",
  noManifest: "malformed",
  twoManifests: "malformed",
  manySignatures: "malformed",
  badManifest: "malformed",
  tooLarge: "malformed",
  encrypted: "malformed",
  compression: "malformed",
  damagedFile: "malformed",
  renamed: "malformed",
  tokenAsText: "malformed",
  manyRecords: "malformed",
  empty: "malformed",
  unlisted: "tampered",
  missing: "tampered",
  changed: "tampered",
  otherMembers: "tampered",
  otherRoster: "tampered",
  unknownSigners: "tampered",
  otherLeaf: "tampered",
  otherRecord: "tampered",
  withheldMatch: "tampered",
  otherNote: "tampered",
  missingMatch: "tampered",
  strayNote: "tampered",
  tokenCount: "tampered",
  strayToken: "tampered",
  otherLedger: "undecidable",
  noRosterAll: "undecidable",
  browserEntries: "undecidable",
  browserAnswer: "undecidable",
} as const satisfies Record<string, Outcome>;

/** Each has a text in both languages. */
export type Problem = keyof typeof OUTCOMES;

export class Fault extends Error {
  readonly outcome: Outcome;

  constructor(
    /** A `Failure` is that of the roster, the answer or a receipt. */
    readonly problem: Problem | Failure,
    /** The path in the package, unless the fault is of the whole. It may be any text. */
    readonly file?: string,
    /** In English. */
    readonly detail = typeof problem === "string" ? undefined : problem.reason,
  ) {
    super(typeof problem === "string" ? problem : problem.reason);
    this.outcome = typeof problem === "string" ? OUTCOMES[problem] : problem.outcome;
  }
}

export function fail(problem: Problem, file?: string, detail?: string): never {
  throw new Fault(problem, file, detail);
}

/** The value of a file's verification. */
export function verified<T>(result: Result<T>, file: string): T {
  if (!result.ok) throw new Fault(result.failure, file);
  return result.value;
}
