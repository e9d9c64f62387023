// Which bureaus owe replies, and which were late. The inbox and the report show it to auditors and supervisors.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

import { INBOX_TEXT } from "../../text/inbox";
import { SHARING_TEXT } from "../../text/sharing";
import { grouped } from "../../text/table";
import { useBureauName } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { localDate } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import { callLocal } from "../data/api";
import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import type { Scope } from "../findings/read";
import type { Agenda, Duty } from "../generated/json";
import { Loaded } from "../loaded";
import { readPeriod } from "../search/values";
import { IncompleteNotice } from "../sharing/inline";
import { useDutyRow } from "./rows";

const STATES = ["open", "overdue", "answered late", "never answered"] as const;

/** One count, and the list behind it. */
type Selection = Pick<Duty, "owed_by" | "state">;

interface Props {
  /** Without it, all bureaus are listed. */
  bureau?: number | undefined;
  /** Without it, the late replies are the recent ones. */
  scope?: Scope;
}

function select(duties: readonly Duty[], { owed_by, state }: Selection): Duty[] {
  return duties.filter((duty) => duty.owed_by === owed_by && duty.state === state);
}

function DutyList({ duties, owedBy }: { duties: readonly Duty[]; owedBy: string }): JSX.Element {
  const text = useText(INBOX_TEXT);
  const sharing = useText(SHARING_TEXT);
  const rowOf = useDutyRow(false);

  const what = (duty: Duty): JSX.Element => (
    <div class="lines">
      <b>{rowOf(duty).heading}</b>
      {rowOf(duty).detail}
    </div>
  );
  const state = ({ state, ended_at_ms }: Duty): JSX.Element => (
    <div class="lines">
      <span>{text.dutyStates[state]}</span>
      {ended_at_ms !== null && <span class="time">{text.endedOn(localDate(ended_at_ms))}</span>}
    </div>
  );

  const columns: Column<Duty>[] = [
    { name: text.owedBy, cell: () => owedBy },
    { name: text.due, cell: (duty) => <span class="time">{rowOf(duty).due ?? "–"}</span> },
    { name: text.what, cell: what, isWide: true },
    { name: text.from, cell: (duty) => rowOf(duty).from },
    { name: sharing.state, cell: state },
  ];

  return (
    <Paged items={duties} size={10} pagerName={text.punctuality}>
      {(page) => <Table columns={columns} rows={page} rowKey={({ leaf }) => leaf} />}
    </Paged>
  );
}

function Counts({ duties }: { duties: readonly Duty[] }): JSX.Element {
  const text = useText(INBOX_TEXT);
  const bureauName = useBureauName();
  const [chosen, choose] = useState<Selection>();
  if (duties.length === 0) return <p class="empty">{text.nobodyLate}</p>;

  const nameOf = (bureau: number | null): string => (bureau === null ? text.noOwner : bureauName(bureau));
  const count = (selection: Selection): ComponentChildren => {
    const { length } = select(duties, selection);
    if (length === 0) return "0";

    return (
      <button
        type="button"
        class="link"
        aria-label={text.countOf(length, text.dutyStates[selection.state], nameOf(selection.owed_by))}
        aria-pressed={chosen?.owed_by === selection.owed_by && chosen.state === selection.state}
        onClick={() => choose(selection)}
      >
        {grouped(length)}
      </button>
    );
  };

  const bureaus = [...new Set(duties.map(({ owed_by }) => owed_by))];
  bureaus.sort((one, other) => (one ?? Infinity) - (other ?? Infinity));

  const columns: Column<number | null>[] = [
    { name: text.owedBy, cell: nameOf, isWide: true },
    ...STATES.map((state) => ({
      name: text.dutyStates[state],
      cell: (owed_by: number | null) => count({ owed_by, state }),
      isNumber: true,
    })),
  ];

  return (
    <>
      <div class="punctuality">
        <Table columns={columns} rows={bureaus} rowKey={String} />
      </div>
      {chosen && (
        <DutyList
          key={JSON.stringify(chosen)}
          duties={select(duties, chosen)}
          owedBy={nameOf(chosen.owed_by)}
        />
      )}
    </>
  );
}

function Punctuality({ bureau, scope }: Props): JSX.Element {
  const text = useText(INBOX_TEXT);
  const load = useLoad(async (signal) => {
    const { sinceMs = 0, untilMs } = readPeriod(new URLSearchParams(scope));
    const period = scope && { since_ms: sinceMs, until_ms: untilMs };

    return callLocal<Agenda>("replies", { bureau, ...period }, signal);
  });

  return (
    <Card title={text.punctuality}>
      <Loaded load={load}>
        {(found) => [<IncompleteNotice of={found} />, <Counts duties={found.tasks} />]}
      </Loaded>
      <p class="muted">
        {text.punctualityMeans} {scope ? text.ofPeriod : text.ofRecentDays}
      </p>
    </Card>
  );
}

/** Any other bureau may read too little for these counts to mean anything. */
export function PunctualityCard(props: Props): JSX.Element | false {
  const own = useLedger().context.bureau;
  const oversees = useDirectory().bureaus.some((entry) => entry.bureau === own && entry.oversees);

  return oversees && <Punctuality {...props} />;
}
