// Findings, each with a link to its record, its reply and its case.

import type { ComponentChildren, JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { useFlagMeaning } from "../../ui/flags";
import { Named, Time } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { Remark } from "../cases/remark";
import { CaseLine } from "../cases/words";
import { targetHref } from "../route";
import { FindingActions, JointCaseActions } from "./actions";
import type { ListedFinding } from "./finding";
import { toneOf, useFindingWords } from "./words";

export interface TableOptions {
  /** Whether the times are the ledger's, instead of the stated ones. */
  byAcceptance?: boolean;
  /** What the reader can do about a finding. */
  action?: ((finding: ListedFinding) => ComponentChildren) | undefined;
}

export function FindingTable({
  findings,
  byAcceptance,
  action,
}: TableOptions & { findings: readonly ListedFinding[] }): JSX.Element {
  const [text, { types }, common] = [useText(FINDINGS_TEXT), useText(FINDING_TEXT), useText(COMMON_TEXT)];
  const [{ replyTo }, words, meaning] = [useText(CASES_TEXT), useFindingWords(), useFlagMeaning()];
  const link = (leaf: number): JSX.Element => (
    <a href={targetHref("record", String(leaf))}>{common.recordNumber(BigInt(leaf))}</a>
  );
  const columns: Column<ListedFinding>[] = [
    {
      name: byAcceptance ? common.accepted : common.record,
      cell: ({ leaf, occurred_at_ms, accepted_at_ms }) => (
        <div class="lines">
          {link(leaf)}
          <Time ms={byAcceptance ? accepted_at_ms : occurred_at_ms} />
        </div>
      ),
    },
    {
      name: text.finding,
      cell: ({ type, flags, what }) => (
        <div class="lines">
          <b>{types[type]}</b>
          {flags.map((code) => (
            <span class="muted">{meaning(code)}</span>
          ))}
          {what && <Named kind="dataSet" name={what} />}
        </div>
      ),
    },
    {
      name: text.concerns,
      cell: ({ bureau, name }) => (
        <div class="lines">
          <b>{words.concerned(bureau)}</b>
          {name && <Named kind="party" name={name} />}
        </div>
      ),
    },
    {
      name: text.standing,
      cell: (finding) => (
        <div class="lines">
          <Status tone={toneOf(finding)}>{words.standing(finding)}</Status>
          {finding.other_leaf !== null && <span>{[text.otherReport, link(finding.other_leaf)]}</span>}
          {finding.case && <CaseLine summary={finding.case} />}
          {finding.reply && <Remark heading={replyTo} of={finding.reply} />}
          {action?.(finding)}
          <FindingActions finding={finding} />
        </div>
      ),
    },
  ];
  // One record can have a claim beside what was accepted before a correction.
  const rowKey = ({ leaf, type, standing, outdated, bureau, claimant, name }: ListedFinding): string =>
    [leaf, type, standing, outdated, bureau, claimant, name].join();
  return (
    <div class="findings">
      <Table columns={columns} rows={findings} rowKey={rowKey} />
      <JointCaseActions findings={findings} />
    </div>
  );
}
