// What the evidence is, and so what else the page must ask for.

import { BROWSER_LIMITS } from "../package";
import { bytesOf, FileError, START_BYTES } from "./check";

const ZIP_STARTS = ["PK\x03\x04", "PK\x05\x06", "PK\x07\x08"];
/** RAR, 7z and gzip. */
const OTHER_ARCHIVE_STARTS = ["Rar!", "7z\xbc\xaf", "\x1f\x8b"];
/** A manifest or a roster. */
const PACKAGE_PART = /^(\xef\xbb\xbf)?((SHA256|SM3) \(|muniment\/v1\/roster)/;

export interface Evidence {
  readonly file: File;
  readonly isPackage: boolean;
  /** Set if nothing else that the user could supply would help. */
  readonly error?: unknown;
}

async function isPackage(file: File, isFolder: boolean): Promise<boolean> {
  if (isFolder) throw new FileError("folder", file);
  if (file.size === 0) throw new FileError("empty", file);
  const start = String.fromCharCode(...(await bytesOf(file, START_BYTES)));
  const isOneOf = (starts: string[]): boolean => starts.some((each) => start.startsWith(each));
  if (PACKAGE_PART.test(start)) throw new FileError("packagePart", file);
  if (isOneOf(OTHER_ARCHIVE_STARTS)) throw new FileError("otherArchive", file);
  if (!isOneOf(ZIP_STARTS) && !/\.zip$/i.test(file.name)) return false;
  if (file.size > BROWSER_LIMITS.zipBytes)
    throw new FileError("beyondBrowser", file, BROWSER_LIMITS.zipBytes);
  return true;
}

export async function identifyEvidence(file: File, isFolder: boolean): Promise<Evidence> {
  try {
    return { file, isPackage: await isPackage(file, isFolder) };
  } catch (error) {
    return { file, isPackage: false, error };
  }
}
