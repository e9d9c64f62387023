// The member lists on which a verified result rests. Nothing proves the lists of a trust file, and nothing
// links them to each other, so a reader must be shown each one that was used.

import { toHex } from "./bytes";
import type { MemberList } from "./members";
import type { Trust } from "./trust";

export interface Basis {
  /** The members of the checkpoint's epoch. */
  readonly signing: MemberList;
  /** The trust file's newest epoch, if handovers lead from there to `signing`. */
  readonly handoversFrom: bigint | undefined;
  /** The other lists that were used, ascending. */
  readonly earlier: readonly MemberList[];
}

/**
 * An earlier list is used if the handovers start from it, if it was in force at one of the `admitted` leaves,
 * or if it is the last to name a bureau. `trust` is the file's, without any handover.
 */
export function basisOf(trust: Trust, signing: MemberList, admitted: readonly bigint[] = []): Basis {
  const handoversFrom = signing.epoch > trust.fileEpoch ? trust.fileEpoch : undefined;
  const lists = trust.epochs.filter(({ epoch }) => epoch <= signing.epoch);
  const used = new Set(admitted.map((index) => lists.findLast(({ from }) => from <= index)));
  const lastToName = new Map(lists.flatMap((list) => list.members.map(({ bureau }) => [bureau, list])));
  // These include the newest of the lists, from which any handovers start.
  for (const list of lastToName.values()) used.add(list);
  return {
    signing,
    handoversFrom,
    earlier: lists.filter((list) => used.has(list) && list.epoch !== signing.epoch),
  };
}

/** A basis that also has the lists of other evidence, which is shown with it. */
export function mergedBasis(basis: Basis, other: Basis): Basis {
  const lists = [...basis.earlier, ...other.earlier, other.signing];
  const byDigest = new Map(lists.map((list) => [toHex(list.digest), list]));
  byDigest.delete(toHex(basis.signing.digest));
  return { ...basis, earlier: [...byDigest.values()].sort((one, next) => Number(one.epoch - next.epoch)) };
}

/** A bureau's code, from the lists of a basis and no others. */
export function codeIn({ signing, earlier }: Basis, bureau: number): string | undefined {
  const members = [...earlier, signing].flatMap((list) => list.members);
  return members.findLast((member) => member.bureau === bureau)?.code;
}
