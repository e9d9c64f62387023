// The marks of `muniment authorisation review`.

export const MARKS = ["no_use_reported", "expiring", "unstated"] as const;

/** The values that a grant can limit, and an access can leave out. */
export const UNSTATED = ["purpose", "items"] as const;
