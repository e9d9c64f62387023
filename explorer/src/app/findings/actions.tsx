// What the console's staff can do about findings.

import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { ACTION_TEXT } from "../../text/write";
import { RecordLinks } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useActingBureau } from "../console/staff";
import type { Finding } from "../generated/json";
import { WriteButton } from "../write/host";
import { isCounted, isUndecided } from "./finding";
import { FindingLine, useFindingWords } from "./words";

const CASE_RECORDS_MAX = 64;

/** A supervisor can decide a finding in any state, and so also uphold one that was cleared. */
function canOpenCase({ bureau, moved, case: latest }: Finding, supervisor: number | undefined): boolean {
  const isPending = latest !== null && latest.state !== "closed";
  return supervisor !== undefined && bureau !== supervisor && !moved && !isPending;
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
  const [responder, supervisor] = [useActingBureau("responder"), useActingBureau("supervisor")];

  const { leaf, type, bureau, state, reply } = finding;
  // A reply about either side's report counts for both.
  const isUnanswered = finding.awaits_reply || (state === "open" && !isCounted(finding));
  const canReply = bureau === responder && !finding.expired && (isUnanswered || reply !== null);
  const canOpen = canOpenCase(finding, supervisor);
  if (!canReply && !canOpen) return null;
  const about = common.recordNumber(BigInt(leaf)) + common.separator + types[type];
  const subject = (
    <div class="draft-record">
      <FindingLine finding={finding} />
      <RecordsFact leaves={[leaf]} />
    </div>
  );
  return (
    <div class="actions write-actions">
      {canReply && (
        <WriteButton
          label={isUnanswered ? text.reply : text.replyAgain}
          about={about}
          target={{ route: "reply", leaf, type, seen: reply?.leaf }}
          subject={subject}
        />
      )}
      {canOpen && (
        <WriteButton
          label={text.openCase}
          about={about}
          target={{ route: "open-case", leaves: [leaf], seen: finding.case?.leaf }}
          initial={{ against: bureau ?? undefined, type }}
          subject={subject}
        />
      )}
    </div>
  );
}

/** A button for each accused and type that has several undecided findings. */
export function JointCaseActions({ findings }: { findings: readonly Finding[] }): JSX.Element {
  const [text, { types }, words] = [useText(ACTION_TEXT), useText(FINDING_TEXT), useFindingWords()];
  const supervisor = useActingBureau("supervisor");
  const eligible = findings.filter((finding) => isUndecided(finding) && canOpenCase(finding, supervisor));
  const button = (first: Finding): JSX.Element | false => {
    const { bureau, type } = first;
    const group = eligible.filter((it) => it.bureau === bureau && it.type === type);
    const leaves = [...new Set(group.map(({ leaf }) => leaf))].slice(0, CASE_RECORDS_MAX);
    if (bureau === null || group[0] !== first || leaves.length < 2) return false;
    leaves.sort((one, other) => one - other);
    return (
      <WriteButton
        label={text.about(
          text.openJointCase(leaves.length),
          text.group(types[type], words.concerned(bureau)),
        )}
        target={{
          route: "open-case",
          leaves,
          seen: Math.max(...group.map((finding) => finding.case?.leaf ?? 0)),
        }}
        initial={{ against: bureau, type }}
        subject={
          <div class="draft-record">
            <RecordsFact leaves={leaves} />
          </div>
        }
      />
    );
  };
  return <>{eligible.length > 1 && <div class="actions write-actions">{eligible.map(button)}</div>}</>;
}
