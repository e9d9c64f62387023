// Verifies a package without blocking the page.

import { sha256 } from "@noble/hashes/sha2.js";

import { Fault, Package } from "../../package";
import type { OnProgress, Progress, Trusted } from "../../package";
import { readTrustFile, toHex } from "../../verifier";
import type { Failure } from "../../verifier";
import { bytesOf, read } from "../check";

/** How long the verification may keep the browser from painting and taking input. */
const SLICE_MS = 50;

export interface Verified {
  readonly case: "verified";
  readonly package: Package;
  readonly fileName: string;
  /** Absent if the user entered the ledger ID. */
  readonly trustSha256: string | undefined;
  readonly checkedAtMs: number;
}

export type PackageCheck =
  | Verified
  | { readonly case: "badTrust"; readonly file: File; readonly failure: Failure }
  | { readonly case: "failed"; readonly fault: Fault; readonly trustSha256: string | undefined };

/** Unlike a timer, a message is not delayed while the tab is hidden. */
function nextTask(): Promise<void> {
  return new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => {
      port1.close();
      resolve();
    };
    port2.postMessage(null);
  });
}

function paced(show: (progress: Progress) => void, signal: AbortSignal): OnProgress {
  let dueMs = 0;
  return async (progress) => {
    if (performance.now() < dueMs) return;
    show(progress);
    await nextTask();
    signal.throwIfAborted();
    dueMs = performance.now() + SLICE_MS;
  };
}

/** `source` is a ledger ID or a trust file. */
export async function checkPackage(
  zip: File,
  source: Uint8Array | File,
  show: (progress: Progress) => void,
  signal: AbortSignal,
): Promise<PackageCheck> {
  const verify = async (trusted: Trusted, trustSha256?: string): Promise<PackageCheck> => {
    try {
      const verified = await Package.verify(await bytesOf(zip), trusted, paced(show, signal));
      return {
        case: "verified",
        package: verified,
        fileName: zip.name,
        trustSha256,
        checkedAtMs: Date.now(),
      };
    } catch (error) {
      if (error instanceof Fault) return { case: "failed", fault: error, trustSha256 };
      throw error;
    }
  };
  if (source instanceof Uint8Array) return verify(source);
  const { bytes } = await read(source, "trust");
  const trust = readTrustFile(bytes);
  if (!trust.ok) return { case: "badTrust", file: source, failure: trust.failure };
  return verify(trust.value, toHex(sha256(bytes)));
}
