// Evidence packages, as maps from paths to contents.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import {
  Uint8ArrayReader,
  Uint8ArrayWriter,
  ZipReader,
  ZipWriter,
} from "@zip.js/zip.js/lib/zip-core-custom.js";

export type Files = Record<string, Uint8Array>;

export const TESTS = fileURLToPath(new URL("../../../tests/", import.meta.url));

/** The address of the offline verifier, as built. */
export const VERIFIER = new URL("../../../crates/oversight/console/assets/verifier.html", import.meta.url)
  .href;

/** The directory with a stored `package` and its `trust.json`. */
export function storedDir(suite: string): string {
  return join(TESTS, "compat/releases/cbd94cdc/receipts", suite);
}

export function filesIn(dir: string): Files {
  const paths = readdirSync(dir, { recursive: true, encoding: "utf8" }).sort();
  const files = paths.filter((path) => statSync(join(dir, path)).isFile());
  return Object.fromEntries(files.map((path) => [path, readFileSync(join(dir, path))]));
}

export async function zipped(files: Files, level = 0): Promise<Buffer> {
  const options = { level, useWebWorkers: false, extendedTimestamp: false, lastModDate: new Date(2026, 0) };
  const writer = new ZipWriter(new Uint8ArrayWriter(), options);
  for (const [path, content] of Object.entries(files))
    await writer.add(path, new Uint8ArrayReader(new Uint8Array(content)));
  return Buffer.from(await writer.close());
}

export async function unzipped(zip: Uint8Array): Promise<Files> {
  const files: Files = {};
  const reader = new ZipReader(new Uint8ArrayReader(new Uint8Array(zip)), { useWebWorkers: false });
  for (const entry of await reader.getEntries()) {
    if (!entry.directory) files[entry.filename] = await entry.getData(new Uint8ArrayWriter());
  }
  return files;
}

export function without(files: Files, ...paths: string[]): Files {
  return Object.fromEntries(Object.entries(files).filter(([path]) => !paths.includes(path)));
}

/** The files with a manifest that fits them, as a forger would write it. */
export function relisted(files: Files): Files {
  const [tag] = Buffer.from(files.MANIFEST).toString().split(" ");
  const lines = Object.entries(without(files, "MANIFEST")).map(
    ([path, content]) => `${tag} (${path}) = ${createHash(tag).update(content).digest("hex")}\n`,
  );
  return { ...files, MANIFEST: Buffer.from(lines.join("")) };
}
