// Reads a package's files one at a time, each checked against the manifest.

import { equal } from "../verifier/bytes";
import { withLineFeeds } from "../verifier/mailed";
import { openArchive } from "./archive";
import { entryOf } from "./entry";
import type { Entry } from "./entry";
import { fail } from "./fault";
import { BROWSER_LIMITS } from "./limits";
import { listFiles } from "./listing";
import type { Listing } from "./listing";
import { Manifest } from "./manifest";
import type { OnProgress } from "./progress";

function readFile({ files }: Listing, { kind, path, bytesMax }: Entry): Promise<Uint8Array> {
  const file = files.get(path) ?? fail("missing", path);
  if (file.size > bytesMax) fail("tooLarge", path);
  if (kind === "answer" && file.size > BROWSER_LIMITS.answerBytes) fail("browserAnswer", path);
  return file.read();
}

/** Whether bytes have line feeds, and each follows a carriage return. */
function looksCopiedAsText(bytes: Uint8Array): boolean {
  return bytes.includes(0x0a) && bytes.every((byte, at) => byte !== 0x0a || bytes[at - 1] === 0x0d);
}

/** The number by which a file is named, as receipts and stamps are. */
function numberOf(path: string): bigint | undefined {
  const digits = /(?:^|\/)(\d{1,20})(?:\.[^/]*)?$/.exec(path)?.[1];
  return digits === undefined ? undefined : BigInt(digits);
}

export class Contents {
  /** The files so far whose line ends or byte order mark were undone. */
  readonly restored = new Set<string>();

  private constructor(
    readonly listing: Listing,
    readonly manifest: Manifest,
  ) {}

  static async open(zip: Uint8Array, onProgress: OnProgress): Promise<Contents> {
    const [listing, entry] = [listFiles(await openArchive(zip, onProgress)), entryOf("manifest")];
    const bytes = await readFile(listing, entry);
    const text = withLineFeeds(bytes);
    const contents = new Contents(listing, new Manifest(text));
    if (!equal(text, bytes)) contents.restored.add(entry.path);
    const neverListed = [entry.path, entryOf("rosterAll").path];
    const [added] = [...listing.files.keys()]
      .filter((path) => !neverListed.includes(path) && !contents.manifest.has(path))
      .sort(new Intl.Collator("en", { numeric: true }).compare);
    if (added !== undefined) fail("unlisted", added);
    const numbers = new Set(listing.others.flatMap((path) => numberOf(path) ?? []));
    for (const kind of ["receipt", "note", "token", "opaque"] as const) {
      const listed = contents.manifest.entries(kind);
      const renamed = listed.find(({ path, number }) => !listing.files.has(path) && numbers.has(number));
      if (renamed) fail("renamed", renamed.path);
    }
    return contents;
  }

  /** The bytes of `roster-all`, if the package has it. No digest covers them. */
  async readRosterAll(): Promise<Uint8Array | undefined> {
    const entry = entryOf("rosterAll");
    return this.listing.files.has(entry.path) ? readFile(this.listing, entry) : undefined;
  }

  async read(entry: Entry): Promise<Uint8Array> {
    const { kind, path } = entry;
    const bytes = await readFile(this.listing, entry);
    if (this.manifest.matches(path, bytes)) return bytes;
    if (kind === "token" || kind === "opaque")
      fail(looksCopiedAsText(bytes) ? "tokenAsText" : "changed", path);
    const text = withLineFeeds(bytes);
    if (!this.manifest.matches(path, text)) fail("changed", path);
    this.restored.add(path);
    return text;
  }
}
