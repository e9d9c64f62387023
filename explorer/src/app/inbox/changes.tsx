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
import { changedGrants } from "./news";
import type { GrantNews } from "./news";

export function ChangesCard({ changes }: { changes: readonly GrantChange[] }): JSX.Element | null {
  const text = useText(INBOX_TEXT);
  const { grant } = useText(SHARING_TEXT);
  if (changes.length === 0) return null;

  const columns: Column<GrantNews<GrantChange>>[] = [
    {
      name: text.takesEffect,
      cell: ([{ event }]) => (
        <span class="time">{localDate(event.effective_ms ?? event.accepted_at_ms)}</span>
      ),
    },
    {
      name: grant,
      cell: ([change]) => (
        <a href={thingHref("authorisation", change.grant)}>
          <DataSets codes={change.data_sets} />
        </a>
      ),
    },
    {
      name: text.what,
      cell: (row) =>
        row.map(({ event }) => (
          <p key={event.leaf}>
            <EventLine event={event} />
          </p>
        )),
      isWide: true,
    },
  ];

  return (
    <Card title={text.changes}>
      <Paged items={changedGrants(changes)} size={5} pagerName={text.changes}>
        {(page) => <Table columns={columns} rows={page} rowKey={([change]) => change.grant} />}
      </Paged>
    </Card>
  );
}
