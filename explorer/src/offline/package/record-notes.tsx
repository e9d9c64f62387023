// What a package holds about a record besides its corrections. The screen and the printout show the same. The exporter
// can leave replies out, so a record is never called unanswered.

import type { JSX } from "preact";

import { firstUncovered } from "../../package";
import type { LicenceOfUse, Package } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { ConsentNote } from "../../ui/act";
import { useInEffect } from "../../ui/corrections";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { consentOf, flagCodes, statedReply } from "../../verifier";
import type { Leaf } from "../../verifier";
import { Validity } from "../validity";
import { ThirdPartyNote } from "./third-party-note";

/** Flags about authorisations and licences, to which a bureau would be expected to reply. */
const MISUSE_FLAG = /^[AL]\d/;
/** How many of each bureau's latest replies, and of its cases and closings, stand beside one record. */
const SHOWN_MAX = 6;
/** How many of a licence's latest decisions are named beside one use. */
const DECISIONS_MAX = 12;

function isReply(leaf: Leaf): boolean {
  return statedReply(leaf) !== undefined;
}

/** Each bureau's latest ones, so that none can displace another's. */
function latest(followUps: readonly Leaf[]): Leaf[] {
  const counts = new Map<string, number>();
  const isKept = (leaf: Leaf): boolean => {
    const key = [leaf.stub.submitter, isReply(leaf)].join();
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    return count <= SHOWN_MAX;
  };
  return [...followUps].reverse().filter(isKept).reverse();
}

function LicenceNotes({ licence: { decisions, coveredBy } }: { licence: LicenceOfUse }): JSX.Element {
  const text = useText(PACKAGE_TEXT);
  const { separator } = useText(COMMON_TEXT);
  const named = [...(decisions.length > DECISIONS_MAX ? ["…"] : []), ...decisions.slice(-DECISIONS_MAX)];

  return (
    <>
      {coveredBy !== undefined && (
        <p>
          <b>{text.coveredAfterwards(coveredBy)}</b>
        </p>
      )}
      <p class="muted">{named.length > 0 ? text.decisions(named.join(separator)) : text.noDecisions}</p>
    </>
  );
}

export function RecordNotes({ of, from }: { of: Leaf; from: Package }): JSX.Element {
  const text = useText(PACKAGE_TEXT);
  const common = useText(COMMON_TEXT);
  const current = useInEffect(of);
  const consent = consentOf(of, current);
  const licence = from.licences.ofUse(current);

  const all = from.followUps.of(of);
  const shown = latest(all);
  const isCovered = (code: string): boolean => code === "L01" && licence?.coveredBy !== undefined;
  const isInQuestion = flagCodes(of.stub.verdict).some((code) => MISUSE_FLAG.test(code) && !isCovered(code));
  const invitesReply = all.length > 0 || isInQuestion;

  const note = (followUp: Leaf): JSX.Element => {
    const uncovered = firstUncovered(followUp, from.corrections(of));
    return (
      <div key={String(followUp.index)} class="remark">
        <p class="muted">{common.recordNumber(followUp.index)}</p>
        <Sentence leaf={followUp} /> {uncovered !== undefined && <b>{text.uncovered(uncovered)}</b>}
      </div>
    );
  };
  return (
    <>
      <Validity leaf={of} />
      <ConsentNote consent={consent} />
      {licence && <LicenceNotes licence={licence} />}
      <ThirdPartyNote of={of} from={from} />
      {shown.length < all.length && <p class="muted">{text.earlier(all.length - shown.length)}</p>}
      {shown.map(note)}
      {invitesReply && !all.some(isReply) && <p class="muted">{text.noReply}</p>}
    </>
  );
}
