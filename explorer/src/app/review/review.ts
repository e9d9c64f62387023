// The marks of `muniment authorisation review`.

export const MARKS = ["no_use_reported", "expiring"] as const;
