// How far a verification is.

/** Called between small pieces of work. It may wait, and stops the verification by throwing. */
export type OnProgress = (progress: Progress) => Promise<void>;

export interface Progress {
  readonly phase: "archive" | "answer" | "receipts" | "stamps";
  readonly done: number;
  readonly total: number;
}
