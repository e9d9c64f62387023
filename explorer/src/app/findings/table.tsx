// Findings, each with a link to its record, its reply and its case.

import type { ComponentChildren, JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDINGS_TEXT } from "../../text/findings";
import { Fill, Named, Time } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { Remark } from "../cases/remark";
import { CaseLine } from "../cases/words";
import type { ListedFinding } from "../generated/json";
import { targetHref } from "../route";
import { FindingActions, JointCaseActions } from "./actions";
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
  const text = useText(FINDINGS_TEXT);
  const common = useText(COMMON_TEXT);
  const { replyTo } = useText(CASES_TEXT);
  const words = useFindingWords();

  const link = (leaf: number): JSX.Element => (
    <a href={targetHref("record", String(leaf))}>{common.recordNumber(BigInt(leaf))}</a>
  );
  const columns: Column<ListedFinding>[] = [
    {
      name: byAcceptance ? text.lastChange : common.record,
      cell: ({ leaf, occurred_at_ms, accepted_at_ms }) => (
        <div class="lines">
          {link(leaf)}
          <Time ms={byAcceptance ? accepted_at_ms : occurred_at_ms} />
        </div>
      ),
    },
    {
      name: text.finding,
      cell: (finding) => (
        <div class="lines">
          <b>{words.heading(finding)}</b>
          {words.flags(finding).map((meaning) => (
            <span class="muted">{meaning}</span>
          ))}
          {finding.what && <Named kind="dataSet" name={finding.what} />}
          {finding.data_of !== null && (
            <span class="muted">{text.dataOf(words.concerned(finding.data_of))}</span>
          )}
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
      name: text.status,
      cell: (finding) => (
        <div class="lines">
          <Status tone={toneOf(finding)}>{words.state(finding)}</Status>
          <span>{words.source(finding)}</span>
          {finding.state === "open" && (
            <span class="muted">
              <Fill text={text.noticed} values={{ time: <Time ms={finding.noticed_at_ms} /> }} />
            </span>
          )}
          {words.notes(finding).map((note) => (
            <span>{note}</span>
          ))}
          {finding.other_leaf !== null && <span>{[text.otherReport, link(finding.other_leaf)]}</span>}
          {finding.case && <CaseLine summary={finding.case} />}
          {finding.reply && <Remark heading={replyTo} of={finding.reply} />}
          {action?.(finding)}
          <FindingActions finding={finding} />
        </div>
      ),
    },
  ];
  const rowKey = ({ leaf, type, bureau, occurred_at_ms }: ListedFinding): string =>
    [leaf, type, bureau, occurred_at_ms].join();

  return (
    <div class="findings">
      <Table columns={columns} rows={findings} rowKey={rowKey} />
      <JointCaseActions findings={findings} />
    </div>
  );
}
