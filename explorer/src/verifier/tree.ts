// Inclusion paths and multiproofs in trees of the shape of RFC 9162.

import { ascends, equal } from "./bytes";
import { tampered } from "./failure";
import type { TreeHasher } from "./suite";

export const TREE_SIZE_MAX = 2n ** 62n;
export const PATH_HASHES_MAX = 62;

export interface TreeHead {
  readonly size: bigint;
  readonly root: Uint8Array;
}

export interface HashedLeaf {
  readonly index: bigint;
  readonly leafHash: Uint8Array;
}

/** Where the leaves `[start, end)` split: the left part has the largest power of two below their number. */
function middleOf(start: bigint, end: bigint): bigint {
  return start + (1n << BigInt((end - start - 1n).toString(2).length - 1));
}

/** Checks the path of one leaf, its sibling first. */
export function checkInclusion(
  hasher: TreeHasher,
  tree: TreeHead,
  leaf: HashedLeaf,
  path: readonly Uint8Array[],
): void {
  if (leaf.index >= tree.size) tampered(`leaf ${leaf.index} is not in a tree of size ${tree.size}`);
  const unused = [...path];
  const hashOf = (start: bigint, end: bigint): Uint8Array => {
    if (end - start === 1n) return leaf.leafHash;
    const middle = middleOf(start, end);
    const sibling = unused.pop() ?? tampered("the inclusion path is too short");
    return leaf.index < middle
      ? hasher.node(hashOf(start, middle), sibling)
      : hasher.node(sibling, hashOf(middle, end));
  };
  const root = hashOf(0n, tree.size);
  if (unused.length > 0) tampered("the inclusion path is too long");
  if (!equal(root, tree.root)) tampered("the inclusion path does not lead to the root");
}

/** Checks the proof of several leaves, which must ascend. */
export function checkMultiproof(
  hasher: TreeHasher,
  tree: TreeHead,
  leaves: readonly HashedLeaf[],
  proof: readonly Uint8Array[],
): void {
  if (!ascends([...leaves.map((leaf) => leaf.index), tree.size])) {
    tampered(`the leaves do not ascend within a tree of size ${tree.size}`);
  }
  let [usedLeaves, usedHashes] = [0, 0];
  const hashOf = (start: bigint, end: bigint): Uint8Array => {
    const leaf = leaves[usedLeaves];
    if (!leaf || leaf.index >= end) return proof[usedHashes++] ?? tampered("the multiproof is too short");
    if (end - start === 1n) {
      usedLeaves++;
      return leaf.leafHash;
    }
    const middle = middleOf(start, end);
    return hasher.node(hashOf(start, middle), hashOf(middle, end));
  };
  const root = hashOf(0n, tree.size);
  if (usedHashes < proof.length) tampered("the multiproof is too long");
  if (!equal(root, tree.root)) tampered("the multiproof does not lead to the root");
}
