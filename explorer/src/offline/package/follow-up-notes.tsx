// The replies and cases that a package holds about a record. Its exporter can leave some out, so the page
// never calls a record unanswered.

import type { JSX } from "preact";

import type { Package } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { flagCodes } from "../../verifier";
import type { Leaf } from "../../verifier";

/** Flags about authorisations and licences, to which a bureau would be expected to reply. */
const MISUSE_FLAG = /^[AL]\d/;

export function FollowUpNotes({
  of,
  from,
  among,
}: {
  of: Leaf;
  from: Package;
  among: readonly Leaf[];
}): JSX.Element {
  const [text, common] = [useText(PACKAGE_TEXT), useText(COMMON_TEXT)];
  const leaves = from.followUps.of(of).flatMap((index) => among.find((leaf) => leaf.index === index) ?? []);
  const invitesReply = leaves.length > 0 || flagCodes(of.stub.verdict).some((code) => MISUSE_FLAG.test(code));
  return (
    <>
      {leaves.map((leaf) => (
        <div key={String(leaf.index)} class="remark">
          <p class="muted">{common.recordNumber(leaf.index)}</p>
          <Sentence leaf={leaf} />
        </div>
      ))}
      {invitesReply && !from.followUps.hasReply(of) && <p class="muted">{text.noReply}</p>}
    </>
  );
}
