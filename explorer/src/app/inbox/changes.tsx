// What other bureaus have done to the grants that this one holds.

import type { JSX } from "preact";

import { INBOX_TEXT } from "../../text/inbox";
import { SHARING_TEXT } from "../../text/sharing";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { localDate } from "../../ui/time";
import type { GrantChange } from "../generated/json";
import { thingHref } from "../route";
import { EventLine } from "../sharing/history";
import { DataSets } from "../sharing/inline";

/** The latest first. New grants come last, because nobody has to stop anything for them. */
function inOrder(changes: readonly GrantChange[]): GrantChange[] {
  const rank = ({ event }: GrantChange): number => Number(event.action === "granted");
  return [...changes].reverse().sort((one, other) => rank(one) - rank(other));
}

export function ChangesCard({ changes }: { changes: readonly GrantChange[] }): JSX.Element | null {
  const text = useText(INBOX_TEXT);
  const { grant } = useText(SHARING_TEXT);
  if (changes.length === 0) return null;

  const columns: Column<GrantChange>[] = [
    {
      name: text.takesEffect,
      cell: ({ event }) => <span class="time">{localDate(event.effective_ms ?? event.accepted_at_ms)}</span>,
    },
    {
      name: grant,
      cell: (change) => (
        <a href={thingHref("authorisation", change.grant)}>
          <DataSets codes={change.data_sets} />
        </a>
      ),
    },
    { name: text.what, cell: ({ event }) => <EventLine event={event} />, isWide: true },
  ];

  return (
    <Card title={text.changes}>
      <Paged items={inOrder(changes)} size={5} pagerName={text.changes}>
        {(page) => <Table columns={columns} rows={page} rowKey={({ event }) => event.leaf} />}
      </Paged>
    </Card>
  );
}
