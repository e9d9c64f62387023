// Sorts an archive's files into those of the package and all others.

import type { ArchivedFile } from "./archive";
import { entryAt, isManifest, isSystemPath, lowerCase } from "./entry";
import { fail } from "./fault";

const SIGNATURES_MAX = 16;

export interface Listing {
  /** By the path that the manifest gives them. */
  readonly files: ReadonlyMap<string, ArchivedFile>;
  /** The names of detached signatures of the manifest. */
  readonly signatures: readonly string[];
  /** The paths of files that are never read. */
  readonly others: readonly string[];
}

/** The manifest's folder, with its final slash if it has a name. */
function rootOf(files: readonly ArchivedFile[]): string {
  const [manifest, second] = files.filter(({ path }) => isManifest(path));
  if (!manifest) fail("noManifest");
  if (second) fail("twoManifests", second.path);
  return manifest.path.slice(0, -"MANIFEST".length);
}

export function listFiles(archived: readonly ArchivedFile[]): Listing {
  const visible = archived.filter((file) => !isSystemPath(file.path));
  const root = rootOf(visible);
  const [files, signatures, others] = [new Map<string, ArchivedFile>(), [] as string[], [] as string[]];
  for (const file of visible) {
    const path = file.path.startsWith(root) ? file.path.slice(root.length) : undefined;
    const entry = entryAt(path ?? "");
    if (entry) {
      if (files.has(entry.path)) fail("duplicate", entry.path);
      files.set(entry.path, file);
    } else if (path && /^manifest\.[^/]*$/.test(lowerCase(path))) {
      if (signatures.push(path) > SIGNATURES_MAX) fail("manySignatures");
    } else {
      others.push(path ?? file.path);
    }
  }
  return { files, signatures: signatures.sort(), others: others.sort() };
}
