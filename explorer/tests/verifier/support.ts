// The shared vectors, and helpers of all verifier tests.

import { readFileSync } from "node:fs";

import { EXIT_CODES, parseTrust } from "../../src/verifier";
import type { Result, SuiteName, Trust } from "../../src/verifier";

export const SUITE_NAMES = ["blake3", "sha256", "sm3"] as const;

export type BySuite<T> = Record<SuiteName, T>;

export interface Change {
  name: string;
  at: number;
  removed: number;
  inserted: string;
  exit_code: number;
  step?: string;
}

interface ReceiptVectors {
  trust: object;
  verified: { name: string; text: string; accepted_at_ms: number; existed_no_later_than_s: number }[];
  tampered_of: string;
  tampered: Change[];
}

interface AnswerVectors {
  suite: SuiteName;
  trust: string;
  lines: string[];
  cases: { what: string; lines: number[]; exit: number; step: string; leaves?: number[] }[];
}

export function vectors<T>(name: string): T {
  return JSON.parse(readFileSync(new URL(`../../../tests/vectors/${name}.json`, import.meta.url), "utf8"));
}

export const RECEIPTS = vectors<BySuite<ReceiptVectors>>("receipt");
export const ANSWERS = vectors<{ suites: AnswerVectors[] }>("answer").suites;

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const unhex = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, "hex"));

export function valueOf<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(`failed at ${result.failure.step}: ${result.failure.reason}`);
  return result.value;
}

/** The exit code and the failed step, as the vectors give them. */
export function ending(result: Result<unknown>): [number, string] {
  return result.ok ? [0, ""] : [EXIT_CODES[result.failure.outcome], result.failure.step];
}

export function changed(text: string, { at, removed, inserted }: Change): Uint8Array {
  const original = bytes(text);
  return Buffer.concat([original.subarray(0, at), bytes(inserted), original.subarray(at + removed)]);
}

export function trustOf(suite: SuiteName): Trust {
  return valueOf(parseTrust(bytes(JSON.stringify(RECEIPTS[suite].trust))));
}

/** The receipt from which the tampered ones are made. It has a handover. */
export function receiptOf(suite: SuiteName): string {
  const { verified, tampered_of } = RECEIPTS[suite];
  return verified.filter(({ name }) => name === tampered_of)[0].text;
}

export function answerText({ lines }: AnswerVectors, positions: number[]): string {
  return positions.map((position) => `${lines[position]}\n`).join("");
}

/** Returns a source of numbers below a limit. The seed is fixed. */
export function seeded(): (limit: number) => number {
  let state = 1;
  return (limit) => (state = (state * 48271) % 0x7fffffff) % limit;
}

/** Copies of a file, each with one byte changed, removed or inserted. */
export function* mutations(original: Uint8Array, count: number): Generator<Uint8Array> {
  const below = seeded();
  for (let i = 0; i < count; i++) {
    const at = below(original.length);
    const inserted = below(4) === 0 ? [] : [below(2) ? below(256) : original[below(original.length)]];
    yield Buffer.concat([
      original.subarray(0, at),
      Uint8Array.from(inserted),
      original.subarray(at + Math.min(below(4), 1)),
    ]);
  }
}
