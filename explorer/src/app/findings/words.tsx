// A finding in words. Pages and CSV files share them.

import type { JSX } from "preact";

import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { FINDING_TEXT } from "../../text/finding";
import { useFlagMeaning } from "../../ui/flags";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import type { Tone } from "../../ui/status";
import { duration } from "../../ui/time";
import type { Finding } from "../generated/json";
import { isAboutUse, isUndecided } from "./finding";

type Text = typeof FINDING_TEXT.en;

interface Words {
  /** Whom a finding concerns. */
  readonly concerned: (bureau: number | null) => string;
  readonly claimant: (claimant: number | null) => string;
  readonly delay: (ms: number) => string;
  /** What the software has noticed, or what a person has established. */
  readonly heading: (finding: Finding) => string;
  readonly flags: (finding: Finding) => string[];
  /** Such as `Answered: denied by the bureau`. */
  readonly state: (finding: Finding) => string;
  readonly source: (finding: Finding) => string;
  /** Late paperwork, changes, and what the reader cannot know. */
  readonly notes: (finding: Finding) => string[];
  readonly line: (finding: Finding) => string;
}

function observation({ type, flags }: Finding, { observations, topics }: Text): string {
  if (isAboutUse({ type }) && flags.length === 0) return observations.questioned;
  if (type === "withdrawn" && flags.join() === "L02") return observations.unconsented;
  if (type !== "outside_grant") return topics[type];

  if (flags.includes("A01")) return observations.uncited;
  return flags.includes("A02") ? observations.noGrant : observations.uncovered;
}

export function useFindingWords(): Words {
  const text = useText(FINDING_TEXT);
  const { units } = useText(EFFECTIVENESS_TEXT);
  const bureauName = useBureauName();
  const meaning = useFlagMeaning();

  const concerned = (bureau: number | null): string => (bureau === null ? text.noOwner : bureauName(bureau));
  const claimant = (bureau: number | null): string =>
    bureau === null ? text.noClaimant : bureauName(bureau);
  const delay = (ms: number): string => duration(ms, units);

  const heading = (finding: Finding): string => {
    if (isUndecided(finding)) return observation(finding, text);
    return finding.state === "established" ? text.types[finding.type] : text.topics[finding.type];
  };

  // A flag says what the ledger knew at the time, which later records have outdated.
  const flags = (finding: Finding): string[] =>
    finding.late_paperwork || finding.reason === "covered_afterwards" || finding.reason === "corrected"
      ? []
      : finding.flags.map(meaning);

  const state = (finding: Finding): string => {
    const name = text.states[finding.state];
    if (finding.reason) return text.withReason(name, text.reasons[finding.reason]);
    return finding.type === "form" ? text.needsNoReply : name;
  };

  const source = (finding: Finding): string =>
    finding.source === "other" ? text.inRecordOf(claimant(finding.claimant)) : text.sources[finding.source];

  const notes = ({ late_paperwork: late, ...finding }: Finding): string[] =>
    [
      finding.claimed_as !== null && text.restsOn(finding.claimed_as),
      late !== null &&
        late.delay_ms > 0 &&
        text.latePaperwork(bureauName(late.bureau), late.leaf, delay(late.delay_ms)),
      finding.closing_withheld && text.closingWithheld,
      finding.changed_by !== null && text.changed(finding.changed_by),
      finding.duplicate_of !== null && text.countedWith(finding.duplicate_of),
      finding.moved && text.moved,
      finding.not_rechecked && text.notRechecked,
      finding.expired ? text.expired : (finding.reply_withheld || finding.state_uncertain) && text.uncertain,
    ].filter((note) => note !== false);

  const line = (finding: Finding): string =>
    text.line(heading(finding), concerned(finding.bureau), [
      state(finding),
      source(finding),
      ...notes(finding),
    ]);

  return { concerned, claimant, delay, heading, flags, state, source, notes, line };
}

/** Only an established misuse looks like one. */
export function toneOf(finding: Finding): Tone {
  if (finding.state === "open" && finding.type !== "form") return "warning";
  return finding.state === "established" && isAboutUse(finding) ? "bad" : "plain";
}

export function FindingLine({ finding }: { finding: Finding }): JSX.Element {
  return <Status tone={toneOf(finding)}>{useFindingWords().line(finding)}</Status>;
}
