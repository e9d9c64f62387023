// The names that a package's files can have.

import { U64_MAX } from "../verifier/bytes";
import { RECEIPT_BYTES_MAX } from "../verifier/receipt";
import { ROSTER_BYTES_MAX } from "../verifier/roster";
import { MIB } from "./limits";

const STAMP_BYTES_MAX = 16 * 1024;

/** Each with its most bytes. `#` stands for a leaf or a tree size. */
const KINDS = {
  manifest: ["MANIFEST", 8 * MIB],
  roster: ["roster", ROSTER_BYTES_MAX],
  rosterAll: ["roster-all", ROSTER_BYTES_MAX],
  answer: ["answer", 1024 * MIB],
  receipt: ["receipts/#.txt", RECEIPT_BYTES_MAX],
  readme: ["README.txt", 64 * 1024],
  note: ["stamps/#.note", STAMP_BYTES_MAX],
  token: ["stamps/#.tst", STAMP_BYTES_MAX],
  opaque: ["stamps/#.opaque", STAMP_BYTES_MAX],
} as const;

export type EntryKind = keyof typeof KINDS;

export interface Entry {
  readonly kind: EntryKind;
  readonly number: bigint;
  readonly path: string;
  readonly bytesMax: number;
}

export function entryOf(kind: EntryKind, number = 0n): Entry {
  const [pattern, bytesMax] = KINDS[kind];
  return { kind, number, path: pattern.replace("#", String(number)), bytesMax };
}

/**
 * Whether the manifest has an entry's digest. It lacks `roster-all`, because the verifiers for 16 members refuse
 * a manifest with an unknown name. The ledger ID authenticates that file.
 */
export function isListable({ kind }: Entry): boolean {
  return kind !== "manifest" && kind !== "rosterAll";
}

/** Changes ASCII letters only: `toLowerCase` would turn the Kelvin sign into a `k`. */
export function lowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

/** The entry with this path, in any ASCII case. */
export function entryAt(path: string): Entry | undefined {
  const [number, wanted] = [BigInt(/\/(\d{1,20})\./.exec(path)?.[1] ?? 0), lowerCase(path)];
  if (number > U64_MAX) return undefined;
  const all = (Object.keys(KINDS) as EntryKind[]).map((kind) => entryOf(kind, number));
  return all.find((entry) => entry.path.toLowerCase() === wanted);
}

const SYSTEM_NAMES = ["__macosx", "@eadir", "thumbs.db", "desktop.ini"];
const SYSTEM_PART = /^\.|Zone\.Identifier$|^Icon[^A-Za-z0-9]?$/su;

/** Whether systems add this file when a user copies or looks at a package. */
export function isSystemPath(path: string): boolean {
  return path.split("/").some((part) => SYSTEM_PART.test(part) || SYSTEM_NAMES.includes(lowerCase(part)));
}

/** Whether this is the path of a manifest, in any folder. */
export function isManifest(path: string): boolean {
  return /(^|\/)manifest$/.test(lowerCase(path)) && !isSystemPath(path);
}
