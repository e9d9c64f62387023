// A finding in words. Pages and CSV files share them.

import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import type { Tone } from "../../ui/status";
import { isMisuse } from "./finding";
import type { Finding } from "./finding";

interface Words {
  /** Whom a finding or a claim concerns. */
  readonly concerned: (bureau: number | null) => string;
  readonly claimant: (claimant: number | null) => string;
  /** Such as `Claimed by Hefei Data Bureau; unanswered`. */
  readonly standing: (finding: Finding) => string;
  readonly line: (finding: Finding) => string;
}

export function useFindingWords(): Words {
  const [text, bureauName] = [useText(FINDING_TEXT), useBureauName()];
  const concerned = (bureau: number | null): string => (bureau === null ? text.noOwner : bureauName(bureau));
  const claimant = (bureau: number | null): string =>
    bureau === null ? text.noClaimant : bureauName(bureau);
  const claimed = ({ claimant: bureau, claimed_as: name }: Finding): string => {
    const records = name ? text.inNameOf(name) : undefined;
    return text.claimed(
      bureau === null ? (records ?? claimant(bureau)) : text.restingOn(claimant(bureau), records),
    );
  };
  const reply = ({ answer, reply_withheld, established_by }: Finding): string[] => {
    if (reply_withheld) return [text.answers.withheld];
    const isSaid = answer === "accepted" && established_by === "acceptance";
    return answer === null || isSaid ? [] : [text.answers[answer]];
  };
  const phrases = (finding: Finding): string[] => {
    const { standing, established_by: ground, outdated } = finding;
    if (standing === "claim" || ground === null) return [claimed(finding), ...reply(finding)];
    if (ground === "own_record")
      return [text.ownRecord[standing === "fact" ? standing : "corrected_away"], ...reply(finding)];
    const source = finding.claimant !== null || finding.claimed_as !== null ? [claimed(finding)] : [];
    return [...source, ...reply(finding), text[ground][standing] + (outdated ? text.outdated : "")];
  };
  const standing = (finding: Finding): string =>
    text.joined(phrases(finding)) + (finding.not_rechecked ? text.notRechecked : "");
  const line = (finding: Finding): string =>
    text.line(text.types[finding.type], concerned(finding.bureau), standing(finding));
  return { concerned, claimant, standing, line };
}

/** Only an established misuse looks like one. */
export function toneOf(finding: Finding): Tone {
  if (finding.standing === "claim") return "warning";
  return finding.standing === "fact" && isMisuse(finding) ? "bad" : "plain";
}

export function FindingLine({ finding }: { finding: Finding }): JSX.Element {
  return <Status tone={toneOf(finding)}>{useFindingWords().line(finding)}</Status>;
}
