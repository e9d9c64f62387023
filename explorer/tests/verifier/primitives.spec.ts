import { ed25519 } from "@noble/curves/ed25519.js";
import { expect, test } from "@playwright/test";

import { toHex, u64 } from "../../src/verifier/bytes";
import { isAcceptableKey, isSigned } from "../../src/verifier/ed25519";
import { attempt } from "../../src/verifier/failure";
import { sm3 } from "../../src/verifier/sm3";
import { SUITES } from "../../src/verifier/suite";
import { checkInclusion, checkMultiproof } from "../../src/verifier/tree";
import { bytes, SUITE_NAMES, unhex, vectors } from "./support";
import type { BySuite } from "./support";

test("SM3 gives the two examples of GB/T 32905", () => {
  expect(toHex(sm3(bytes("abc")))).toBe("66c7f0f462eeedd9d1f2d46bdc10e4e24167c4875cf2f7a2297da02b8f4ba8e0");
  expect(toHex(sm3(bytes("abcd".repeat(16))))).toBe(
    "debe9ff92275b8a138604889c18e5a4d6fdb70e5387e5765293dcba39c0c5732",
  );
});

test("Ed25519 follows the format's rules, not the cofactored ones", () => {
  const file = vectors<{
    public_key: string;
    message: string;
    signature: string;
    refused_signatures: { name: string; signature: string }[];
    refused_keys_small_order: string[];
    refused_keys_not_canonical: string[];
  }>("ed25519");
  const [key, message] = [unhex(file.public_key), unhex(file.message)];
  expect(isSigned(key, message, unhex(file.signature))).toBe(true);
  for (const { name, signature } of file.refused_signatures) {
    expect(isSigned(key, message, unhex(signature)), name).toBe(false);
  }
  for (const refused of [...file.refused_keys_small_order, ...file.refused_keys_not_canonical]) {
    expect(isAcceptableKey(unhex(refused)), refused).toBe(false);
  }
  const [mixed] = file.refused_signatures.filter(({ name }) => name.includes("mixed order"));
  expect(ed25519.verify(unhex(mixed.signature), message, key), "with the cofactor").toBe(true);
});

type Proofs<T> = BySuite<Record<"valid" | "refused", (T & { size: number; name?: string })[]>>;

for (const suite of SUITE_NAMES) {
  const hasher = SUITES[suite].ledger;
  const leafAt = (index: number) => ({ index: BigInt(index), leafHash: hasher.leaf(u64(BigInt(index))) });
  const rootOf = (start: number, end: number): Uint8Array => {
    if (end - start <= 1) return leafAt(start).leafHash;
    const middle = start + 2 ** Math.floor(Math.log2(end - start - 1));
    return hasher.node(rootOf(start, middle), rootOf(middle, end));
  };

  for (const kind of ["valid", "refused"] as const) {
    test(`${suite}: ${kind} inclusion paths`, () => {
      const file =
        vectors<Proofs<{ index: number; path: string[]; leaf?: string; root?: string }>>("inclusion");
      for (const { index, size, path, leaf, root, name } of file[suite][kind]) {
        const tree = { size: BigInt(size), root: root ? unhex(root) : rootOf(0, size) };
        const hashed = leaf ? { index: BigInt(index), leafHash: unhex(leaf) } : leafAt(index);
        const result = attempt(() => checkInclusion(hasher, tree, hashed, path.map(unhex)));
        expect(result.ok, name ?? `${index} of ${size}`).toBe(kind === "valid");
      }
    });

    test(`${suite}: ${kind} multiproofs`, () => {
      const file = vectors<Proofs<{ leaves: number[]; proof: string[] }>>("multiproof");
      for (const { leaves, size, proof, name } of file[suite][kind]) {
        const tree = { size: BigInt(size), root: rootOf(0, size) };
        const result = attempt(() => checkMultiproof(hasher, tree, leaves.map(leafAt), proof.map(unhex)));
        expect(result.ok, name ?? `${leaves} of ${size}`).toBe(kind === "valid");
      }
    });
  }
}
