// Checkpoints and their cosignatures.

import { afterKeyword, ascends, linesOf, parseDecimal, parseHash, utf8, view } from "./bytes";
import { isSigned } from "./ed25519";
import { malformed, tampered, undecidable } from "./failure";
import type { Member, MemberList } from "./members";
import { parseNote, parseOrigin } from "./note";
import type { Note, VerifierKey } from "./note";
import type { SuiteName } from "./suite";
import { TREE_SIZE_MAX } from "./tree";
import type { TreeHead } from "./tree";

export interface CheckpointBody extends TreeHead {
  readonly origin: string;
  readonly suite: SuiteName;
  readonly epoch: bigint;
  readonly membersDigest: Uint8Array;
}

export interface Checkpoint extends CheckpointBody {
  readonly note: Note;
}

export interface Cosigner {
  readonly member: Member;
  /** Seconds since 1970, by the member's clock. */
  readonly timeS: bigint;
}

function laterFormat(): never {
  undecidable("the checkpoint is of a later format: use a newer verifier");
}

export function parseBody(text: string): CheckpointBody {
  const [origin = "", size = "", root = "", ...rest] = linesOf(text);
  const head = {
    origin: parseOrigin(origin),
    size: parseDecimal(size, "the checkpoint's size", TREE_SIZE_MAX),
    root: parseHash(root, "the checkpoint's root"),
  };
  let suite: SuiteName = "sha256";
  if (rest[0]?.startsWith("suite ")) {
    const name = afterKeyword(rest.shift(), "suite");
    suite = name === "blake3" || name === "sm3" ? name : laterFormat();
  }
  const [members, ...later] = rest;
  if (members !== undefined && !members.startsWith("members ")) laterFormat();
  const [epoch = "", digest = "", ...surplus] = afterKeyword(members, "members").split(" ");
  if (surplus.length > 0) malformed("the checkpoint's members line has over two values");
  const body = {
    ...head,
    suite,
    epoch: parseDecimal(epoch, "the checkpoint's epoch"),
    membersDigest: parseHash(digest, "the digest of the members"),
  };
  return later.length === 0 ? body : laterFormat();
}

export function parseCheckpoint(bytes: Uint8Array): Checkpoint {
  const note = parseNote(bytes);
  return { ...parseBody(note.text), note };
}

export function signaturesAscend({ note }: Checkpoint): boolean {
  return ascends(note.signatures.map((line) => line.label));
}

function signatureOf({ note }: Checkpoint, key: VerifierKey): Uint8Array | undefined {
  return note.signatures.find((line) => line.label === key.label)?.bytes;
}

/** The time of a cosignature, if it is valid. */
export function cosignedAt(
  suite: SuiteName,
  key: Uint8Array,
  body: string,
  bytes: Uint8Array,
): bigint | undefined {
  if (bytes.length !== 8 + 64) return undefined;
  const timeS = view(bytes).getBigInt64(0);
  const title = suite === "sha256" ? "cosignature/v1" : "muniment-cosignature/v1";
  const isValid = timeS >= 0n && isSigned(key, utf8(`${title}\ntime ${timeS}\n${body}`), bytes.subarray(8));
  return isValid ? timeS : undefined;
}

/** Checks that a quorum of the list signed, and that no signature of its keys fails. */
export function checkCosignatures(checkpoint: Checkpoint, list: MemberList): Cosigner[] {
  const { suite, note } = checkpoint;
  const cosigners: Cosigner[] = [];
  for (const member of list.members) {
    const { code, cosigningKey, logKey } = member;
    const logSignature = logKey && signatureOf(checkpoint, logKey);
    if (logSignature && !isSigned(logKey.publicKey, utf8(note.text), logSignature)) {
      tampered(`the log signature of ${code} is not valid`);
    }
    const cosignature = signatureOf(checkpoint, cosigningKey);
    if (!cosignature) continue;
    const timeS = cosignedAt(suite, cosigningKey.publicKey, note.text, cosignature);
    cosigners.push({ member, timeS: timeS ?? tampered(`the cosignature of ${code} is not valid`) });
  }
  if (cosigners.length < list.quorum) {
    tampered(`${cosigners.length} bureaus of epoch ${list.epoch} cosigned, but ${list.quorum} must`);
  }
  return cosigners;
}

/** The second by whose end the tree existed. Neither one cosigner nor f of them can make it too early. */
export function existedNoLaterThan(cosigners: readonly Cosigner[], { quorum, faults }: MemberList): bigint {
  const times = cosigners.map((cosigner) => cosigner.timeS).sort((a, b) => Number(a - b));
  return times[Math.min(quorum, Math.max(faults, 1) + 1) - 1] ?? tampered("too few bureaus cosigned");
}
