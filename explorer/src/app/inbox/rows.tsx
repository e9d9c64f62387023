// The rows of the inbox, one for each thing that waits.

import type { ComponentChildren, JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { FINDING_TEXT } from "../../text/finding";
import { INBOX_TEXT } from "../../text/inbox";
import { ACTION_TEXT } from "../../text/write";
import { Bureau, Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { dayOrMinute, localDate } from "../../ui/time";
import { shortened } from "../cases/remark";
import { Dates } from "../findings/dates";
import type { Scope } from "../findings/read";
import { selectionHref } from "../findings/selection";
import type { Awaiting, Case, Duty } from "../generated/json";
import { thingHref } from "../route";
import { DataSetLinks, DataSets } from "../sharing/inline";
import { OfferedActions } from "../write/offers";
import type { Action } from "../write/offers";
import { periodOptions, ReplyCommands, typeOption } from "./commands";
import { ReplyToAll } from "./reply-all";
import { useSource } from "./source";
import { valueOf } from "./work";
import type { Work } from "./work";

export interface Row {
  readonly key: string;
  /** Such as `2027-01-15`, or with a time. */
  readonly due?: string | undefined;
  readonly isOverdue?: boolean;
  readonly heading: ComponentChildren;
  readonly detail: ComponentChildren;
  readonly from: ComponentChildren;
  readonly action?: ComponentChildren;
}

export interface Props {
  bureau: number;
  scope: Scope;
  /** Whether the reader may be that bureau, whose replies alone count. */
  canReply: boolean;
}

function DutyDetail({ duty, isShort }: { duty: Duty; isShort?: boolean }): JSX.Element {
  const text = useText(INBOX_TEXT);

  return (
    <>
      <Quoted text={isShort ? shortened(duty.text) : duty.text} />
      {duty.wanted_by_ms !== null && (
        <span class="muted">{text.wantedBy(dayOrMinute(duty.wanted_by_ms, 1))}</span>
      )}
    </>
  );
}

function DutyAction({ duty }: { duty: Duty }): JSX.Element {
  const text = useText(ACTION_TEXT);

  const subject = (
    <div class="draft-record lines">
      <h3>
        <DataSets codes={duty.data_sets} />
      </h3>
      <Bureau number={duty.bureau} />
      <DutyDetail duty={duty} />
    </div>
  );
  const shared = { subject, about: String(duty.leaf) };

  // Applications and cases have pages of their own.
  const actions: Partial<Record<Duty["kind"], Action[]>> = {
    objection: [
      { label: text.answerObjection, target: { route: "answer-objection", objection: duty.leaf }, ...shared },
    ],
    recall: [
      { label: text.confirmRecall, target: { route: "confirm-recall", recall: duty.leaf }, ...shared },
    ],
  };
  return <OfferedActions actions={actions[duty.kind] ?? []} />;
}

function dutyHref({ kind, leaf, grant }: Duty): string | undefined {
  switch (kind) {
    case "application":
    case "case":
      return thingHref(kind, leaf);
    case "recall":
      return grant === null ? undefined : thingHref("authorisation", grant);
    case "objection":
      return undefined;
  }
}

export function useDutyRow(canReply: boolean): (duty: Duty) => Row {
  const text = useText(INBOX_TEXT);
  const { colon } = useText(CASES_TEXT);

  const heading = (duty: Duty): ComponentChildren => {
    const name = text.duties[duty.kind] + (duty.data_sets.length > 0 ? colon : "");
    const href = dutyHref(duty);
    if (!href) return [name, <DataSetLinks codes={duty.data_sets} />];

    return (
      <a href={href}>
        {name}
        <DataSets codes={duty.data_sets} />
      </a>
    );
  };

  return (duty) => ({
    key: `duty ${duty.leaf}`,
    due: duty.due_ms === null ? (duty.due_day ?? undefined) : dayOrMinute(duty.due_ms, 1),
    isOverdue: duty.state === "overdue",
    heading: heading(duty),
    detail: <DutyDetail duty={duty} isShort />,
    from: <Bureau number={duty.bureau} />,
    action: canReply && <DutyAction duty={duty} />,
  });
}

function useCaseRow({ bureau }: Props): (of: Case) => Row {
  const text = useText(INBOX_TEXT);
  const { colon } = useText(CASES_TEXT);
  const { topics } = useText(FINDING_TEXT);

  return (of) => {
    const isAccused = of.bureau === bureau;
    const toDecide = of.answered_late ? text.caseAnsweredLate : text.caseToDecide[of.state];
    const name = isAccused ? text.caseToAnswer : toDecide;

    // The supervisor's own deadline counts once it no longer waits for an answer.
    const awaitsAnswer = of.awaits_reply && of.answer_by_ms !== null;
    const dueMs = awaitsAnswer ? of.answer_by_ms : of.due_ms;

    return {
      key: `case ${of.leaf}`,
      due: dueMs === null ? undefined : localDate(dueMs - 1),
      isOverdue: awaitsAnswer ? of.state === "overdue" : dueMs !== null && dueMs < Date.now(),
      heading: <a href={thingHref("case", of.leaf)}>{name + (of.type ? colon + topics[of.type] : "")}</a>,
      detail: <Quoted text={shortened(of.ground)} />,
      from: <Bureau number={isAccused ? of.supervisor : (of.bureau ?? of.supervisor)} />,
    };
  };
}

function useFindingsRow({ bureau, scope, canReply }: Props): (row: Awaiting) => Row {
  const text = useText(INBOX_TEXT);
  const { topics } = useText(FINDING_TEXT);
  const source = useSource();

  return (row) => {
    const { type, claimant, count } = row;
    const href = selectionHref({ type, bureau, claimant, unanswered: true }, scope);

    // Without a claimant, the options would also select the other lines of that type.
    const commands = canReply && claimant !== null && (
      <ReplyCommands
        title={text.replyToAll}
        selectors={[typeOption(type), `--claimant ${claimant}`, ...periodOptions(scope)]}
      />
    );

    return {
      key: `findings ${type} ${claimant ?? ""}`,
      heading: <a href={href}>{text.findings(count, topics[type])}</a>,
      detail: <Dates of={row} />,
      from: source(row),
      action: [commands, <ReplyToAll row={row} bureau={bureau} scope={scope} />],
    };
  };
}

/** The earliest due first. Findings have no due date. */
export function useRows(work: Work, props: Props): Row[] {
  const dutyRow = useDutyRow(props.canReply);
  const caseRow = useCaseRow(props);
  const findingsRow = useFindingsRow(props);

  const { tasks = [] } = valueOf(work.agenda) ?? {};
  const { toAnswer = [], toDecide = [] } = valueOf(work.cases) ?? {};
  const { awaiting = [] } = valueOf(work.inbox) ?? {};

  const rows = [
    ...tasks.map(dutyRow),
    ...[...toAnswer, ...toDecide].map(caseRow),
    ...awaiting.map(findingsRow),
  ];
  const dated = rows.filter(({ due }) => due !== undefined);
  dated.sort((one, other) => (one.due ?? "").localeCompare(other.due ?? ""));

  return [...dated, ...rows.filter(({ due }) => due === undefined)];
}
