// What the console's staff can do about findings.

import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { ACTION_TEXT } from "../../text/write";
import { RecordLinks } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLedger } from "../data/ledger";
import type { Finding } from "../generated/json";
import { OfferedActions, useOffers } from "../write/offers";
import type { Action, Form } from "../write/offers";
import { isUndecided } from "./finding";
import { FindingLine, useFindingWords } from "./words";

const CASE_RECORDS_MAX = 64;

function caseForm({ bureau, type }: Finding, leaves: readonly number[]): Form {
  return { route: "open-case", leaves, against: bureau, type };
}

function RecordsFact({ leaves }: { leaves: readonly number[] }): JSX.Element {
  return (
    <Facts>
      <Fact name={useText(CASES_TEXT).records}>
        <RecordLinks leaves={leaves} />
      </Fact>
    </Facts>
  );
}

export function FindingActions({ finding }: { finding: Finding }): JSX.Element | null {
  const [text, common, { types }] = [useText(ACTION_TEXT), useText(COMMON_TEXT), useText(FINDING_TEXT)];
  const own = useLedger().context.bureau;
  const { leaf, type, bureau, reply } = finding;

  // Such a line only marks the day from which a correction has moved the finding.
  if (finding.moved) return null;

  const about = common.recordNumber(BigInt(leaf)) + common.separator + types[type];
  const subject = (
    <div class="draft-record">
      <FindingLine finding={finding} />
      <RecordsFact leaves={[leaf]} />
    </div>
  );
  const replying: Action = {
    label: finding.awaits_reply || reply === null ? text.reply : text.replyAgain,
    target: { route: "reply", leaf, type, seen: reply?.leaf },
    about,
    subject,
  };
  const opening: Action = {
    label: text.openCase,
    target: { route: "open-case", leaves: [leaf], seen: finding.case?.leaf },
    form: caseForm(finding, [leaf]),
    initial: { against: bureau ?? undefined, type },
    about,
    subject,
  };

  // A reply names only a record and a type. The record may have a finding of that type about another bureau too.
  return <OfferedActions actions={bureau === own ? [replying, opening] : [opening]} />;
}

/** A button for each accused and type that has several undecided findings. */
export function JointCaseActions({ findings }: { findings: readonly Finding[] }): JSX.Element {
  const [text, { types }, words] = [useText(ACTION_TEXT), useText(FINDING_TEXT), useFindingWords()];

  const undecided = findings.filter((finding) => isUndecided(finding) && !finding.moved);
  const offers = useOffers(undecided.map((finding) => caseForm(finding, [finding.leaf])));
  const eligible = undecided.filter((_, position) => offers.state === "ready" && offers.value[position]);

  const jointCase = (first: Finding): Action[] => {
    const { bureau, type } = first;
    const group = eligible.filter((finding) => finding.bureau === bureau && finding.type === type);
    const leaves = [...new Set(group.map(({ leaf }) => leaf))].slice(0, CASE_RECORDS_MAX);
    if (bureau === null || group[0] !== first || leaves.length < 2) return [];

    leaves.sort((one, other) => one - other);
    const seen = Math.max(...group.map((finding) => finding.case?.leaf ?? 0));
    return [
      {
        label: text.about(
          text.openJointCase(leaves.length),
          text.group(types[type], words.concerned(bureau)),
        ),
        target: { route: "open-case", leaves, seen },
        form: caseForm(first, leaves),
        initial: { against: bureau, type },
        subject: (
          <div class="draft-record">
            <RecordsFact leaves={leaves} />
          </div>
        ),
      },
    ];
  };
  return <OfferedActions actions={eligible.flatMap(jointCase)} />;
}
