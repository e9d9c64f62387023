// A zip file that may be hostile. No entry may mean one file here and another in the program that unpacks it.

import { configure, Uint8ArrayReader, ZipReader } from "@zip.js/zip.js/lib/zip-core-custom.js";
import type { FileEntry } from "@zip.js/zip.js/lib/zip-core-custom.js";

import { fromUtf8, startsWith, view } from "../verifier/bytes";
import { entryAt, isManifest, isSystemPath } from "./entry";
import { fail, Fault } from "./fault";
import { BROWSER_LIMITS, MIB } from "./limits";
import type { OnProgress } from "./progress";

const ENTRIES_MAX = 200_000;
const NAME_BYTES_MAX = 1024;
const [EXPANSION_BYTES, EXPANSION_FACTOR] = [64 * MIB, 200];
const [STORED, DEFLATED] = [0, 8];
const UNICODE_PATH_FIELD = 0x7075;
/** Unix file types: none, a directory and a regular file. */
const PLAIN_TYPES = [0, 0o04, 0o10];
/** The attributes of a folder and of a volume label in DOS. */
const DOS_NOT_FILE = 0x18;
const [LOCAL_HEADER_BYTES, CENTRAL_HEADER_BYTES] = [30, 46];
/** The longest data descriptor. No entry fits into it. */
const GAP_BYTES_MAX = 24;
/** The start of the record that follows the directory, without and with Zip64. */
const DIRECTORY_ENDS = ["PK\x05\x06", "PK\x06\x06"];

// The browser inflates a whole chunk before its output can be counted, and a chunk can grow a thousandfold.
configure({ useWebWorkers: false, chunkSize: 8192 });

export interface ArchivedFile {
  /** Its parts are joined by `/`, and none is empty or `.`. */
  readonly path: string;
  /** As stated. `read` fails on any other size. */
  readonly size: number;
  readonly read: () => Promise<Uint8Array>;
}

/** Turns an error of the library into a fault. */
function damaged(problem: "damagedZip" | "damagedFile", error: unknown, file?: string): never {
  if (error instanceof Fault) throw error;
  fail(problem, file, error instanceof Error ? error.message : undefined);
}

function decodeName(bytes: Uint8Array): string {
  return (fromUtf8(bytes) ?? new TextDecoder("gb18030").decode(bytes)).replaceAll("\\", "/");
}

/** The names in all Unicode path fields. The library reports only the last. */
function* unicodePaths(extra: Uint8Array = new Uint8Array()): Generator<string> {
  for (let at = 0; at + 4 <= extra.length;) {
    const end = at + 4 + view(extra).getUint16(at + 2, true);
    // A version and a CRC precede the name.
    if (view(extra).getUint16(at, true) === UNICODE_PATH_FIELD) yield decodeName(extra.subarray(at + 9, end));
    at = end;
  }
}

/** Programs cut or drop control characters. Only the name of a Mac's icon ends with one. */
function isOdd(name: string): boolean {
  return /\p{Cc}|\/\//u.test(name.replace(/Icon\r$/, ""));
}

/** The first name may be in any code page. A part that is not ASCII cannot name a file of the package. */
function isSameFile(name: string, unicode: string): boolean {
  const [own, other] = [name.split("/"), unicode.split("/")];
  const isSamePart = (part: string, at: number): boolean => part === own[at] || /\P{ASCII}/u.test(part);
  const isSamePath = own.length === other.length && other.every(isSamePart);
  return isSamePath && !isOdd(unicode) && isSystemPath(name) === isSystemPath(unicode);
}

function isOutside(name: string): boolean {
  return /^(\.\/)*(\/|[^/]:)/.test(name) || name.split("/").includes("..");
}

function pathOf(name: string): string {
  return name
    .split("/")
    .filter((part) => part !== "" && part !== ".")
    .join("/");
}

/** Returns the entry's Unicode path, or else its name. */
async function checkEntry(entry: FileEntry, name: string): Promise<string> {
  if (entry.rawFilename.length > NAME_BYTES_MAX) fail("longName", name);
  if (isOutside(name)) fail("outside", name);
  if (isOdd(name)) fail("oddName", name);
  if (!PLAIN_TYPES.includes(entry.externalFileAttributes >>> 28)) fail("link", name);
  // This reads the local header, and none of the data.
  await entry
    .getData(new WritableStream(), { checkOverlappingEntryOnly: true, passThrough: true })
    .catch((error: unknown) => damaged("damagedZip", error, name));
  const { rawFilename = new Uint8Array(), rawExtraField } = entry.localDirectory ?? {};
  const fields = [...unicodePaths(entry.rawExtraField), ...unicodePaths(rawExtraField)];
  // An empty field says that the name is in UTF-8 already.
  const [unicode = name, third] = new Set(fields.filter((field) => field !== ""));
  if (isOutside(unicode)) fail("outside", name);
  if (decodeName(rawFilename) !== name || third !== undefined || !isSameFile(name, unicode))
    fail("twoNames", name);
  const { compressionMethod, compressedSize, bitFlag } = entry.localDirectory ?? {};
  if (compressionMethod !== entry.compressionMethod) fail("damagedZip", name);
  if (!bitFlag?.dataDescriptor && compressedSize !== entry.compressedSize) fail("damagedZip", name);
  return unicode;
}

/** A Unicode path can rename a folder. It must move no entry to or from the place of a package's file. */
function checkUnicodePaths(files: readonly [path: string, unicode: string][]): void {
  if (files.every(([path, unicode]) => path === unicode)) return;
  const manifest = files.find(([path]) => isManifest(path)) ?? [];
  const roots = manifest.filter(isManifest).map((path) => path.slice(0, -"MANIFEST".length));
  const entryIn = (folders: string[], path: string): string | undefined => {
    const root = folders.find((folder) => path.startsWith(folder));
    return root === undefined ? undefined : entryAt(path.slice(root.length))?.path;
  };
  for (const names of files) {
    const verified = entryIn(roots.slice(0, 1), names[0]);
    if (names.some((name) => entryIn(roots, name) !== verified)) fail("twoNames", names[0]);
  }
}

/** A program that reads the file from its start would find any entry that lies between the listed ones. */
function checkNoGap(entries: readonly FileEntry[], directoryOffset: number): void {
  const ranges = entries.map(({ offset, compressedSize, localDirectory: local }) => {
    const names = (local?.rawFilename?.length ?? 0) + (local?.rawExtraField.length ?? 0);
    return { start: offset, end: offset + LOCAL_HEADER_BYTES + names + compressedSize };
  });
  let covered = 0;
  for (const { start, end } of [
    ...ranges.sort((a, b) => a.start - b.start),
    { start: directoryOffset, end: 0 },
  ]) {
    if (start - covered > GAP_BYTES_MAX) fail("damagedZip", undefined, "it has data between its entries");
    covered = end;
  }
}

async function inflate(entry: FileEntry, path: string): Promise<Uint8Array> {
  if ((entry.directory as boolean) || entry.externalFileAttributes & DOS_NOT_FILE) fail("link", path);
  if (entry.encrypted) fail("encrypted", path);
  if (![STORED, DEFLATED].includes(entry.compressionMethod)) fail("compression", path);
  const bytes = new Uint8Array(entry.uncompressedSize);
  let length = 0;
  const write = (chunk: Uint8Array): void => {
    bytes.set(chunk, length);
    length += chunk.length;
  };
  await entry
    .getData(new WritableStream({ write }), { checkCrc32: true })
    .catch((error: unknown) => damaged("damagedFile", error, path));
  return bytes;
}

async function readDirectory(
  bytes: Uint8Array,
  onProgress: OnProgress,
): Promise<[FileEntry[], offset: number]> {
  const options = {
    filenameValidation: "tolerant",
    checkLocalDirectory: false,
    checkLocalFilename: true,
  } as const;
  const reader = new ZipReader(new Uint8ArrayReader(bytes), options);
  const entries: FileEntry[] = [];
  let [total, expanded] = [0, 0];
  const all = reader.getEntriesGenerator({ onprogress: (_, stated) => void (total = stated) });
  for (;;) {
    const next = await all.next().catch((error: unknown) => damaged("damagedZip", error));
    if (next.done) break;
    if (total > ENTRIES_MAX) fail("manyEntries");
    if (total > BROWSER_LIMITS.entries) fail("browserEntries");
    expanded += next.value.uncompressedSize;
    if (expanded > EXPANSION_BYTES + EXPANSION_FACTOR * bytes.length) fail("bomb");
    // A folder's entry has a local header too.
    entries.push(next.value as FileEntry);
    await onProgress({ phase: "archive", done: entries.length, total: 2 * total });
  }
  // Another program may list entries beyond the stated count.
  const end = entries.reduce(
    (at, { rawFilename, rawExtraField, rawComment }) =>
      at + CENTRAL_HEADER_BYTES + rawFilename.length + rawExtraField.length + rawComment.length,
    reader.directoryOffset ?? 0,
  );
  const isWhole = DIRECTORY_ENDS.some((start) => startsWith(bytes.subarray(end), start));
  return isWhole
    ? [entries, reader.directoryOffset ?? 0]
    : fail("damagedZip", undefined, "the directory does not end after its last entry");
}

/** Checks all entries, inflates none, and returns those that are not folders. */
export async function openArchive(bytes: Uint8Array, onProgress: OnProgress): Promise<ArchivedFile[]> {
  const [entries, directoryOffset] = await readDirectory(bytes, onProgress);
  const [files, paths] = [[] as ArchivedFile[], new Set<string>()];
  const names: [string, string][] = [];
  for (const [at, entry] of entries.entries()) {
    const name = decodeName(entry.rawFilename);
    const [path, unicode] = [pathOf(name), pathOf(await checkEntry(entry, name))];
    if (paths.has(path)) fail("duplicate", name);
    paths.add(path);
    if (!name.endsWith("/")) {
      names.push([path, unicode]);
      files.push({ path, size: entry.uncompressedSize, read: () => inflate(entry, path) });
    }
    await onProgress({ phase: "archive", done: entries.length + at, total: 2 * entries.length });
  }
  checkNoGap(entries, directoryOffset);
  checkUnicodePaths(names);
  return files;
}
