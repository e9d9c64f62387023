// What a browser tab can hold. `muniment verify` has only the limits of the format.

export const MIB = 1024 * 1024;

export const BROWSER_LIMITS = { zipBytes: 256 * MIB, answerBytes: 64 * MIB, entries: 65_000 } as const;
