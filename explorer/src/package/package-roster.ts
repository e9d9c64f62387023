// A package's roster. `roster` ends before the first list of over 16 members, so that the verifiers for 16 members
// call the package undecidable and not tampered. If that cuts anything, `roster-all` has every list.

import type { VerifiedCheckpoint } from "../verifier";
import { equal } from "../verifier/bytes";
import { extendsRoster, readRoster } from "../verifier/roster";
import type { Roster } from "../verifier/roster";
import type { Contents } from "./contents";
import { entryOf } from "./entry";
import { fail, verified } from "./fault";

const ROSTER = entryOf("roster");
const ROSTER_ALL = entryOf("rosterAll");
const UNCUT_MEMBERS_MAX = 16;

export interface PackageRoster extends Roster {
  /** The file that it comes from. */
  readonly path: string;
}

export function isRosterPath(path: string | undefined): boolean {
  return path === ROSTER.path || path === ROSTER_ALL.path;
}

export async function readPackageRoster(contents: Contents): Promise<PackageRoster> {
  const listed = verified(readRoster(await contents.read(ROSTER)), ROSTER.path);

  const bytes = await contents.readRosterAll();
  if (!bytes) return { ...listed, path: ROSTER.path };

  const whole = verified(readRoster(bytes), ROSTER_ALL.path);
  if (!extendsRoster(whole, listed)) fail("otherRoster", ROSTER_ALL.path);
  return { ...whole, path: ROSTER_ALL.path };
}

/** Whether `roster-all` may have had this epoch. Members join one at a time, so a cut roster ends with 16. */
function needsRosterAll({ trust }: PackageRoster, epoch: bigint): boolean {
  const longest = Math.max(...trust.epochs.map(({ members }) => members.length));
  const mayBeCut = longest === UNCUT_MEMBERS_MAX && trust.newest.members.length === longest;

  return mayBeCut && epoch > trust.newest.epoch;
}

/** Requires that a checkpoint's members are in the roster, so that all keys follow from the ledger ID. */
export function checkInRoster(roster: PackageRoster, checkpoint: VerifiedCheckpoint, path: string): void {
  const { epoch, digest } = checkpoint.members;
  const list = roster.trust.epochs[Number(epoch)];
  if (list && equal(list.digest, digest)) return;

  fail(needsRosterAll(roster, epoch) ? "noRosterAll" : "unknownSigners", path, `epoch ${epoch}`);
}
