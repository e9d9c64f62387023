// The digests of a package's files.

import { startsWith, toHex } from "../verifier/bytes";
import { SUITES } from "../verifier/suite";
import { entryAt, isListable } from "./entry";
import type { Entry, EntryKind } from "./entry";
import { fail } from "./fault";

const RECEIPTS_MAX = 20_000;
const LINE = /^(SHA256|SM3) \((.{1,64})\) = ([0-9A-Fa-f]{64})$/;

export class Manifest {
  /** Its own algorithm and digest, which identify the package. */
  readonly digest: string;
  private readonly tag: "SHA256" | "SM3";
  private readonly listed = new Map<string, Entry & { digest: string }>();

  /** Parses a text whose lines end in line feeds. */
  constructor(bytes: Uint8Array) {
    this.tag = startsWith(bytes, "SM3 ") ? "SM3" : "SHA256";
    const lines = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes).split("\n");
    if (lines.at(-1) === "") lines.pop();
    for (const [at, line] of lines.entries()) {
      const refuse = (why: string): never => fail("badManifest", "MANIFEST", `line ${at + 1}: ${why}`);
      const [, tag, path = "", digest = ""] = LINE.exec(line) ?? [];
      if (tag !== this.tag) refuse(`expected "${this.tag} (FILE) = DIGEST"`);
      const entry = entryAt(path);
      if (entry?.path !== path || !isListable(entry)) refuse(`a package cannot list "${path}"`);
      else if (this.has(path)) refuse(`${path} is listed twice`);
      else this.listed.set(path, { ...entry, digest: digest.toLowerCase() });
    }
    if (this.entries("receipt").length > RECEIPTS_MAX)
      fail("badManifest", "MANIFEST", `it lists over ${RECEIPTS_MAX} receipts`);
    this.digest = `${this.tag} ${this.hash(bytes)}`;
  }

  has(path: string): boolean {
    return this.listed.has(path);
  }

  /** The entries of one kind, ascending. */
  entries(kind: EntryKind): Entry[] {
    const found = [...this.listed.values()].filter((entry) => entry.kind === kind);
    return found.sort((one, other) => Number(one.number - other.number));
  }

  matches(path: string, bytes: Uint8Array): boolean {
    return this.listed.get(path)?.digest === this.hash(bytes);
  }

  private hash(bytes: Uint8Array): string {
    return toHex(SUITES[this.tag === "SM3" ? "sm3" : "sha256"].hash(bytes));
  }
}
