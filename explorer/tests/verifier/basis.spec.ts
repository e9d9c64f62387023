import { expect, test } from "@playwright/test";

import { basisOf, codeIn } from "../../src/verifier";
import type { MemberList, Trust } from "../../src/verifier";
import { trustOf } from "./support";

/** Epochs of ten leaves each. Only epoch 1 has bureau 4, and epoch 4 swaps the names of the others. */
function history(): Trust {
  const trust = trustOf("sha256");
  const [all, three] = [trust.newest.members, trust.newest.members.slice(0, 3)];
  const swapped = three.map((member, position) => ({ ...member, code: three[2 - position].code }));
  const epochs = [three, all, three, three, swapped].map((members, epoch): MemberList => {
    return { ...trust.newest, members, epoch: BigInt(epoch), from: BigInt(epoch * 10) };
  });
  return { ...trust, epochs, newest: epochs[4], fileEpoch: 4n };
}

test("a basis has each earlier list that gives a key or a name, and no later one", () => {
  const trust = history();
  const earlier = (admitted: bigint[]): bigint[] =>
    basisOf(trust, trust.epochs[3], admitted).earlier.map(({ epoch }) => epoch);
  expect(earlier([30n])).toEqual([1n]);
  expect(earlier([29n, 9n])).toEqual([0n, 1n, 2n]);
  const basis = basisOf(trust, trust.epochs[3]);
  expect([1, 4, 5].map((bureau) => codeIn(basis, bureau))).toEqual(["hefei", "anqing", undefined]);
});
