// The three hash suites, with the leaf and node domains of their trees.

import { blake3 } from "@noble/hashes/blake3.js";
import { sha256 } from "@noble/hashes/sha2.js";

import { concat, utf8 } from "./bytes";
import { sm3 } from "./sm3";

export type SuiteName = "blake3" | "sha256" | "sm3";

type Hash = (message: Uint8Array) => Uint8Array;

export interface TreeHasher {
  readonly leaf: Hash;
  readonly node: (left: Uint8Array, right: Uint8Array) => Uint8Array;
}

interface Suite {
  readonly hash: Hash;
  readonly ledger: TreeHasher;
  readonly admission: TreeHasher;
}

function prefixedTree(hash: Hash, leafPrefix: number, nodePrefix: number): TreeHasher {
  return {
    leaf: (input) => hash(concat(Uint8Array.of(leafPrefix), input)),
    node: (left, right) => hash(concat(Uint8Array.of(nodePrefix), left, right)),
  };
}

function prefixedSuite(hash: Hash): Suite {
  return { hash, ledger: prefixedTree(hash, 0x00, 0x01), admission: prefixedTree(hash, 0x40, 0x41) };
}

function keyedTree(context: string): TreeHasher {
  const derive = (domain: string): Uint8Array =>
    blake3(new Uint8Array(), { context: utf8(`${context} ${domain}`) });
  const [leafKey, nodeKey] = [derive("leaf"), derive("node")];
  return {
    leaf: (input) => blake3(input, { key: leafKey }),
    node: (left, right) => blake3(concat(left, right), { key: nodeKey }),
  };
}

export const SUITES: Readonly<Record<SuiteName, Suite>> = {
  blake3: { hash: blake3, ledger: keyedTree("muniment v1"), admission: keyedTree("muniment v1 admission") },
  sha256: prefixedSuite(sha256),
  sm3: prefixedSuite(sm3),
};

export function isSuiteName(name: string): name is SuiteName {
  return Object.hasOwn(SUITES, name);
}

const labels = new Map<string, Uint8Array>();

/** `"muniment/v1/<label>" 00`, followed by the parts. */
export function labelled(label: string, ...parts: Uint8Array[]): Uint8Array {
  const prefix = labels.get(label) ?? utf8(`muniment/v1/${label}\0`);
  labels.set(label, prefix);
  return concat(prefix, ...parts);
}

/** The suite's hash of the labelled parts. */
export function digest(suite: SuiteName, label: string, ...parts: Uint8Array[]): Uint8Array {
  return SUITES[suite].hash(labelled(label, ...parts));
}
