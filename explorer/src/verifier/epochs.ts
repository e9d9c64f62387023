// Follows handovers from the trust file's epochs, and verifies a checkpoint under the members of its epoch.

import type { Handover as HandoverMessage } from "../gen/muniment/v1/evidence_pb";
import { equal, U64_MAX } from "./bytes";
import { checkCosignatures, existedNoLaterThan, parseCheckpoint, signaturesAscend } from "./checkpoint";
import type { Checkpoint, Cosigner } from "./checkpoint";
import { attempt, inEvidence, inStep, tampered, undecidable } from "./failure";
import type { Result } from "./failure";
import { parseMemberList } from "./members";
import type { MemberList } from "./members";
import type { Note } from "./note";
import type { Trust } from "./trust";

export interface Handover {
  readonly members: Uint8Array;
  readonly checkpoint: Checkpoint;
}

export interface VerifiedCheckpoint extends Checkpoint {
  /** The members of its epoch, with their quorum. */
  readonly members: MemberList;
  /** Ascending by bureau. */
  readonly cosigners: readonly Cosigner[];
  /** The second, since 1970, by whose end every leaf of the tree existed. */
  readonly existedNoLaterThanS: bigint;
  /** Whether anyone who has obtained the keys of a past epoch could have forged it. Warn if so. */
  readonly restsOnOldKeys: boolean;
}

export function parseHandover({ members, checkpoint }: HandoverMessage): Handover {
  return { members, checkpoint: parseCheckpoint(checkpoint) };
}

export function checkLedger({ origin, suite }: Checkpoint, trust: Trust): void {
  if (origin !== trust.origin || suite !== trust.suite) {
    undecidable(
      `the checkpoint is of ${origin} (${suite}), but the trust file of ${trust.origin} (${trust.suite})`,
    );
  }
}

function checkHandover({ members, checkpoint }: Handover, trust: Trust): MemberList {
  const old = trust.newest;
  if (checkpoint.epoch !== old.epoch + 1n) {
    undecidable(`the handover to epoch ${old.epoch + 1n} is missing: get a newer trust file`);
  }
  checkLedger(checkpoint, trust);
  const list = inEvidence(() => parseMemberList(members, trust.suite));
  if (list.origin !== old.origin || list.epoch !== checkpoint.epoch || list.from <= old.from) {
    tampered(`a handover's member list does not follow that of epoch ${old.epoch}`);
  }
  if (!equal(list.digest, checkpoint.membersDigest) || checkpoint.size < list.from) {
    tampered(`the checkpoint of the handover to epoch ${list.epoch} is not of its member list`);
  }
  if (!signaturesAscend(checkpoint)) tampered("the signature lines of a handover do not ascend");
  checkCosignatures(checkpoint, old);
  checkCosignatures(checkpoint, list);
  return list;
}

/** Returns `trust` with the epochs that these handovers prove. Those of known epochs are skipped. */
export function follow(trust: Trust, handovers: readonly Handover[], epochMax = U64_MAX): Trust {
  let [known, previous] = [trust, -1n];
  for (const handover of handovers) {
    const { epoch } = handover.checkpoint;
    if (epoch <= previous || epoch > epochMax) tampered(`the handover to epoch ${epoch} is out of order`);
    previous = epoch;
    if (epoch <= known.newest.epoch) continue;
    const newest = checkHandover(handover, known);
    known = { ...known, epochs: [...known.epochs, newest], newest };
  }
  return known;
}

/** Whether a signature line has the name and id of any known key. The signature is not checked. */
function namesKnownKey({ signatures }: Note, epochs: readonly MemberList[]): boolean {
  const keys = epochs.flatMap(({ members }) =>
    members.flatMap((member) => [member.cosigningKey, member.logKey]),
  );
  return signatures.some(({ label }) => keys.some((key) => key?.label === label));
}

function membersOf({ epoch, size, root, membersDigest, note }: Checkpoint, { epochs }: Trust): MemberList {
  const position = epochs.findIndex((list) => list.epoch === epoch);
  const list = epochs[position] ?? undecidable(`the trust file does not have the members of epoch ${epoch}`);
  const [next, last] = [epochs[position + 1], list.last];
  if (!equal(membersDigest, list.digest)) {
    if (namesKnownKey(note, epochs))
      tampered(`the checkpoint names other members than those of epoch ${epoch}`);
    undecidable(
      "no known key signed the checkpoint: it is forged, or of another ledger with the same origin",
    );
  }
  if (size < list.from || (next && size >= next.from)) tampered(`size ${size} is outside epoch ${epoch}`);
  if (last && (size > last.size || (size === last.size && !equal(root, last.root)))) {
    tampered(`the checkpoint contradicts the last one of epoch ${epoch}`);
  }
  return list;
}

/** The steps `handover`, `members` and `cosignatures`. Also returns the trust that the handovers extend. */
export function checkCosigned(
  checkpoint: Checkpoint,
  handovers: readonly Handover[],
  trust: Trust,
): { verified: VerifiedCheckpoint; known: Trust } {
  const known = inStep("handover", () => follow(trust, handovers, checkpoint.epoch));
  const members = inStep("members", () => membersOf(checkpoint, known));
  const cosigners = inStep("cosignatures", () => checkCosignatures(checkpoint, members));
  const isCurrent = members === known.newest && members.epoch === trust.fileEpoch;
  const verified = {
    ...checkpoint,
    members,
    cosigners,
    existedNoLaterThanS: existedNoLaterThan(cosigners, members),
    restsOnOldKeys: !isCurrent && members.last?.size !== checkpoint.size,
  };
  return { verified, known };
}

/** All of `CHECKPOINT_STEPS`. */
export function checkNote(
  note: Uint8Array,
  messages: readonly HandoverMessage[],
  trust: Trust,
): VerifiedCheckpoint {
  const [checkpoint, handovers] = [parseCheckpoint(note), messages.map(parseHandover)];
  inStep("ledger", () => {
    checkLedger(checkpoint, trust);
  });
  return checkCosigned(checkpoint, handovers, trust).verified;
}

/** Verifies a cosigned checkpoint note of an epoch that `trust` knows. */
export function verifyCheckpoint(note: Uint8Array, trust: Trust): Result<VerifiedCheckpoint> {
  return attempt(() => checkNote(note, [], trust));
}

/** Returns `trust` with the epochs that these handovers prove, such as those of `GetMembers`. */
export function followHandovers(trust: Trust, messages: readonly HandoverMessage[]): Result<Trust> {
  return attempt(() => {
    const handovers = messages.map(parseHandover);
    return inStep("handover", () => follow(trust, handovers));
  });
}

/** The epoch that a note states, unverified; 0 if it is malformed. It tells which handovers to fetch. */
export function claimedEpoch(note: Uint8Array): bigint {
  const parsed = attempt(() => parseCheckpoint(note));
  return parsed.ok ? parsed.value.epoch : 0n;
}
