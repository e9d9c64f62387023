// The bureau's applications that were refused recently. An approval is among the new grants.

import type { JSX } from "preact";

import { INBOX_TEXT } from "../../text/inbox";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { localDate } from "../../ui/time";
import type { RefusedApplication } from "../generated/json";
import { thingHref } from "../route";
import { EventLine } from "../sharing/history";
import { DataSets } from "../sharing/inline";

export function RefusalsCard({ refusals }: { refusals: readonly RefusedApplication[] }): JSX.Element | null {
  const text = useText(INBOX_TEXT);
  if (refusals.length === 0) return null;

  const columns: Column<RefusedApplication>[] = [
    {
      name: text.refusedOn,
      cell: ({ event }) => <span class="time">{localDate(event.accepted_at_ms)}</span>,
    },
    {
      name: text.duties.application,
      cell: ({ application, data_sets }) => (
        <a href={thingHref("application", application)}>
          <DataSets codes={data_sets} />
        </a>
      ),
    },
    { name: text.what, cell: ({ event }) => <EventLine event={event} />, isWide: true },
  ];

  return (
    <Card title={text.refusals}>
      <Paged items={[...refusals].reverse()} size={5} pagerName={text.refusals}>
        {(page) => <Table columns={columns} rows={page} rowKey={({ application }) => application} />}
      </Paged>
    </Card>
  );
}
